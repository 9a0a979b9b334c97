// The messages between the lanes. Each call is one message with its reply.

const messages = [];

const range = ({ first, last }) => first === last ? `#${first}` : `#${first}..#${last}`;

/** How a call ends, for the events that end it. */
const ENDS = {
  __proto__: null,
  reply: "answered",
  drop_request: "request lost",
  drop_reply: "reply lost",
  dead: "the server died during the call",
  give_up: "the caller gave up before the reply came",
  unreachable: "no server reachable",
};

const calls = new Map();
/** The message whose reply each thread has got last. */
const lastAnswered = new Map();
/** The entries in the latest AppendEntries of a leader to a peer. */
const appends = new Map();

/** Adds an event of a call to its message. Returns false for other events. */
function addToMessage(event) {
  const { kind, fields, t } = event;
  if (kind === "send") {
    const from = event.server === null ? clientLane(threadName(event.thread)) : serverLane(event.server);
    const message = {
      type: "message", t, to: t, from, call: fields.call, target: fields.to === null ? null : serverLane(fields.to),
      method: "", request: "", reply: "", outcome: "no answer until the end", event,
    };
    calls.set(fields.call, message);
    messages.push(message);
    return true;
  }
  if (kind === "fault_withhold") {
    Object.assign(lastAnswered.get(event.thread) ?? {}, { outcome: ENDS.drop_reply, lost: true });
    return true;
  }
  const message = calls.get(fields.call);
  if (kind === "reply") lastAnswered.set(event.thread, message);
  if (!message) return kind in ENDS || ["request", "response", "deliver"].includes(kind);
  if (kind === "request") {
    const [method, ...rest] = fields.text.split(" ");
    message.method = method;
    message.request = rest.join(" ");
    message.entries = appends.get(`${event.server} ${message.target?.name}`);
    if (/AppendEntries/.test(method)) message.heartbeat = isHeartbeat(message);
    else delete message.entries;
    guessRoles(message, t, false);
  } else if (kind === "response") {
    message.reply = fields.text;
    // Older bundles have the content only after the reply has arrived.
    if (message.outcome === ENDS.reply) return true;
    message.answered = t;
    if (message.ended) message.outcome += "; the server replied later";
  } else if (kind === "deliver") {
    message.delivered = t;
    guessRoles(message, t, true);
    if (message.ended) message.outcome += "; the request arrived later";
  } else if (kind in ENDS) {
    message.ended = t;
    message.outcome = ENDS[kind];
    message.lost = kind !== "reply";
  } else {
    return false;
  }
  message.to = Math.max(message.to, t);
  return true;
}

const isHeartbeat = ({ entries, request }) =>
  entries ? entries.last < entries.first : /"entries":\[\]/.test(request);

/** Returns the name of a thread. Threads without a name share a lane. */
const threadName = (thread) => data.threads[thread] || "other threads";

const knowsRoles = events.some((event) => event.kind === "role");

/**
 * Guesses the roles of servers from a message, for a Raft that does not record its roles: a
 * server that asks for votes is a candidate, and a server that sends entries is a leader.
 */
function guessRoles({ from, target, method, request }, t, isDelivered) {
  const role = /vote/i.test(method) ? "candidate" : /append|heartbeat|snapshot/i.test(method) ? "leader" : null;
  const term = Number(/"term":(\d+)/i.exec(request)?.[1] ?? 0);
  if (knowsRoles || !role || !term || from.kind !== "server") return;
  const lane = isDelivered ? target : from;
  const last = lane.spans.at(-1);
  if (last && last.to === undefined) {
    // In its term, a server changes only from candidate to leader or follower.
    const isOld = isDelivered ? role === "candidate" || last.role !== "candidate" : last.role === role;
    if (last.term > term || last.term === term && isOld) return;
  }
  turn(lane.spans, t, { term, role: isDelivered ? "follower" : role });
}
