// The messages between the lanes. Each call is one message with its reply.

/** @type {any[]} */
const messages = [];

const range = ({ first, last }) => first === last ? `#${first}` : `#${first}..#${last}`;

/** How a call ends. */
const ENDS = {
  answered: "answered",
  request_lost: "request lost",
  reply_lost: "reply lost",
  server_died: "the server died during the call",
  gave_up: "the caller gave up before the reply came",
  unreachable: "no server reachable",
};

/** The messages by the indexes of their calls. */
const calls = new Map();
/** The entries in the latest AppendEntries of a leader to a peer. */
const appends = new Map();

/** Makes the message of a call when it is sent. Returns false for events of other things. */
function addToMessage(event) {
  const { kind, fields, t } = event;
  if (kind === "deliver") guessRoles(calls.get(fields.call), t, true);
  if (kind !== "send") return kind === "deliver";
  const call = data.calls[fields.call];
  const [delivered, answered, ended] = [call.delivered, call.answered, call.ended].map((at) => at ?? undefined);
  const message = {
    type: "message", t, to: lastMoment(call), call: call.number, event, delivered, answered, ended,
    from: event.server === null ? clientLane(threadName(event.thread)) : serverLane(event.server),
    target: call.to === null ? null : serverLane(call.to),
    method: call.method, topic: call.method.split(".").pop() || "calls", request: call.request, reply: call.reply,
    outcome: ENDS[call.end] ?? "no answer until the end",
    lost: call.end !== null && call.end !== "answered", refusal: data.refusals[fields.call],
  };
  if (delivered > ended) message.outcome += "; the request arrived later";
  if (answered > ended) message.outcome += "; the server replied later";
  if (/AppendEntries/.test(call.method)) {
    message.entries = appends.get(`${event.server} ${message.target?.name}`);
    message.heartbeat = isHeartbeat(message);
    if (message.heartbeat) message.topic = "heartbeats";
  }
  calls.set(fields.call, message);
  messages.push(message);
  guessRoles(message, t, false);
  return true;
}

const isHeartbeat = ({ entries, request }) =>
  entries ? entries.last < entries.first : /\bentries=\[\]/.test(request);

/** Returns the name of a thread. Threads without a name share a lane. */
const threadName = (thread) => data.threads[thread] || "other threads";

/** The views end early if they cost too much, or after a broken rule. */
const lastView = recorded.findLast((event) => OWN_EVENTS[event.kind])?.t ?? -1;
const knowsRoles = (t) => hasOwnEvents || t <= lastView;

/**
 * Guesses the roles of servers from a message, for a Raft without events or a view: a
 * server that asks for votes is a candidate, and a server that sends entries is a leader.
 */
function guessRoles({ from, target, method, request }, t, isDelivered) {
  const role = /vote/i.test(method) ? "candidate" : /append|heartbeat|snapshot/i.test(method) ? "leader" : null;
  const term = Number(/\bterm=(\d+)/i.exec(request)?.[1] ?? 0);
  if (knowsRoles(t) || !role || !term || from.kind !== "server") return;
  const lane = isDelivered ? target : from;
  if (isRoleRead(lane.id, t)) return;
  const last = lane.spans.at(-1);
  if (last && last.to === undefined) {
    // In its term, a server changes only from candidate to leader or follower.
    const isOld = isDelivered ? role === "candidate" || last.role !== "candidate" : last.role === role;
    if (last.term > term || last.term === term && isOld) return;
  }
  turn(lane.spans, t, { term, role: isDelivered ? "follower" : role });
}
