// @ts-check
// Draws the servers in a ring, the clients in a row below it, and the partition.

/* global byId, classes, state, svg */
/* exported captionBoxes, drawRing, epochStyle, PARTY_RADIUS, positions */

const PARTY_RADIUS = 40;
const RING_RADIUS = 220;
const CLIENT_SPACING = 210;
const LINE_HEIGHT = 20;
const MAX_CAPTION_CHARS = 21;
const TERM_COUNT = Number(getComputedStyle(document.body).getPropertyValue("--term-count"));

/** No term has one of these colours. */
const GROUP_COLOURS = ["#1b2433", "#6d28d9", "#a3c400"];

/** The centre of each party. @type {Record<string, [x: number, y: number]>} */
const positions = {};

/** The rectangles of the captions. @type {DOMRect[]} */
const captionBoxes = [];

/** Returns a style that sets the colours of a term and of its text. @param {number | null} epoch */
function epochStyle(epoch) {
  if (!epoch) return "";
  const index = epoch % TERM_COUNT;
  return `--epoch:var(--term-${index});--on-epoch:var(--on-term-${index})`;
}

/** @param {Picture} picture */
function drawRing(picture) {
  const servers = picture.parties.filter((party) => !party.is_client);
  const clients = picture.parties.filter((party) => party.is_client);
  placeParties(servers, clients);
  const links = [];
  for (const [i, server] of servers.entries()) {
    for (const peer of servers.slice(0, i)) {
      const d = `M${positions[server.name]} ${positions[peer.name]}`;
      const cut = groupOf(server, picture) !== groupOf(peer, picture);
      links.push(svg("path", { d, class: classes({ link: true, cut }) }));
    }
  }
  // A client's links would crowd the picture, so they appear only with a message.
  const routes = picture.waiting.filter((it) => clients.some(({ name }) => [it.from, it.to].includes(name)));
  const d = routes.map(({ from, to }) => `M${positions[from]} ${positions[to]}`).join("");
  links.push(svg("path", { d, class: "link" }));
  document.body.classList.toggle("crowded", servers.length > 5);
  byId("links").replaceChildren(...picture.partition.map(groupShape), ...links);
  byId("parties").replaceChildren(...picture.parties.map((party) => partyShape(party, picture)));
  captionBoxes.length = 0;
  for (const { name } of picture.parties) {
    const box = /** @type {SVGGElement} */ (byId(name).querySelector(".caption")).getBBox();
    const [x, y] = positions[name];
    if (box.width > 0) captionBoxes.push(new DOMRect(x + box.x, y + box.y, box.width, box.height));
  }
  byId("groups").hidden = picture.partition.length === 0;
  byId("groups").textContent = `Partition: ${picture.partition.map((it) => it.join(" ")).join(" | ")}`;
}

/** @param {Party[]} servers @param {Party[]} clients */
function placeParties(servers, clients) {
  // A flatter ring leaves room for the clients.
  const height = clients.length > 0 ? 0.85 * RING_RADIUS : RING_RADIUS;
  let bottom = 0;
  for (const [i, { name }] of servers.entries()) {
    const angle = (2 * Math.PI * i) / servers.length;
    positions[name] = [RING_RADIUS * Math.sin(angle), -height * Math.cos(angle)];
    bottom = Math.max(bottom, positions[name][1]);
  }
  const margin = PARTY_RADIUS + 4 * LINE_HEIGHT;
  if (clients.length > 0) bottom += margin + PARTY_RADIUS;
  for (const [i, { name }] of clients.entries()) {
    positions[name] = [(i - (clients.length - 1) / 2) * CLIENT_SPACING, bottom];
  }
  const top = -height - margin;
  byId("ring").setAttribute("viewBox", `-330 ${top} 660 ${bottom + margin - top}`);
}

/** Returns -1 if there is no partition. @param {Party} party @param {Picture} picture */
function groupOf(party, picture) {
  return picture.partition.findIndex((group) => group.includes(party.name));
}

/** Returns a tinted area behind one side of a partition. @param {string[]} names */
function groupShape(names, index = 0) {
  const corners = names.map((name) => positions[name]);
  corners.sort((a, b) => Math.atan2(...a) - Math.atan2(...b));
  const color = GROUP_COLOURS[index % GROUP_COLOURS.length];
  return svg("path", { class: "group", d: `M${corners.join(" ")}z`, color });
}

/** @param {Party} party @param {Picture} picture */
function partyShape(party, picture) {
  const { name, leads, is_down: down } = party;
  const blamed = !picture.stop?.is_refusal && Boolean(picture.stop?.parties.includes(name));
  const group = groupOf(party, picture);
  const r = PARTY_RADIUS;
  const outline = { x: -r, y: -r, width: 2 * r, height: 2 * r, rx: party.is_client ? 8 : r };
  const attributes = {
    id: name,
    class: classes({ party: true, leads, down, blamed, selected: name === state.selected }),
    transform: `translate(${positions[name]})`,
    style: epochStyle(party.epoch),
    role: "button",
    tabindex: 0,
  };
  return svg("g", attributes,
    svg("rect", { ...outline, class: "halo" }),
    svg("rect", { ...outline, class: "body" }),
    leads && svg("path", { class: "crown", d: "M-10,-19 -12,-31 -5,-25 0,-33 5,-25 12,-31 10,-19z" }),
    svg("text", { class: "name", y: -5 }, name),
    svg("text", { class: "clock", y: 17, "data-clock": picture.parties.indexOf(party) }),
    svg("g", { class: "caption" }, ...captionLines(party)),
    group >= 0 && badge("ABCDEFGHIJKL"[group], "side", -r),
    blamed && badge("!", "alarm", r),
  );
}

/** Returns the lines of a caption, on the outer side of the ring. @param {Party} party */
function captionLines(party) {
  const lines = party.is_down ? ["down"] : party.caption.concat(party.notice ?? []);
  const [x, y] = positions[party.name];
  const isAbove = y < -1;
  const top = isAbove ? -PARTY_RADIUS - lines.length * LINE_HEIGHT + 3 : PARTY_RADIUS + 17;
  return lines.map((line, i) => {
    const kind = classes({ words: true, notice: line === party.notice });
    const text = line.length > MAX_CAPTION_CHARS ? `${line.slice(0, MAX_CAPTION_CHARS - 1)}…` : line;
    return svg("text", { class: kind, x: party.is_client ? 0 : 0.08 * x, y: top + i * LINE_HEIGHT }, text);
  });
}

/** @param {string} text @param {string} kind @param {number} x */
function badge(text, kind, x) {
  const attributes = { class: `badge ${kind}`, transform: `translate(${x},-20)` };
  const square = svg("rect", { x: -12, y: -12, width: 24, height: 24, rx: 5 });
  return svg("g", attributes, square, svg("text", {}, text));
}
