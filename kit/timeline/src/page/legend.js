// @ts-check
// The filters and the legend. Both have only what this run has.

/* global byId, dimming, hasRanks, hiddenTopics, lanes, lastStretch, make, marks, messages, refreshPanels, switchDimming */
/* exported showFilters, showLegend */

function showFilters() {
  const ofMessages = [...new Set(messages.map((message) => message.topic))].sort();
  const ofMarks = [...new Set(marks.map((mark) => mark.topic))].sort();
  for (const topic of [...ofMessages, ...ofMarks]) {
    const button = make("button", topic, { ariaPressed: String(!hiddenTopics.has(topic)) });
    button.onclick = () => {
      if (!hiddenTopics.delete(topic)) hiddenTopics.add(topic);
      button.ariaPressed = String(!hiddenTopics.has(topic));
      refreshPanels();
    };
    byId("topics").append(button);
  }
  byId("dimming").hidden = !hasRanks;
  Object.assign(byId("dim"), { checked: dimming.isOn, onchange: switchDimming });
}

function showLegend() {
  /** @type {{ spans: { role: string }[], outages: { what: string }[], operations: object[] }[]} */
  const all = lanes;
  const has = new Set(all.flatMap(({ spans, outages }) => [...spans.map((it) => it.role), ...outages.map((it) => it.what)]));
  const entries = [
    ["leader", "leader", has.has("leader")],
    ["candidate", "candidate", has.has("candidate")],
    ["follower", "follower (the colour is the term)", has.has("follower")],
    ["request", "request", messages.length],
    ["reply", "reply", messages.some((one) => one.reply)],
    ["refusal", "probable rejection", messages.some((one) => one.refusal)],
    ["lost", "lost", messages.some((one) => one.lost)],
    ["crashed", "crashed", has.has("crashed")],
    ["cut", "cut off", has.has("cut off")],
    ["box", "operation", all.some((lane) => lane.operations.length)],
    ["stretch", "period without progress", lastStretch],
    ["step", "step of the report", hasRanks],
  ];
  for (const [look, text] of entries.filter(([, , occurs]) => occurs)) {
    byId("legend").append(make("span", text, { className: look }));
  }
}
