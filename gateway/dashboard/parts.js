// The building blocks of the screens.
import { h } from "./dom.js";
import { count, words } from "./format.js";
/** @import { Child } from "./dom.js" */
/** @import { StatusReply } from "./protocol.js" */

/**
 * @typedef {object} Screen
 * @property {string} title
 * @property {string} command shows the same in a terminal
 * @property {(status: Promise<StatusReply>) => Promise<Child[]>} load is called for each refresh
 */

const TONES = Object.entries({
  good: ["up", "running", "idle", "busy"],
  quiet: ["asleep", "stopped", "node", "waiting"],
  accent: ["working"],
  bad: ["failure", "given up", "stuck", "gone", "ended", "suspect", "paused", "store failing",
    "stalled", "failing", "overdue", "jobs stuck", "down"],
});

/** @param {string} state */
export const toneOf = (state) => TONES.find(([, all]) => all.includes(words(state)))?.[0] ?? "warn";

/** @param {string} state */
export const badge = (state, tone = toneOf(state)) => h("span", { class: `badge ${tone}` }, words(state));

/** Work gives some words another weight than actors do. @type {Record<string, string>} */
const WORK_TONES = {
  stage_failed: "bad", late: "bad", running: "accent", paused: "warn", succeeded: "good", cancelled: "quiet",
  failed: "bad", refused: "bad", timed_out: "bad", lost: "bad", scheduled: "quiet", blocked: "quiet",
  "stage failed": "bad",
};

/** @param {string} state of a job or pool, or the outcome of an attempt */
export const workTone = (state) => WORK_TONES[state] ?? toneOf(state);

/** @param {string} state */
export const workBadge = (state) => badge(state, workTone(state));

/** @param {...(Child | Child[])} children */
export const buttons = (...children) => h("div", { class: "buttons" }, ...children);

/** Leaves out those without a value. @param {[name: string, value: Child][]} all */
export const facts = (all) =>
  h("dl", {}, all.map(([name, value]) => value && h("div", {}, h("dt", {}, name), h("dd", {}, value))));

/** @param {...Child} text */
export const note = (...text) => h("p", { class: "padded quiet" }, text);

/** @param {string} tone @param {...Child} text */
export const banner = (tone, ...text) => h("p", { class: `banner ${tone}` }, text);

/** A figure that should be 0. @param {number} value */
export const trouble = (value) => h("span", { class: value > 0 ? "bad" : "quiet" }, count(value));

/** The first of `all` lines. @param {string[]} lines @param {number} all */
export function shortList(lines, all, linesMax = 20) {
  const shown = lines.slice(0, linesMax);
  return shown.length > 0 && h("ul", { class: "examples" }, shown.map((line) => h("li", { class: "line name" }, line)),
    all > shown.length && h("li", {}, `and ${count(all - shown.length)} more`));
}

/** One below the other. @template Item @param {Item[]} items @param {(item: Item) => Child | Child[]} element */
export const firstOf = (items, element, itemsMax = 2) => [
  ...items.slice(0, itemsMax).map((item) => h("div", {}, element(item))),
  items.length > itemsMax && h("div", { class: "quiet" }, `and ${count(items.length - itemsMax)} more`),
];

/** @param {string} screen @param {Record<string, string>} options */
export function address(screen, options = {}) {
  const query = String(new URLSearchParams(Object.entries(options).filter(([, value]) => value)));
  return `#${screen}${query && "?"}${query}`;
}

/** CLASS#NUMBER and (a remark) stand for an actor without a name. @param {string} name */
export function actorLink(name) {
  if (/^([^/]*#\d+|\(.*\))?$/.test(name)) return h("span", { class: "name" }, name);
  return h("a", { class: "name", href: address("actor", { name }) }, name);
}

/** @param {string} id of a job or of other work */
export const jobLink = (id, text = id) => id && h("a", { class: "name", href: address("job", { id }) }, text);

/** @param {string} id */
export const batchLink = (id) => h("a", { class: "name", href: address("batch", { id }) }, id);

/** @param {string} kind */
export const kindLink = (kind) => kind && h("a", { class: "name", href: address("top", { kind }) }, kind);

/** @param {string} text @param {string} href @param {boolean} isCurrent */
export const tab = (text, href, isCurrent) => h("a", { href, "aria-current": isCurrent && "true" }, text);

/** The parts of Work. @param {string} current */
export const workTabs = (current) => h("nav", { "aria-label": "Parts of Work" },
  Object.entries({ Pools: address("work"), "Jobs and batches": address("work", { view: "all" }), Schedules: address("schedules") })
    .map(([text, href]) => tab(text, href, text === current)));

/** @param {string} title @param {Child | Child[]} content @param {Child} [aside] */
export function card(title, content, aside) {
  return h("section", { class: "card", "aria-label": title, "data-key": title },
    h("div", { class: "card-head" }, h("h2", {}, title), aside), content);
}

/**
 * @typedef {"number" | "prose" | "text" | "select" | "actions"} ColumnStyle `text` takes all the room
 *   that is left. On a phone a row wraps, and `prose` and `text` follow its first two cells
 */

/**
 * @template Row
 * @param {Row[]} rows @param {(row: Row) => string} key
 * @param {[title: string, cell: (row: Row) => Child | Child[], style?: ColumnStyle][]} columns
 * @param {string} empty stands in the place of a table without rows
 */
export function table(rows, key, columns, empty = "") {
  if (rows.length === 0) return note(empty);
  const titles = columns.map(([title, , style]) => h("th", { scope: "col", class: style }, title));
  const lines = rows.map((row) => h("tr", { "data-key": key(row) },
    columns.map(([title, cell, style]) => {
      const element = h("td", { class: style }, cell(row));
      if (element.textContent || element.querySelector("input")) element.dataset.title = title;
      return element;
    })));
  return h("div", { class: "scroll", tabindex: "0" },
    h("table", {}, h("thead", {}, h("tr", {}, titles)), h("tbody", {}, lines)));
}
