// The head of the page, the lists of keys and clients, and what the mouse and the keyboard do.

const VERDICTS = { Ok: "linearizable", Illegal: "not linearizable", Unknown: "not decided" };

function summarize() {
  const clients = new Set(operations.flat().map((one) => one.source.ClientId)).size;
  const count = (number, what) => `${grouped(String(number))} ${what}${number === 1 ? "" : "s"}`;
  const facts = [count(operations.flat().length, "operation"), count(clients, "client"),
    count(operations.length, "partition"), ...data.LeftOut];
  byId("summary").append(make("b", data.Verdict, VERDICTS[data.Verdict]), " · " + facts.join(" · "));
}

function nameOf(partition) {
  return data.Partitions[partition].Name ?? `partition ${partition + 1}`;
}

/** Returns the partitions: first those that are not linearizable, then those without a verdict. */
function partitionsByInterest() {
  const rank = (partition) => ["Illegal", "Unknown", "Ok"].indexOf(data.Partitions[partition].Verdict);
  // With `numeric`, key 2 comes before key 10.
  const { compare } = new Intl.Collator("en", { numeric: true });
  return operations.map((_, partition) => partition)
    .sort((a, b) => rank(a) - rank(b) || compare(nameOf(a), nameOf(b)));
}

/** Returns a button of a list. `mark` is the verdict that its dot shows, if any. */
function button(text, count, mark, isPressed, press) {
  const node = make("button", "");
  if (mark) node.append(make("i", mark));
  node.append(make("span", "", text), make("small", "", count));
  node.title = mark ? `${text}: ${VERDICTS[mark]}` : text;
  node.setAttribute("aria-pressed", isPressed);
  node.addEventListener("click", press);
  return node;
}

function listPartitions() {
  if (operations.length < 2) return;
  const entry = (partition) => {
    const { Verdict } = data.Partitions[partition];
    const count = String(operations[partition].length);
    return button(nameOf(partition), count, Verdict, view.partition === partition,
      () => show({ partition }));
  };
  const all = button("all", String(operations.flat().length), null, view.partition === null,
    () => show({ partition: null }));
  byId("keys").replaceChildren(
    make("h2", "", "Partitions"), ...partitionsByInterest().map(entry), all);
}

function listClients() {
  const ofPartitions = shownPartitions().flatMap((partition) => operations[partition]);
  const counts = new Map();
  for (const { source: { ClientId } } of ofPartitions) {
    counts.set(ClientId, (counts.get(ClientId) ?? 0) + 1);
  }
  if (counts.size < 2) return byId("clients").replaceChildren();
  const toggled = (client) => {
    const clients = new Set(view.clients);
    if (!clients.delete(client)) clients.add(client);
    return clients;
  };
  const entries = [...counts].sort(([a], [b]) => a - b).map(([client, count]) =>
    button(`client ${client}`, String(count), null, view.clients.has(client),
      () => show({ clients: toggled(client) })));
  const all = button("all", String(ofPartitions.length), null, !view.clients.size,
    () => show({ clients: new Set() }));
  byId("clients").replaceChildren(make("h2", "", "Clients"), all, ...entries);
}

/** Writes why the shown partition is not linearizable, with a link to the operation. */
function showFailure() {
  const partition = shownPartitions().find((partition) => data.Partitions[partition].Failure);
  const failure = byId("failure");
  failure.hidden = partition === undefined;
  if (failure.hidden) return;
  const link = make("a", "", "show it");
  link.href = "#";
  link.addEventListener("click", (event) => { event.preventDefault(); showCulprit(partition); });
  const { Failure, InitialState, PartialLinearizations: [longest] } = data.Partitions[partition];
  const state = longest?.at(-1)?.StateDescription ?? InitialState;
  failure.replaceChildren(
    make("b", "", Failure), link, make("div", "", `The state at the end of the longest order: ${state}`));
}

/** Shows the operation that cannot be linearized, even if its client was not chosen. */
function showCulprit(partition) {
  const { clients } = view;
  show({ clients: clients.size ? new Set([...clients, culpritOf(partition).source.ClientId]) : clients });
}

/**
 * Scrolls to the operation that cannot be linearized. If a search has reached a limit, scrolls
 * to the end of its longest order.
 */
function jump() {
  const culprit = shownPartitions().map(culpritOf).find((one) => one && isShown(one));
  const one = culprit ?? shownLines().flatMap((line) => line.errors.map(({ of }) => of)).find(isShown);
  scroller.scrollTo({
    left: one ? (one.left + one.right - scroller.clientWidth) / 2 : 0,
    top: one ? one.top - scroller.clientHeight / 2 : 0,
  });
}

/** Changes the selection, and shows it. */
function show(change) {
  Object.assign(view, change);
  // The list has no button for a client without operations, so nobody could clear that choice.
  const present = new Set(shownPartitions().flatMap((partition) => operations[partition]).map((one) => one.source.ClientId));
  view.clients = new Set([...view.clients].filter((client) => present.has(client)));
  hovered = pinned = null;
  listPartitions();
  listClients();
  showFailure();
  layOut();
  jump();
  refresh(true);
}

function hover(event) {
  const one = event.target.closest?.(".box")?.element ?? null;
  showTooltip(one, event);
  if (one === hovered) return;
  hovered = one;
  if (!pinned) paint();
}

function pin(one) {
  pinned = one === pinned ? null : one;
  paint();
}

scroller.addEventListener("scroll", () => refresh(false));
scroller.addEventListener("mousemove", hover);
scroller.addEventListener("mouseleave", hover);
scroller.addEventListener("click", (event) => pin(event.target.closest(".box")?.element ?? null));
addEventListener("keydown", (event) => { if (event.key === "Escape") pin(null); });
addEventListener("resize", () => refresh(true));
summarize();
// Several partitions at once are hard to read, so begin with the most interesting one.
show({ partition: partitionsByInterest()[0] ?? null });
