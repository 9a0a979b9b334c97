// @ts-check
// Handles the mouse and the keys that move through a script, and the menus of the ring.

/* global actionPicture, animateNextStep, button, byId, contentsOf, currentPicture, enqueue, hooks, html */
/* global restoreFocus, showActionPicture, showPicture, showStep, START, state, titleOf, togglePlay */
/* exported closeMenu */

/** A presenter's remote control sends PageUp and PageDown. @type {Record<string, () => void>} */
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

/** @param {string} name */
function openParty(name) {
  state.selected = name;
  showActionPicture();
  const party = currentPicture().parties.find((it) => it.name === name);
  if (!party) return;
  byId(name).focus();
  const box = byId(name).children[0].getBoundingClientRect();
  openMenu(box, name, party.is_down ? "down" : party.caption.join(", "), hooks.partyActions(party));
}

/** @param {number} id @param {DOMRect} box */
function openMessage(id, box) {
  if (actionPicture().waiting.some((it) => it.id === id)) showActionPicture();
  const waiting = currentPicture().waiting.find((it) => it.id === id);
  const ended = state.steps[state.stepIndex].pictures.flatMap((it) => [...it.arrived, ...it.lost]);
  const message = waiting ?? ended.find((it) => it.id === id);
  if (!message) return;
  openMenu(box, titleOf(message), contentsOf(message), waiting ? hooks.messageActions(waiting) : []);
}

/** @param {DOMRect} box @param {string} title @param {string} text @param {Action[]} actions */
function openMenu(box, title, text, actions) {
  menu.replaceChildren(html("b", {}, title), html("code", {}, text), ...actions.map((it) => button(it)));
  menu.hidden = false;
  // The menu stays inside the ring's panel if it can, so that it does not cover the fields.
  const fitsRight = box.right + menu.offsetWidth < byId("stage").getBoundingClientRect().right;
  menu.style.left = `${fitsRight ? box.right + 8 : Math.max(0, box.left - menu.offsetWidth - 8)}px`;
  menu.style.top = `${Math.max(0, Math.min(box.top, innerHeight - menu.offsetHeight - 8))}px`;
  menu.querySelector("button")?.focus();
}

function closeMenu() {
  menu.hidden = true;
  menu.replaceChildren();
  restoreFocus();
}

function deselect() {
  if (!state.selected) return;
  state.selected = "";
  showPicture();
}

/** A dot is redrawn between a press and its release, so it gets no `click`. @param {Event} event */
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

/** @param {KeyboardEvent} event */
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
  } else if (/^\d$/.test(key)) {
    enqueue(() => openParty(`S${key}`));
  } else if (key in KEYS) {
    closeMenu();
    KEYS[key]();
  } else {
    return;
  }
  event.preventDefault();
}

/** Returns whether the focused element needs a key. @param {string} key @param {Element} target */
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
