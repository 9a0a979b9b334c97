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
/** For each thread: the message that it handles, and the latest one that it has sent. */
const handledBy = new Map();
const sentBy = new Map();
/** The entries in the latest AppendEntries of a leader to a peer. */
const appends = new Map();

/** Makes the message of a call when it is sent. Returns false for events of other things. */
function addToMessage(event) {
  const { kind, fields, t } = event;
  if (kind === "deliver") {
    handledBy.set(event.thread, calls.get(fields.call));
    guessRoles(calls.get(fields.call), t, true);
  }
  if (kind === "state" && event.site) addLock(event);
  if (kind !== "send") return kind === "deliver";
  const call = data.calls[fields.call];
  const [delivered, answered, ended] = [call.delivered, call.answered, call.ended].map((at) => at ?? undefined);
  const message = {
    type: "message", t, to: lastMoment(call), call: call.number, event, delivered, answered, ended,
    from: event.server === null ? laneOfClient(event.thread) : serverLane(event.server),
    target: call.to === null ? null : serverLane(call.to),
    method: call.method, topic: call.method.split(".").pop() || "calls", request: call.request, reply: call.reply,
    outcome: ENDS[call.end] ?? "no answer until the end",
    lost: call.end !== null && call.end !== "answered", refusal: data.refusals[fields.call],
    isCopy: call.is_copy, code: new Set(event.site ? [`sent at ${event.site}`] : []),
  };
  // The reply to a copy reaches no caller.
  if (call.is_copy && call.end === "answered") Object.assign(message, { lost: true, outcome: "nobody waits for the reply" });
  if (delivered > ended) message.outcome += "; the request arrived later";
  if (answered > ended) message.outcome += "; the server replied later";
  if (/AppendEntries/.test(call.method)) {
    message.entries = appends.get(`${event.server} ${message.target?.name}`);
    message.heartbeat = isHeartbeat(message);
    if (message.heartbeat) message.topic = "heartbeats";
  }
  calls.set(fields.call, message);
  if (!call.is_copy) sentBy.set(event.thread, message);
  messages.push(message);
  guessRoles(message, t, false);
  return true;
}

/** Adds the source line of a change of state to the request or the reply that its thread handles. */
function addLock({ thread, site, t }) {
  handledBy.get(thread)?.code.add(`handled at ${site}`);
  const sent = sentBy.get(thread);
  if (sent && !sent.lost && sent.ended <= t && t <= sent.ended + ONE_STEP) sent.code.add(`reply handled at ${site}`);
}

const isHeartbeat = ({ entries, request }) =>
  entries ? entries.last < entries.first : /\bentries=\[\]/.test(request);

/** Returns the name of a thread. Threads without a name share a lane. */
const threadName = (thread) => data.threads[thread] || "other threads";

/** Returns the lane of a client's thread. During an operation, that is the operation's lane. */
function laneOfClient(thread) {
  return openOperations.get(thread)?.lane ?? clientLane(threadName(thread));
}

/** The operation of each client's thread, until it has its result. */
const openOperations = new Map();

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
