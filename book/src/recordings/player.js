// @ts-check
document.write(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; connect-src 'self'; img-src data:; style-src 'unsafe-inline'; script-src 'unsafe-inline'">
<link rel="icon" href="data:,">
<title>Scenario</title>
<header class="bar">
  <h1 id="title"></h1>
  <button id="back" title="Key: left arrow">‹ Back</button>
  <button id="play" class="primary" title="Key: p">Play</button>
  <button id="next" title="Key: right arrow">Next ›</button>
  <label for="speed">speed</label>
  <select id="speed">
    <option value="0.4">slow<option value="1" selected>normal<option value="3">fast<option value="10">fastest
  </select>
  <code id="position" class="right"></code>
  <button id="open" class="live right">Scenarios…</button>
  <button id="new" class="live">New cluster…</button>
  <button id="rebuild" class="live">Rebuild and replay</button>
  <button id="save" class="live">Save as a test…</button>
  <button id="help" title="Symbols and keys">?</button>
</header>
<p id="caption" role="status"></p>
<main>
  <div id="left">
    <section id="stage">
      <div class="bar">
        <button id="run" class="live" title="All clocks run, and the messages travel">Run 100 ms</button>
        <button id="partition" class="live">Partition…</button>
        <button id="heal" class="live" hidden>Heal</button>
        <b id="stopped" hidden>Stopped. Go back, or rebuild.</b>
        <b id="groups" hidden></b>
      </div>
      <svg id="ring" role="group" aria-label="Servers and clients"><g id="links"/><g id="parties"/><g id="dots"/></svg>
      <p class="legend">
        <i class="icon"></i>request <i class="icon reply"></i>reply
        <span id="log-legend" class="bar"><i class="items"></i>with entries <i class="epochs"></i>terms</span>
      </p>
    </section>
    <section id="output-panel" hidden>
      <div class="bar"><h2>Output</h2></div>
      <ol id="output" tabindex="0"></ol>
    </section>
    <pre id="report" tabindex="0"></pre>
  </div>
  <div id="panels">
    <section id="log-panel" hidden>
      <div class="bar">
        <h2>Logs</h2>
        <span class="legend right">
          <i class="entry stored"></i>uncommitted <i class="entry"></i>committed
          <i class="entry applied"></i>applied <i class="entry snapshot"></i>snapshot
        </span>
      </div>
      <div id="logs" tabindex="0"></div>
    </section>
    <section id="field-panel" class="live">
      <div class="bar">
        <h2>Your fields</h2><small><mark>changed</mark> in this step</small>
        <button id="all-fields" class="right">All servers</button>
      </div>
      <p id="no-fields" class="legend" hidden>The fields that your <code>describe</code> returns appear here.</p>
      <div id="fields" tabindex="0"></div>
    </section>
  </div>
  <aside>
    <section id="message-panel">
      <div class="bar">
        <h2>Messages</h2><small id="count"></small>
        <span class="live right"><button id="deliver-all">Deliver all</button><button id="drop-all">Drop all</button></span>
      </div>
      <ul id="messages" tabindex="0"></ul>
    </section>
    <section id="script-panel">
      <div class="bar">
        <h2>Script</h2><small id="seed"></small>
        <span class="live right"><button id="undo" title="Key: Ctrl-Z">Undo</button><button id="redo" title="Key: Ctrl-Shift-Z">Redo</button></span>
      </div>
      <ol id="script"></ol>
      <form id="prompt" class="live">
        <input id="command" list="forms" placeholder="add a line: crash S0" aria-label="Next line of the script" autocomplete="off">
        <datalist id="forms"></datalist>
      </form>
    </section>
  </aside>
</main>
<div id="menu" hidden></div>
<dialog id="help-dialog">
  <h2>Symbols and keys</h2>
  <dl>
    <dt>circle, square<dd>A server, a client. Each has its own clock, which runs only when a line lets it.
    <dt>colour, crown<dd>The term of a server or an entry. A server with a crown believes that it leads.
    <dt>A, B<dd>The sides of a partition. A dotted link is cut.
    <dt>!<dd>The server that has caused a failure. A dashed circle is down.
    <dt><i class="icon">RV</i><i class="icon reply">RV</i><dd>A request and a reply, with the initials of their method.
      A dashed one is held. A yellow square means that it carries a list, such as entries.
    <dt><i class="icon reply" style="--tint:var(--alarm)">no</i><dd>A reply that seems to be a refusal.
    <dt><span class="entry"><b>2</b> x</span><dd>An entry of term 2. Until it is applied, its command is inferred: <b>?</b> means unknown.
    <dt>in 212 ms<dd>An <code>Instant</code> among the fields, as its server's clock sees it.
    <dt>← → Home End<dd>Go to another step.
    <dt>p, Space<dd>Play or pause.
    <dt class="live">Ctrl-Z, Ctrl-Shift-Z<dd class="live">Undo or redo a change of the script.
    <dt>0 to 8, Escape<dd>Open or close the menu of a server.
  </dl>
  <button id="close-help">Close</button>
</dialog>
<dialog id="open-dialog">
  <h2>Open a scenario of this lab</h2>
  <p id="scenarios" class="bar"></p>
  <button>Cancel</button>
</dialog>
<dialog id="new-dialog">
  <h2>Begin a new script</h2>
  <p>How many servers?</p>
  <p id="sizes" class="bar"></p>
  <button id="cancel-new">Cancel</button>
</dialog>
<dialog id="partition-dialog"><form>
  <h2>Partition the network</h2>
  <p>Choose one side. No message passes between it and the rest until you press Heal.</p>
  <p id="members" class="bar"></p>
  <button id="cut" class="primary">Cut off</button>
  <button id="cancel-partition" type="button">Cancel</button>
</form></dialog>
<dialog id="save-dialog"><form>
  <h2>Save the whole script as a test</h2>
  <p><label>scenarios/mine/ <input id="name" required autocomplete="off"> .scenario</label></p>
  <p><small>The file gets the line <code>allow refusals</code>. If changed code cannot follow a line,
    the test then ends there and passes, without its later <code>expect</code> lines.</small></p>
  <p id="save-error" role="alert"></p>
  <button class="primary">Save</button>
  <button id="replace" type="button" hidden>Replace</button>
  <button id="cancel-save" type="button">Cancel</button>
</form></dialog>
<style>
/* Colours that colour-blind people can tell apart, with the colour of text on them. A term has
   the colour \`term % --term-count\`. */
:root {
  --term-count: 6;
  --term-0: #0072b2; --on-term-0: #fff; --term-1: #e69f00; --on-term-1: #000;
  --term-2: #009e73; --on-term-2: #fff; --term-3: #cc79a7; --on-term-3: #000;
  --term-4: #56b4e9; --on-term-4: #000; --term-5: #8a6d3b; --on-term-5: #fff;
}
:root {
  --ink: #1b2433; --soft: #586478; --rule: #d8dee8; --ground: #eef1f6;
  --accent: #2557d6; --alarm: #b42318; --highlight: #fff0b8; --epoch: #eef1f5; --on-epoch: var(--ink);
  font: clamp(13px, min(1.1vw, 2vh), 24px)/1.35 system-ui, sans-serif;
  color: var(--ink); background: var(--ground);
}
* { box-sizing: border-box; scrollbar-width: thin; }
[hidden], #report:empty, .recorded .live, body:not(.recorded) #position { display: none !important; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: -1px; }
h1 { font-size: 1.25rem; margin: 0 .8rem 0 0; }
h2 { font-size: 1rem; margin: 0 .3rem 0 0; }
ol, ul { list-style: none; margin: 0; padding: 0; }
small { color: var(--soft); }
code, pre, ol, #command { font: .86rem/1.35 ui-monospace, Menlo, Consolas, monospace; }
mark { background: var(--highlight); font-weight: 700; border-left: 3px solid #b7791f; padding: 0 2px; }

/* Controls */
button, select, input { font: inherit; color: var(--ink); background: #fff; border: 1px solid #bcc5d3; border-radius: .4rem; padding: .3rem .7rem; }
button:enabled:hover { border-color: var(--accent); filter: brightness(.95); }
button:enabled, .party, .dot, #script li:not(.unplayed) { cursor: pointer; }
button:disabled { opacity: .45; }
button.primary { background: var(--accent); border-color: var(--accent); color: #fff; font-weight: 600; min-width: 5rem; outline-offset: 2px; }
section button { padding: .15rem .55rem; font-size: .9rem; }
header :focus-visible { outline: 2px solid #fff; outline-offset: 2px; }
#menu, dialog { background: #fff; color: inherit; border: 1px solid var(--rule); border-radius: .6rem; box-shadow: 0 6px 24px #1b243340; }
#menu { position: fixed; display: grid; gap: .25rem; padding: .6rem; max-width: 18rem; max-height: 95vh; overflow: auto; overflow-wrap: anywhere; }
#menu button { text-align: left; }
dialog { width: 34rem; padding: 1.4rem; }
dl { display: grid; grid-template-columns: max-content 1fr; gap: .4rem 1rem; }
dt { display: flex; gap: .2rem; align-items: start; color: var(--soft); }
dd { margin: 0; }
#help-dialog { width: 48rem; }
#members label { padding: .3rem .6rem .3rem .3rem; border: 1px solid var(--rule); border-radius: .4rem; }
#save-error { color: var(--alarm); }

/* Layout */
body { margin: 0; height: 100vh; display: flex; flex-direction: column; }
.bar, .right, .legend { display: flex; flex-wrap: wrap; align-items: center; gap: .2rem .35rem; }
.right { margin-left: auto; }
header { padding: .5rem 1rem; background: var(--ink); color: #fff; }
header label { margin-left: .6rem; }
#position { display: block; flex: 1 1 0; text-align: right; white-space: pre; overflow: hidden; text-overflow: ellipsis; }
#caption { flex: none; margin: 0; padding: .2rem 1rem; min-height: 3.5rem; max-height: 25vh; overflow: auto; align-content: center; font-size: 1.12rem; background: #fff; border-bottom: 1px solid var(--rule); }
#caption.note, #report.note { background: #fff8dc; }
#caption.failure { background: #fdecea; color: var(--alarm); font-weight: 600; }
main { flex: 1; min-height: 0; padding: .5rem; display: grid; column-gap: .5rem; grid-template: minmax(0, 1fr) / minmax(0, 35fr) minmax(0, 39fr) minmax(0, 26fr); }
.recorded main { grid-template-columns: minmax(0, 41fr) minmax(0, 40fr) minmax(0, 19fr); }
section, aside, #left, #panels { display: flex; flex-direction: column; min-height: 0; }
aside, #left, #panels { gap: .5rem; overflow: auto; }
section, #report { background: #fff; border: 1px solid var(--rule); border-radius: .6rem; }
section > .bar, section > .legend { padding: .4rem .7rem; margin: 0; }
#stage, #message-panel, #field-panel, #script-panel { flex: 1 1 0; min-height: 7rem; }
#message-panel { flex-grow: 1.1; }
#log-panel, #output-panel { flex: none; }
#output-panel { height: 8rem; }
#output-panel:has(+ #report:not(:empty)) { height: 5rem; }
#logs, #messages, #fields, #script, #output, #report { overflow: auto; }
#report { flex: none; margin: 0; padding: .5rem .8rem; max-height: 22vh; white-space: pre-wrap; }
#report.failure { border-color: var(--alarm); }
/* A wrapped line would part the compiler's marks from their code. The other panels show old code. */
#report.compiler { white-space: pre; max-height: 55vh; }
#left:has(.compiler) { grid-column: span 2; }
#left:has(.compiler) + #panels { display: none; }
.legend { font-size: .8rem; color: var(--soft); }
.legend i { width: .9rem; height: .9rem; margin-left: .2rem; }

/* The ring */
#ring { flex: 1; min-height: 0; width: 100%; user-select: none; text-anchor: middle; fill: var(--ink); }
#ring text { dominant-baseline: central; }
#groups, #stopped { font-size: .9rem; margin-left: .3rem; }
.link { stroke: #d3dae5; stroke-width: 2; }
.link.cut { stroke: var(--alarm); stroke-dasharray: 2 10; opacity: .4; }
.group { fill: currentColor; stroke: currentColor; stroke-linejoin: round; stroke-width: 120; stroke-linecap: round; opacity: .1; }
.party { outline: none; }
.halo { fill: none; stroke-width: 18; opacity: .3; }
.party:is(:hover, :focus-visible, .selected) .halo { stroke: var(--accent); }
.body { fill: var(--epoch); stroke: var(--ink); stroke-width: 2; }
.party:not(.down) > :is(text, .crown) { fill: var(--on-epoch); }
.clock { font-size: 15px; }
.leads .body { stroke-width: 5; }
.down .body { fill: #fff; stroke: var(--soft); stroke-dasharray: 6 6; }
.down > text, tr.down td { opacity: .45; }
.blamed .body { stroke: var(--alarm); stroke-width: 6; }
.name { font-size: 24px; font-weight: 700; }
.words { font-size: 18.5px; paint-order: stroke; stroke: #fffc; stroke-width: 4; stroke-linejoin: round; }
.crowded .words { font-size: 16px; }
.leads .words { font-weight: 700; }
.words.notice { font-style: italic; font-weight: 400; fill: var(--soft); }
.badge rect { stroke: #fff; stroke-width: 2; }
.badge text, .dot text { fill: #fff; font-size: 14px; font-weight: 700; }
.badge.alarm { fill: var(--alarm); }

/* Messages */
.dot :is(circle, path) { fill: currentColor; stroke: currentColor; stroke-width: 2.5; stroke-linejoin: round; }
.dot.reply circle { fill: #fff; }
.dot.reply text { fill: currentColor; }
.dot.held circle { stroke: var(--ink); stroke-dasharray: 4 4; stroke-width: 6; }
.dot rect { fill: #ffd166; stroke: var(--ink); }
.epochs { background: linear-gradient(90deg, var(--term-1) 50%, var(--term-2) 50%); border-radius: 50%; }
.items { background: #ffd166; border: 1px solid var(--ink); }
.icon { --tint: var(--soft); display: grid; place-content: center; width: 1.5rem; height: 1.5rem; border: 2px solid var(--tint); border-radius: 50%; background: var(--tint); color: #fff; font-size: .65rem; font-weight: 700; }
.icon.reply { background: #fff; color: var(--tint); }
#messages li { padding: .25rem .7rem; border-top: 1px solid var(--rule); font-size: .93rem; }
#messages li:is(.arrived, .lost) { background: #f6f8fb; color: var(--soft); }
#messages code { display: block; color: var(--soft); font-size: .8rem; overflow-wrap: anywhere; }
#messages em { font-size: .8rem; }
/* Each action keeps its column, so that a second click does not hit a different one. */
.actions { margin-left: auto; display: grid; grid-template-columns: auto repeat(3, 2.7rem); gap: .2rem; }
.actions button { padding: .1rem .25rem; font-size: .8rem; }
.actions [id^=Drop] { grid-column: 2; }
.actions [id^=Hold] { grid-column: 4; }

/* Logs and fields */
#logs { margin: 0 .7rem .4rem; }
#logs table { border-spacing: 2px; text-align: center; white-space: nowrap; }
#logs th { position: sticky; left: 0; z-index: 1; padding: 0 .5rem 0 0; background: #fff; }
#logs td { min-width: 2.9rem; max-width: 6rem; padding: 0 .2rem; overflow: hidden; text-overflow: ellipsis; }
#logs tr { height: 1.7rem; line-height: 1.1; }
.crowded #logs tr:not(.indexes) { height: 1.5rem; font-size: .85rem; line-height: 1; }
#logs tr.indexes { height: auto; font-size: .8rem; color: var(--soft); }
tr.down th { text-decoration: line-through; }
.entry { border: 2px solid var(--ink); border-radius: .25rem; background: var(--epoch) padding-box; color: var(--on-epoch); }
.entry.stored { border: 2px dashed var(--soft); }
.entry.applied { border-bottom-width: 5px; }
.entry.snapshot { color: var(--ink); border-color: var(--soft); background-image: repeating-linear-gradient(45deg, #c5ccd8 0 3px, #fff 3px 6px); }
#fields { flex: 1; }
#fields table { width: 100%; table-layout: fixed; border-spacing: 0; text-align: left; font: .8rem/1.25 ui-monospace, Menlo, Consolas, monospace; }
.crowded #fields table:not(.full) { font-size: .7rem; }
#fields :is(th, td) { padding: .05rem .15rem; border-bottom: 1px solid var(--ground); overflow-wrap: anywhere; vertical-align: top; }
#fields th:first-child { padding-left: .7rem; font-weight: 400; color: var(--soft); }
.crowded #fields th:first-child { padding-left: .3rem; }
#fields mark { padding: 0; border: 0; box-shadow: -3px 0 #b7791f; }
#fields tr:first-child th { position: sticky; top: 0; background: #fff; }
#fields del { display: none; margin-left: 1ch; color: var(--soft); }
#fields .full del { display: inline; }

/* Script and output */
#script { flex: 1; position: relative; }
ol li { padding: .12rem .4rem .12rem 5ch; overflow-wrap: anywhere; white-space: pre-wrap; }
ol li::before { content: attr(data-line); float: left; width: 4ch; margin-left: -5ch; text-align: right; opacity: .6; }
#script li:hover { background: var(--ground); }
#script li.current { background: var(--accent); color: #fff; }
.current ~ li, .unplayed, .old { color: var(--soft); }
.unplayed, .remark { font-style: italic; }
#script li.failed.current { background: var(--alarm); }
.failed::after { content: " ✗ fails"; font-weight: 700; }
.refused::after { content: " (stops)"; font-weight: 700; }
.warning { background: #fff8dc; }
#prompt { display: grid; grid-template-columns: 100%; padding: .4rem; }

/* A recording inside another page */
@media (max-width: 900px) {
  .recorded main { grid-template-columns: minmax(0, 1fr) minmax(0, 1fr); }
  .recorded :is(aside, #output-panel), header label { display: none; }
  #caption { font-size: 1rem; }
}
</style>
<script type="module">


export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

export function control(id) {
  return /** @type {HTMLInputElement} */ (byId(id));
}

export function html(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes = {}, ...children) {
  return fill(document.createElementNS(byId("ring").namespaceURI, tag), attributes, children);
}

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    element.setAttribute(name, String(value));
  }
  for (const child of children) {
    if (child) element.append(child);
  }
  return element;
}

export function classes(flags) {
  return Object.keys(flags).filter((name) => flags[name]).join(" ");
}

export function button(action, attributes = {}) {
  const element = html("button", { title: action.help ?? "", ...attributes }, action.label);
  element.onclick = action.run;
  return element;
}

let focusedId = "";

addEventListener("pointerdown", () => {
  focusedId = "";
});
addEventListener("focusin", () => {
  const element = document.activeElement;
  if (element && !element.closest("#menu, dialog")) focusedId = element.id;
});

export function restoreFocus() {
  if (focusedId && document.activeElement === document.body) {
    document.getElementById(focusedId)?.focus({ preventScroll: true });
  }
}




export const BLANK = {
  ms: 0, clocks: [], parties: [], partition: [], waiting: [], arrived: [], lost: [], output: [], stop: null,
};

const ABORT = { is_refusal: false, headline: "the process has ended", parties: [], location: null };

export const methods = new Set();

export function stepsOf(run, picture = BLANK) {
  const steps = [];
  for (const { line, events } of run.steps) {
    const pictures = [];
    let printed = [];
    for (const event of events) {
      if (typeof event === "string") {
        printed.push({ kind: "print", text: event });
      } else {
        picture = applyFrame(picture, event, printed);
        pictures.push(picture);
        printed = [];
      }
    }
    if (run.has_failed && !picture.stop && line === run.steps.at(-1)?.line) {
      picture = { ...picture, arrived: [], lost: [], output: [], stop: ABORT };
      pictures.push(picture);
    }
    picture.output.push(...printed);
    steps.push({ line, pictures });
  }
  return steps;
}

function applyFrame(before, frame, printed) {
  const parties = new Map(before.parties.map((party) => [party.name, party]));
  for (const party of frame.parties) {
    const oldLog = parties.get(party.name)?.log ?? [];
    const log = oldLog.slice(0, party.log_offset).concat(party.log);
    const isUnknown = party.is_down || (party.notice && party.epoch === null);
    parties.set(party.name, { ...party, log: isUnknown ? oldLog : log });
  }
  for (const message of frame.sent) methods.add(message.method);
  const messages = Object.fromEntries([...before.waiting, ...frame.sent].map((it) => [it.id, it]));
  return {
    ms: frame.ms,
    clocks: frame.clocks_ms,
    parties: [...parties.values()],
    partition: frame.partition,
    waiting: frame.waiting.map((waiting) => ({ ...messages[waiting.id], ...waiting })),
    arrived: frame.arrived.map((id) => messages[id]),
    lost: frame.lost.map((id) => messages[id]),
    output: [
      ...printed,
      ...frame.remarks.map((text) => ({ kind: "remark", text })),
      ...frame.warnings.map((text) => ({ kind: "warning", text })),
    ],
    stop: frame.stop,
  };
}


export const START = JSON.parse(byId("start").textContent ?? "");

export const state = {
  lines: START.lines,
  scenario: "",
  steps: [],
  stepIndex: 0,
  pictureIndex: 0,
  ms: 0,
  isAnimating: false,
  isPlayingAhead: false,
  selected: "",
};

export const hooks = {
  partyActions: () => [],
  messageActions: () => [],
  hint: () => "",
  preface: () => "",
  beforeTask: () => {},
  afterDraw: () => {},
  playAtEnd: async () => {},
};

export function currentPicture() {
  return state.steps[state.stepIndex]?.pictures[state.pictureIndex] ?? BLANK;
}

export function endOf(stepIndex = state.stepIndex) {
  return state.steps[stepIndex]?.pictures.at(-1) ?? BLANK;
}

export function lineOf(stepIndex = state.stepIndex) {
  return state.steps[stepIndex]?.line ?? 0;
}

export function hasNextStep() {
  return state.stepIndex + 1 < state.steps.length;
}

export function commandOf(line = state.lines[lineOf() - 1] ?? "") {
  return line.split("#")[0].trim();
}

export function isFlow() {
  return /^flow\\s/i.test(commandOf());
}

export function actionPicture() {
  return isFlow() ? currentPicture() : endOf();
}

export function isFile(lines) {
  return lines.join("\\n") === START.lines.join("\\n");
}

export function linesFromFile() {
  const first = START.lines.findIndex((line, i) => line !== state.lines[i]);
  return first < 0 ? START.lines.length : first;
}


export const PARTY_RADIUS = 40;
const RING_RADIUS = 220;
const CLIENT_SPACING = 210;
const LINE_HEIGHT = 20;
const MAX_CAPTION_CHARS = 21;
const TERM_COUNT = Number(getComputedStyle(document.body).getPropertyValue("--term-count"));

const GROUP_COLOURS = ["#1b2433", "#6d28d9", "#a3c400"];

export const positions = {};

export const captionBoxes = [];

export function epochStyle(epoch) {
  if (!epoch) return "";
  const index = epoch % TERM_COUNT;
  return \`--epoch:var(--term-\${index});--on-epoch:var(--on-term-\${index})\`;
}

export function drawRing(picture) {
  const servers = picture.parties.filter((party) => !party.is_client);
  const clients = picture.parties.filter((party) => party.is_client);
  placeParties(servers, clients);
  const links = [];
  for (const [i, server] of servers.entries()) {
    for (const peer of servers.slice(0, i)) {
      const d = \`M\${positions[server.name]} \${positions[peer.name]}\`;
      const cut = groupOf(server, picture) !== groupOf(peer, picture);
      links.push(svg("path", { d, class: classes({ link: true, cut }) }));
    }
  }
  const routes = picture.waiting.filter((it) => clients.some(({ name }) => [it.from, it.to].includes(name)));
  const d = routes.map(({ from, to }) => \`M\${positions[from]} \${positions[to]}\`).join("");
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
  byId("groups").textContent = \`Partition: \${picture.partition.map((it) => it.join(" ")).join(" | ")}\`;
}

function placeParties(servers, clients) {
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
  byId("ring").setAttribute("viewBox", \`-330 \${top} 660 \${bottom + margin - top}\`);
}

function groupOf(party, picture) {
  return picture.partition.findIndex((group) => group.includes(party.name));
}

function groupShape(names, index = 0) {
  const corners = names.map((name) => positions[name]);
  corners.sort((a, b) => Math.atan2(...a) - Math.atan2(...b));
  const color = GROUP_COLOURS[index % GROUP_COLOURS.length];
  return svg("path", { class: "group", d: \`M\${corners.join(" ")}z\`, color });
}

function partyShape(party, picture) {
  const { name, leads, is_down: down } = party;
  const blamed = !picture.stop?.is_refusal && Boolean(picture.stop?.parties.includes(name));
  const group = groupOf(party, picture);
  const r = PARTY_RADIUS;
  const outline = { x: -r, y: -r, width: 2 * r, height: 2 * r, rx: party.is_client ? 8 : r };
  const attributes = {
    id: name,
    class: classes({ party: true, leads, down, blamed, selected: name === state.selected }),
    transform: \`translate(\${positions[name]})\`,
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

function captionLines(party) {
  const lines = party.is_down ? ["down"] : party.caption.concat(party.notice ?? []);
  const [x, y] = positions[party.name];
  const isAbove = y < -1;
  const top = isAbove ? -PARTY_RADIUS - lines.length * LINE_HEIGHT + 3 : PARTY_RADIUS + 17;
  return lines.map((line, i) => {
    const kind = classes({ words: true, notice: line === party.notice });
    const text = line.length > MAX_CAPTION_CHARS ? \`\${line.slice(0, MAX_CAPTION_CHARS - 1)}…\` : line;
    return svg("text", { class: kind, x: party.is_client ? 0 : 0.08 * x, y: top + i * LINE_HEIGHT }, text);
  });
}

function badge(text, kind, x) {
  const attributes = { class: \`badge \${kind}\`, transform: \`translate(\${x},-20)\` };
  const square = svg("rect", { x: -12, y: -12, width: 24, height: 24, rx: 5 });
  return svg("g", attributes, square, svg("text", {}, text));
}


const DOT_RADIUS = 15;
const METHOD_COLOURS = ["#6d28d9", "#0f766e", "#1d4ed8", "#9a4d00", "#475569"];

const MAX_DRAWN = 100;

const FIRST_STOP = 0.15;

export function drawDots(before, after, t) {
  const starts = progressOf(before);
  const ends = progressOf(after);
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

function progressOf(picture) {
  const progress = new Map();
  const newestFirst = picture.waiting.slice(0, MAX_DRAWN).sort((a, b) => b.id - a.id);
  for (const message of newestFirst) {
    const link = newestFirst.filter((other) => sharesLink(message, other));
    const behind = progress.get(link[link.indexOf(message) - 1]?.id) ?? -1;
    const gap = Math.min(0.2, (1 - FIRST_STOP) / link.length);
    const travelled = FIRST_STOP + ((1 - FIRST_STOP) * (message.age_ms ?? 0)) / START.latency_ms;
    progress.set(message.id, besideCaptions(message, Math.min(1, Math.max(travelled, behind + gap))));
  }
  return progress;
}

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

export function sharesLink(a, b) {
  return a.from === b.from && a.to === b.to;
}

function locate(message, progress) {
  const [x, y] = positions[message.from];
  const [toX, toY] = positions[message.to];
  const margin = PARTY_RADIUS + DOT_RADIUS + 3;
  if (message.from === message.to) {
    const turn = (x < -1 ? Math.PI : 0) + 2 * Math.PI * (progress - FIRST_STOP);
    return [x + margin * Math.cos(turn), y + margin * Math.sin(turn), turn + Math.PI / 2];
  }
  const angle = Math.atan2(toY - y, toX - x);
  const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
  const distance = margin + progress * (Math.hypot(toX - x, toY - y) - 2 * margin);
  return [x + distance * cos - DOT_RADIUS * sin, y + distance * sin + DOT_RADIUS * cos, angle];
}

function dot(message, progress, opacity) {
  const [x, y, angle] = locate(message, progress);
  const hasItems = message.fields.some(([, value]) => /^\\[[^\\]]/.test(value));
  const attributes = {
    class: classes({ dot: true, reply: message.is_reply, held: message.is_held }),
    color: colourOf(message),
    opacity,
    transform: \`translate(\${x},\${y})\`,
    "data-message": message.id,
  };
  return svg("g", attributes,
    svg("path", { d: "M13,-7 23,0 13,7z", transform: \`rotate(\${(angle * 180) / Math.PI})\` }),
    svg("circle", { r: DOT_RADIUS }),
    hasItems && svg("rect", { x: -6, y: -22, width: 12, height: 12, rx: 2 }),
    svg("text", {}, abbreviation(message)),
  );
}

function colourOf(message) {
  if (message.is_rejection) return "#b42318";
  return METHOD_COLOURS[[...methods].indexOf(message.method) % METHOD_COLOURS.length];
}

function abbreviation({ method, is_rejection }) {
  if (is_rejection) return "no";
  const name = /\\((.+)\\)/.exec(method)?.[1] ?? method;
  const capitals = name.replace(/[^A-Z]/g, "");
  return (capitals.length > 1 ? capitals : name).slice(0, 2);
}

export function titleOf({ from, to, method, is_reply }) {
  return \`\${from} → \${to} \${method}\${is_reply ? " reply" : ""}\`;
}

export function contentsOf(message) {
  return message.fields.map(([name, value]) => (name ? \`\${name}=\${value}\` : value)).join(", ");
}

function sortKey({ from, to, is_reply, is_blocked }) {
  return \`\${Number(is_blocked)} \${is_reply ? to + from : from + to}\`;
}

export function listMessages(pictures) {
  const waiting = [...(pictures.at(-1)?.waiting ?? [])];
  waiting.sort((a, b) => sortKey(a).localeCompare(sortKey(b)));
  const rows = [];
  for (const [i, message] of waiting.slice(0, MAX_DRAWN).entries()) {
    const buttons = hooks.messageActions(message).map((action) =>
      button(action, { id: \`\${action.label}-\${i}\`, "aria-label": \`\${action.label} \${titleOf(message)}\` }));
    const status = classes({ held: message.is_held, blocked: message.is_blocked });
    rows.push(messageRow(message, status, buttons));
  }
  for (const { arrived, lost } of [...pictures].reverse()) {
    if (rows.length >= MAX_DRAWN) break;
    rows.push(...arrived.slice(-MAX_DRAWN).reverse().map((it) => messageRow(it, "arrived", [])));
    rows.push(...lost.slice(-MAX_DRAWN).reverse().map((it) => messageRow(it, "lost", [])));
  }
  byId("count").textContent = \`\${waiting.length} waiting\`;
  byId("messages").replaceChildren(...rows);
}

function messageRow(message, status, buttons) {
  const icon = { class: classes({ icon: true, reply: message.is_reply }), style: \`--tint:\${colourOf(message)}\` };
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


let drawnLogLength = 0;

export function drawLogs(picture) {
  const servers = picture.parties.filter((party) => !party.is_client);
  const length = Math.max(0, ...servers.map((server) => server.log.length));
  const hasLogs = length > 0 || endOf(0).parties.some((party) => party.epoch !== null);
  byId("log-panel").hidden = !hasLogs;
  byId("log-legend").hidden = !hasLogs;
  const indexes = Array.from({ length: length || 1 }, (_, i) => html("td", {}, \`\${i + 1}\`));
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

function entryCell({ epoch, text, status }) {
  const attributes = {
    class: \`entry \${status}\`,
    style: epochStyle(epoch),
    title: text ? \`\${text}: \${status}\` : status,
  };
  return html("td", attributes, epoch !== null && html("b", {}, \`\${epoch} \`), text);
}


const VALUE_LIMITS = [300, 120, 60, 45, 30];

const INSTANT = new RegExp(\`\${START.instant}(-?\\\\d+)\`, "g");

export function drawFields(picture) {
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
    const heading = html("tr", {}, html("th", { style: \`width:\${width}ch\` }), ...columns);
    const rows = names.map((name) =>
      html("tr", {}, html("th", {}, name), ...parties.map((party) => fieldCell(party, name, limit, picture))));
    panel.replaceChildren(html("table", { class: classes({ full: selected }) }, heading, ...rows));
    drawTimes(picture, picture, 1);
    if (panel.scrollHeight <= panel.clientHeight) break;
  }
}

function fieldCell(party, name, limit, picture) {
  const clock = picture.parties.indexOf(party);
  const value = new Map(party.fields).get(name) ?? "";
  const before = endOf(state.stepIndex - 1).parties[clock];
  const old = before?.fields.length ? (new Map(before.fields).get(name) ?? "") : value;
  const shown = withInstants(shorten(value, limit), clock);
  const change = old === value ? value : \`\${old} → \${value}\`;
  const title = change.replace(INSTANT, (_, ms) => relativeTime(ms - picture.clocks[clock]));
  if (old === value) return html("td", { title }, ...shown);
  return html("td", { title }, html("mark", {}, ...shown), html("del", {}, ...withInstants(old, clock)));
}

function shorten(value = "", limit = 0) {
  if (value.length <= limit) return value;
  if (value.startsWith("[")) return \`…\${value.slice(-limit).replace(/^[-\\d]+/, "")}\`;
  return \`\${value.slice(0, limit).replace(/\\D?[-\\d]+$/, "")}…\`;
}

function withInstants(value = "", clock = 0) {
  return value.split(INSTANT).map((part, i) =>
    i % 2 ? html("time", { "data-clock": clock, "data-instant": part }) : part);
}

export function drawTimes(before, after, t) {
  for (const element of document.querySelectorAll("[data-clock]")) {
    const clock = Number(element.getAttribute("data-clock"));
    const start = before.clocks[clock] ?? 0;
    const now = Math.floor(start + (after.clocks[clock] - start) * t);
    const instant = element.getAttribute("data-instant");
    element.textContent = instant ? relativeTime(Number(instant) - now) : \`\${(now / 1000).toFixed(3)} s\`;
  }
}

function relativeTime(ms) {
  if (ms === 0) return "now";
  return ms > 0 ? \`in \${ms} ms\` : \`\${-ms} ms ago\`;
}


const MAX_OUTPUT_LINES = 300;

export function showStep(stepIndex) {
  selectStep(Math.max(0, Math.min(stepIndex, state.steps.length - 1)));
  showPicture((state.steps[state.stepIndex]?.pictures.length ?? 1) - 1);
}

export function showActionPicture() {
  showPicture(state.steps[state.stepIndex]?.pictures.indexOf(actionPicture()));
}

export function selectStep(stepIndex) {
  state.stepIndex = stepIndex;
  control("back").disabled = stepIndex === 0;
  control("next").disabled = !hasNextStep();
  byId("position").textContent = \`\${stepIndex + 1}/\${state.steps.length}  \${commandOf()}\`;
  drawScript();
}

export function showPicture(pictureIndex = state.pictureIndex) {
  state.pictureIndex = pictureIndex;
  const picture = currentPicture();
  const soFar = state.steps[state.stepIndex]?.pictures.slice(0, pictureIndex + 1) ?? [];
  drawRing(picture);
  drawDots(picture, picture, 1);
  drawLogs(picture);
  drawFields(picture);
  listMessages(soFar);
  drawOutput();
  drawCaption();
  hooks.afterDraw();
  restoreFocus();
}

export function say(text, kind = "note") {
  const caption = byId("caption");
  if (caption.textContent !== text) caption.textContent = text;
  caption.className = kind;
}

function drawCaption() {
  const { stop } = currentPicture();
  if (!stop) {
    say(hooks.preface() + (commentOf(lineOf()) || hooks.hint()), "");
  } else if (stop.is_refusal) {
    say(\`\${hooks.preface()}The script stops here, which can happen to correct code: \${stop.headline}\`);
  } else {
    say(\`Failure\${stop.location ? \` at \${stop.location}\` : ""}: \${stop.headline}\`, "failure");
  }
}

function commentOf(number) {
  if (number > linesFromFile()) return "";
  const isLast = !state.lines.slice(number).some((line) => commandOf(line));
  let comments = [];
  let followsCommand = false;
  for (const [i, line] of state.lines.slice(0, isLast ? undefined : number).entries()) {
    const comment = /#+(.*)/.exec(line)?.[1].trim();
    if (i + 1 < number && commandOf(line)) {
      followsCommand = true;
      if (comment) comments = [];
    } else if (comment) {
      if (followsCommand) comments = [];
      comments.push(comment);
      followsCommand = false;
    }
  }
  return comments.join(" ");
}

function drawScript() {
  const stepIndexes = new Map(state.steps.map((step, i) => [step.line, i]));
  const items = [];
  for (const [i, line] of state.lines.entries()) {
    if (!commandOf(line)) continue;
    const stepIndex = stepIndexes.get(i + 1) ?? -1;
    const stop = state.isPlayingAhead ? null : endOf(stepIndex).stop;
    const kind = classes({
      current: stepIndex === state.stepIndex,
      unplayed: stepIndex < 0,
      refused: stop?.is_refusal,
      failed: stop && !stop.is_refusal,
    });
    items.push(html("li", { class: kind, "data-line": i + 1, "data-step": stepIndex }, commandOf(line)));
  }
  const list = byId("script");
  list.replaceChildren(...items);
  const top = items.find((item) => item.matches(".current"))?.offsetTop ?? 0;
  list.scrollTop = Math.max(Math.min(list.scrollTop, top - 30), top - list.clientHeight + 70);
}

function drawOutput() {
  const lines = [];
  for (const [i, step] of state.steps.slice(0, state.stepIndex + 1).entries()) {
    const isCurrent = i === state.stepIndex;
    for (const { output } of step.pictures.slice(0, isCurrent ? state.pictureIndex + 1 : undefined)) {
      lines.push(...output.map((it) => ({ ...it, line: step.line, age: isCurrent ? "new" : "old" })));
    }
  }
  const list = byId("output");
  byId("output-panel").hidden = lines.length === 0;
  list.replaceChildren(...lines.slice(-MAX_OUTPUT_LINES).map(({ kind, age, line, text }) =>
    html("li", { class: \`\${kind} \${age}\`, "data-line": line }, kind === "warning" && "⚠ ", text)));
  list.scrollTop = list.scrollHeight;
}


const DELIVERY_MS = 450;
const PAUSE_BETWEEN_STEPS_MS = 900;

const SLOWDOWN = { busy: 30, idle: 5 };

let lastTask = Promise.resolve();
let unfinishedTasks = 0;
let isPlaying = false;

export function enqueue(task) {
  unfinishedTasks++;
  document.body.dataset.busy = "true";
  lastTask = lastTask.then(async () => {
    try {
      hooks.beforeTask();
      await task();
    } catch (error) {
      say(/** @type {Error} */ (error).message);
    }
    unfinishedTasks--;
    document.body.dataset.busy = String(unfinishedTasks > 0);
  });
}

export function isInterrupted() {
  return unfinishedTasks > 1;
}

async function tween(ms, draw) {
  let t = 0;
  while (t < 1 && ms > 0 && !isInterrupted()) {
    draw(t);
    const start = performance.now();
    await new Promise(requestAnimationFrame);
    t += ((performance.now() - start) * Number(control("speed").value)) / ms;
  }
}

async function animate(first) {
  const { pictures } = state.steps[state.stepIndex];
  const mayMove = !matchMedia("(prefers-reduced-motion)").matches;
  const seen = new Set();
  state.isAnimating = true;
  let i = first;
  while (i < pictures.length) {
    const before = pictures[i - 1] ?? { ...endOf(state.stepIndex - 1), ms: 0 };
    const after = pictures[i];
    const duration = isFlow() ? flowDuration(before, after) : deliveryDuration(after, seen);
    state.ms = before.ms;
    if (duration > 0 && i > 0) showPicture(i - 1);
    await tween(duration, (t) => {
      state.ms = before.ms + (after.ms - before.ms) * t;
      if (mayMove) drawDots(before, after, t);
      if (isFlow()) drawTimes(before, after, t);
    });
    if (isInterrupted()) break;
    i++;
  }
  state.isAnimating = false;
  showPicture(Math.max(0, i - 1));
}

function flowDuration(before, after) {
  const isBusy = before.waiting.some((message) => !message.is_held);
  return (after.ms - before.ms) * (isBusy ? SLOWDOWN.busy : SLOWDOWN.idle);
}

function deliveryDuration(picture, seen) {
  const known = seen.size;
  for (const message of [...picture.arrived, ...picture.lost]) {
    seen.add(titleOf(message) + contentsOf(message));
  }
  return seen.size > known ? DELIVERY_MS : 0;
}

export async function animateNextStep() {
  showStep(state.stepIndex);
  if (!hasNextStep()) return;
  selectStep(state.stepIndex + 1);
  await animate(0);
}

export function togglePlay() {
  enqueue(isPlaying ? () => {} : play);
}

async function play() {
  setPlaying(true);
  try {
    if (!hasNextStep() && currentPicture() === endOf()) await hooks.playAtEnd();
    if (currentPicture() !== endOf()) await animate(state.pictureIndex + 1);
    while (hasNextStep() && !isInterrupted()) {
      await animateNextStep();
      await tween(PAUSE_BETWEEN_STEPS_MS, () => {});
    }
  } finally {
    setPlaying(false);
  }
}

function setPlaying(value) {
  isPlaying = value;
  byId("play").textContent = value ? "Pause" : "Play";
}


const KEYS = {
  ArrowLeft: goBack,
  PageUp: goBack,
  ArrowRight: goForward,
  PageDown: goForward,
  Home: () => enqueue(() => showStep(0)),
  End: () => enqueue(() => showStep(Infinity)),
  p: togglePlay,
  " ": togglePlay,
  "?": () => helpDialog.showModal(),
};

const menu = byId("menu");
const helpDialog = /** @type {HTMLDialogElement} */ (byId("help-dialog"));

function goBack() {
  enqueue(() => showStep(state.stepIndex - 1));
}

function goForward() {
  enqueue(animateNextStep);
}

function openParty(name) {
  state.selected = name;
  showActionPicture();
  const party = currentPicture().parties.find((it) => it.name === name);
  if (!party) return;
  byId(name).focus();
  const box = byId(name).children[0].getBoundingClientRect();
  openMenu(box, name, party.is_down ? "down" : party.caption.join(", "), hooks.partyActions(party));
}

function openMessage(id, box) {
  if (actionPicture().waiting.some((it) => it.id === id)) showActionPicture();
  const waiting = currentPicture().waiting.find((it) => it.id === id);
  const ended = state.steps[state.stepIndex].pictures.flatMap((it) => [...it.arrived, ...it.lost]);
  const message = waiting ?? ended.find((it) => it.id === id);
  if (!message) return;
  openMenu(box, titleOf(message), contentsOf(message), waiting ? hooks.messageActions(waiting) : []);
}

function openMenu(box, title, text, actions) {
  menu.replaceChildren(html("b", {}, title), html("code", {}, text), ...actions.map((it) => button(it)));
  menu.hidden = false;
  const fitsRight = box.right + menu.offsetWidth < byId("stage").getBoundingClientRect().right;
  menu.style.left = \`\${fitsRight ? box.right + 8 : Math.max(0, box.left - menu.offsetWidth - 8)}px\`;
  menu.style.top = \`\${Math.max(0, Math.min(box.top, innerHeight - menu.offsetHeight - 8))}px\`;
  menu.querySelector("button")?.focus();
}

export function closeMenu() {
  menu.hidden = true;
  menu.replaceChildren();
  restoreFocus();
}

function deselect() {
  if (!state.selected) return;
  state.selected = "";
  showPicture();
}

function onPointerDown(event) {
  const target = /** @type {Element} */ (event.target);
  if (!menu.hidden && !menu.contains(target)) closeMenu();
  const shape = target.closest(".party, .dot");
  if (shape) {
    event.preventDefault();
    const box = shape.getBoundingClientRect();
    const id = shape.getAttribute("data-message");
    enqueue(() => (id ? openMessage(Number(id), box) : openParty(shape.id)));
  } else if (target.closest("#ring")) {
    deselect();
  }
}

function onKeyDown(event) {
  const { key } = event;
  const target = /** @type {Element} */ (event.target);
  if (event.ctrlKey || event.metaKey || event.altKey || hasOwnMeaning(key, target)) return;
  if (key === "Escape") {
    if (menu.hidden) deselect();
    closeMenu();
  } else if (menu.contains(target) && (key === "ArrowDown" || key === "ArrowUp")) {
    const buttons = [...menu.querySelectorAll("button")];
    const index = buttons.findIndex((it) => it === target) + (key === "ArrowDown" ? 1 : -1);
    buttons.at(index % buttons.length)?.focus();
  } else if (target.matches(".party") && (key === "Enter" || key === " ")) {
    enqueue(() => openParty(target.id));
  } else if (/^\\d$/.test(key)) {
    enqueue(() => openParty(\`S\${key}\`));
  } else if (key in KEYS) {
    closeMenu();
    KEYS[key]();
  } else {
    return;
  }
  event.preventDefault();
}

function hasOwnMeaning(key, target) {
  if (target.matches("button, select") && key === " ") return true;
  if (target.matches("#logs") && key.startsWith("Arrow")) return target.scrollWidth > target.clientWidth;
  if (target.matches("pre, ul, ol, #fields") && /^(Page|Home|End| )/.test(key)) {
    return target.scrollHeight > target.clientHeight;
  }
  return Boolean(target.closest("input, dialog"));
}

addEventListener("pointerdown", onPointerDown);
addEventListener("keydown", onKeyDown);
menu.onclick = closeMenu;
byId("back").onclick = goBack;
byId("next").onclick = goForward;
byId("play").onclick = togglePlay;
byId("help").onclick = () => helpDialog.showModal();
byId("close-help").onclick = () => helpDialog.close();
byId("all-fields").onclick = deselect;
byId("script").onclick = (event) => {
  const stepIndex = Number(/** @type {HTMLElement} */ (event.target).dataset.step);
  if (stepIndex >= 0) enqueue(() => showStep(stepIndex));
};
byId("title").textContent = START.title;
document.title = START.title;


function showLinkedStep() {
  enqueue(() => showStep((parseInt(location.hash.slice(1)) || 1) - 1));
}

document.body.className = "recorded";
byId("panels").append(byId("message-panel"));
state.steps = stepsOf(START.run);
hooks.hint = () => "This is a recording. Press Next for one step, or Play for all.";
hooks.playAtEnd = async () => showStep(0);
addEventListener("hashchange", showLinkedStep);
showLinkedStep();
</script>
`);
