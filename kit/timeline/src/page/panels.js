// The head of the page, and the panels below the lanes: the selection, the logs of
// the servers and the debug lines around the cursor.
//
// All text of the bundle goes into the page as text nodes, never as HTML.

/** The number of debug lines before the cursor. */
const LINES = 120;
/** The number of earlier operations that explain an operation. */
const EARLIER = 5;
/** The greatest number of characters in the heading. */
const HEADING = 150;

function make(tag, text, attributes = {}) {
  const node = Object.assign(document.createElement(tag), attributes);
  if (text !== undefined) node.textContent = text;
  return node;
}

/** Returns the first sentence of a message. A long one loses its last clauses. */
function headingOf(message) {
  const [sentence] = message.trim().split(/\n|(?<=\w\w)\. (?=[A-Z])/);
  if (sentence.length <= HEADING) return sentence.replace(/:$/, "");
  const begin = sentence.slice(0, HEADING);
  const clauses = /^.{60,}(?=[:;] )/.exec(begin);
  return clauses ? clauses[0] : `${begin}…`;
}

function describeRun() {
  document.title = `${bundle.test ?? "Run"} ${bundle.seed ?? ""}`;
  byId("failure").textContent = headingOf(bundle.headline ?? bundle.message ?? "The bundle does not say why the run failed.");
  byId("failure").classList.toggle("passed", bundle.verdict === "passed");
  const facts = [bundle.test, bundle.seed && `seed ${bundle.seed}`, bundle.place && `at ${bundle.place}`,
    hasFailed && `fails at ${seconds(failedAt, 1e6)}`, bundle.warning].filter(Boolean);
  byId("facts").append(facts.join(" · "));
  for (const [label, command] of [["run it again", bundle.replay], ["find a shorter run", bundle.explain]]) {
    if (command) byId("commands").append(make("dt", label), make("dd", command));
  }
  for (const name of bundle.left_out ?? []) data.missing.push(`The bundle had no room for ${name}.`);
  if (bundle.files?.includes("history.html")) {
    byId("facts").append(" · ", make("a", "history of the clients", { href: "history.html" }));
  }
  byId("missing").textContent = data.missing.join(" ");
}

/** Returns a link that searches for a text. */
function link(text) {
  return make("a", text, { onclick: () => follow(text) });
}

/** Splits a text into text and links to entries, terms and servers. */
function linked(text) {
  return String(text).split(/(#\d+|\bT\d+\b|\bS\d+\b|\bcall \d+\b)/).map((part, i) => i % 2 ? link(part) : part);
}

/**
 * Lists the retries of a call: the same request right before or after it. A server repeats a
 * request to the same peer, and a client within one operation.
 */
function copiesOf(message) {
  const { from, target, method, request, t } = message;
  const isServer = from.kind === "server";
  const operation = isServer ? undefined : from.operations.findLast((one) => one.t <= t && t <= one.to);
  // The network's copies of a request have its time, and are not retries.
  const others = [...inView(messages, operation?.t ?? 0, operation?.to ?? end)].filter((one) => one === message || one.t !== t);
  const calls = others.filter((one) =>
    one.from === from && one.method === method && one.t >= (operation?.t ?? 0) && (!isServer || one.target === target));
  const place = calls.indexOf(message);
  const first = calls.findLastIndex((one, i) => i < place && one.request !== request) + 1;
  const last = calls.findIndex((one, i) => i > place && one.request !== request);
  const copies = request ? calls.slice(first, last < 0 ? undefined : last).filter((one) => one !== message) : [];
  return copies.slice(0, EARLIER).map((one) => `call ${one.call}`).join(", ");
}

/** Returns the call that gave the result of an operation. */
const answerOf = ({ lane, t, to }) =>
  [...inView(messages, t, to)].findLast((one) => one.from === lane && one.ended <= to && !one.lost);

/** Describes the latest operations on the same data that an operation must take into account. */
function earlier({ partition, t }) {
  if (partition === undefined) return [];
  const before = things.filter((one) => one.type === "operation" && one.partition === partition && one.to < t);
  before.sort((a, b) => a.to - b.to);
  return before.slice(-EARLIER).map((one) => `${seconds(one.to)} ${one.lane.name} ${one.text}`);
}

/** The name and the value of each row about a thing. */
function rowsAbout(one) {
  if (one.type === "operation") {
    const verdicts = {
      ok: "fits the order that the checker found", unknown: "the checker gave up",
      misfit: "no order of the operations explains this result",
      later: "not checked, because an earlier operation fits no order",
    };
    const answer = answerOf(one);
    return [["operation", `${one.lane.name} ${one.text}`], ["from", seconds(one.t)], ["to", seconds(one.to)],
      ["verdict", verdicts[one.verdict] ?? one.verdict],
      ["doubled", one.doubled && "a later result has this value more often than it was written"],
      ["answer", answer && `from ${answer.target?.name} to call ${answer.call}`],
      ["sent again", answer && copiesOf(answer)],
      ["before", earlier(one).join("\n")]];
  }
  if (one.type === "mark") {
    const fields = Object.entries(one.event.fields).map(([name, value]) => [name, String(value)]);
    return [["event", `${one.lane.name} ${one.text}`], ["at", seconds(one.t)], ...fields, ["code", one.event.site]];
  }
  const { from, target, method, request, reply, outcome, delivered, answered, ended } = one;
  return [
    ["message", `${from.name} → ${target?.name ?? "nobody"} ${method}`], ["call", `call ${one.call}`],
    ["request", request], ["sent again", one.heartbeat ? "" : copiesOf(one)], ["sent", seconds(one.t)],
    ["copy", one.isCopy && `the network has kept this copy until ${seconds(one.event.entered)}`],
    ["arrives", delivered === undefined ? "never" : seconds(delivered)],
    ["replies", answered !== undefined && seconds(answered)],
    ["outcome", outcome + (ended === undefined ? "" : ` at ${seconds(ended)}`)], ["reply", reply],
    ["code", [...one.code].join("\n")],
  ];
}

function listOf(one) {
  const list = make("dl");
  for (const [name, text] of rowsAbout(one).filter(([, text]) => text)) {
    const value = make("dd");
    value.append(...linked(text));
    list.append(make("dt", name), value);
  }
  return list;
}

function showDetails() {
  const panel = byId("details");
  const one = state.selected;
  panel.replaceChildren(make("h2", "Selection"));
  if (one) {
    panel.append(listOf(one));
  } else {
    panel.append(make("p", "Click an arrow, a mark or an operation. Drag to move, use the wheel to zoom, and press ? for the keys."));
    if (misfits.length) {
      const first = make("a", "Show the first operation that fits no order.", { onclick: showFailure });
      panel.append(first);
    }
  }
}

/** Returns the lanes of servers by their group. Each group has a log of its own. */
function groupsOfServers() {
  const groups = new Map();
  for (const [id, lane] of [...servers].sort(([a], [b]) => a - b)) {
    const group = (lane.title ?? "").replace(/-?\d*$/, "");
    groups.set(group, [...groups.get(group) ?? [], [id, lane]]);
  }
  return [...groups.values()];
}

/** Whether a server has ever had an entry. The test sees `apply` even without a view. */
const hasLogs = logEvents.some((event) => event.kind !== "boot" && event.kind !== "apply");

function showLogs() {
  const logs = logsAt(knownMoment());
  const panel = byId("logs");
  panel.hidden = !hasLogs;
  if (!hasLogs) return;
  const groups = groupsOfServers().filter((group) => group.some(([id]) => logs.get(id)?.last));
  const mayBeOld = !knowsRoles(knownMoment() - ONE_STEP) && lastView >= 0;
  const title = mayBeOld ? `Logs as read at ${seconds(lastView, 1e6)}` : `Logs at ${seconds(knownMoment())}`;
  panel.replaceChildren(make("h2", title));
  for (const group of groups) showLogsOfGroup(group, logs);
  panel.append(make("p", "Solid border: committed. Underlined: applied."));
}

/** Returns the role of a server at the cursor, and what keeps it from the others. */
function statusOf(id, lane) {
  const [role, outage, cut] = [lane.spans, lane.outages, tests.partitions].map((spans) => spanAt(spans, knownMoment()));
  const faults = outage ? [outage.what] : (cut?.victims ?? []).filter((one) => hasBit(one.servers, id)).map((one) => one.fault);
  return [role && `${role.role} T${role.term}`, ...faults].filter(Boolean).join(", ");
}

/** Shows each log in one line. If the lines are too long, their oldest runs show only the term. */
function showLogsOfGroup(group, logs) {
  const faulty = data.is_stalled ? undefined : faultyIndex(group.map(([id]) => id));
  const found = Number(/^#(\d+)$/.exec(search.text)?.[1]);
  const table = make("table");
  const rows = [];
  for (const [id, lane] of group) {
    const cell = make("td");
    for (const run of runsOf(logs.get(id) ?? emptyLog(), [faulty, found])) cell.append(boxOfRun(run, faulty, found));
    table.insertRow().append(make("th", lane.title ?? lane.name), make("th", statusOf(id, lane), { className: "status" }), cell);
    rows.push([...cell.children]);
  }
  if (faulty !== undefined) table.createCaption().append("Probably at fault: ", make("b", `#${faulty}`, { className: "faulty" }));
  const panel = byId("logs");
  panel.append(table);
  const isTooWide = () => table.offsetWidth > panel.firstChild.offsetWidth;
  // The table of the states has the roles too.
  if (isTooWide() && readings.size) for (const cell of table.querySelectorAll(".status")) cell.remove();
  // The last box shows how long a log is, so it comes last.
  const lastBoxes = rows.map((boxes) => boxes.pop());
  const shorten = (count) => rows.forEach((boxes) => boxes.forEach((box, i) => box.classList.toggle("short", i < count)));
  // Each measurement lays out all boxes. Few fit into the panel, so begin with all of them short.
  let count = Math.max(...rows.map((boxes) => boxes.length));
  shorten(count);
  while (count > 0 && !isTooWide()) shorten(--count);
  if (isTooWide()) shorten(count + 1);
  if (isTooWide()) for (const box of lastBoxes) box?.classList.add("short");
}

function boxOfRun({ first, last, term, isInSnapshot, isCommitted, isApplied }, faulty, found) {
  const range = first === last ? `#${first}` : `#${first}..#${last}`;
  const box = make("span", undefined, { onclick: () => follow(`#${first}`) });
  box.append(make("span", `${range} of `), term === undefined ? (isInSnapshot ? "◆" : "?") : `T${term}`);
  box.title = box.textContent;
  box.className = ["entry", isCommitted && "committed", isApplied && "applied",
    first === found && "found", first === faulty && "at-fault"].filter(Boolean).join(" ");
  if (term !== undefined) [box.style.background, box.style.color] = termColour(term);
  return box;
}

/** Shows the debug lines around the cursor. Lines after the cursor are grey. */
function showLines() {
  const panel = byId("lines");
  panel.hidden = !lines.length;
  panel.replaceChildren(make("h2", "Debug lines"));
  const wanted = lines.filter((line) => !hiddenTopics.has("heartbeats") || line.topic !== "TIMR");
  let at = wanted.findIndex((line) => line.t > state.cursor + 1e5);
  if (at < 0) at = wanted.length;
  let now = null;
  for (const [i, line] of wanted.slice(Math.max(0, at - LINES), at + LINES / 2).entries()) {
    const row = make("div", undefined, { onclick: () => moveTo(line.t) });
    row.append(make("b", `${(line.t / 1e9).toFixed(4)} ${line.topic} `), line.text);
    if (i + Math.max(0, at - LINES) >= at) row.classList.add("later");
    else now = row;
    panel.append(row);
  }
  now?.classList.add("now");
  if (now) panel.scrollTop = now.offsetTop - panel.offsetTop - panel.clientHeight * 0.75;
}

function showTooltip(one, event) {
  const tooltip = byId("tooltip");
  tooltip.hidden = !one;
  if (!one) return;
  tooltip.replaceChildren(listOf(one));
  const { offsetWidth: width, offsetHeight: height } = tooltip;
  const below = event.clientY + 18 + height < innerHeight;
  tooltip.style.left = Math.max(4, Math.min(event.clientX + 14, innerWidth - width - 8)) + "px";
  tooltip.style.top = Math.max(4, below ? event.clientY + 18 : event.clientY - height - 12) + "px";
}

/** Returns the time of the cursor, or the end of the recording if that is earlier. */
function knownMoment() {
  return Math.min(state.cursor, data.whole_until ?? Infinity);
}
