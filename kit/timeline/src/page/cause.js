// @ts-check
// The cause of the failure: the story, the report, and what `lab explain` has found. The story
// stands beside the lanes, the risk of the failure above them, and the deciding moment lies across them.

/* global addLabel, addLane, bundle, byId, canvas, data, deciding, FONT, goTo, GUTTER, ink, lanes, leftOut, make */
/* global passages, pen, risks, state, tests, view, x */
/* exported drawDeciding, drawPassages, drawRisks, markPassage, showCause */

if (risks.length) {
  const lane = addLane("risk", "risk of failure");
  lanes.pop();
  lanes.unshift(lane);
}

/** @param {Passage} passage */
function rowOfPassage(passage) {
  const { t, text, number, rank } = passage;
  const row = make("div", undefined, { onclick: () => goTo(passage) });
  row.classList.toggle("deciding", Boolean(deciding && deciding[0] <= t && t <= deciding[1]));
  row.classList.toggle("witness", rank === 0);
  if (number === undefined) {
    // The columns of the terminal would leave no room for the text.
    row.append(text.replace(/ +/g, " ").trim());
  } else {
    const [what, changes] = text.split("\n");
    row.append(make("b", `${number} `), what, make("span", changes ? `\n${changes}` : ""));
  }
  return row;
}

function showCause() {
  const panel = byId("cause");
  const title = leftOut === undefined ? "Steps" : `A selection: ${passages.length} of ${passages.length + leftOut} steps`;
  if (passages.length) panel.append(make("h2", title), ...passages.map(rowOfPassage));
  if (data.stretch.length) panel.append(make("h2", "The period without progress"), make("pre", data.stretch.join("\n"), { id: "stretch" }));
  const report = data.report.join("\n") || (bundle.message === byId("failure").textContent ? "" : bundle.message);
  if (report) panel.append(make("h2", "Report"), make("pre", report));
  panel.classList.toggle("wide", data.stretch.length > 0);
  panel.hidden = !panel.children.length;
}

/**
 * Returns the last step up to a moment.
 * @param {number} moment
 */
function passageAt(moment) {
  return passages.filter(({ t }) => t <= moment).at(-1);
}

/** Marks the last step before the cursor. */
function markPassage() {
  const passage = passageAt(state.cursor);
  const now = passage ? passages.indexOf(passage) : -1;
  const rows = byId("cause").querySelectorAll("div");
  rows.forEach((row, i) => row.classList.toggle("now", i === now));
  rows[now]?.scrollIntoView({ block: "nearest" });
  // The panel must not begin in the middle of a step.
  const heading = byId("cause").querySelector("h2")?.getBoundingClientRect().bottom ?? 0;
  const first = [...rows].slice(0, now + 1).find((row) => row.getBoundingClientRect().top >= heading);
  if (first !== rows[0]) first?.scrollIntoView({ block: "start" });
}

/** Draws each step of a server or a client as a dot with its number. The first witness has its changes too. */
function drawPassages() {
  for (const { t, text, number, rank = 0, lane, message } of passages) {
    const at = message?.delivered ?? message?.t ?? t;
    if (!lane?.height || lane === tests || lane.hidden || at < view.from || at > view.to) continue;
    // Red would say that a check has failed here, but the rank is only a heuristic.
    const colour = ink.chosen;
    pen.beginPath();
    pen.arc(x(at), lane.middle, 2.5, 0, 2 * Math.PI);
    pen.fillStyle = colour;
    pen.fill();
    const base = lane.top + (lane.kind === "server" ? 11 : -2);
    const changes = rank === 0 ? text.split("\n")[1] : "";
    const words = changes ? { text: `${number} ${changes}`, room: 260 } : { text: String(number) };
    addLabel({ ...words, left: x(at) + 4, base, colour, font: FONT.bold, weight: 2 + 1 / (1 + rank) });
  }
}

/** @param {{ top: number, height: number }} lane */
function drawRisks({ top, height }) {
  const dots = risks.map(({ t, failed, tries }) =>
    ({ left: x(t), level: top + height - 7 - failed / tries * (height - 14), text: `${failed} of ${tries}` }));
  pen.strokeStyle = ink.alarm;
  pen.lineWidth = 2;
  pen.beginPath();
  for (const { left, level } of dots) pen.lineTo(left, level);
  pen.stroke();
  for (const { left, level, text } of dots.reverse()) {
    pen.fillStyle = ink.alarm;
    pen.fillRect(left - 2.5, level - 2.5, 5, 5);
    addLabel({ text, left: left + 6, base: level < top + height / 2 ? level + 14 : level - 6, colour: ink.soft });
  }
}

function drawDeciding() {
  if (!deciding) return;
  const [left, right] = deciding.map((t) => Math.max(GUTTER - 2, x(t)));
  pen.fillStyle = ink.moment;
  pen.fillRect(left - 2, 0, right - left + 4, canvas.height);
}
