// @ts-check
// Draws the table of the servers' logs, and the table of their own fields.

/** @import { Entry, Party, Picture } from "./frames.js" */
import { byId, classes, html } from "./dom.js";
import { epochColour } from "./ring.js";
import { endOf, state } from "./state.js";

/** About how many characters fit into one row of fields. */
const ROW_CHARS = 48;

let drawnLogLength = 0;

/** Draws the logs as the Raft paper does. @param {Picture} picture */
export function drawLogs(picture) {
  const servers = picture.parties.filter((party) => !party.is_client);
  const length = Math.max(0, ...servers.map((server) => server.log.length));
  // Servers that begin with a term will have logs. A panel that appeared later would move buttons.
  const hasLogs = length > 0 || endOf(0).parties.some((party) => party.epoch !== null);
  byId("log-panel").hidden = !hasLogs;
  byId("log-legend").hidden = !hasLogs;
  const indexes = Array.from({ length: length || 1 }, (_, i) => html("td", {}, `${i + 1}`));
  const rows = servers.map((server) =>
    html("tr", { class: classes({ down: server.is_down }) },
      html("th", {}, server.name),
      ...server.log.map(entryCell),
    ));
  const logs = byId("logs");
  const heading = html("tr", { class: "indexes" }, html("th"), ...indexes);
  logs.replaceChildren(html("table", {}, heading, ...rows));
  if (length !== drawnLogLength) logs.scrollLeft = logs.scrollWidth;
  drawnLogLength = length;
}

/** @param {Entry} entry */
function entryCell({ epoch, text, status }) {
  const attributes = {
    class: `entry ${status}`,
    style: `background-color:${epochColour(epoch)}`,
    title: `${text}: ${status}`,
  };
  return html("td", attributes, epoch !== null && html("b", {}, `${epoch} `), text);
}

/** Draws the fields of all servers side by side, or of one in full. @param {Picture} picture */
export function drawFields(picture) {
  const all = picture.parties.filter((party) => party.fields.length > 0);
  const selected = all.find((party) => party.name === state.selected);
  const parties = selected ? [selected] : all;
  const heading = html("tr", {}, html("th"), ...parties.map((party) => html("th", {}, party.name)));
  const maxChars = selected ? Infinity : Math.floor(ROW_CHARS / parties.length);
  const rows = [];
  for (const name of new Set(parties.flatMap((party) => party.fields.map(([name]) => name)))) {
    const cells = parties.map((party) => fieldCell(party, name, maxChars));
    rows.push(html("tr", {}, html("th", { title: name }, name), ...cells));
  }
  // Not all rows fit, so the changed ones come first.
  rows.sort((a, b) => Number(!a.querySelector("mark")) - Number(!b.querySelector("mark")));
  byId("field-panel").hidden = all.length === 0;
  byId("all-fields").hidden = !selected;
  byId("fields").replaceChildren(html("table", { class: classes({ full: selected }) }, heading, ...rows));
}

/** Marks the value if the current step has changed it. @param {Party} party @param {string} name */
function fieldCell(party, name, maxChars = Infinity) {
  const value = new Map(party.fields).get(name) ?? "";
  const before = endOf(state.stepIndex - 1).parties.find((it) => it.name === party.name);
  const old = before?.fields.length ? (new Map(before.fields).get(name) ?? "") : value;
  // A list grows at its end.
  const shown = value.startsWith("[") && value.length > maxChars ? `…${value.slice(2 - maxChars)}` : value;
  if (old === value) return html("td", { title: value }, shown);
  return html("td", { title: `${old} → ${value}` }, html("mark", {}, shown), html("del", {}, old));
}
