// Draws the part of the sheet near the window, so that the page stays fast for histories
// of many thousand operations. All texts are inserted as text, never as markup.

/** A long text loses its middle, and keeps this many letters at its end, where the result is. */
const TAIL = 20;

/** The operation under the mouse, and the one that was clicked. */
let hovered = null;
let pinned = null;
/** The part of the sheet that is drawn. */
let drawn = { left: 0, right: -1 };

function selected() {
  const one = pinned ?? hovered;
  return one && one.partition >= 0 ? one : null;
}

/** Returns the lines to show, one for each partition. */
function shownLines() {
  const one = selected();
  return shownPartitions()
    .map((p) => one?.partition === p ? lineFor(one) : searchOfShown(p).all[0])
    .filter(Boolean);
}

/** Returns the operation that has no place in the order of its partition. */
function culpritOf(partition) {
  return operations[partition][data.Partitions[partition].Culprit] ?? null;
}

/** Returns the index of the first member of a row that ends right of `x`. */
function firstBehind(row, x) {
  let [low, high] = [0, row.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (row[middle].right < x) low = middle + 1; else high = middle;
  }
  return low;
}

function drawBoxes() {
  const fragment = document.createDocumentFragment();
  for (const row of rows) {
    for (let i = firstBehind(row, drawn.left); i < row.length && row[i].left < drawn.right; i++) {
      fragment.append(boxOf(row[i]));
    }
  }
  boxes.replaceChildren(fragment);
}

function boxOf(one) {
  const box = make("div", "box");
  const label = make("span", "label");
  const letters = [...one.source.Description];
  label.append(make("span", "", letters.slice(0, -TAIL).join("")), make("span", "", letters.slice(-TAIL).join("")));
  label.style.left = margin + "px";
  box.append(label);
  Object.assign(box.style, {
    left: one.left + "px", width: one.right - one.left + "px", top: one.top + "px",
  });
  if (one.source.Annotation) {
    box.classList.add("note");
    box.style.color = one.source.TextColor;
    box.style.background = one.source.BackgroundColor;
  } else if (one === culpritOf(one.partition)) {
    box.classList.add("culprit");
  }
  box.element = one;
  return box;
}

function drawAxis() {
  const near = ticks.filter(({ x }) => x > drawn.left && x < drawn.right);
  axis.replaceChildren(...near.map(({ x, time }) => {
    const tick = make("div", "tick", timeText(time));
    tick.style.left = x + "px";
    return tick;
  }));
}

function drawStrokes() {
  const one = selected();
  strokes.style.left = drawn.left + "px";
  strokes.setAttribute("width", Math.max(0, Math.min(drawn.right, sheet.offsetWidth) - drawn.left));
  strokes.setAttribute("height", sheet.offsetHeight);
  strokes.replaceChildren(...shownLines().map((line) => {
    const group = svg("g", one && one.partition !== line.partition ? "faded" : "");
    drawLine(group, line);
    return group;
  }));
}

function drawLine(group, line) {
  const [points, errors] = [line.points, line.errors].map((all) => all.filter(({ of }) => isShown(of)));
  const near = ({ x }) => x > drawn.left - 4000 && x < drawn.right + 4000;
  // The line joins the lower ends of the bars, so it runs below the boxes of a row.
  const foot = ({ of, x }) => `${x - drawn.left} ${of.top + BOX + 3}`;
  const bar = ({ of, x }) => `M${x - drawn.left} ${of.top - 4}v${BOX + 8}`;
  // The points of a line go from left to right, so the points near the window are
  // adjacent.
  const first = points.findIndex(near);
  const last = points.findLastIndex(near);
  if (first >= 0) {
    const some = points.slice(Math.max(0, first - 1), last + 2);
    group.append(svg("path", "join", "M" + some.map(foot).join("L")));
    group.append(svg("path", "stroke", some.map(bar).join("")));
  }
  const end = points.at(-1);
  for (const error of errors.filter(near)) {
    if (end) group.append(svg("path", "join error", `M${foot(end)}L${foot(error)}`));
    group.append(svg("path", "stroke error", bar(error)));
  }
}

function svg(tag, className, path) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  if (className) node.setAttribute("class", className);
  if (path) node.setAttribute("d", path);
  return node;
}

/** Marks the boxes according to the selection. */
function paint() {
  const one = selected();
  const tried = new Set(shownLines().flatMap((line) => line.errors.map(({ of }) => of)));
  for (const box of boxes.children) {
    const of = box.element;
    box.classList.toggle("tried", tried.has(of));
    box.classList.toggle("chosen", of === pinned);
    box.classList.toggle("faded", Boolean(one) && of.partition >= 0 && of.partition !== one.partition);
  }
  drawStrokes();
}

/** Redraws when the window gets near the edge of the part that is drawn. */
function refresh(force) {
  const left = scroller.scrollLeft;
  const width = scroller.clientWidth;
  if (force || left < drawn.left + width / 4 && drawn.left > 0 || left + width * 1.25 > drawn.right) {
    drawn = { left: Math.max(0, left - width), right: left + 2 * width };
    drawBoxes();
    drawAxis();
    paint();
  }
}
