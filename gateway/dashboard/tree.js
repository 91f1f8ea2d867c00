// Actors below one another: a supervision tree, or a chain of waits.
import { h } from "./dom.js";
import { count, duration } from "./format.js";
import { actorLink, badge, note } from "./parts.js";
/** @import { TreeRow, WhyReply } from "./protocol.js" */

const ROWS_MAX = 100;

/** @param {{name: string, state: string, node: string}} actor @param {string} text */
function item({ name, state, node }, text) {
  const details = h("span", { class: "quiet" }, [node, text].filter(Boolean).join(" · "));
  return h("li", { "data-key": name }, h("div", {}, actorLink(name), badge(state), details));
}

/** @param {Element} parent */
const listBelow = (parent) => parent.querySelector("ul") ?? parent.appendChild(h("ul"));

/** The names above a name, the nearest first. @param {string} name */
export function ancestors(name) {
  return [...name.matchAll(/\//g)].map((slash) => name.slice(0, slash.index)).reverse();
}

/** A large tree is cut, but keeps actors that do not run. @param {TreeRow[]} rows sorted */
export function supervisionTree(rows) {
  const troubled = rows.filter((row) => row.state !== "running").slice(0, ROWS_MAX);
  const wanted = new Set(troubled.flatMap((row) => [row.name, ...ancestors(row.name)]));
  const shown = rows.filter((row, place) => place < ROWS_MAX || wanted.has(row.name));
  const list = h("ul", { class: "tree padded" });
  /** @type {Map<string, Element>} */
  const items = new Map();
  for (const row of shown) {
    const parent = ancestors(row.name).map((name) => items.get(name)).find(Boolean);
    const text = row.why || (row.since_ms < 0 ? "" : `for ${duration(row.since_ms)}`);
    items.set(row.name, (parent ? listBelow(parent) : list).appendChild(item(row, text)));
  }
  const left = rows.length - shown.length;
  return [list, left > 0 && note(`${count(left)} more. Open an actor to see those below it.`)];
}

/** @param {WhyReply["chain"]} chain */
export function chainOfWaits(chain) {
  const items = chain.map((link) => item(link, link.verdict));
  items.slice(1).forEach((one, before) => listBelow(items[before]).append(one));
  return h("ul", { class: "tree padded" }, items[0]);
}
