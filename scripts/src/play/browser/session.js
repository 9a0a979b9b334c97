// @ts-check
// Changes the script, and has the server play it. `web.rs` defines the requests.

/** @import { Run } from "./frames.js" */
import { byId, html } from "./dom.js";
import { stepsOf } from "./frames.js";
import { animateNextStep, isInterrupted } from "./playback.js";
import { START, actionPicture, commandOf, currentPicture, endOf, isFile, lineOf, state } from "./state.js";
import { say, showPicture, showStep } from "./view.js";

/** @typedef {{seed: string, report: string, commands: string[][], build: string}} Details */
/** @typedef {{name: string, lines?: string[], error?: string}} Scenario */

/** Slow motion adds lines of this length to the script. */
const FLOW_MS = 1000;

/** The clocks advance in steps of this length. */
const CLOCK_STEP_MS = 5;

/** After this time the page says that it waits for the server. */
const PATIENCE_MS = 1500;

const STORAGE_KEY = "lab play";

export const session = {
  /** @type {Details} */
  details: { seed: "", report: "", commands: [], build: "" },
  compileErrors: "",
  /** The step at which this script has failed with earlier code. @type {number | null} */
  failedStep: null,
  /** The last script that has lost lines, as by a click in its middle. @type {string[]} */
  replaced: [],
  /** The name of the scenario from the menu. If empty, the file is that of the command line. */
  scenario: "",
};

/** Returns a script as the server wants it. @param {string[]} lines */
export function script(lines) {
  return { lines, has_file: START.lines.length > 0 };
}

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
  return ask({ play: { ...script(lines), from } }).finally(() => clearTimeout(timer));
}

/** @param {string[]} lines @param {Details} details */
function adopt(lines, details) {
  const losesLines = state.lines.some((line, i) => commandOf(line) && line !== lines[i]);
  if (lines === session.replaced) session.replaced = [];
  if (losesLines && !state.isPlayingAhead && !isFile(state.lines)) session.replaced = state.lines;
  session.failedStep = null;
  state.lines = lines;
  session.details = details;
  session.compileErrors = "";
}

/** @param {string[]} lines */
function commandsOf(lines) {
  return lines.map((line) => commandOf(line)).filter(Boolean).join("\n");
}

function hasFailed() {
  return endOf(state.steps.length - 1).stop?.is_refusal === false;
}

/** Returns the sentence that begins each caption after a fix. */
export function preface() {
  if (session.failedStep === null || hasFailed()) return "";
  // A command that misses its goal stops the script too, perhaps before the failing line.
  const last = state.steps.length - 1;
  const hasPassed = last > session.failedStep || !endOf(last).stop;
  return hasPassed ? "The earlier failure no longer happens. " : "";
}

/** Plays a whole script, and shows a step or else its failure. @param {string[]} lines */
export async function load(lines, stepIndex = 0) {
  const { run, details } = await replay(lines, 1);
  const isSame = commandsOf(lines) === commandsOf(state.lines);
  const failedStep = isSame && hasFailed() ? state.steps.length - 1 : session.failedStep;
  adopt(lines, details);
  state.steps = stepsOf(run);
  if (isSame) session.failedStep = failedStep;
  byId("forms").replaceChildren(...details.commands.map(([value, help]) => html("option", { value }, help)));
  showStep(run.has_failed ? Infinity : stepIndex);
}

/** Replaces all steps after one with a command. @param {number} stepIndex @param {string} command */
async function continueWith(stepIndex, command) {
  const lines = [...state.lines.slice(0, lineOf(stepIndex)), command];
  const { run, details } = await replay(lines, lines.length);
  // For example, `cargo test` in a terminal has replaced the binary. The old pictures are wrong now.
  if (details.build !== session.details.build || (run.has_failed && run.steps.length === 0)) {
    await load(state.lines, state.stepIndex);
    throw new Error("Your code has changed, so the script was replayed. Repeat your last action.");
  }
  const [step] = stepsOf(run, endOf(stepIndex));
  if (!step) throw new Error(`\`${command}\` has no effect here.`);
  const stop = step.pictures.at(-1)?.stop;
  if (stop?.is_refusal) throw new Error(`\`${command}\` is undone: ${stop.headline}`);
  adopt(lines, details);
  state.steps.splice(stepIndex + 1, Infinity, step);
}

/** Shortens a paused `flow` to what is shown. Any other step runs to its end. */
export async function endStepHere() {
  const picture = actionPicture();
  if (picture !== endOf()) {
    if (picture.ms === 0) return showStep(state.stepIndex - 1);
    await continueWith(state.stepIndex - 1, `flow ${picture.ms}ms`);
  }
  showStep(state.stepIndex);
}

/** Adds a command after the current step, without showing it. @param {string} command */
export async function append(command) {
  state.selected = "";
  await endStepHere();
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

/** @returns {Promise<Scenario[]>} */
export async function readScenarios() {
  return (await ask("read_scenarios")).scenarios;
}

/** Returns the lines that the file has now. */
export async function readFile() {
  const file = session.scenario
    ? (await readScenarios()).find(({ name }) => name === session.scenario)
    : await ask("read_file");
  START.lines = file?.lines ?? START.lines;
  return START.lines;
}

/** Makes a scenario the file of the page, and plays it. @param {Scenario} scenario */
export async function openScenario({ name, lines, error }) {
  if (!lines) throw new Error(error);
  const oldFile = START.lines;
  // Only the user's own lines are worth restoring.
  const replaced = isFile(state.lines) || state.steps.length <= 1 ? session.replaced : state.lines;
  START.lines = lines;
  try {
    await load(lines);
  } catch (error) {
    START.lines = oldFile;
    throw error;
  }
  session.scenario = name;
  session.replaced = replaced;
  showPicture();
}

export async function rebuild() {
  session.compileErrors = "";
  showPicture();
  say("Building…");
  await ask("rebuild");
  const oldFile = START.lines;
  try {
    await load(isFile(state.lines) ? await readFile() : state.lines, state.stepIndex);
  } catch (error) {
    // After a typo in the file, the old lines stay. The next rebuild must read the file again.
    if (state.lines.join("\n") === oldFile.join("\n")) START.lines = oldFile;
    throw error;
  }
  if (!endOf(state.steps.length - 1).stop) say(`${preface()}Rebuilt and replayed. All lines pass.`);
}

/** Keeps the script for a reload of this tab, and for a new tab with the same address. */
export function store() {
  const lines = isFile(state.lines) ? null : state.lines;
  const stored = { lines, stepIndex: state.stepIndex, replaced: session.replaced, scenario: session.scenario };
  withStorages((storage) => storage.setItem(STORAGE_KEY, JSON.stringify({ [location.pathname]: stored })));
}

/** Calls `use` with the storage of all tabs, and then of this one. @param {(storage: Storage) => unknown} use */
function withStorages(use) {
  try {
    use(localStorage);
    use(sessionStorage);
  } catch {
    // The browser blocks its storage, or it is full. Then only a reload loses the script.
  }
}

/** Loads the script from before a reload, or else the file, or else a new one. */
export async function resume() {
  let json = "{}";
  withStorages((storage) => (json = storage.getItem(STORAGE_KEY) ?? json));
  const stored = JSON.parse(json)[location.pathname] ?? {};
  session.scenario = stored.scenario ?? "";
  const file = await readFile();
  state.lines = stored.lines ?? (file.length > 0 ? file : ["servers 3"]);
  session.replaced = stored.replaced ?? [];
  showStep(0);
  await load(state.lines, stored.stepIndex);
}
