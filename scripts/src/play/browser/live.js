// @ts-check
// Starts the page of `--web`, and handles its buttons and dialogs.

/* global actionPicture, animateNextStep, append, ask, beginCluster, button, byId, closeMenu, commandOf */
/* global control, currentPicture, endOf, enqueue, hint, hooks, html, linesFromFile, messageActions */
/* global openScenario, partyActions, perform, playSlowMotion, preface, readScenarios, rebuild, resume, say */
/* global script, session, setCheckpoint, START, state, store, undoOrRedo, versions, wouldCut */

const MAX_SERVERS = 9;

const newDialog = /** @type {HTMLDialogElement} */ (byId("new-dialog"));
const openDialog = /** @type {HTMLDialogElement} */ (byId("open-dialog"));
const saveDialog = /** @type {HTMLDialogElement} */ (byId("save-dialog"));
const partitionDialog = /** @type {HTMLDialogElement} */ (byId("partition-dialog"));

function updateControls() {
  const { partition, stop, parties } = currentPicture();
  const waiting = state.isPlayingAhead || actionPicture().stop ? [] : actionPicture().waiting;
  const movable = waiting.filter((message) => !message.is_held);
  const hasStopped = Boolean(stop) || parties.length === 0;
  control("deliver-all").disabled = movable.every((message) => message.is_blocked);
  control("drop-all").disabled = movable.length === 0;
  for (const id of ["play", "run", "heal"]) control(id).disabled = hasStopped;
  control("partition").disabled = hasStopped || parties.length === Math.max(1, partition.length);
  control("save").disabled = state.steps.length === 0;
  byId("stopped").hidden = !stop;
  byId("heal").hidden = partition.length === 0;
  control("undo").disabled = versions.undo.length === 0;
  control("redo").disabled = versions.redo.length === 0;
  byId("title").textContent = START.title + (state.scenario && linesFromFile() > 0 ? `: ${state.scenario}` : "");
  byId("seed").textContent = session.details.seed && `seed ${session.details.seed}`;
  byId("report").textContent = session.compileErrors || (stop ? session.details.report : "");
  byId("report").className = session.compileErrors ? "failure compiler" : stop?.is_refusal ? "note" : "failure";
  if (!state.isAnimating || state.pictureIndex === 0) store();
}

/** Handles Ctrl-Z, Ctrl-Shift-Z and Ctrl-Y. @param {KeyboardEvent} event */
function onShortcut(event) {
  const key = event.key.toLowerCase();
  if (!(event.ctrlKey || event.metaKey) || event.altKey || (key !== "z" && key !== "y")) return;
  // A half-typed line has the browser's own undo.
  const isTyping = event.target === byId("command") && control("command").value !== "";
  if (isTyping || document.querySelector("dialog[open]")) return;
  event.preventDefault();
  closeMenu();
  enqueue(() => undoOrRedo(key === "y" || event.shiftKey ? "redo" : "undo"));
}

/** @param {number} size */
function chooseSize(size) {
  newDialog.close();
  enqueue(() => beginCluster(`servers ${size}`));
}

async function showScenarios() {
  const scenarios = await readScenarios();
  const { lines } = await ask("read_file");
  if (lines) scenarios.unshift({ name: "", lines });
  const buttons = scenarios.map((scenario) =>
    button({ label: scenario.name || "the file of the command line", run: () => enqueue(() => openScenario(scenario)) }));
  byId("scenarios").replaceChildren(...buttons);
  openDialog.showModal();
}

function openPartitionDialog() {
  byId("members").replaceChildren(...endOf().parties.map(({ name }) =>
    html("label", {}, html("input", { type: "checkbox", value: name }), name)));
  control("cut").disabled = true;
  partitionDialog.showModal();
}

function checkedMembers() {
  return [...byId("members").querySelectorAll("input")].filter((it) => it.checked).map((it) => it.value);
}

function resetSaveDialog() {
  byId("save-error").textContent = "";
  byId("replace").hidden = true;
}

/** @param {boolean} replace Whether the user has agreed to replace a file. */
async function save(replace) {
  const name = control("name").value.trim();
  try {
    const answer = await ask({ save: { ...script(state.lines), seed: session.details.seed, name, replace } });
    byId("replace").hidden = !answer.exists;
    if (answer.exists) throw new Error(`${answer.exists} exists. Replace it, or choose another name.`);
    saveDialog.close();
    say(answer.note);
  } catch (error) {
    byId("save-error").textContent = /** @type {Error} */ (error).message;
  }
}

/** A line with an error stays in the input, so that the user can correct it. @param {string} line */
async function runTyped(line) {
  if (!commandOf(line)) return;
  if (/^\s*seed\s/i.test(line)) throw new Error("For a different seed, start `lab play` with --seed.");
  await (/^\s*servers\s/i.test(line) ? beginCluster(line) : append(line));
  if (control("command").value === line) control("command").value = "";
  await animateNextStep();
}

Object.assign(hooks, { partyActions, messageActions, hint, preface, beforeTask: setCheckpoint, afterDraw: updateControls, playAtEnd: playSlowMotion });
addEventListener("keydown", onShortcut);
addEventListener("submit", (event) => event.preventDefault());
byId("deliver-all").onclick = () => perform("deliver all");
byId("drop-all").onclick = () => perform("drop all");
byId("run").onclick = () => perform("flow 100ms");
byId("heal").onclick = () => perform("heal");
byId("rebuild").onclick = () => enqueue(rebuild);
byId("undo").onclick = () => enqueue(() => undoOrRedo("undo"));
byId("redo").onclick = () => enqueue(() => undoOrRedo("redo"));
byId("prompt").onsubmit = () => enqueue(() => runTyped(control("command").value));

byId("open").onclick = () => enqueue(showScenarios);
openDialog.onclick = () => openDialog.close();

byId("new").onclick = () => enqueue(() => newDialog.showModal());
byId("cancel-new").onclick = () => newDialog.close();
for (let size = 1; size <= MAX_SERVERS; size++) {
  byId("sizes").append(button({ label: `${size}`, run: () => chooseSize(size) }));
}

byId("partition").onclick = () => enqueue(openPartitionDialog);
byId("cancel-partition").onclick = () => partitionDialog.close();
partitionDialog.onchange = () => {
  control("cut").disabled = !wouldCut(checkedMembers());
};
partitionDialog.onsubmit = () => {
  partitionDialog.close();
  perform(`partition ${checkedMembers().join(" ")}`);
};

byId("save").onclick = () => enqueue(() => saveDialog.showModal());
byId("cancel-save").onclick = () => saveDialog.close();
byId("replace").onclick = () => enqueue(() => save(true));
saveDialog.onsubmit = () => enqueue(() => save(false));
saveDialog.oninput = resetSaveDialog;
saveDialog.onclose = resetSaveDialog;

enqueue(resume);
