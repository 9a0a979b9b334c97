// @ts-check
// Animates steps, and runs the user's requests one at a time.

/* global byId, contentsOf, control, currentPicture, drawDots, drawTimes, endOf, hasNextStep, hooks, isFlow */
/* global say, selectStep, showPicture, showStep, state, titleOf */
/* exported animateNextStep, enqueue, isInterrupted, togglePlay */

const DELIVERY_MS = 450;
const PAUSE_BETWEEN_STEPS_MS = 900;

/** How much slower than real time `flow` is shown, with and without moving messages. */
const SLOWDOWN = { busy: 30, idle: 5 };

let lastTask = Promise.resolve();
let unfinishedTasks = 0;
let isPlaying = false;

/** Interrupts any animation, and runs a task after the earlier ones. @param {() => unknown} task */
function enqueue(task) {
  unfinishedTasks++;
  document.body.dataset.busy = "true";
  lastTask = lastTask.then(async () => {
    try {
      hooks.beforeTask();
      await task();
    } catch (error) {
      say(/** @type {Error} */ (error).message);
    }
    unfinishedTasks--;
    document.body.dataset.busy = String(unfinishedTasks > 0);
  });
}

function isInterrupted() {
  return unfinishedTasks > 1;
}

/** Calls `draw` with fractions from 0 to 1. @param {number} ms @param {(t: number) => void} draw */
async function tween(ms, draw) {
  let t = 0;
  while (t < 1 && ms > 0 && !isInterrupted()) {
    draw(t);
    const start = performance.now();
    await new Promise(requestAnimationFrame);
    t += ((performance.now() - start) * Number(control("speed").value)) / ms;
  }
}

/** Shows the pictures of the current step from an index on. @param {number} first */
async function animate(first) {
  const { pictures } = state.steps[state.stepIndex];
  const mayMove = !matchMedia("(prefers-reduced-motion)").matches;
  const seen = new Set();
  state.isAnimating = true;
  let i = first;
  while (i < pictures.length) {
    const before = pictures[i - 1] ?? { ...endOf(state.stepIndex - 1), ms: 0 };
    const after = pictures[i];
    const duration = isFlow() ? flowDuration(before, after) : deliveryDuration(after, seen);
    state.ms = before.ms;
    if (duration > 0 && i > 0) showPicture(i - 1);
    await tween(duration, (t) => {
      state.ms = before.ms + (after.ms - before.ms) * t;
      if (mayMove) drawDots(before, after, t);
      if (isFlow()) drawTimes(before, after, t);
    });
    if (isInterrupted()) break;
    i++;
  }
  state.isAnimating = false;
  showPicture(Math.max(0, i - 1));
}

/** @param {Picture} before @param {Picture} after */
function flowDuration(before, after) {
  const isBusy = before.waiting.some((message) => !message.is_held);
  return (after.ms - before.ms) * (isBusy ? SLOWDOWN.busy : SLOWDOWN.idle);
}

/** Gives no time to repeats, such as heartbeats. @param {Picture} picture @param {Set<string>} seen */
function deliveryDuration(picture, seen) {
  const known = seen.size;
  for (const message of [...picture.arrived, ...picture.lost]) {
    seen.add(titleOf(message) + contentsOf(message));
  }
  return seen.size > known ? DELIVERY_MS : 0;
}

async function animateNextStep() {
  showStep(state.stepIndex);
  if (!hasNextStep()) return;
  selectStep(state.stepIndex + 1);
  await animate(0);
}

function togglePlay() {
  enqueue(isPlaying ? () => {} : play);
}

/** Plays until the user does something else. */
async function play() {
  setPlaying(true);
  try {
    if (!hasNextStep() && currentPicture() === endOf()) await hooks.playAtEnd();
    if (currentPicture() !== endOf()) await animate(state.pictureIndex + 1);
    while (hasNextStep() && !isInterrupted()) {
      await animateNextStep();
      await tween(PAUSE_BETWEEN_STEPS_MS, () => {});
    }
  } finally {
    setPlaying(false);
  }
}

/** @param {boolean} value */
function setPlaying(value) {
  isPlaying = value;
  byId("play").textContent = value ? "Pause" : "Play";
}
