// @ts-check
// Creates and finds elements. A string always becomes a text node, so no value can become markup.

/* exported button, byId, classes, control, html, restoreFocus, svg */

/** @typedef {Node | string | false | null} Child */
/** @typedef {Record<string, string | number>} Attributes */
/** @typedef {{label: string, help?: string, run: () => void}} Action */

/** @param {string} id */
function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** Returns a form control. @param {string} id */
function control(id) {
  return /** @type {HTMLInputElement} */ (byId(id));
}

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
function html(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
function svg(tag, attributes = {}, ...children) {
  return fill(document.createElementNS(byId("ring").namespaceURI, tag), attributes, children);
}

/** @type {<T extends Element>(element: T, attributes: Attributes, children: Child[]) => T} */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    element.setAttribute(name, String(value));
  }
  for (const child of children) {
    if (child) element.append(child);
  }
  return element;
}

/** Returns the names of the true flags, as a class list. @param {Record<string, unknown>} flags */
function classes(flags) {
  return Object.keys(flags).filter((name) => flags[name]).join(" ");
}

/** @param {Action} action @param {Attributes} attributes */
function button(action, attributes = {}) {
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

/** Gives the keyboard focus back to an element that was redrawn. */
function restoreFocus() {
  if (focusedId && document.activeElement === document.body) {
    document.getElementById(focusedId)?.focus({ preventScroll: true });
  }
}
