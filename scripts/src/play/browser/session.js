// @ts-check
// Changes the script, and has the server play it. `web.rs` defines the requests.

/** @import { Run } from "./frames.js" */
import { byId, html } from "./dom.js";
import { stepsOf } from "./frames.js";
import { animateNextStep, isInterrupted } from "./playback.js";
import { commandOf, currentPicture, endOf, lineOf, state } from "./state.js";
import { say, showPicture, showStep } from "./view.js";

/** @typedef {{seed: string, report: string, commands: string[][], build: string}} Details */

/** Slow motion adds lines of this length to the script. */
const FLOW_MS = 1000;

/** The clocks advance in steps of this length. */
const CLOCK_STEP_MS = 5;

/** After this time the page says that it waits for the server. */
const PATIENCE_MS = 1500;

export const session = {
  /** @type {Details} */
  details: { seed: "", report: "", commands: [], build: "" },
  compileErrors: "",
  /** The last script that has lost lines, as by a click in its middle. @type {string[]} */
  replaced: [],
};

/** Returns the server's answer, or throws an error for the user. @param {unknown} request */
export async function ask(request) {
  const options = { method: "POST", body: JSON.stringify(request) };
  const response = await fetch(location.pathname, options).catch(() => null);
  if (!response) throw new Error("`lab play` does not answer. If it has ended, copy the script into a file.");
  if (!response.ok) throw new Error(await response.text());
  const answer = await response.json();
  if (answer.compile_errors) {
    session.compileErrors = answer.compile_errors;
    showStep(state.stepIndex);
    throw new Error("Your code does not compile. Fix it, and press Rebuild and replay. The script is kept.");
  }
  if (answer.error) throw new Error(answer.error);
  return answer;
}

/** @param {string[]} lines @param {number} from @returns {Promise<{run: Run, details: Details}>} */
function replay(lines, from) {
  const text = "Your code is still running. The tester stops an endless loop after some seconds.";
  const timer = setTimeout(() => say(text), PATIENCE_MS);
  return ask({ play: { lines, from } }).finally(() => clearTimeout(timer));
}

/** @param {string[]} lines @param {Details} details */
function adopt(lines, details) {
  const losesLines = state.lines.some((line, i) => commandOf(line) && line !== lines[i]);
  if (losesLines && !state.isPlayingAhead) session.replaced = state.lines;
  state.lines = lines;
  session.details = details;
}

/** Plays a whole script, and shows a step or else its failure. @param {string[]} lines */
export async function load(lines, stepIndex = 0) {
  const { run, details } = await replay(lines, 1);
  adopt(lines, details);
  state.steps = stepsOf(run);
  byId("forms").replaceChildren(...details.commands.map(([value, help]) => html("option", { value }, help)));
  showStep(run.has_failed ? Infinity : stepIndex);
}

/** Replaces all steps after one with a command. @param {number} stepIndex @param {string} command */
async function continueWith(stepIndex, command) {
  const lines = [...state.lines.slice(0, lineOf(stepIndex)), command];
  const { run, details } = await replay(lines, lines.length);
  // For example, `cargo test` in a terminal has replaced the binary. The old pictures are wrong now.
  if (details.build !== session.details.build || run.steps.length === 0) {
    await load(state.lines, state.stepIndex);
    throw new Error("Your code has changed, so the script was replayed. Repeat your last action.");
  }
  const [step] = stepsOf(run, endOf(stepIndex));
  const stop = step.pictures.at(-1)?.stop;
  if (stop?.is_refusal) throw new Error(`\`${command}\` is undone: ${stop.headline}`);
  adopt(lines, details);
  state.steps.splice(stepIndex + 1, Infinity, step);
}

/** Adds a command after the current step, without showing it. @param {string} command */
export async function append(command) {
  state.selected = "";
  showStep(state.stepIndex);
  if (endOf().stop) throw new Error("The run has stopped here. Go back, or change your code and rebuild.");
  await continueWith(state.stepIndex, command);
}

/** Plays ahead, and shows the result slowly. A pause shortens the line to what was shown. */
export async function playSlowMotion() {
  try {
    while (!isInterrupted() && !endOf().stop) {
      await append(`flow ${FLOW_MS}ms`);
      state.isPlayingAhead = true;
      await animateNextStep();
      if (isInterrupted() && !currentPicture().stop) {
        const ms = Math.max(1, Math.floor(state.ms / CLOCK_STEP_MS)) * CLOCK_STEP_MS;
        await continueWith(state.stepIndex - 1, `flow ${ms}ms`);
      }
    }
  } finally {
    state.isPlayingAhead = false;
    showStep(state.stepIndex);
  }
}

export async function rebuild() {
  session.compileErrors = "";
  showPicture();
  say("Building…");
  await ask("rebuild");
  await load(state.lines, state.stepIndex);
  if (!endOf().stop) say("Rebuilt and replayed. All lines pass.");
}

/** Keeps the script for a reload of this tab. */
export function store() {
  const stored = { lines: state.lines, stepIndex: state.stepIndex, replaced: session.replaced };
  sessionStorage.setItem(location.pathname, JSON.stringify(stored));
}

/** Loads the script from before a reload, or else the file, or else a new one. */
export async function resume() {
  const stored = JSON.parse(sessionStorage.getItem(location.pathname) ?? "{}");
  state.lines = stored.lines ?? (state.lines.length > 0 ? state.lines : ["servers 3"]);
  session.replaced = stored.replaced ?? [];
  showStep(0);
  await load(state.lines, stored.stepIndex);
}
