// Mouse, keyboard, buttons, and the link to a moment.

const KEYS = [
  ["← →", "previous or next event of the server (click its lane first)"], ["+ −", "zoom"],
  ["Shift ← →", "move"], ["w", "show the key steps, or where there is no progress"], ["o", "dim what the report leaves out, or not"],
  ["f", "show the failure"], ["d", "show when the failure becomes inevitable, after lab explain"],
  ["s", "show or hide the report"], ["0", "show the whole run"], ["a", "change the axis: even distances, or real time"], ["/", "search"],
  ["Enter, n", "next match"], ["Shift+Enter, N", "previous match"], ["Esc", "end the search"],
  ["click on a name", "choose a server; click again to fold its lane"],
];

let planned = false;
/** Draws before the next frame, however often it is called. */
function refresh() {
  if (planned) return;
  planned = true;
  requestAnimationFrame(() => { planned = false; draw(); });
}

function refreshPanels() {
  showDetails();
  showStates();
  showLogs();
  showLines();
  markPassage();
  const selection = state.selected ? `&s=${things.indexOf(state.selected)}` : "";
  history.replaceState(null, "", `#t=${(state.cursor / 1e9).toFixed(9)}${selection}&q=${encodeURIComponent(search.text)}`);
  refresh();
}

/** Moves the cursor, and the window if the cursor is outside. */
function moveTo(t) {
  state.cursor = t;
  if (t < view.from || t > view.to) {
    const half = (view.right - view.left) / 2;
    showPlaces(placeOf(t) - half, placeOf(t) + half);
  }
  refreshPanels();
}

/** Moves the cursor to a step of the story, and selects its call or its operation. */
function goTo(passage) {
  const { t, message, lane, subject } = passage;
  state.selected = subject ?? messages.find((one) => one.delivered === t) ?? null;
  if (lane?.height) scrollToLane(lane);
  // When the step has ended, the states show what it has changed.
  const read = readingsAround(lane?.id, t).find((one) => one?.t >= t);
  const ended = message?.answered ?? (read?.t <= t + ONE_STEP ? read.t : t);
  moveTo(passageAt(ended) === passage ? ended : t);
}

function scrollToLane({ top, height }) {
  stage.scrollTop = Math.max(Math.min(stage.scrollTop, top - AXIS), top + height - stage.clientHeight);
}

/** Selects a message, a mark or an operation, and moves the cursor to its start or to `t`. */
function select(one, t = one.t) {
  state.selected = one;
  state.lane = one.lane ?? one.from;
  scrollToLane(state.lane);
  moveTo(t);
}

/** Searches for a text and shows all that belongs to it. */
function follow(text) {
  byId("search").value = text;
  find(text);
  byId("matches").textContent = search.text ? `${search.found.length} found` : "";
  refreshPanels();
}

function goToMatch(direction) {
  const one = step(direction, state.cursor);
  if (!one) return;
  select(one);
  byId("matches").textContent = `${search.at + 1} of ${search.found.length}`;
}

/** Shows the failure and the last moments before it, or the first operation that fits no order. */
function showFailure() {
  const [misfit] = misfits;
  const at = misfit?.to ?? (failedAt || end);
  const last = points.findLastIndex((t) => t <= at);
  const first = misfit ? points.findLastIndex((t) => t <= misfit.t) - 12 : last - 45;
  show(points[Math.max(0, first, last - 90)], at);
  pan(view.width / 12);
  if (misfit) select(misfit, at);
  else moveTo(at);
}

/** More calls in the window would be a blur. */
const CALLS_IN_VIEW = 40;

/** Shows as much of the stretch's end as one can read. */
function showStretch() {
  const until = data.story.end || end;
  const first = messages.filter(({ t }) => t <= until).at(-CALLS_IN_VIEW);
  show(Math.max(lastStretch.since, first?.t ?? 0), until);
  pan(view.width / 50);
  [...lanesBehind].reverse().forEach(scrollToLane);
  moveTo(until);
}

/** Shows all of a run. The cursor is at the last call, because afterwards a test kills its servers. */
function showWholeRun() {
  show(0, end);
  moveTo(messages.findLast((one) => one.outcome === ENDS.answered)?.to ?? end);
}

/** Shows the most important steps of the story with their whole calls, and the operation that fits no order. */
function showWitnesses() {
  const steps = stepsInView();
  const spans = [...steps.map(({ t, message }) => message ?? { t, to: t }), ...misfits.slice(0, 1)];
  const left = placeOf(Math.min(...spans.map(({ t }) => t)));
  const right = placeOf(Math.max(...spans.map(({ to }) => to)));
  const margin = Math.max((right - left) / 12, 2);
  // The texts of marks are on their right.
  showPlaces(left - margin, right + 5 * margin);
  goTo(ranked[0]);
  if (misfits.length) scrollToLane(misfits[0].lane);
}

/** Dims what the story leaves out, or ends that. The window keeps its times. */
function switchDimming() {
  const { from, to } = view;
  byId("dim").checked = dimming.isOn = hasRanks && !dimming.isOn;
  layAxis();
  show(Math.max(from, 0), Math.min(to, end));
  refreshPanels();
}

/** Shows the moment in which the failure has become certain. */
function showDeciding() {
  const [first, last] = deciding.map((at) => points.findLastIndex((t) => t <= at));
  show(points[Math.max(0, first - 30)], points[Math.min(points.length - 1, last + 20)]);
  pan(view.width / 12);
  state.selected = null;
  moveTo(deciding[1]);
}

/** Returns the distance between a point and a line. */
function distance([x1, y1, x2, y2], px, py) {
  const length = (x2 - x1) ** 2 + (y2 - y1) ** 2;
  const part = Math.max(0, Math.min(1, ((px - x1) * (x2 - x1) + (py - y1) * (y2 - y1)) / (length || 1)));
  return Math.hypot(px - x1 - part * (x2 - x1), py - y1 - part * (y2 - y1));
}

const laneAt = (top) => shownLanes().find((lane) => top >= lane.top && top < lane.top + lane.height);

/** Returns the thing at a point of the canvas: a mark, an operation or a message. */
function thingAt(px, py) {
  const lane = laneAt(py);
  if (px < GUTTER || !lane) return null;
  const row = Math.floor((py - baseOfRow(lane, 0) + 11) / MARK_ROW);
  const mark = lane.drawn[row]?.findLast(([, at]) => Math.abs(at - px) < 8);
  if (mark) return mark[0];
  for (const one of inView(lane.operations, toTime(px - GUTTER - 2), toTime(px - GUTTER + 2))) return one;
  let best = null;
  let nearest = 6;
  for (const one of state.shown) {
    const { request, reply } = arrowsOf(one);
    const far = Math.min(distance(request, px, py), reply ? distance(reply, px, py) : Infinity);
    if (far < nearest) [best, nearest] = [one, far];
  }
  return best;
}

function point(event) {
  const box = canvas.getBoundingClientRect();
  return [event.clientX - box.left, event.clientY - box.top];
}

let drag = null;

canvas.addEventListener("pointerdown", (event) => {
  drag = { x: event.clientX, y: event.clientY, moved: false };
  canvas.setPointerCapture(event.pointerId);
});

canvas.addEventListener("pointermove", (event) => {
  if (drag) {
    if (Math.hypot(event.clientX - drag.x, event.clientY - drag.y) < 4 && !drag.moved) return;
    pan(drag.x - event.clientX);
    stage.scrollTop += drag.y - event.clientY;
    drag = { x: event.clientX, y: event.clientY, moved: true };
    showTooltip(null);
    return refresh();
  }
  const one = thingAt(...point(event));
  showTooltip(one, event);
  if (one !== state.hovered) {
    state.hovered = one;
    refresh();
  }
});

canvas.addEventListener("pointerleave", () => showTooltip(null));

canvas.addEventListener("pointerup", (event) => {
  const wasDragged = drag?.moved;
  drag = null;
  if (wasDragged) return;
  const [px, py] = point(event);
  const lane = laneAt(py);
  if (px < GUTTER) {
    if (lane === state.lane && lane) lane.hidden = !lane.hidden;
    state.lane = lane;
    layOut();
    return refresh();
  }
  const one = thingAt(px, py);
  state.lane = lane ?? state.lane;
  if (one) select(one);
  else {
    state.selected = null;
    moveTo(toTime(px - GUTTER));
  }
});

canvas.addEventListener("wheel", (event) => {
  event.preventDefault();
  if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) pan(event.deltaX || event.deltaY);
  else zoom(Math.exp(Math.max(-80, Math.min(80, event.deltaY)) / 250), toTime(point(event)[0] - GUTTER));
  refresh();
}, { passive: false });

/** Selects the next event of the chosen lane. */
function stepInLane(direction) {
  const lane = state.lane ?? shownLanes().find(({ kind }) => kind === "server");
  const of = lane.kind === "client" ? lane.operations : lane.marks.filter((mark) => !hiddenTopics.has(mark.topic));
  const now = of.indexOf(state.selected);
  const next = now >= 0 ? of[now + direction]
    : direction > 0 ? of.find((one) => one.t > state.cursor) : of.findLast((one) => one.t < state.cursor);
  if (next) select(next);
}

const middle = () => (view.from + view.to) / 2;
const ACTIONS_OF_KEYS = {
  "+": () => zoom(0.6, middle()), "=": () => zoom(0.6, middle()), "-": () => zoom(1.6, middle()),
  "w": () => (lastStretch ? showStretch() : hasRanks && showWitnesses()), "o": switchDimming,
  "f": showFailure, "0": () => show(0, end), "n": () => goToMatch(1), "N": () => goToMatch(-1),
  "d": () => deciding && showDeciding(), "s": () => { byId("cause").hidden = !byId("cause").hidden; layOut(); },
  "/": () => byId("search").focus(), "?": () => byId("keys").showModal(),
  "a": () => changeAxis(state.cursor), "Escape": () => { state.selected = null; follow(""); },
  "ArrowRight": (event) => event.shiftKey ? pan(view.width / 4) : stepInLane(1),
  "ArrowLeft": (event) => event.shiftKey ? pan(-view.width / 4) : stepInLane(-1),
};

addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || byId("keys").open) return;
  const inSearch = event.target === byId("search");
  if (inSearch && event.key === "Enter") return goToMatch(event.shiftKey ? -1 : 1);
  if (inSearch && event.key !== "Escape") return;
  const action = ACTIONS_OF_KEYS[event.key];
  if (!action) return;
  event.preventDefault();
  if (inSearch) byId("search").blur();
  action(event);
  refresh();
});

function setTheme(isDark) {
  document.documentElement.classList.toggle("dark", isDark);
  readColours();
  refresh();
}

function addButtons() {
  byId("to-witnesses").hidden = !hasRanks;
  byId("to-stretch").hidden = !lastStretch;
  byId("to-failure").hidden = bundle.verdict === "passed";
  byId("side").hidden = byId("cause").hidden;
  const press = (key) => () => { ACTIONS_OF_KEYS[key]({}); refresh(); };
  for (const [id, key] of [["to-witnesses", "w"], ["to-stretch", "w"], ["to-failure", "f"], ["side", "s"], ["whole", "0"], ["closer", "+"], ["farther", "-"], ["axis", "a"], ["help", "?"], ["next", "n"], ["previous", "N"]]) {
    byId(id).onclick = press(key);
  }
  byId("theme").onclick = () => setTheme(!document.documentElement.classList.contains("dark"));
  byId("search").oninput = (event) => follow(event.target.value);
  const list = make("dl");
  for (const [key, what] of KEYS) {
    const name = make("dt");
    name.append(make("kbd", key));
    list.append(name, make("dd", what));
  }
  byId("keys").append(list);
  byId("keys").onclick = () => byId("keys").close();
}

/** Shows the moment, the selection and the search of a link. */
function followLink(hash) {
  const link = new URLSearchParams(hash.slice(1));
  if (link.has("q")) follow(link.get("q"));
  const t = Math.round(Number(link.get("t")) * 1e9);
  if (!link.has("t") || !(t >= 0 && t <= end)) return;
  state.selected = things[Number.parseInt(link.get("s"))] ?? null;
  if (state.selected) select(state.selected, t);
  else moveTo(t);
}

/** Opens the page at the moment of its link, or else at what explains the run best. */
function openPage() {
  const { hash } = location;
  if (hasRanks) showWitnesses();
  else if (lastStretch) showStretch();
  else if (bundle.verdict === "passed") showWholeRun();
  else if (deciding) showDeciding();
  else showFailure();
  followLink(hash);
}

describeRun();
showCause();
showFilters();
showLegend();
addButtons();
setTheme(matchMedia("(prefers-color-scheme: dark)").matches);
layOut();
openPage();
draw();
performance.mark("first picture");
stage.addEventListener("scroll", refresh);
addEventListener("hashchange", () => followLink(location.hash));
addEventListener("resize", () => { layOut(); refresh(); });
