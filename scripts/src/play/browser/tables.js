// @ts-check
// Draws the table of the servers' logs, and the table of their own fields.

/** @import { Entry, Party, Picture } from "./frames.js" */
import { byId, classes, html } from "./dom.js";
import { epochColour } from "./ring.js";
import { endOf, state } from "./state.js";

let drawnLogLength = 0;

/** Draws the logs as the Raft paper does. @param {Picture} picture */
export function drawLogs(picture) {
  const servers = picture.parties.filter((party) => !party.is_client);
  const length = longestLog(picture);
  // If the script has entries later, the panel is there from the start, so that nothing jumps.
  byId("log-panel").hidden = length + longestLog(endOf(state.steps.length - 1)) === 0;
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

/** @param {Picture} picture */
function longestLog(picture) {
  return Math.max(0, ...picture.parties.map((party) => party.log.length));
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
  const rows = [html("tr", {}, html("th"), ...parties.map((party) => html("th", {}, party.name)))];
  for (const name of new Set(parties.flatMap((party) => party.fields.map(([name]) => name)))) {
    const cells = parties.map((party) => fieldCell(party, name));
    rows.push(html("tr", {}, html("th", { title: name }, name), ...cells));
  }
  byId("field-panel").hidden = all.length === 0;
  byId("all-fields").hidden = !selected;
  byId("fields").replaceChildren(html("table", { class: classes({ full: selected }) }, ...rows));
}

/** Marks the value if the current step has changed it. @param {Party} party @param {string} name */
function fieldCell(party, name) {
  const value = new Map(party.fields).get(name) ?? "";
  const before = endOf(state.stepIndex - 1).parties.find((it) => it.name === party.name);
  const old = before?.fields.length ? (new Map(before.fields).get(name) ?? "") : value;
  if (old === value) return html("td", { title: value }, value);
  return html("td", { title: `${old} → ${value}` }, html("mark", {}, value), html("del", {}, old));
}
