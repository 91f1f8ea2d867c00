// Makes and updates elements. A string always becomes a text node: nothing here parses HTML.

/** @typedef {Node | string | false | null | undefined} Child */

/** Control characters, and those that reverse the text around them. */
const UNSEEN = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu;

/** The page's policy forbids `style`, so a bar gets its place and size by the attributes of these. */
const SVG_TAGS = ["svg", "rect"];
const SVG = "http://www.w3.org/2000/svg";

/** @param {string} character */
const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/**
 * @template {string} Tag
 * @param {Tag} tag @param {Record<string, string | false | undefined | ((event: Event) => unknown)>} attributes only `onclick` is a function
 * @param {...(Child | Child[])} children
 * @returns {Tag extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[Tag] : HTMLElement}
 */
export function h(tag, attributes = {}, ...children) {
  const element = SVG_TAGS.includes(tag) ? document.createElementNS(SVG, tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "string") element.setAttribute(name, value);
    if (typeof value === "function") element.onclick = value;
  }
  for (const child of children.flat()) {
    if (child) element.append(typeof child === "string" ? child.replace(UNSEEN, escaped) : child);
  }
  return /** @type {never} */ (element);
}

/** Returns what brings the focus back. If its element is gone, it goes to a like one of the same card, or to the title. */
export function focusKeeper() {
  const focused = document.activeElement;
  const card = focused?.closest("section");
  return () => {
    if (focused === document.activeElement) return;
    const heir = [focused, card?.querySelector(focused?.localName ?? ""), document.querySelector("h1")].find((one) => one?.isConnected);
    if (heir instanceof HTMLElement) heir.focus({ preventScroll: true });
  };
}

/**
 * Gives `parent` these children, and keeps the focus, selections and scroll positions.
 * Elements are matched by `data-key`, else by order. Custom elements keep their own content.
 * @param {Element} parent @param {...(Child | Child[])} children
 */
export function show(parent, ...children) {
  const refocus = focusKeeper();
  updateChildren(parent, h("div", {}, ...children));
  refocus();
}

/** @param {Node} node */
const keyOf = (node) => `${node.nodeName} ${node instanceof HTMLElement && node.dataset.key}`;

/** @param {Element} shown @param {Element} wanted */
function updateChildren(shown, wanted) {
  const unused = Map.groupBy(shown.childNodes, keyOf);
  const children = [...wanted.childNodes].map((child) => {
    const old = unused.get(keyOf(child))?.shift();
    if (old) update(old, child);
    return old ?? child;
  });
  for (const old of [...unused.values()].flat()) old.remove();
  children.forEach((child, place) => {
    if (shown.childNodes[place] !== child) shown.insertBefore(child, shown.childNodes[place] ?? null);
  });
}

/** @param {Node} shown @param {Node} wanted */
function update(shown, wanted) {
  if (!(shown instanceof Element && wanted instanceof Element)) {
    if (shown.nodeValue !== wanted.nodeValue) shown.nodeValue = wanted.nodeValue;
    return;
  }
  for (const name of shown.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) shown.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  }
  if (shown instanceof HTMLElement && wanted instanceof HTMLElement) shown.onclick = wanted.onclick;
  if (!customElements.get(shown.localName)) updateChildren(shown, wanted);
}
