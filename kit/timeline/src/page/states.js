// @ts-check
// The states of the servers: a table with a row for each field and a column for each server.

/* global byId, data, dimming, events, FITTING, groupsOfServers, make, passageAt, passages, seconds, state, statusOf */
/* exported showStates */

/** @typedef {{ fields: Map<string, string>, changed: string[] }} ServerState */
/** @typedef {[number, { name: string, title?: string }][]} Group */

const stateEvents = events.filter((/** @type {{ kind: string }} */ event) => event.kind === "state");

/**
 * Returns the state of each server at a moment, with the fields of its latest change.
 * @param {number} moment
 */
function statesAt(moment) {
  /** @type {Map<number, ServerState>} */
  const states = new Map();
  for (const { t, fields: { peer, changes = [] } } of stateEvents) {
    if (t > moment) break;
    const known = states.get(peer);
    const fields = known?.fields ?? new Map();
    for (const [name, value] of changes) {
      if (value === null) fields.delete(name);
      else fields.set(name, value);
    }
    if (changes.length) states.set(peer, { fields, changed: known ? changes.map((/** @type {string[]} */ [name]) => name) : [] });
  }
  return states;
}

/** @type {Map<number, ServerState>} */
const lastStates = new Map();
for (const [id, fields] of data.last_states) lastStates.set(id, { fields: new Map(fields), changed: [] });

/**
 * @param {Group} group
 * @param {Map<number, ServerState>} states
 */
function tableOfStates(group, states) {
  const table = make("table");
  const head = make("tr");
  head.append(make("td"), ...group.map(([id, lane]) => {
    const cell = make("th", [lane.name, lane.title].filter(Boolean).join(" "));
    if (stateEvents.length) cell.append(make("small", statusOf(id, lane)));
    return cell;
  }));
  table.append(head);
  const columns = group.map(([id]) => states.get(id));
  for (const name of new Set(columns.flatMap((one) => [...one?.fields.keys() ?? []]))) {
    const row = make("tr");
    row.append(make("th", name), ...columns.map((one) => {
      const value = one?.fields.get(name) ?? "";
      const cell = make("td", undefined, { title: value, className: one?.changed.includes(name) ? "changed" : "" });
      cell.append(make("div", value));
      return cell;
    }));
    table.append(row);
  }
  return table;
}

/**
 * Shows a table for each group of servers. The groups of the story's present step come first.
 * Of a large group, the servers that the story leaves out have no columns while they are dimmed.
 */
function showStates() {
  const states = stateEvents.length ? statesAt(state.cursor) : lastStates;
  const present = passageAt(state.cursor)?.servers ?? [];
  const isPresent = (/** @type {Group} */ group) => Number(group.some(([id]) => present.includes(id)));
  /** @type {Group[]} */
  const all = groupsOfServers();
  const isOfStory = (/** @type {number} */ id) => passages.some((passage) => passage.servers?.includes(id));
  const wanted = all.map((group) => (dimming.isOn && group.length > FITTING ? group.filter(([id]) => isOfStory(id)) : group));
  const groups = wanted.filter((group) => group.some(([id]) => states.has(id)));
  groups.sort((a, b) => isPresent(b) - isPresent(a));
  const title = stateEvents.length ? `States at ${seconds(state.cursor)} (bold: the latest change)` : "States at the end";
  byId("states").replaceChildren(make("h2", title), ...groups.map((group) => tableOfStates(group, states)));
  byId("states").hidden = !stateEvents.length && !lastStates.size;
}
