// @ts-check
// Draws the messages, as dots in the ring and as a list.

/* global button, byId, captionBoxes, classes, hooks, html, methods, PARTY_RADIUS, positions, START, svg */
/* exported contentsOf, drawDots, listMessages, sharesLink, titleOf */

const DOT_RADIUS = 15;
const METHOD_COLOURS = ["#6d28d9", "#0f766e", "#1d4ed8", "#9a4d00", "#475569"];

/** Keeps the page responsive during a flood of messages. */
const MAX_DRAWN = 100;

/** The fraction of its way at which a new message waits. */
const FIRST_STOP = 0.15;

/**
 * Draws the dots at the fraction `t` of the way from one picture to the next.
 * @param {Picture} before @param {Picture} after @param {number} t
 */
function drawDots(before, after, t) {
  const starts = progressOf(before);
  const ends = progressOf(after);
  // A reply must not appear before its request has arrived.
  const visible = after.waiting.filter((it) => starts.has(it.id) || t === 1);
  if (t < 1) visible.unshift(...after.arrived, ...after.lost);
  const dots = [];
  for (const message of visible.slice(0, MAX_DRAWN)) {
    const isLost = after.lost.includes(message);
    const start = starts.get(message.id) ?? 0;
    const end = ends.get(message.id) ?? (isLost ? Math.max(start, 0.5) : 1);
    dots.push(dot(message, start + (end - start) * t, isLost ? 1 - t * t : 1));
  }
  byId("dots").replaceChildren(...dots);
}

/** Returns how far each message has come, from 0 to 1. @param {Picture} picture */
function progressOf(picture) {
  /** @type {Map<number, number>} */
  const progress = new Map();
  const newestFirst = picture.waiting.slice(0, MAX_DRAWN).sort((a, b) => b.id - a.id);
  for (const message of newestFirst) {
    const link = newestFirst.filter((other) => sharesLink(message, other));
    // The messages of a link keep some distance, so that each can be clicked.
    const behind = progress.get(link[link.indexOf(message) - 1]?.id) ?? -1;
    const gap = Math.min(0.2, (1 - FIRST_STOP) / link.length);
    const travelled = FIRST_STOP + ((1 - FIRST_STOP) * (message.age_ms ?? 0)) / START.latency_ms;
    progress.set(message.id, besideCaptions(message, Math.min(1, Math.max(travelled, behind + gap))));
  }
  return progress;
}

/**
 * Returns the next point of a message's way at which it covers no caption, or else an earlier one.
 * @param {Message} message @param {number} progress
 */
function besideCaptions(message, progress) {
  const r = DOT_RADIUS + 3;
  for (const step of [0.02, -0.02]) {
    for (let at = progress; at >= 0 && at <= 1; at += step) {
      const [x, y] = locate(message, at);
      const covers = captionBoxes.some((box) =>
        x + r > box.left && x - r < box.right && y + r > box.top && y - r < box.bottom);
      if (!covers) return at;
    }
  }
  return progress;
}

/** @param {Message} a @param {Message} b */
function sharesLink(a, b) {
  return a.from === b.from && a.to === b.to;
}

/** Returns a dot's position and direction. @param {Message} message @param {number} progress */
function locate(message, progress) {
  const [x, y] = positions[message.from];
  const [toX, toY] = positions[message.to];
  const margin = PARTY_RADIUS + DOT_RADIUS + 3;
  if (message.from === message.to) {
    // A call to oneself circles its server.
    const turn = (x < -1 ? Math.PI : 0) + 2 * Math.PI * (progress - FIRST_STOP);
    return [x + margin * Math.cos(turn), y + margin * Math.sin(turn), turn + Math.PI / 2];
  }
  const angle = Math.atan2(toY - y, toX - x);
  const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
  const distance = margin + progress * (Math.hypot(toX - x, toY - y) - 2 * margin);
  // Each direction has its own side of the link.
  return [x + distance * cos - DOT_RADIUS * sin, y + distance * sin + DOT_RADIUS * cos, angle];
}

/** @param {Message} message @param {number} progress @param {number} opacity */
function dot(message, progress, opacity) {
  const [x, y, angle] = locate(message, progress);
  const hasItems = message.fields.some(([, value]) => /^\[[^\]]/.test(value));
  const attributes = {
    class: classes({ dot: true, reply: message.is_reply, held: message.is_held }),
    color: colourOf(message),
    opacity,
    transform: `translate(${x},${y})`,
    "data-message": message.id,
  };
  return svg("g", attributes,
    svg("path", { d: "M13,-7 23,0 13,7z", transform: `rotate(${(angle * 180) / Math.PI})` }),
    svg("circle", { r: DOT_RADIUS }),
    hasItems && svg("rect", { x: -6, y: -22, width: 12, height: 12, rx: 2 }),
    svg("text", {}, abbreviation(message)),
  );
}

/** @param {Message} message */
function colourOf(message) {
  if (message.is_rejection) return "#b42318";
  return METHOD_COLOURS[[...methods].indexOf(message.method) % METHOD_COLOURS.length];
}

/** Returns `RV` for RequestVote, and `Pr` for Receive(Prepare). @param {Message} message */
function abbreviation({ method, is_rejection }) {
  if (is_rejection) return "no";
  const name = /\((.+)\)/.exec(method)?.[1] ?? method;
  const capitals = name.replace(/[^A-Z]/g, "");
  return (capitals.length > 1 ? capitals : name).slice(0, 2);
}

/** @param {Message} message */
function titleOf({ from, to, method, is_reply }) {
  return `${from} → ${to} ${method}${is_reply ? " reply" : ""}`;
}

/** @param {Message} message */
function contentsOf(message) {
  return message.fields.map(([name, value]) => (name ? `${name}=${value}` : value)).join(", ");
}

/** Gives a reply the row of its request, and puts blocked messages last. @param {Message} message */
function sortKey({ from, to, is_reply, is_blocked }) {
  return `${Number(is_blocked)} ${is_reply ? to + from : from + to}`;
}

/** Lists the waiting messages, and then the latest that have ended. @param {Picture[]} pictures */
function listMessages(pictures) {
  const waiting = [...(pictures.at(-1)?.waiting ?? [])];
  waiting.sort((a, b) => sortKey(a).localeCompare(sortKey(b)));
  const rows = [];
  for (const [i, message] of waiting.slice(0, MAX_DRAWN).entries()) {
    const buttons = hooks.messageActions(message).map((action) =>
      button(action, { id: `${action.label}-${i}`, "aria-label": `${action.label} ${titleOf(message)}` }));
    const status = classes({ held: message.is_held, blocked: message.is_blocked });
    rows.push(messageRow(message, status, buttons));
  }
  for (const { arrived, lost } of [...pictures].reverse()) {
    if (rows.length >= MAX_DRAWN) break;
    rows.push(...arrived.slice(-MAX_DRAWN).reverse().map((it) => messageRow(it, "arrived", [])));
    rows.push(...lost.slice(-MAX_DRAWN).reverse().map((it) => messageRow(it, "lost", [])));
  }
  byId("count").textContent = `${waiting.length} waiting`;
  byId("messages").replaceChildren(...rows);
}

/** @param {Message} message @param {string} status @param {HTMLElement[]} buttons */
function messageRow(message, status, buttons) {
  const icon = { class: classes({ icon: true, reply: message.is_reply }), style: `--tint:${colourOf(message)}` };
  return html("li", { class: status },
    html("div", { class: "bar" },
      html("span", icon, abbreviation(message)),
      html("span", {}, titleOf(message)),
      html("em", { class: "right" }, status),
      buttons.length > 0 && html("span", { class: "actions" }, ...buttons),
    ),
    html("code", {}, contentsOf(message)),
  );
}
