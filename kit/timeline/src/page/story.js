// Turns the events into what people look for: roles, crashes, messages, marks and operations.

/** Kinds of events that become marks: topic, symbol and text. Without a prototype, no other name is a kind. */
const MARKS = {
  __proto__: null,
  start: ["entries", "+", (f) => `takes #${f.index}`],
  save: ["entries", "▪", (f) => `saves ${range(f)}`],
  entries: ["entries", "▪", (f) => (f.first > f.last ? `removes all after #${f.last}` : `adds ${range(f)}`)],
  commit: ["entries", "✓", (f) => `commits #${f.index}`],
  apply: ["entries", "●", (f) => `applies #${f.index}`],
  snapshot: ["entries", "◆", (f) => `snapshot up to #${f.index}`],
  install: ["entries", "◇", (f) => `installs the snapshot up to #${f.index}`],
  phase: ["other", "▸", (f) => f.text],
  fault_hit: ["faults", "▾", (f) => (f.to === null ? f.fault : `${f.fault}: to S${f.to}`)],
  persist: ["storage", "·", (f) => `saves ${f.state} + ${f.snapshot} bytes`],
};

/** Events that other parts of the page already show. */
const SHOWN_ELSEWHERE = new Set([
  "append", "send_snapshot", "fault_add_server", "fault_delete_server", "cleanup", "resume", "started",
]);

const workers = new Map();

/** Shows a step of a MapReduce job: each worker is a lane, and each task an operation. */
function showJob(event) {
  const { worker, step, text } = event.fields;
  if (worker === null) return addMark(tests, event, "other", "▾", `the job ${step} ${text}`);
  if (!workers.has(worker)) workers.set(worker, `worker ${workers.size + 1}`);
  const lane = clientLane(workers.get(worker));
  const task = text.split(":")[0];
  if (step === "begins") begin(lane, event, task, task);
  else if (step === "backup") begin(lane, event, task, `${task} (backup)`);
  else if (step === "lost" || step === "leaves") finishAll(lane, event.t, step);
  else if (step !== "joins") finish(lane, event.t, task, step);
}

/** The attempt to execute a transaction to which a lock belongs. */
const keyOf = ({ fields }) => `${fields.coordinator} ${fields.number}`;

const hasBit = (bits, id) => Math.floor(bits / 2 ** id) % 2 === 1;

/** Names the parties in a set of bits. */
function partiesOf(bits) {
  const all = Array.from({ length: data.clients_bit + 1 }, (_, id) => id);
  const has = (id) => hasBit(bits, id);
  const names = (ids) => ids.map((id) => (id === data.clients_bit ? "clients" : `S${id}`)).join(" ");
  const missing = all.filter((id) => !has(id));
  if (missing.length > all.length / 2) return names(all.filter(has));
  return missing.length ? `all but ${names(missing)}` : "all";
}

/** The faults that cut links. */
const CUTS = new Set(["partition", "bridge", "one-way cut", "deaf server", "flapping link", "long outage"]);

/** The sides of the test's own partition as sets of bits, and the cuts that have begun. */
const cuts = { sides: [], faults: [] };

function showCuts(t) {
  const sides = cuts.sides.length > 1 ? cuts.sides : [];
  const texts = [sides.length && `partition: ${sides.map(partiesOf).join(" | ")}`, ...cuts.faults.map((cut) => cut.text)];
  const victims = [...sides.map((servers) => ({ servers, fault: `on the side ${partiesOf(servers)}` })), ...cuts.faults];
  turn(tests.partitions, t, victims.length > 0 && { text: texts.filter(Boolean).join("; "), victims });
}

/** Shows the beginning or the end of a torture test's fault. */
function showFault(event) {
  const { fault, servers, text } = event.fields;
  const begins = event.kind === "fault_begin";
  if (!CUTS.has(fault)) return addMark(tests, event, "faults", "▾", begins ? text : `end of ${fault} (${partiesOf(servers)})`);
  const place = cuts.faults.findIndex((cut) => cut.text === text);
  if (begins) cuts.faults.push({ text, fault, servers });
  else if (place >= 0) cuts.faults.splice(place, 1);
  showCuts(event.t);
}

/** Shows that a server stops. The test crashes a server whose machine has failed, and then kills it. */
function showStop(event, text) {
  const lane = serverLane(event.fields.peer);
  if (lane.isDown) return;
  lane.isDown = true;
  turn(lane.spans, event.t);
  turn(lane.outages, event.t, { what: "crashed" });
  finishAll(lane, event.t, "crashed");
  addMark(lane, event, "faults", "✖", text);
}

/** Returns the lane of the server or the client that runs the thread of an event. */
function laneOfThread({ server, thread }) {
  if (server !== null) return serverLane(server);
  return thread === 0 ? tests : laneOfClient(thread);
}

/** The latest action of each thread, until it has its result. */
const openActions = new Map();

/** The operations of a checked history, each with its `box` once it has one. */
const checkedOperations = index((data.operations ?? []).map((one) => ({ ...one, t: one.call })));

/** The history puts simultaneous calls a nanosecond apart, so its times may be later by this much. */
const HISTORY_SKEW = 999;

/** Begins the box of an operation. The history, if it has the operation, adds the client and the verdict. */
function showOperation(event) {
  const name = threadName(event.thread);
  const near = [...inView(checkedOperations, event.t, event.t + HISTORY_SKEW)].filter((one) => !one.box);
  const checked = near.find((one) => `client ${one.client}` === name) ?? near[0];
  const box = begin(clientLane(checked ? `client ${checked.client}` : name), event, `thread ${event.thread}`, event.fields.text);
  openOperations.set(event.thread, box);
  if (checked) checked.box = box;
}

/** Adds a result to the thread's operation, or else to its latest action. */
function showResult(event) {
  const operation = openOperations.get(event.thread);
  const one = operation ?? openActions.get(event.thread);
  if (one && event.fields.text) one.text += ` ⇒ ${event.fields.text}`;
  if (operation) finish(operation.lane, event.t, `thread ${event.thread}`, "returned");
  openOperations.delete(event.thread);
  openActions.delete(event.thread);
}

function showRole(lane, event, { term, role }) {
  const last = lane.spans.at(-1);
  if (last?.to !== undefined || last?.term !== term || last?.role !== role) {
    turn(lane.spans, event.t, { term, role, event });
  }
}

/** What the test does to servers, and what servers do to themselves. */
const ACTIONS = {
  __proto__: null,
  role: (event, lane) => {
    const { term, role, vote } = event.fields;
    // A view cannot tell a candidate from a follower that has voted for itself, but a state can.
    const [read] = readingsAround(lane.id, event.t);
    const follows = !hasOwnEvents && role === "candidate" && read?.role === "follower" && read.term === term;
    showRole(lane, event, { term, role: follows ? "follower" : role });
    if (vote !== null && lane.vote !== `${term} ${vote}`) {
      addMark(lane, event, "elections", "☑", `votes for S${vote} in T${term}`);
    }
    lane.vote = `${term} ${vote}`;
  },
  state: (event) => {
    const lane = serverLane(event.fields.peer);
    const read = readingOf.get(event);
    if (read.role && !lane.isDown) showRole(lane, event, read);
  },
  boot: (event) => {
    const lane = serverLane(event.fields.peer);
    lane.isDown = false;
    turn(lane.outages, event.t);
    if (event.fields.incarnation > 1) addMark(lane, event, "faults", "⟳", "restarts");
  },
  crash: (event) => showStop(event, "crashes"),
  machine_fails: (event) => showStop(event, "crashes"),
  kill: (event) => showStop(event, "is killed"),
  name: (event) => { serverLane(event.fields.peer).title = event.fields.text; },
  action: (event) => {
    const lane = laneOfThread(event);
    addMark(lane, event, "actions", "▹", event.fields.text);
    openActions.set(event.thread, lane.marks.at(-1));
  },
  operation: showOperation,
  result: showResult,
  partition: (event) => {
    const { side, sides, servers } = event.fields;
    if (side === 0) cuts.sides = [];
    if (servers) cuts.sides.push(servers);
    if (side === sides - 1) showCuts(event.t);
  },
  fault_begin: showFault,
  fault_end: showFault,
  connect: (event) => {
    if (cuts.sides.splice(0).length) showCuts(event.t);
    const outages = serverLane(event.fields.peer).outages;
    if (outages.at(-1)?.what === "cut off") turn(outages, event.t);
  },
  lock: (event, lane) => begin(lane, event, keyOf(event), event.fields.text),
  unlock: (event, lane) => finish(lane, event.t, keyOf(event), "released"),
  job: showJob,
  saved: (event) => addMark(serverLane(event.fields.peer), event, "storage", "·", `had saved ${event.fields.text}`),
  disconnect: (event) => {
    const outages = serverLane(event.fields.peer).outages;
    if (!outages.length || outages.at(-1).to !== undefined) turn(outages, event.t, { what: "cut off" });
  },
};

function tell(event) {
  const { kind, fields } = event;
  if (kind === "append") appends.set(`${event.server} S${fields.to}`, fields);
  if (addToMessage(event) || SHOWN_ELSEWHERE.has(kind)) return;
  const lane = event.server === null ? tests : serverLane(event.server);
  if (ACTIONS[kind]) {
    ACTIONS[kind](event, lane);
  } else if (MARKS[kind]) {
    const [topic, symbol, text] = MARKS[kind];
    addMark(lane, event, topic, symbol, text(fields));
  } else {
    const about = Object.entries(fields).map(([name, value]) => `${name}=${value}`).join(" ");
    const topic = kind.startsWith("fault_") ? "faults" : "other";
    const at = fields.peer === undefined ? lane : serverLane(fields.peer);
    addMark(at, event, topic, "▾", `${kind.replace(/^fault_/, "").replaceAll("_", " ")} ${about}`);
  }
}

/** Adds what the test says about the whole network. Older bundles have their partitions only here. */
function addSteps() {
  const hasEvents = tests.partitions.length > 0;
  const actions = new Set(marks.filter((mark) => mark.topic === "actions").map((mark) => mark.text));
  for (const line of lines) {
    if (line.topic !== "TEST" || actions.has(line.text)) continue;
    const sides = /^(?:partition|the partitions are) (.*)/.exec(line.text)?.[1];
    if (sides !== undefined || line.text.endsWith(" is connected")) {
      // One group of all servers is the end of a partition.
      const isPartition = /\], \[| \| /.test(sides ?? "");
      if (!hasEvents) turn(tests.partitions, line.t, isPartition && { text: `partition: ${sides}` });
    } else if (line.server === null && !line.text.startsWith("fault: ")) {
      addMark(tests, { t: line.t, kind: "TEST", fields: {}, site: "" }, "faults", "▾", line.text);
    }
  }
  tests.marks.sort((a, b) => a.t - b.t);
}

/** Shows the debug lines of servers that record no events of their own, such as a student's Raft. */
function addLines() {
  if (hasOwnEvents) return;
  for (const line of lines) {
    if (line.server === null || ["TEST", "DROP", "TIMR"].includes(line.topic)) continue;
    const text = line.text.replace(/^S\d+ /, "");
    addMark(serverLane(line.server), { t: line.t, kind: line.topic, fields: {}, site: "" }, "other", "▸", text);
  }
}

/** Adds the verdicts of the history, and its operations that the trace lacks. */
function addOperations() {
  for (const { client, partition, call, ret, text, verdict, doubled, box } of checkedOperations) {
    const one = box ?? { type: "operation", t: call, lane: clientLane(`client ${client}`), text };
    if (!box) one.lane.operations.push(one);
    // The trace may end before the operation does.
    if (one.to === undefined) Object.assign(one, { to: ret, text });
    Object.assign(one, { partition, verdict, doubled, text: doubled ? `doubled: ${one.text}` : one.text });
  }
}

/** Names the servers of labs with several groups, as `servers.txt` does. */
function nameServers() {
  for (const line of data.servers) {
    const parts = /^S(\d+) (?:name=(\S+) )?/.exec(line);
    if (!parts) continue;
    const lane = serverLane(Number(parts[1]));
    if (parts[2]) lane.title = parts[2];
  }
}

/** Shows all events. An event of another version may lack fields; leave it out and say so. */
function tellAll() {
  let unknown = 0;
  for (const event of events) {
    try {
      tell(event);
    } catch {
      unknown += 1;
    }
  }
  if (unknown) data.missing.push(`The page cannot show ${unknown} events, because they lack fields.`);
}

for (let id = 0; id < Math.min(bundle.servers ?? 0, 1000); id++) serverLane(id);
tellAll();
addSteps();
addLines();
addOperations();
nameServers();

// What has not ended lasts until the end of the run.
index(messages);
index(marks);
for (const lane of lanes) {
  index(lane.marks);
  for (const one of lane.operations) one.to ??= end;
  index(lane.operations);
  stack(lane);
  for (const span of [...lane.spans, ...lane.outages, ...lane.partitions]) span.to ??= data.whole_until ?? end;
}

/** The operations that fit no order. The first is the one at which the report's steps end. */
const misfits = lanes.flatMap((lane) => lane.operations).filter((one) => one.verdict === "misfit")
  .sort((a, b) => a.partition - b.partition || a.to - b.to);
