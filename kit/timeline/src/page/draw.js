// Draws the lanes on a canvas.
//
// A lane shows the role of its server by the thickness of a band, and the term by the
// band's colour and text. So the page is also readable without colours.

const canvas = /** @type {HTMLCanvasElement} */ (byId("lanes"));
const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
const stage = byId("stage");

const AXIS = 26;
const GUTTER = 132;
const HEIGHT = { risk: 56, test: 30, server: 70, client: 4 };
/** The height of an operation, and the greatest number of rows for those that overlap. */
const ROW = 21;
const ROWS = 4;
/** The greatest height of a server's lane, if there are few lanes. */
const TALLEST = 150;
const BAND = { leader: 20, candidate: 10, follower: 4 };
/** Where the middle of the band is in a server's lane. */
const MIDDLE = 25;
/** The least distance in pixels of two marks. */
const MARK = 11;
/** Colours that colour-blind people can tell apart, with the colour of text on them. */
const TERMS = [
  ["#0072b2", "#fff"], ["#e69f00", "#000"], ["#009e73", "#fff"],
  ["#cc79a7", "#000"], ["#56b4e9", "#000"], ["#8a6d3b", "#fff"],
];

const hiddenTopics = new Set(["storage"]);
const state = { cursor: failedAt || end, selected: null, hovered: null, lane: null };
/** @type {Record<string, string>} */
let ink = {};

/** The places of the texts above the bands, in the present picture. */
const labels = [];

/** Reads the colours of the style sheet; call this after a change of the theme. */
function readColours() {
  const style = getComputedStyle(document.documentElement);
  for (const name of ["page", "panel", "ink", "soft", "rule", "alarm", "alarm-soft", "chosen", "moment"]) {
    ink[name] = style.getPropertyValue(`--${name}`).trim();
  }
}

const shownLanes = () => lanes.filter((lane) => lane.kind !== "test" || lane.marks.length || lane.partitions.length);

/** Places the lanes from top to bottom, and fits the canvas to the window. */
function layOut() {
  const rows = (lane) => Math.min(ROWS, Math.max(lane.rows, lane.kind === "client" ? 1 : 0));
  const height = (lane) => lane.hidden ? 22 : HEIGHT[lane.kind] + (lane.partitions.length ? 1 : rows(lane)) * ROW;
  const all = shownLanes();
  const open = all.filter((lane) => lane.kind === "server" && !lane.hidden).length;
  const room = stage.clientHeight - AXIS - all.reduce((sum, lane) => sum + height(lane), 0);
  const extra = Math.max(0, Math.min(TALLEST - HEIGHT.server, Math.floor(room / open) - 2));
  let top = AXIS;
  for (const lane of all) {
    lane.top = top;
    lane.height = height(lane) + (lane.kind === "server" && !lane.hidden ? extra : 0);
    // Messages of clients begin above the operations, so that they hide no text.
    lane.middle = top + (lane.hidden ? 11 : lane.kind === "server" ? MIDDLE : 2);
    top += lane.height;
  }
  const total = Math.max(top + 2, stage.clientHeight);
  const ratio = devicePixelRatio || 1;
  const width = stage.clientWidth;
  view.width = width - GUTTER - 8;
  canvas.width = width * ratio;
  canvas.height = total * ratio;
  canvas.style.width = width + "px";
  canvas.style.height = total + "px";
  pen.setTransform(ratio, 0, 0, ratio, 0, 0);
}

const x = (t) => GUTTER + toX(t);
/** Returns the x of the start of a message or mark. */
const startOf = ({ place }) => GUTTER + (place - view.left) / (view.right - view.left) * view.width;
const termColour = (term) => TERMS[term % TERMS.length];

function write(text, left, top, colour, font = "12px system-ui, sans-serif", width = Infinity) {
  pen.font = font;
  pen.fillStyle = colour;
  pen.fillText(width === Infinity ? text : fit(text, width), left, top);
}

/** Shortens a text to a width. */
function fit(text, width) {
  if (pen.measureText(text).width <= width) return text;
  const part = Math.floor(text.length * (width - 8) / pen.measureText(text).width);
  return part > 1 ? text.slice(0, part) + "…" : "";
}

function drawAxis() {
  const top = stage.scrollTop;
  pen.fillStyle = ink.page;
  pen.fillRect(0, top, canvas.width, AXIS);
  for (const [t, distance] of ticks()) write(seconds(t, distance), x(t) + 4, top + 17, ink.soft);
  pen.fillStyle = ink.rule;
  pen.fillRect(0, top + AXIS - 1, canvas.width, 1);
}

function drawGrid() {
  pen.fillStyle = ink.rule;
  for (const [t] of ticks()) pen.fillRect(Math.round(x(t)), 0, 1, canvas.height);
}

function drawLane(lane) {
  const { top, height, middle } = lane;
  pen.fillStyle = ink.rule;
  pen.fillRect(0, top + height - 1, canvas.width, 1);
  if (lane.hidden) return;
  if (lane.kind === "risk") drawRisks(lane);
  for (const outage of lane.outages) drawOutage(outage, lane);
  for (const partition of lane.partitions) drawPartition(partition, lane);
  for (const span of lane.spans) drawRole(span, middle);
  for (const one of inView(lane.operations, view.from, view.to)) drawOperation(one, lane);
}

function drawOutage({ from, to, what }, { top, height }) {
  const [left, right] = [Math.max(x(from), GUTTER), Math.min(x(to), canvas.width)];
  if (right <= left) return;
  pen.save();
  pen.beginPath();
  pen.rect(left, top + 1, right - left, height - 2);
  pen.fillStyle = what === "crashed" ? ink["alarm-soft"] : ink.panel;
  pen.fill();
  pen.clip();
  pen.strokeStyle = what === "crashed" ? ink.alarm : ink.soft;
  pen.globalAlpha = 0.35;
  pen.lineWidth = 1;
  pen.beginPath();
  for (let at = left - left % 9 - height; at < right; at += what === "crashed" ? 9 : 18) {
    pen.moveTo(at, top + height);
    pen.lineTo(at + height, top);
  }
  pen.stroke();
  pen.restore();
  if (right - left > 60) write(what, left + 6, top + height - 8, ink.soft);
}

/** Draws a partition below the marks of the test. */
function drawPartition({ from, to, text }, lane) {
  const [top, height] = [lane.top + ROW, lane.height - ROW];
  const [left, right] = [Math.max(x(from), GUTTER), Math.min(x(to), canvas.width)];
  if (right <= left) return;
  pen.fillStyle = ink.panel;
  pen.fillRect(left, top + 3, right - left, height - 7);
  pen.strokeStyle = ink.soft;
  pen.lineWidth = 0.6;
  pen.strokeRect(left, top + 3, right - left, height - 7);
  write(text, left + 6, top + 19, ink.ink, "12px system-ui, sans-serif", right - left - 10);
}

function drawRole({ from, to, role, term }, middle) {
  const [left, right] = [Math.max(x(from), GUTTER), Math.min(x(to), canvas.width)];
  if (right < GUTTER || left > canvas.width) return;
  const [fill, text] = termColour(term);
  const band = BAND[role] ?? 4;
  pen.fillStyle = fill;
  pen.fillRect(left, middle - band / 2, Math.max(right - left, 1), band);
  // A thin line separates two spans of one colour.
  pen.fillStyle = ink.page;
  if (right - left > 4) pen.fillRect(left, middle - band / 2, 1, band);
  if (right - left < 26) return;
  if (role === "leader") {
    write(`leader T${term}`, left + 6, middle + 4, text, "600 12px system-ui, sans-serif", right - left - 8);
  } else {
    const label = role === "candidate" ? `candidate T${term}` : `T${term}`;
    write(label, left + 4, middle - band / 2 - 4, ink.soft, "11px system-ui, sans-serif", right - left - 6);
    labels.push({ top: middle - band / 2 - 8, from: left + 4, to: left + 4 + pen.measureText(label).width });
  }
}

/** Verdicts that stand out. */
const ALARMS = new Set(["misfit", "lost", "crashed", "failed"]);

function drawOperation(one, lane) {
  const top = lane.top + (lane.kind === "server" ? HEIGHT.server : 2) + Math.min(one.row, ROWS - 1) * ROW;
  const isAlarm = ALARMS.has(one.verdict) || one.doubled;
  const [left, right] = [Math.max(x(one.t), GUTTER), Math.min(x(one.to), canvas.width)];
  // Operations on other keys say nothing about the one that fits no order.
  const faded = search.test ? !search.marked.has(one) : misfits.length && one.partition !== misfits[0].partition;
  pen.globalAlpha = faded ? 0.35 : 1;
  const width = Math.max(right - left, 2);
  pen.fillStyle = isAlarm ? ink["alarm-soft"] : ink.panel;
  pen.fillRect(left, top, width, ROW - 4);
  pen.strokeStyle = one === state.selected ? ink.chosen : isAlarm ? ink.alarm : ink.soft;
  pen.lineWidth = isAlarm || one === state.selected ? 2 : 0.6;
  pen.strokeRect(left, top, width, ROW - 4);
  if (width > 24) {
    write(one.text, left + 5, top + 13, isAlarm ? ink.alarm : ink.ink, "11px ui-monospace, monospace", width - 8);
  }
  pen.globalAlpha = 1;
}

/** Topics whose marks are in the first of two rows, so that entries do not cover them. */
const FIRST_ROW = new Set(["elections", "faults"]);

/** Draws the marks of a lane. Of many marks near each other, draws one, a fault if there is one. */
function drawMarks(lane) {
  lane.drawn = [];
  if (lane.hidden) return;
  const rows = [[], []];
  for (const mark of inView(lane.marks, view.from, view.to)) {
    if (hiddenTopics.has(mark.topic)) continue;
    const row = rows[lane.kind === "server" && !FIRST_ROW.has(mark.topic) ? 1 : 0];
    const at = startOf(mark);
    const isFound = mark === state.selected || search.test && search.marked.has(mark);
    if (at - (row.at(-1)?.[1] ?? -MARK) < MARK) {
      if (!isFound && (mark.topic !== "faults" || row.at(-1)[0].topic === "faults")) continue;
      row.pop();
    }
    row.push([mark, at, isFound]);
  }
  const top = lane.top + (lane.kind === "server" ? 49 : 19);
  rows.forEach((row, i) => drawRow(row, top + i * 16));
  lane.drawn = rows;
}

/** Draws marks, with texts where there is room. */
function drawRow(shown, top) {
  shown.forEach(([mark, at, isFound], i) => {
    const room = (shown[i + 1]?.[1] ?? Infinity) - at;
    pen.globalAlpha = search.test && !isFound ? 0.3 : 1;
    const colour = isFound ? ink.chosen : mark.topic === "faults" && mark.lane.kind === "server" ? ink.alarm : ink.ink;
    write(mark.symbol, at - 4, top, colour, "12px system-ui, sans-serif");
    if (room > 34) write(mark.text, at + 9, top, isFound ? ink.chosen : ink.soft, "11px system-ui, sans-serif", room - 16);
  });
  pen.globalAlpha = 1;
}

function drawNames() {
  pen.fillStyle = ink.page;
  pen.fillRect(0, 0, GUTTER - 1, canvas.height);
  pen.fillStyle = ink.rule;
  pen.fillRect(GUTTER - 1, 0, 1, canvas.height);
  for (const lane of shownLanes()) {
    const colour = lane.hidden ? ink.soft : ink.ink;
    const middle = lane.kind === "server" ? lane.middle : lane.top + Math.min(lane.height, 30) / 2;
    const weight = lane.kind === "server" ? "600" : "400";
    write(lane.name, 14, middle + 4, colour, `${weight} 13px system-ui, sans-serif`, GUTTER - 20);
    if (lane.title && !lane.hidden) write(lane.title, 14, lane.middle + 19, ink.soft, "11px system-ui, sans-serif", GUTTER - 20);
    if (lane === state.lane) {
      pen.fillStyle = ink.chosen;
      pen.fillRect(0, lane.top, 4, lane.height - 1);
    }
    pen.fillStyle = ink.rule;
    pen.fillRect(0, lane.top + lane.height - 1, GUTTER, 1);
  }
}

function drawMoment(t, colour, text) {
  const at = Math.round(x(t));
  if (at < GUTTER || at > canvas.width) return;
  pen.fillStyle = colour;
  pen.fillRect(at, stage.scrollTop + (text ? 0 : AXIS - 6), text ? 2 : 1, canvas.height);
  if (!text) return;
  pen.fillStyle = ink.page;
  pen.fillRect(at + 2, stage.scrollTop, 110, AXIS - 1);
  write(text, at + 6, stage.scrollTop + 17, colour, "600 12px system-ui, sans-serif");
}

/** Draws everything. Returns the time that this took, in milliseconds. */
function draw() {
  const begin = performance.now();
  pen.fillStyle = ink.page;
  pen.fillRect(0, 0, canvas.width, canvas.height);
  labels.length = 0;
  drawDeciding();
  drawGrid();
  const all = shownLanes();
  all.forEach(drawLane);
  drawMessages(state.shown = visibleMessages());
  all.forEach(drawMarks);
  drawNames();
  drawAxis();
  drawMoment(state.cursor, ink.chosen);
  if (bundle.time_s !== undefined) drawMoment(failedAt, ink.alarm, "failure");
  return performance.now() - begin;
}
