// @ts-check
// The cause of the failure: the report, and what `lab explain` has found. The story stands beside
// the lanes, the risk of the failure above them, and the deciding moment lies across them.

/* global addLane, byId, canvas, data, goTo, GUTTER, ink, lanes, make, pen, state, write, x */
/* exported drawDeciding, drawRisks, markPassage, showCause */

/**
 * The contents of `story.json`; `docs/bundle.md` describes them.
 * @type {{
 *   deciding?: [number, number] | null,
 *   risks?: { t: number, failed: number, tries: number }[],
 *   steps?: { t: number, text: string }[],
 * }}
 */
const { deciding, risks = [], steps: passages = [] } = data.story ?? {};

if (risks.length) {
  const lane = addLane("risk", "risk of failure");
  lanes.pop();
  lanes.unshift(lane);
}

function showCause() {
  const panel = byId("cause");
  if (passages.length) panel.append(make("h2", "Story"));
  for (const { t, text } of passages) {
    const isDeciding = deciding && deciding[0] <= t && t <= deciding[1];
    // The columns of the terminal would leave no room for the text.
    const compact = text.replace(/ +/g, " ").trim();
    panel.append(make("div", compact, { className: isDeciding ? "deciding" : "", onclick: () => goTo(t) }));
  }
  if (data.report.length) panel.append(make("h2", "Report"), make("pre", data.report.join("\n")));
  panel.hidden = !panel.children.length;
}

/** Marks the last step before the cursor. */
function markPassage() {
  const now = passages.filter(({ t }) => t <= state.cursor).length - 1;
  const rows = byId("cause").querySelectorAll("div");
  rows.forEach((row, i) => row.classList.toggle("now", i === now));
  rows[now]?.scrollIntoView({ block: "nearest" });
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
  let free = Infinity;
  for (const { left, level, text } of dots.reverse()) {
    pen.fillStyle = ink.alarm;
    pen.fillRect(left - 2.5, level - 2.5, 5, 5);
    if (left + 60 > free) continue;
    write(text, left + 6, level < top + height / 2 ? level + 14 : level - 6, ink.soft, "11px system-ui, sans-serif");
    free = left;
  }
}

function drawDeciding() {
  if (!deciding) return;
  const [left, right] = deciding.map((t) => Math.max(GUTTER - 2, x(t)));
  pen.fillStyle = ink.moment;
  pen.fillRect(left - 2, 0, right - left + 4, canvas.height);
}
