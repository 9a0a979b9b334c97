// @ts-check
// Keeps the earlier versions of the script for undo and redo, and stores them in the browser.

/* global isFile, state */
/* exported recordChange, restore, setCheckpoint, store, travel, versions */

/** @typedef {{lines: string[], stepIndex: number, scenario: string | null, isAdopted?: boolean}} Version */

const STORAGE_KEY = "lab play";

/** A reload keeps this many changes in each direction, because the storage is small. */
const MAX_STORED_VERSIONS = 100;

/** The last version in each list is the nearest one. @type {{undo: Version[], redo: Version[]}} */
const versions = { undo: [], redo: [] };

/** The script before the user's current action, until that action changes it. @type {Version | null} */
let checkpoint = null;

/** @returns {Version} */
function currentVersion() {
  return { lines: state.lines, stepIndex: state.stepIndex, scenario: state.scenario };
}

/** Begins an action. It counts as one change, even if it adds many lines, as slow motion does. */
function setCheckpoint() {
  checkpoint = currentVersion();
}

/** Makes the current action undoable if it has changed the script. */
function recordChange() {
  if (!checkpoint || checkpoint.lines.length === 0) return;
  if (checkpoint.lines.join("\n") === state.lines.join("\n") && checkpoint.scenario === state.scenario) return;
  versions.undo.push(checkpoint);
  versions.redo = [];
  checkpoint = null;
}

/**
 * Goes to the nearest version. If `play` fails, the history keeps that version.
 * @param {"undo" | "redo"} direction @param {(version: Version) => Promise<void>} play
 */
async function travel(direction, play) {
  const target = versions[direction].at(-1);
  if (!target) throw new Error(`There is nothing to ${direction}.`);
  const current = currentVersion();
  checkpoint = null;
  try {
    await play(target);
  } catch (error) {
    // A script of a different lab never plays, and must not block the versions before it.
    if (target.isAdopted) versions[direction].unshift(...versions[direction].splice(-1));
    throw error;
  }
  versions[direction].pop();
  versions[direction === "undo" ? "redo" : "undo"].push(current);
}

/** Keeps the script for a reload of this tab, and for a new tab with the same address. */
function store() {
  const stored = {
    ...currentVersion(),
    // A reload reads the file again.
    lines: isFile(state.lines) ? null : state.lines,
    undo: versions.undo.slice(-MAX_STORED_VERSIONS),
    redo: versions.redo.slice(-MAX_STORED_VERSIONS),
  };
  withStorages((storage) => storage.setItem(STORAGE_KEY, JSON.stringify({ [location.pathname]: stored })));
}

/** Restores the history, and returns the stored version. Without lines, it stands for the file. */
function restore() {
  let json = "{}";
  withStorages((storage) => (json = storage.getItem(STORAGE_KEY) ?? json));
  const [address, stored = {}] = Object.entries(JSON.parse(json))[0] ?? [];
  // An earlier release has stored one `replaced` script in place of a history.
  const { lines = null, stepIndex = 0, scenario = "", replaced = [], redo = [] } = stored;
  /** @type {Version[]} */
  const undo = stored.undo ?? [{ lines: replaced, stepIndex: replaced.length, scenario }];
  const isOwn = address === location.pathname;
  // The script of an earlier `lab play` on this port would be overwritten, so it joins the history.
  const adopted = [...redo, ...undo, { lines, stepIndex }].map((it) => ({ ...it, scenario: null, isAdopted: true }));
  const earlier = isOwn ? undo : adopted;
  versions.undo = earlier.filter((it) => it.lines?.length > 0);
  versions.redo = isOwn ? redo : [];
  checkpoint = null;
  return isOwn ? { lines, stepIndex, scenario } : { lines: null, stepIndex: 0, scenario: "" };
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
