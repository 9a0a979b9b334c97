// @ts-check
// The texts in the lanes. They are drawn last, so that no line crosses them, and none covers another.

/* global canvas, fit, ink, pen */
/* exported addLabel, drawLabels, FONT, reserve */

const FONT = {
  small: "11px system-ui, sans-serif",
  bold: "600 12px system-ui, sans-serif",
  code: "11px ui-monospace, monospace",
};

/** The height of a text, and the least distance of two texts in a row. */
const LABEL_HEIGHT = 12;
const LABEL_GAP = 4;

/**
 * `base` is the baseline. A text with a `room` may be shortened to this width or less.
 * `ground` is the colour behind the text.
 * Of two labels at one place, the one with the greater `weight` is drawn.
 * @typedef {{
 *   text: string, left: number, base: number, colour: string,
 *   font?: string, room?: number, ground?: string, opacity?: number, weight?: number,
 * }} Label
 */

/** @type {Label[]} */
const labels = [];

/** @param {Label} label */
function addLabel(label) {
  labels.push(label);
}

/**
 * The parts of the picture that have a text or a symbol, by their baselines.
 * @type {Map<number, { left: number, right: number }[]>}
 */
const taken = new Map();

/**
 * Keeps labels away from a place.
 * @param {number} left
 * @param {number} right
 * @param {number} base
 */
function reserve(left, right, base) {
  if (!taken.has(base)) taken.set(base, []);
  taken.get(base)?.push({ left, right });
}

/** Draws the labels since the last call. A label that would reach another one is shortened or left out. */
function drawLabels() {
  const edge = canvas.clientWidth;
  const all = labels.splice(0).sort((a, b) => (b.weight ?? 0) - (a.weight ?? 0));
  for (const { text, left, base, colour, font = FONT.small, room, ground = ink.page, opacity = 1 } of all) {
    const inRow = [...taken].flatMap(([other, parts]) => (Math.abs(other - base) < LABEL_HEIGHT ? parts : []));
    const ahead = inRow.filter((other) => left < other.right + LABEL_GAP);
    pen.font = font;
    const free = Math.min(edge, ...ahead.map((other) => other.left - LABEL_GAP)) - left;
    const shown = fit(text, Math.min(free, room ?? free));
    if (!shown || room === undefined && shown !== text) continue;
    reserve(left, left + pen.measureText(shown).width, base);
    pen.lineWidth = 3;
    pen.lineJoin = "round";
    pen.strokeStyle = ground;
    pen.strokeText(shown, left, base);
    pen.globalAlpha = opacity;
    pen.fillStyle = colour;
    pen.fillText(shown, left, base);
    pen.globalAlpha = 1;
  }
  taken.clear();
}
