// Builds and updates the document. A string always becomes a text node, never markup.

/** @typedef {Node | string | false | null | undefined} Leaf */
/** @typedef {Leaf | Leaf[]} Child */
/** @typedef {(event: any) => unknown} Handler */
/** @typedef {Record<string, string | number | boolean | undefined | Handler>} Props */

/** The handlers that `patch` replaces, so that none refers to outdated data. */
const HANDLERS = ["onclick", "oninput", "onsubmit", "onpointermove", "onpointerleave"];

/** @template {Element} T @param {T} element @param {Props} props @param {Child[]} children */
function build(element, props, children) {
  for (const [name, value] of Object.entries(props)) {
    if (typeof value === "function") Reflect.set(element, name, value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  for (const child of children.flat()) if (child) element.append(child);
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag @param {Props} props @param {Child[]} children
 */
export function html(tag, props = {}, ...children) {
  return build(document.createElement(tag), props, children);
}

/** @param {string} tag @param {Props} props @param {Child[]} children */
export function svg(tag, props, ...children) {
  return build(document.createElementNS("http://www.w3.org/2000/svg", tag), props, children);
}

/**
 * Gives `parent` these children, and keeps the nodes that it already has wherever it can. A refresh
 * therefore preserves the focus, selected text, scroll positions and the content of inputs.
 * @param {Element} parent @param {Child[]} children
 */
export function patch(parent, ...children) {
  patchChildren(parent, html("div", {}, ...children));
}

/** @param {Element} parent @param {Element} model */
function patchChildren(parent, model) {
  const [existing, wanted] = [[...parent.childNodes], [...model.childNodes]];
  for (const [index, node] of wanted.entries()) {
    const old = existing[index];
    if (!old) parent.append(node);
    else if (old.nodeName !== node.nodeName) old.replaceWith(node);
    else if (old instanceof Element && node instanceof Element) patchElement(old, node);
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  }
  for (const old of existing.slice(wanted.length)) old.remove();
}

/**
 * An element with another `data-identity` is replaced.
 * @param {Element} old @param {Element} to
 */
function patchElement(old, to) {
  if (old.getAttribute("data-identity") !== to.getAttribute("data-identity")) {
    old.replaceWith(to);
    return;
  }
  for (const name of old.getAttributeNames()) if (!to.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of to.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const name of HANDLERS) Reflect.set(old, name, Reflect.get(to, name));
  patchChildren(old, to);
}

/** Asks for the page to be drawn again, after a change of state. */
export function redraw() {
  window.dispatchEvent(new Event("redraw"));
}

/** Asks for the current view to load its data again, after a write or a new filter. */
export function reload() {
  window.dispatchEvent(new Event("reload"));
}
