// The filter of the screen Work: as options in the address, as a form, a request and a command.
import { QUIET_MS } from "./backlog.js";
import { h } from "./dom.js";
import { command } from "./format.js";
import { address } from "./parts.js";
/** @import { WorkFilter } from "./protocol.js" */

/** @typedef {[value: string, label: string, filter: WorkFilter, ...flags: string[]]} Choice */

/** The labels of the fields of text, by their options, which are also their flags. */
const TEXTS = Object.entries({
  receiver: "Receiver", sender: "Sender", key: "Key", message: "Message", failure: "Failure has", node: "Node", batch: "Batch",
});

/** The choices of `state` that show ended jobs only. */
export const ENDS = ["failed", "troubled", "ended"];

/** The fields with a choice: option, label and choices. @type {[string, string, Choice[]][]} */
const CHOICES = [
  ["state", "State", [
    ...["waiting", "running", "failing", "overdue"].map((state) => /** @type {Choice} */ ([state, state, { [state]: true }, `--${state}`])),
    ["quiet", "no progress", { quiet_ms: QUIET_MS }, "--quiet-for", `${QUIET_MS / 1000}s`],
    ["failed", "failed", { state: "failed" }, "--failed"],
    ["troubled", "ended after failures", { failing: true }, "--ended", "--failing"],
    ["ended", "ended", {}, "--ended"],
  ]],
  ["kind", "Kind", ["job", "delivery", "reminder"].map((kind) => [kind, kind, { kind }, "--kind", kind])],
  ["older", "Older than", Object.entries({ "1m": 1, "10m": 10, "1h": 60, "24h": 1440 })
    .map(([age, minutes]) => [age, age, { older_ms: minutes * 60_000 }, "--older-than", age])],
  ["since", "Since", [1, 12, 24, 72].map((hours) => [`${hours}h`, `${hours}h ago`, { newer_ms: hours * 3_600_000 }, "--since", `${hours}h`])],
];

/** @param {Record<string, string>} options */
const chosen = (options) => CHOICES.flatMap(([name, , choices]) => choices.filter(([value]) => value === options[name]));

/** Has only the fields that are set. @param {Record<string, string>} options @returns {WorkFilter} */
export function filterOf(options) {
  const texts = TEXTS.filter(([name]) => options[name]).map(([name]) => ({ [name]: options[name] }));
  return Object.assign({}, ...texts, ...chosen(options).map(([, , filter]) => filter));
}

/** @param {Record<string, string>} options */
export function commandOf(options) {
  const texts = TEXTS.flatMap(([name]) => (options[name] ? [`--${name}`, options[name]] : []));
  const flags = chosen(options).flatMap(([, , , ...own]) => own);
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
      choices.map(([value, text]) => h("option", { value }, text))))),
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
