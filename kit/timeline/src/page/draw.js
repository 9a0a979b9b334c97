// Draws the lanes on a canvas.
//
// A lane shows the role of its server by the thickness of a band, and the term by the
// band's colour and text. So the page is also readable without colours.

const canvas = /** @type {HTMLCanvasElement} */ (byId("lanes"));
const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
const stage = byId("stage");

const AXIS = 22;
const GUTTER = 132;
const HEIGHT = { risk: 56, test: 22, server: 46, client: 4 };
/** The distance of the rows of marks. A lane has up to three, if it is tall enough. */
const MARK_ROW = 15;
/** The height of an operation, and the greatest number of rows for those that overlap. */
const ROW = 21;
const ROWS = 4;
/** The greatest height of a server's lane, if there are few lanes. */
const TALLEST = 150;
const BAND = { leader: 16, candidate: 9, follower: 4 };
/** Where the middle of the band is in a server's lane. */
const MIDDLE = 22;
/** The least distance in pixels of two marks. */
const MARK = 12;
const styleValue = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
/** The colours of `terms.css`, each with the colour of text on it. */
const TERMS = Array.from({ length: Number(styleValue("term-count")) }, (_, i) =>
  [styleValue(`term-${i}`), styleValue(`on-term-${i}`)]);

const hiddenTopics = new Set(["storage"]);
const state = { cursor: failedAt || end, selected: null, hovered: null, lane: null };
/** @type {Record<string, string>} */
let ink = {};

/** Reads the colours of the style sheet; call this after a change of the theme. */
function readColours() {
  for (const name of ["page", "panel", "ink", "soft", "rule", "alarm", "alarm-soft", "refusal", "chosen", "moment"]) {
    ink[name] = styleValue(name);
  }
}

const shownLanes = () => lanes.filter((lane) => lane.kind !== "test" || lane.marks.length || lane.partitions.length);

/** Returns the baseline of a row of marks. */
const baseOfRow = (lane, row) => lane.top + (lane.kind === "server" ? MIDDLE + 20 : 15) + row * MARK_ROW;

/** The operations of a lane are below its marks. */
const topOfOperations = (lane) => lane.top + lane.height - 1 - rowsOf(lane) * ROW;
const rowsOf = (lane) => Math.min(ROWS, lane.rows);

/** Places the lanes from top to bottom, and fits the canvas to the window. */
function layOut() {
  const least = (lane) => lane.kind === "client" && (lane.marks.length || !lane.rows) ? HEIGHT.test : HEIGHT[lane.kind];
  const height = (lane) => lane.hidden ? 22 : least(lane) + (lane.partitions.length ? 1 : rowsOf(lane)) * ROW;
  const all = shownLanes();
  const open = all.filter((lane) => lane.kind === "server" && !lane.hidden).length;
  const room = stage.clientHeight - AXIS - all.reduce((sum, lane) => sum + height(lane), 0);
  const extra = Math.max(0, Math.min(TALLEST - HEIGHT.server, Math.floor((room - 2) / open)));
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
  let part = Math.floor(text.length * width / pen.measureText(text).width);
  while (part > 2 && pen.measureText(text.slice(0, part) + "…").width > width) part -= 1;
  return part > 2 ? text.slice(0, part) + "…" : "";
}

/** Draws the axis, which stays at the top. */
function drawAxis() {
  const top = stage.scrollTop;
  pen.fillStyle = ink.page;
  pen.fillRect(0, top, canvas.width, AXIS);
  pen.fillStyle = ink.rule;
  pen.fillRect(0, top + AXIS - 1, canvas.width, 1);
  drawStretch();
  const base = top + 16;
  for (const [t, distance] of ticks()) addLabel({ text: seconds(t, distance), left: x(t) + 4, base, colour: ink.soft });
  if (hasFailed && view.from <= failedAt && failedAt <= view.to) {
    addLabel({ text: "failure", left: x(failedAt) - 46, base, colour: ink.alarm, font: FONT.bold, weight: 1 });
  }
  drawLabels();
}

/** Shades the parts of a long run whose messages the page lacks. */
function drawGaps() {
  for (const [from, to] of [[0, data.whole_from], [data.whole_until ?? end, end]]) {
    const left = Math.max(GUTTER, x(from));
    const width = x(to) - left;
    if (width <= 0) continue;
    pen.fillStyle = ink.panel;
    pen.fillRect(left, 0, width, canvas.height);
    addLabel({ text: "left out", left: left + 6, base: AXIS + 14, colour: ink.soft, font: FONT.bold, room: width - 8 });
  }
}

function drawGrid() {
  pen.fillStyle = ink.panel;
  for (const [t] of ticks()) pen.fillRect(Math.round(x(t)), 0, 1, canvas.height);
}

function drawLane(lane) {
  const { top, height } = lane;
  pen.fillStyle = ink.rule;
  pen.fillRect(0, top + height - 1, canvas.width, 1);
  if (lane.hidden) return;
  if (lane.kind === "risk") drawRisks(lane);
  if (lane.kind === "server" && !lane.spans.length) {
    pen.fillStyle = ink.soft;
    pen.fillRect(GUTTER, lane.middle, canvas.width, 0.5);
  }
  for (const outage of lane.outages) drawOutage(outage, lane);
  for (const partition of lane.partitions) drawPartition(partition, lane);
  for (const span of lane.spans) drawRole(span, lane);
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
  if (right - left > 60) addLabel({ text: what, left: left + 6, base: top + 11, colour: ink.soft, weight: -1 });
}

/** Draws a partition below the marks of the test. */
function drawPartition({ from, to, text }, lane) {
  const [top, height] = [lane.top + ROW, lane.height - ROW];
  const [left, right] = [Math.max(x(from), GUTTER), Math.min(x(to), canvas.width)];
  if (right <= left) return;
  pen.fillStyle = ink.panel;
  pen.fillRect(left, top, right - left, height - 4);
  pen.strokeStyle = ink.soft;
  pen.lineWidth = 0.6;
  pen.strokeRect(left, top, right - left, height - 4);
  addLabel({ text, left: left + 6, base: top + 13, colour: ink.ink, ground: ink.panel, room: right - left - 10 });
}

function drawRole({ from, to, role, term }, { top, middle }) {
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
  const room = right - left - 8;
  if (role === "leader") {
    const label = room > 72 ? `leader T${term}` : `T${term}`;
    addLabel({ text: label, left: left + 6, base: middle + 4, colour: text, ground: fill, font: FONT.bold, room });
  } else {
    const label = role === "candidate" && room > 80 ? `candidate T${term}` : `T${term}`;
    addLabel({ text: label, left: left + 4, base: top + 11, colour: ink.soft, room });
  }
}

/** Verdicts that stand out. */
const ALARMS = new Set(["misfit", "lost", "crashed", "failed"]);

function drawOperation(one, lane) {
  const top = topOfOperations(lane) + Math.min(one.row, ROWS - 1) * ROW;
  const isAlarm = ALARMS.has(one.verdict) || one.doubled;
  const [left, right] = [Math.max(x(one.t), GUTTER), Math.min(x(one.to), canvas.width)];
  // Operations on other keys say nothing about the one that fits no order.
  const isAside = misfits.length ? one.partition !== misfits[0].partition : isDimmed(one);
  const opacity = (search.test ? !search.marked.has(one) : isAside) ? 0.35 : 1;
  pen.globalAlpha = opacity;
  const width = Math.max(right - left, 2);
  pen.fillStyle = isAlarm ? ink["alarm-soft"] : ink.panel;
  pen.fillRect(left, top, width, ROW - 4);
  pen.strokeStyle = one === state.selected ? ink.chosen : isAlarm ? ink.alarm : ink.soft;
  pen.lineWidth = isAlarm || one === state.selected ? 2 : 0.6;
  pen.strokeRect(left, top, width, ROW - 4);
  pen.globalAlpha = 1;
  if (width <= 24) return;
  const [colour, ground] = isAlarm ? [ink.alarm, ink["alarm-soft"]] : [ink.ink, ink.panel];
  addLabel({ text: one.text, left: left + 5, base: top + 13, colour, ground, opacity, font: FONT.code, room: width - 8 });
}

/** Returns the row of a topic's marks. Elections and faults are apart from entries, which would cover them. */
function rowOf(topic, rows) {
  if (topic === "elections") return 0;
  return topic === "faults" ? Math.max(0, rows - 2) : rows - 1;
}

/** Of several marks at one place, the one with the greatest weight is drawn. */
function weightOf(mark) {
  if (mark === state.selected || search.test && search.marked.has(mark)) return 4;
  return (isDimmed(mark) ? 0 : 2) + (mark.topic === "faults" ? 1 : 0);
}

/** Draws the marks of a lane. Of many marks near each other, draws one. */
function drawMarks(lane) {
  lane.drawn = [];
  if (lane.hidden) return;
  const fitting = [0, 1, 2].filter((row) => !row || lane.kind === "server" && baseOfRow(lane, row) + 2 < topOfOperations(lane));
  const rows = fitting.map(() => []);
  for (const mark of inView(lane.marks, view.from, view.to)) {
    if (hiddenTopics.has(mark.topic)) continue;
    const row = rows[rowOf(mark.topic, rows.length)];
    const at = startOf(mark);
    const weight = weightOf(mark);
    if (at - (row.at(-1)?.[1] ?? -MARK) < MARK) {
      if (weight <= row.at(-1)[2]) continue;
      row.pop();
    }
    row.push([mark, at, weight]);
  }
  lane.drawn = rows.map((row, i) => drawRow(row, baseOfRow(lane, i)));
}

/** Draws marks, with texts where there is room. Dimmed marks give way to the texts of the others. */
function drawRow(row, base) {
  let free = 0;
  pen.font = FONT.small;
  const shown = row.filter(([mark, at, weight]) => {
    if (weight < 2) return at > free;
    free = dimming.isOn ? at + 2 * MARK + pen.measureText(mark.text).width : 0;
    return true;
  });
  shown.forEach(([mark, at, weight], i) => {
    const room = Math.min(shown[i + 1]?.[1] ?? Infinity, GUTTER + view.width + 14) - at - 16;
    const isFound = weight === 4;
    const opacity = weight < 2 || search.test && !isFound ? 0.3 : 1;
    const colour = isFound ? ink.chosen : mark.topic === "faults" && mark.lane.kind === "server" ? ink.alarm : ink.ink;
    pen.globalAlpha = opacity;
    write(mark.symbol, at - 4, base, colour);
    reserve(at - 4, at + 4, base);
    if (room > 18) addLabel({ text: mark.text, left: at + 9, base, colour: isFound ? ink.chosen : ink.ink, opacity, room });
  });
  pen.globalAlpha = 1;
  return shown;
}

function drawNames() {
  pen.fillStyle = ink.page;
  pen.fillRect(0, 0, GUTTER - 1, canvas.height);
  pen.fillStyle = ink.rule;
  pen.fillRect(GUTTER - 1, 0, 1, canvas.height);
  for (const lane of shownLanes()) {
    const colour = lane.hidden ? ink.soft : ink.ink;
    const middle = lane.kind === "server" ? lane.middle : lane.top + Math.min(lane.height, 22) / 2;
    const weight = lane.kind === "server" ? "600" : "400";
    if (lanesBehind.has(lane)) {
      pen.fillStyle = ink.moment;
      pen.fillRect(0, lane.top, GUTTER - 1, lane.height);
      write("behind", GUTTER - 56, middle + 4, ink.ink, FONT.bold);
    }
    write(lane.name, 14, middle + 4, colour, `${weight} 13px system-ui, sans-serif`, GUTTER - 20);
    if (lane.title && !lane.hidden) write(lane.title, 14, lane.middle + 18, ink.soft, "11px system-ui, sans-serif", GUTTER - 20);
    if (lane === state.lane) {
      pen.fillStyle = ink.chosen;
      pen.fillRect(0, lane.top, 4, lane.height - 1);
    }
    pen.fillStyle = ink.rule;
    pen.fillRect(0, lane.top + lane.height - 1, GUTTER, 1);
  }
}

function drawMoment(t, colour, width) {
  pen.fillStyle = colour;
  pen.fillRect(Math.round(x(t)), 0, width, canvas.height);
}

/** Draws everything. Returns the time that this took, in milliseconds. */
function draw() {
  const begin = performance.now();
  pen.fillStyle = ink.page;
  pen.fillRect(0, 0, canvas.width, canvas.height);
  drawGaps();
  drawDeciding();
  drawGrid();
  const all = shownLanes();
  state.shown = visibleMessages();
  drawDimmed(state.shown.filter((one) => !isBright(one)));
  all.forEach(drawLane);
  drawMessages(state.shown.filter(isBright));
  all.forEach(drawMarks);
  if (hasFailed) drawMoment(failedAt, ink.alarm, 2);
  drawMoment(state.cursor, ink.chosen, 1);
  drawPassages();
  drawLabels();
  drawNames();
  drawAxis();
  return performance.now() - begin;
}
