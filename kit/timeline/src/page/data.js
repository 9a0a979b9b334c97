"use strict";

// Reads the data that the program has put into the page.

const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const data = JSON.parse(byId("data").textContent);
const bundle = data.bundle ?? {};

/** The events of one step are at most this many nanoseconds apart. */
const ONE_STEP = 200_000;

/** Returns the events as objects. `thread`, `server` and `site` say where an event happened. */
function readEvents() {
  return data.events.map((row) => {
    const [name, ...fields] = data.kinds[row[3]];
    const event = {
      t: row[0], thread: row[1], server: row[2], kind: name, site: data.sites[row[4]], fields: {},
    };
    fields.forEach((field, i) => { event.fields[field] = row[5 + i]; });
    return event;
  });
}

/** Returns the debug lines as objects. A line without a time belongs to the line before it. */
function readLines() {
  const lines = [];
  for (const text of data.log) {
    const parts = /^(\d{6,}) ([A-Z0-9][A-Z0-9_-]*) (.*)$/.exec(text);
    if (parts) {
      const server = /^S(\d+)\b/.exec(parts[3]);
      lines.push({
        t: Number(parts[1]) * 1e5, topic: parts[2], text: parts[3],
        server: server ? Number(server[1]) : null,
      });
    } else if (lines.length && text) {
      lines.at(-1).text += "\n" + text;
    }
  }
  return lines;
}

/** The events of a Raft that say the same as those of its view. */
const OWN_EVENTS = { __proto__: null, view_role: "role", view_entries: "entries", view_snapshot: "snapshot", view_commit: "commit" };

/** Turns the events of a view into those of a Raft that records its own. */
function fromView(event) {
  const kind = OWN_EVENTS[event.kind] ?? event.kind;
  if (event.kind !== "view_role") return { ...event, kind };
  const { is_leader: leads, vote } = event.fields;
  const role = leads ? "leader" : vote === event.server ? "candidate" : "follower";
  return { ...event, kind, fields: { ...event.fields, role } };
}

/**
 * Gives events the facts that the report has about them. A request begins when its caller sends
 * it, and not when it has `entered` the network. A view changes under the lock of its step.
 */
function attribute(events) {
  const locks = new Map();
  for (const event of events) {
    const { kind, fields, thread, t } = event;
    if (kind === "state" && fields.is_mixed) event.site = "";
    if (kind === "state") locks.set(thread, event);
    if (OWN_EVENTS[kind] && locks.get(thread)?.t === t) event.site = locks.get(thread).site;
    const call = kind === "send" && data.calls[fields.call];
    if (call) Object.assign(event, { entered: t, t: call.sent, thread: call.thread, site: call.site });
  }
  return events.sort((a, b) => a.t - b.t);
}

const recorded = attribute(readEvents());
const hasOwnEvents = recorded.some((event) => event.kind === "role");
const events = hasOwnEvents ? recorded.filter((event) => !OWN_EVENTS[event.kind]) : recorded.map(fromView);
const lines = readLines();
const hasFailed = typeof bundle.time_s === "number";
const failedAt = (bundle.time_s ?? 0) * 1e9;
const lastMoment = ({ sent, delivered, answered, ended }) => Math.max(sent, delivered, answered, ended);
/** The end of the time axis. */
const end = data.calls.reduce((latest, call) => Math.max(latest, lastMoment(call)),
  Math.max(failedAt, events.at(-1)?.t ?? 0, lines.at(-1)?.t ?? 0, 1));

/** Writes a time in seconds, with as many digits as the distance to another time needs. */
function seconds(nanos, step = 1e3) {
  const digits = Math.max(0, Math.min(6, 9 - Math.floor(Math.log10(Math.max(step, 1)))));
  return (nanos / 1e9).toFixed(digits) + " s";
}
