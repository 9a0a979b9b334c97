// @ts-check
// Draws the table of the servers' logs.

/* global byId, classes, endOf, epochStyle, html */
/* exported drawLogs */

let drawnLogLength = 0;

/** Draws the logs as the Raft paper does. @param {Picture} picture */
function drawLogs(picture) {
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
    style: epochStyle(epoch),
    title: text ? `${text}: ${status}` : status,
  };
  return html("td", attributes, epoch !== null && html("b", {}, `${epoch} `), text);
}
