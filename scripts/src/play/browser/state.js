// @ts-check
// Holds the script, its steps, and the position of the picture on the screen.

/* global BLANK, byId */
/* exported actionPicture, commandOf, currentPicture, endOf, hasNextStep, hooks, isFile, isFlow, lineOf */
/* exported linesFromFile, START, state */

/**
 * What `page.rs` has put into the page. `lines` are those of the file. Only a recording has a run.
 * @type {{title: string, lines: string[], latency_ms: number, instant: string, run: Run}}
 */
const START = JSON.parse(byId("start").textContent ?? "");

const state = {
  lines: START.lines,
  /**
   * The name of the script's file in the menu. It is empty for the file of the command line, and
   * null for a new cluster. @type {string | null}
   */
  scenario: "",
  /** @type {Step[]} */
  steps: [],
  stepIndex: 0,
  pictureIndex: 0,
  /** How long the clocks have run in this step. It also advances between two pictures. */
  ms: 0,
  isAnimating: false,
  /** Whether the last step is slow motion that the server has played ahead. */
  isPlayingAhead: false,
  /** The name of the party whose fields are shown in full. */
  selected: "",
};

/** What the live page adds to a recording. */
const hooks = {
  /** @type {(party: Party) => Action[]} */
  partyActions: () => [],
  /** @type {(message: Message) => Action[]} */
  messageActions: () => [],
  hint: () => "",
  preface: () => "",
  beforeTask: () => {},
  afterDraw: () => {},
  playAtEnd: async () => {},
};

function currentPicture() {
  return state.steps[state.stepIndex]?.pictures[state.pictureIndex] ?? BLANK;
}

/** Returns the last picture of a step. */
function endOf(stepIndex = state.stepIndex) {
  return state.steps[stepIndex]?.pictures.at(-1) ?? BLANK;
}

/** Returns the number of a step's line, from 1. */
function lineOf(stepIndex = state.stepIndex) {
  return state.steps[stepIndex]?.line ?? 0;
}

function hasNextStep() {
  return state.stepIndex + 1 < state.steps.length;
}

/** Returns a line without its comment. */
function commandOf(line = state.lines[lineOf() - 1] ?? "") {
  return line.split("#")[0].trim();
}

function isFlow() {
  return /^flow\s/i.test(commandOf());
}

/** Returns the picture that an action would follow. Only `flow` can end early for an action. */
function actionPicture() {
  return isFlow() ? currentPicture() : endOf();
}

/** @param {string[]} lines */
function isFile(lines) {
  return lines.join("\n") === START.lines.join("\n");
}

/** Returns how many lines at the start of the script are those of the file. */
function linesFromFile() {
  const first = START.lines.findIndex((line, i) => line !== state.lines[i]);
  return first < 0 ? START.lines.length : first;
}
