// @ts-check
// Draws the table of the servers' own fields, and all times.

/* global byId, classes, endOf, html, START, state */
/* exported drawFields, drawTimes */

/** The limits on the characters of a value. The table takes the first with which all its rows fit. */
const VALUE_LIMITS = [300, 120, 60, 45, 30];

const INSTANT = new RegExp(`${START.instant}(-?\\d+)`, "g");

/** Draws the fields of all servers side by side, or of one in full. @param {Picture} picture */
function drawFields(picture) {
  const all = picture.parties.filter((party) => party.fields.length > 0);
  const selected = all.find((party) => party.name === state.selected);
  const parties = selected ? [selected] : all;
  const names = [...new Set(parties.flatMap((party) => party.fields.map(([name]) => name)))];
  const panel = byId("fields");
  byId("all-fields").hidden = !selected;
  byId("no-fields").hidden = all.length > 0 || picture.parties.length === 0;
  const width = Math.min(16, Math.max(0, ...names.map((name) => name.length))) + 2;
  for (const limit of selected ? [Infinity] : VALUE_LIMITS) {
    const columns = parties.map((party) => html("th", {}, party.name));
    const heading = html("tr", {}, html("th", { style: `width:${width}ch` }), ...columns);
    const rows = names.map((name) =>
      html("tr", {}, html("th", {}, name), ...parties.map((party) => fieldCell(party, name, limit, picture))));
    panel.replaceChildren(html("table", { class: classes({ full: selected }) }, heading, ...rows));
    drawTimes(picture, picture, 1);
    if (panel.scrollHeight <= panel.clientHeight) break;
  }
}

/**
 * Marks the value if the current step has changed it.
 * @param {Party} party @param {string} name @param {number} limit @param {Picture} picture
 */
function fieldCell(party, name, limit, picture) {
  const clock = picture.parties.indexOf(party);
  const value = new Map(party.fields).get(name) ?? "";
  const before = endOf(state.stepIndex - 1).parties[clock];
  const old = before?.fields.length ? (new Map(before.fields).get(name) ?? "") : value;
  const shown = withInstants(shorten(value, limit), clock);
  const change = old === value ? value : `${old} → ${value}`;
  const title = change.replace(INSTANT, (_, ms) => relativeTime(ms - picture.clocks[clock]));
  if (old === value) return html("td", { title }, ...shown);
  return html("td", { title }, html("mark", {}, ...shown), html("del", {}, ...withInstants(old, clock)));
}

/** Cuts a value, but not inside a number, which would then look like another. */
function shorten(value = "", limit = 0) {
  if (value.length <= limit) return value;
  // A list grows at its end.
  if (value.startsWith("[")) return `…${value.slice(-limit).replace(/^[-\d]+/, "")}`;
  return `${value.slice(0, limit).replace(/\D?[-\d]+$/, "")}…`;
}

/** Splits a value into text and the elements that `drawTimes` fills. */
function withInstants(value = "", clock = 0) {
  return value.split(INSTANT).map((part, i) =>
    i % 2 ? html("time", { "data-clock": clock, "data-instant": part }) : part);
}

/**
 * Writes the clocks and the instants, at the fraction `t` of the way from one picture to the next.
 * @param {Picture} before @param {Picture} after @param {number} t
 */
function drawTimes(before, after, t) {
  for (const element of document.querySelectorAll("[data-clock]")) {
    const clock = Number(element.getAttribute("data-clock"));
    const start = before.clocks[clock] ?? 0;
    const now = Math.floor(start + (after.clocks[clock] - start) * t);
    const instant = element.getAttribute("data-instant");
    element.textContent = instant ? relativeTime(Number(instant) - now) : `${(now / 1000).toFixed(3)} s`;
  }
}

/** @param {number} ms */
function relativeTime(ms) {
  if (ms === 0) return "now";
  return ms > 0 ? `in ${ms} ms` : `${-ms} ms ago`;
}
