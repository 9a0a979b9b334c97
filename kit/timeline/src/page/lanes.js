// The lanes of the page: one for the test, one for each server, one for each client.
//
// A lane has spans (the roles of a server), outages (crashes), partitions (of the
// network, only in the lane of the test), marks (events) and operations (what lasts,
// such as a client's call, a lock or a task).

/** @type {ReturnType<typeof addLane>[]} */
const lanes = [];
/** @type {any[]} */
const marks = [];

const tests = addLane("test", "test");
const servers = new Map();
const clients = new Map();

function addLane(kind, name) {
  const lane = {
    kind, name, spans: [], outages: [], partitions: [], marks: [], operations: [], open: new Map(), hidden: false,
    rows: 0,
  };
  lanes.push(lane);
  return lane;
}

function serverLane(id) {
  if (!Number.isInteger(id)) throw new TypeError(`${id} is no server`);
  if (!servers.has(id)) servers.set(id, Object.assign(addLane("server", `S${id}`), { id }));
  return servers.get(id);
}

function clientLane(name) {
  if (!clients.has(name)) clients.set(name, addLane("client", name));
  return clients.get(name);
}

/** Ends the open span of a list, and begins the next one. */
function turn(spans, t, next) {
  const last = spans.at(-1);
  if (last && last.to === undefined) last.to = t;
  if (next) spans.push({ from: t, ...next });
}

function addMark(lane, event, topic, symbol, text) {
  const mark = { type: "mark", t: event.t, lane, event, topic, symbol, text };
  lane.marks.push(mark);
  marks.push(mark);
}

/** Begins something that lasts, such as a lock or a task. */
function begin(lane, event, key, text) {
  const one = { type: "operation", t: event.t, lane, event, text, verdict: "unfinished" };
  lane.operations.push(one);
  lane.open.set(key, one);
  return one;
}

/** Ends what has begun with this key. */
function finish(lane, t, key, verdict) {
  const one = lane.open.get(key);
  if (one) Object.assign(one, { to: t, verdict });
  lane.open.delete(key);
}

/** Ends everything that has begun in a lane. */
function finishAll(lane, t, verdict) {
  for (const key of [...lane.open.keys()]) finish(lane, t, key, verdict);
}

/** Gives operations that overlap different rows. */
function stack(lane) {
  const ends = [];
  for (const one of lane.operations) {
    const row = ends.findIndex((to) => to <= one.t);
    one.row = row < 0 ? ends.length : row;
    ends[one.row] = one.to;
  }
  lane.rows = ends.length;
}

/** Sorts by start, and notes for each member the latest end so far; see `inView`. */
function index(list) {
  list.sort((a, b) => a.t - b.t);
  let reach = -Infinity;
  for (const one of list) one.reach = reach = Math.max(reach, one.to ?? one.t);
  return list;
}

/** Returns the members of an indexed list between two moments. */
function* inView(list, from, to) {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (list[middle].reach < from) low = middle + 1; else high = middle;
  }
  for (; low < list.length && list[low].t <= to; low++) {
    if ((list[low].to ?? list[low].t) >= from) yield list[low];
  }
}
