// @ts-check
// Shows the current picture, with the script, the caption and the output.

/* global actionPicture, byId, classes, commandOf, control, currentPicture, drawDots, drawFields, drawLogs */
/* global drawRing, endOf, hasNextStep, hooks, html, lineOf, linesFromFile, listMessages, restoreFocus */
/* global state */
/* exported say, selectStep, showActionPicture, showPicture, showStep */

const MAX_OUTPUT_LINES = 300;

/** Shows the end of a step, or of the nearest one that exists. @param {number} stepIndex */
function showStep(stepIndex) {
  selectStep(Math.max(0, Math.min(stepIndex, state.steps.length - 1)));
  showPicture((state.steps[state.stepIndex]?.pictures.length ?? 1) - 1);
}

/** Finishes an interrupted step, unless an action can follow its current picture. */
function showActionPicture() {
  showPicture(state.steps[state.stepIndex]?.pictures.indexOf(actionPicture()));
}

/** Makes a step the current one, and leaves the old picture. @param {number} stepIndex */
function selectStep(stepIndex) {
  state.stepIndex = stepIndex;
  control("back").disabled = stepIndex === 0;
  control("next").disabled = !hasNextStep();
  byId("position").textContent = `${stepIndex + 1}/${state.steps.length}  ${commandOf()}`;
  drawScript();
}

/** Shows a picture of the current step. */
function showPicture(pictureIndex = state.pictureIndex) {
  state.pictureIndex = pictureIndex;
  const picture = currentPicture();
  const soFar = state.steps[state.stepIndex]?.pictures.slice(0, pictureIndex + 1) ?? [];
  drawRing(picture);
  drawDots(picture, picture, 1);
  drawLogs(picture);
  drawFields(picture);
  listMessages(soFar);
  drawOutput();
  drawCaption();
  hooks.afterDraw();
  restoreFocus();
}

/** Replaces the caption. @param {string} text @param {"" | "note" | "failure"} kind */
function say(text, kind = "note") {
  const caption = byId("caption");
  // A screen reader would repeat a text that is set again.
  if (caption.textContent !== text) caption.textContent = text;
  caption.className = kind;
}

function drawCaption() {
  const { stop } = currentPicture();
  if (!stop) {
    say(hooks.preface() + (commentOf(lineOf()) || hooks.hint()), "");
  } else if (stop.is_refusal) {
    say(`${hooks.preface()}The script stops here, which can happen to correct code: ${stop.headline}`);
  } else {
    say(`Failure${stop.location ? ` at ${stop.location}` : ""}: ${stop.headline}`, "failure");
  }
}

/** Returns the file's last comments before a line, and the line's own. @param {number} number */
function commentOf(number) {
  if (number > linesFromFile()) return "";
  // Comments after the last command belong to that command.
  const isLast = !state.lines.slice(number).some((line) => commandOf(line));
  let comments = [];
  let followsCommand = false;
  for (const [i, line] of state.lines.slice(0, isLast ? undefined : number).entries()) {
    const comment = /#+(.*)/.exec(line)?.[1].trim();
    if (i + 1 < number && commandOf(line)) {
      followsCommand = true;
      if (comment) comments = [];
    } else if (comment) {
      if (followsCommand) comments = [];
      comments.push(comment);
      followsCommand = false;
    }
  }
  return comments.join(" ");
}

function drawScript() {
  const stepIndexes = new Map(state.steps.map((step, i) => [step.line, i]));
  const items = [];
  for (const [i, line] of state.lines.entries()) {
    if (!commandOf(line)) continue;
    const stepIndex = stepIndexes.get(i + 1) ?? -1;
    const stop = state.isPlayingAhead ? null : endOf(stepIndex).stop;
    const kind = classes({
      current: stepIndex === state.stepIndex,
      unplayed: stepIndex < 0,
      refused: stop?.is_refusal,
      failed: stop && !stop.is_refusal,
    });
    items.push(html("li", { class: kind, "data-line": i + 1, "data-step": stepIndex }, commandOf(line)));
  }
  const list = byId("script");
  list.replaceChildren(...items);
  // `scrollIntoView` would also scroll a page that embeds this one.
  const top = items.find((item) => item.matches(".current"))?.offsetTop ?? 0;
  list.scrollTop = Math.max(Math.min(list.scrollTop, top - 30), top - list.clientHeight + 70);
}

/** Lists what was printed up to the current picture. */
function drawOutput() {
  const lines = [];
  for (const [i, step] of state.steps.slice(0, state.stepIndex + 1).entries()) {
    const isCurrent = i === state.stepIndex;
    for (const { output } of step.pictures.slice(0, isCurrent ? state.pictureIndex + 1 : undefined)) {
      lines.push(...output.map((it) => ({ ...it, line: step.line, age: isCurrent ? "new" : "old" })));
    }
  }
  const list = byId("output");
  byId("output-panel").hidden = lines.length === 0;
  list.replaceChildren(...lines.slice(-MAX_OUTPUT_LINES).map(({ kind, age, line, text }) =>
    html("li", { class: `${kind} ${age}`, "data-line": line }, kind === "warning" && "⚠ ", text)));
  list.scrollTop = list.scrollHeight;
}
