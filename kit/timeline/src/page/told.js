// @ts-check
// What belongs to the story: its calls, marks and operations, the steps that are in view when the
// page opens, and the order of the lanes, which follows from them.

/* global data, events, failedAt, inView, laneOfThread, lanes, marks, messages, ONE_STEP, servers, tests */
/* exported deciding, isDimmed, leftOut, risks */

/**
 * A step of the story. In older bundles it has only `t` and `text`. The page adds `message`, the
 * call of the step, `lane`, where the step happens, and `subject`, what a click on the step selects.
 * @typedef {{
 *   t: number, text: string, number?: number, rank?: number, servers?: number[], sent?: number | null,
 *   message?: any, lane?: any, subject?: any,
 * }} Passage
 */

/**
 * The contents of `story.json`; `docs/formats.md` describes them.
 * @type {{
 *   deciding?: [number, number] | null,
 *   risks?: { t: number, failed: number, tries: number }[],
 *   steps?: Passage[],
 *   left_out?: number,
 * }}
 */
const { deciding, risks = [], steps: passages = [], left_out: leftOut } = data.story ?? {};

// Earlier releases have ranked steps even if none was to blame.
if (data.is_stalled) passages.forEach((passage) => delete passage.rank);

/** Whether the story says which of its steps matter most, and which calls they are. */
const hasRanks = passages.some(({ rank }) => rank !== undefined);
const dimming = { isOn: hasRanks };

/** @type {{ t: number, lane: object }[]} */
const allOperations = lanes.flatMap((/** @type {any} */ lane) => lane.operations);

/** The messages, marks and operations that belong to the story. */
const told = new Set();

const isDimmed = (/** @type {object} */ one) => dimming.isOn && !told.has(one);

/**
 * Returns the marks that the thread of an event makes at about the same time.
 * @param {{ t: number, thread: number }} event
 */
function marksAround({ t, thread }) {
  return [...inView(marks, t - ONE_STEP, t + ONE_STEP)].filter((mark) => mark.event.thread === thread);
}

/**
 * Returns the lane of a step that is not a call.
 * @param {{ kind: string, server: number | null, thread: number }} event the first event of the step
 * @param {number[]} ids the servers of the step
 */
function laneOfStep(event, ids) {
  if (ids.length) return servers.get(ids.find((id) => id === event.server) ?? ids[0]) ?? tests;
  return event.kind === "action" ? laneOfThread(event) : tests;
}

/**
 * Finds the call and the lane of a step, and the marks and operations that belong to it.
 * @param {Passage} passage
 */
function findInLanes(passage) {
  const { t, sent, servers: ids = [] } = passage;
  const message = messages.find((one) => one.event.entered === sent);
  const operation = sent || ids.length ? undefined : allOperations.find((one) => one.t === t);
  const event = events.find((/** @type {{ t: number }} */ one) => one.t >= t);
  // The page may not have this part of a long run.
  if (!message && !(event?.t <= t + ONE_STEP)) return;
  const ofMessage = message?.delivered === undefined ? message?.from : message.target;
  const lane = ofMessage ?? operation?.lane ?? laneOfStep(event, ids);
  const caller = message?.from ?? lane;
  const began = message?.t ?? t;
  const operations = caller.kind === "client" ? [...inView(caller.operations, began + 1, began + 1)] : [];
  // Each action is a step of its own, but one step of the test may crash several servers.
  const own = event ? marksAround(event).filter((mark) =>
    mark.topic === "actions" ? mark.t === t : mark.lane === lane || lane === tests) : [];
  // The step of a call includes what the caller makes of the reply.
  const atCaller = message?.lost === false ? marksAround({ t: message.to, thread: message.event.thread }) : [];
  for (const one of [message, ...operations, ...own, ...atCaller.filter((mark) => mark.t >= message.to)]) told.add(one);
  Object.assign(passage, { message, lane, subject: message ?? operation });
}

if (hasRanks) {
  passages.forEach(findInLanes);
  // What has shown the failure is never dimmed, such as the restart after which a vote is gone.
  const last = events.find((/** @type {{ t: number }} */ one) => Math.abs(one.t - failedAt) < 1000);
  if (last) marksAround(last).forEach((mark) => told.add(mark));
}

/** The greatest number of steps in the window when the page opens. With more, their texts have no room. */
const STEPS_IN_VIEW = 10;

/** The steps, from the most important one to the least. */
const ranked = hasRanks ? [...passages].sort((a, b) => Number(a.rank) - Number(b.rank)) : [];

/** Returns a stretch of the story with its most important step, and as many of the next important ones as fit. */
function stepsInView() {
  /** @type {Passage[]} */
  let stretch = [];
  for (const next of ranked) {
    const times = [next, ...stretch].map(({ t }) => t);
    const wider = passages.filter(({ t }) => Math.min(...times) <= t && t <= Math.max(...times));
    if (!stretch.length || wider.length <= STEPS_IN_VIEW) stretch = wider;
  }
  return stretch;
}

/** The number of servers that fit into a window of 1440 x 900. */
const FITTING = 7;

const firstLanes = new Set(stepsInView().flatMap(({ lane, message }) => [lane, message?.from]));

/** Whether a server's lane must make room for those of the steps in view. */
const isSpare = (/** @type {object} */ lane) => hasRanks && servers.size > FITTING && !firstLanes.has(lane);

/**
 * The test comes first, then the servers. Clients with a wrong operation come before the others,
 * and so do those of the steps in view.
 * @param {any} lane
 */
function orderOf(lane) {
  if (lane.kind === "test") return 0;
  if (lane.kind === "server") return isSpare(lane) ? 4 : 1;
  if (lane.operations.some((/** @type {any} */ one) => one.verdict === "misfit" || one.doubled)) return 2;
  if (firstLanes.has(lane)) return 3;
  return lane.operations.length ? 5 : 6;
}

const numberOf = (/** @type {{ name: string }} */ lane) => Number(/\d+$/.exec(lane.name)?.[0] ?? 0);
lanes.sort((/** @type {any} */ a, /** @type {any} */ b) => orderOf(a) - orderOf(b) || numberOf(a) - numberOf(b));
