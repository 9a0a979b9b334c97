// @ts-check
// Turns frames, which have only changes, into whole pictures. `record::frame` documents the fields.

/* exported BLANK, methods, stepsOf */

/**
 * @typedef {[name: string, value: string]} Field
 * @typedef {{epoch: number | null, text: string, status: string}} Entry
 * @typedef {{name: string, is_client: boolean, is_down: boolean, leads: boolean,
 *   epoch: number | null, caption: string[], notice: string | null, log_offset: number,
 *   log: Entry[], actions: [label: string, command: string][], fields: Field[]}} Party
 * @typedef {{id: number, from: string, to: string, method: string, is_reply: boolean,
 *   is_rejection: boolean, fields: Field[]}} Sent
 * @typedef {{id: number, number: number | null, age_ms: number, is_held: boolean,
 *   is_blocked: boolean}} Waiting
 * @typedef {Sent & Partial<Waiting>} Message
 * @typedef {{is_refusal: boolean, headline: string, parties: string[],
 *   location: string | null}} Stop
 * @typedef {{ms: number, clocks_ms: number[], parties: Party[], partition: string[][], sent: Sent[],
 *   arrived: number[], lost: number[], waiting: Waiting[], remarks: string[], warnings: string[],
 *   stop: Stop | null}} Frame
 */

/**
 * A run, as `Run::json` writes it. A string among the frames is a line that the code has printed.
 * @typedef {{steps: {line: number, events: (Frame | string)[]}[], has_failed: boolean}} Run
 */

/**
 * A picture is the whole state at one moment. A step is a command with its pictures.
 * @typedef {{kind: string, text: string}} Output
 * @typedef {{ms: number, clocks: number[], parties: Party[], partition: string[][],
 *   waiting: Message[], arrived: Message[], lost: Message[], output: Output[],
 *   stop: Stop | null}} Picture
 * @typedef {{line: number, pictures: Picture[]}} Step
 */

/** @type {Picture} */
const BLANK = {
  ms: 0, clocks: [], parties: [], partition: [], waiting: [], arrived: [], lost: [], output: [], stop: null,
};

/** An aborted process, as after a stack overflow, sends no last frame. @type {Stop} */
const ABORT = { is_refusal: false, headline: "the process has ended", parties: [], location: null };

/** The methods in the order of their first messages. @type {Set<string>} */
const methods = new Set();

/** Returns the steps of a run that begins after `picture`. @param {Run} run */
function stepsOf(run, picture = BLANK) {
  /** @type {Step[]} */
  const steps = [];
  for (const { line, events } of run.steps) {
    const pictures = [];
    let printed = [];
    for (const event of events) {
      if (typeof event === "string") {
        printed.push({ kind: "print", text: event });
      } else {
        picture = applyFrame(picture, event, printed);
        pictures.push(picture);
        printed = [];
      }
    }
    if (run.has_failed && !picture.stop && line === run.steps.at(-1)?.line) {
      picture = { ...picture, arrived: [], lost: [], output: [], stop: ABORT };
      pictures.push(picture);
    }
    picture.output.push(...printed);
    steps.push({ line, pictures });
  }
  return steps;
}

/** @param {Picture} before @param {Frame} frame @param {Output[]} printed @returns {Picture} */
function applyFrame(before, frame, printed) {
  const parties = new Map(before.parties.map((party) => [party.name, party]));
  for (const party of frame.parties) {
    const oldLog = parties.get(party.name)?.log ?? [];
    const log = oldLog.slice(0, party.log_offset).concat(party.log);
    // A server that is down keeps its log, as in the Raft paper's figures. So does a locked one.
    const isUnknown = party.is_down || (party.notice && party.epoch === null);
    parties.set(party.name, { ...party, log: isUnknown ? oldLog : log });
  }
  for (const message of frame.sent) methods.add(message.method);
  const messages = Object.fromEntries([...before.waiting, ...frame.sent].map((it) => [it.id, it]));
  return {
    ms: frame.ms,
    clocks: frame.clocks_ms,
    parties: [...parties.values()],
    partition: frame.partition,
    waiting: frame.waiting.map((waiting) => ({ ...messages[waiting.id], ...waiting })),
    arrived: frame.arrived.map((id) => messages[id]),
    lost: frame.lost.map((id) => messages[id]),
    output: [
      ...printed,
      ...frame.remarks.map((text) => ({ kind: "remark", text })),
      ...frame.warnings.map((text) => ({ kind: "warning", text })),
    ],
    stop: frame.stop,
  };
}
