// @ts-check
// Changes the script, and has the server play it. `web.rs` defines the requests.

/* global actionPicture, animateNextStep, byId, commandOf, currentPicture, endOf, html, isFile */
/* global isInterrupted, lineOf, recordChange, restore, say, showPicture, showStep, START, state, stepsOf */
/* global travel */
/* exported append, ask, beginCluster, endStepHere, openScenario, playSlowMotion, preface, readScenarios */
/* exported rebuild, resume, script, session, undoOrRedo */

/** @typedef {{seed: string, report: string, commands: string[][], build: string}} Details */
/** @typedef {{name: string, lines?: string[], error?: string}} Scenario */

/** Slow motion adds lines of this length to the script. */
const FLOW_MS = 1000;

/** The clocks advance in steps of this length. */
const CLOCK_STEP_MS = 5;

/** After this time the page says that it waits for the server. */
const PATIENCE_MS = 1500;

/** The file of the command line, as it was at the start. */
const FIRST_FILE = START.lines;

const session = {
  /** @type {Details} */
  details: { seed: "", report: "", commands: [], build: "" },
  compileErrors: "",
  /** The step at which this script has failed with earlier code. @type {number | null} */
  failedStep: null,
};

/** Returns a script as the server wants it. @param {string[]} lines */
function script(lines, file = START.lines) {
  return { lines, has_file: file.length > 0 };
}

/** Returns the server's answer, or throws an error for the user. @param {unknown} request */
async function ask(request) {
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
function replay(lines, from, file = START.lines) {
  const text = "Your code is still running. The tester stops an endless loop after some seconds.";
  const timer = setTimeout(() => say(text), PATIENCE_MS);
  return ask({ play: { ...script(lines, file), from } }).finally(() => clearTimeout(timer));
}

/** @param {string[]} lines @param {Details} details */
function adopt(lines, details) {
  session.failedStep = null;
  state.lines = lines;
  session.details = details;
  session.compileErrors = "";
  recordChange();
}

/** @param {string[]} lines */
function commandsOf(lines) {
  return lines.map((line) => commandOf(line)).filter(Boolean).join("\n");
}

function hasFailed() {
  return endOf(state.steps.length - 1).stop?.is_refusal === false;
}

/** Returns the sentence that begins each caption after a fix. */
function preface() {
  if (session.failedStep === null || hasFailed()) return "";
  // A command that misses its goal stops the script too, perhaps before the failing line.
  const last = state.steps.length - 1;
  const hasPassed = last > session.failedStep || !endOf(last).stop;
  return hasPassed ? "The earlier failure no longer happens. " : "";
}

/**
 * Plays a whole script, and shows a step or else its failure. `file` has the lines of its scenario.
 * @param {Version} version @param {string[]} file
 */
async function load({ lines, stepIndex, scenario }, file) {
  const { run, details } = await replay(lines, 1, file);
  const isSame = commandsOf(lines) === commandsOf(state.lines);
  const failedStep = isSame && hasFailed() ? state.steps.length - 1 : session.failedStep;
  START.lines = file;
  state.scenario = scenario;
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
    await load(state, START.lines);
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
async function endStepHere() {
  const picture = actionPicture();
  if (picture !== endOf()) {
    if (picture.ms === 0) return showStep(state.stepIndex - 1);
    await continueWith(state.stepIndex - 1, `flow ${picture.ms}ms`);
  }
  showStep(state.stepIndex);
}

/** Adds a command after the current step, without showing it. @param {string} command */
async function append(command) {
  state.selected = "";
  await endStepHere();
  if (endOf().stop) throw new Error("The run has stopped here. Go back, or change your code and rebuild.");
  await continueWith(state.stepIndex, command);
}

/** Plays ahead, and shows the result slowly. A pause shortens the line to what was shown. */
async function playSlowMotion() {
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
async function readScenarios() {
  return (await ask("read_scenarios")).scenarios;
}

/** Returns the lines that a file has now. @param {string | null} scenario @returns {Promise<string[]>} */
async function readFile(scenario) {
  if (scenario === null) return [];
  if (scenario === "") return (await ask("read_file")).lines ?? FIRST_FILE;
  return (await readScenarios()).find(({ name }) => name === scenario)?.lines ?? [];
}

/** Makes a scenario the file of the page, and plays it. @param {Scenario} scenario */
async function openScenario({ name, lines, error }) {
  if (!lines) throw new Error(error);
  await load({ lines, stepIndex: 0, scenario: name }, lines);
}

/** Begins a script without a file. @param {string} line Its command `servers`. */
function beginCluster(line) {
  return load({ lines: [line], stepIndex: 0, scenario: null }, []);
}

/** @param {"undo" | "redo"} direction */
async function undoOrRedo(direction) {
  await travel(direction, async (version) => load(version, await readFile(version.scenario)));
  showPicture();
}

/** Plays the script again. If the user has not changed it, the file's present lines replace it. */
async function reload(stepIndex = state.stepIndex) {
  const file = await readFile(state.scenario);
  const lines = isFile(state.lines) && file.length > 0 ? file : state.lines;
  await load({ lines: lines.length > 0 ? lines : ["servers 3"], stepIndex, scenario: state.scenario }, file);
}

async function rebuild() {
  session.compileErrors = "";
  showPicture();
  say("Building…");
  await ask("rebuild");
  await reload();
  if (!endOf(state.steps.length - 1).stop) say(`${preface()}Rebuilt and replayed. All lines pass.`);
}

/** Loads the script from before a reload, or else the file, or else a new one. */
async function resume() {
  // Each picture stores the script, so the stored one must be back before a request can fail.
  const { lines, stepIndex, scenario } = restore();
  if (lines || scenario !== "") START.lines = [];
  state.lines = lines ?? START.lines;
  state.scenario = scenario;
  showStep(0);
  await reload(stepIndex);
}
