// The filter of the screen Work: as options in the address, as a form, a request and a command.
import { QUIET_MS } from "./backlog.js";
import { h } from "./dom.js";
import { command } from "./format.js";
import { address } from "./parts.js";
/** @import { WorkFilter } from "./protocol.js" */

/** @typedef {{label: string, filter: WorkFilter, flags: string[]}} Choice */

/** The fields of text: option, label and flag. */
const TEXTS = [
  ["receiver", "Receiver", "--receiver"], ["sender", "Sender", "--sender"], ["key", "Key", "--key"],
  ["message", "Message", "--message"], ["failure", "Failure has", "--failure"], ["node", "Node", "--node"],
  ["batch", "Batch", "--batch"],
];

/** @param {string} state @returns {[string, Choice]} */
const stateChoice = (state) => [state, { label: state, filter: { [state]: true }, flags: [`--${state}`] }];
/** @param {string} kind @returns {[string, Choice]} */
const kindChoice = (kind) => [kind, { label: kind, filter: { kind }, flags: ["--kind", kind] }];
/** @param {[string, number]} age in minutes @returns {[string, Choice]} */
const ageChoice = ([text, minutes]) =>
  [text, { label: text, filter: { older_ms: minutes * 60_000 }, flags: ["--older-than", text] }];
/** @param {[string, number]} age in hours @returns {[string, Choice]} */
const sinceChoice = ([text, hours]) =>
  [text, { label: `${text} ago`, filter: { newer_ms: hours * 3_600_000 }, flags: ["--since", text] }];

/** The choices of `state` that show ended jobs only. */
export const ENDS = ["failed", "troubled", "ended"];

/** The fields with a choice: option, label and choices. @type {[string, string, Map<string, Choice>][]} */
const CHOICES = [
  ["state", "State", new Map([
    ...["waiting", "running", "failing", "overdue"].map(stateChoice),
    ["quiet", {
      label: "no progress", filter: { quiet_ms: QUIET_MS }, flags: ["--quiet-for", `${QUIET_MS / 1000}s`],
    }],
    ["failed", { label: "failed", filter: { state: "failed" }, flags: ["--failed"] }],
    ["troubled", { label: "ended after failures", filter: { failing: true }, flags: ["--ended", "--failing"] }],
    ["ended", { label: "ended", filter: {}, flags: ["--ended"] }],
  ])],
  ["kind", "Kind", new Map(["job", "delivery", "reminder"].map(kindChoice))],
  ["older", "Older than", new Map(Object.entries({ "1m": 1, "10m": 10, "1h": 60, "24h": 1440 }).map(ageChoice))],
  ["since", "Since", new Map(Object.entries({ "1h": 1, "12h": 12, "24h": 24, "72h": 72 }).map(sinceChoice))],
];

/** @param {Record<string, string>} options */
const chosen = (options) => CHOICES.flatMap(([name, , choices]) => choices.get(options[name]) ?? []);

/** Has only the fields that are set. @param {Record<string, string>} options @returns {WorkFilter} */
export function filterOf(options) {
  const texts = TEXTS.filter(([name]) => options[name]).map(([name]) => ({ [name]: options[name] }));
  return Object.assign({}, ...texts, ...chosen(options).map((choice) => choice.filter));
}

/** @param {Record<string, string>} options */
export function commandOf(options) {
  const texts = TEXTS.flatMap(([name, , flag]) => (options[name] ? [flag, options[name]] : []));
  const flags = chosen(options).flatMap((choice) => choice.flags);
  return command("work", "ls", ...texts, ...flags.map((flag) => (flag === "--older-than" && ENDS.includes(options.state) ? "--until" : flag)));
}

/** A custom element, so that a refresh of the screen leaves alone what was typed. */
class FilterForm extends HTMLElement {
  static observedAttributes = ["data-options"];
  #form = h("form", { class: "filter", role: "search", "aria-label": "Work" },
    TEXTS.map(([name, label]) =>
      h("label", {}, label, h("input", { name, autocomplete: "off", spellcheck: "false" }))),
    CHOICES.map(([name, label, choices]) => h("label", {}, label, h("select", { name },
      h("option", { value: "" }, "any"),
      [...choices].map(([value, choice]) => h("option", { value }, choice.label))))),
    h("div", { class: "buttons" }, h("button", {}, "Filter"), h("a", { href: address("work", { view: "all" }) }, "Clear")));

  connectedCallback() {
    if (this.firstChild) return;
    // On a phone the fields would push the work off the screen.
    this.append(h("details", { open: matchMedia("(width > 900px)").matches && "" }, h("summary", {}, "Filter"), this.#form));
    this.#form.addEventListener("submit", (event) => {
      event.preventDefault();
      const given = this.#fields().filter((one) => one.value).map((one) => [one.name, one.value]);
      location.assign(address("work", given.length > 0 ? Object.fromEntries(given) : { view: "all" }));
    });
    this.#form.addEventListener("change", ({ target }) => {
      if (target instanceof HTMLSelectElement) this.#form.requestSubmit();
    });
  }

  attributeChangedCallback() {
    const options = JSON.parse(this.dataset.options ?? "{}");
    for (const field of this.#fields()) field.value = options[field.name] ?? "";
  }

  #fields() {
    return /** @type {HTMLInputElement[]} */ ([...this.#form.querySelectorAll("[name]")]);
  }
}
customElements.define("work-filter", FilterForm);

/** @param {Record<string, string>} options */
export const filterForm = (options) => h("work-filter", { "data-options": JSON.stringify(options) });
