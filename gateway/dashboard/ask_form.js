// A form, made from the messages of an actor, that asks it.
import { h, show } from "./dom.js";
import { clock, indented, words } from "./format.js";
import { ask, control, Failure, orFailure } from "./gateway.js";
import { banner, note } from "./parts.js";
/** @import { FieldSchema, KindRow } from "./protocol.js" */

const RETRY_MS = 3000;
/** The same message within this time is a double click. */
const BOUNCE_MS = 1000;
/** The types that are typed without quotes, each with a hint. All others are JSON. */
const TEXTS = new Map([
  ["string", ""], ["bytes", "base64"], ["duration", "1.5s"], ["time", "2030-01-31T12:00:00Z"],
]);

/** @param {string} type */
const withoutOptional = (type) => type.replace(/^optional<(.*)>$/, "$1");

/** The outline of a type's JSON. @param {string} type @param {KindRow} kind @returns {string} */
function outline(type, kind) {
  const [, outer, inner] = /^(list|map)<(.*)>$/.exec(type) ?? [];
  if (outer) return outer === "list" ? `[${outline(inner, kind)}]` : `{"key": ${outline(inner, kind)}}`;
  const struct = kind.structs.find((one) => one.name === type);
  if (!struct) return type;
  if (/^std::tuple(#|$)/.test(type)) return `[${struct.fields.map((field) => field.type).join(", ")}]`;
  const fields = struct.fields.map((field) => `"${field.name}": ${field.type}`);
  return `{${fields.join(struct.is_variant ? "} or {" : ", ")}}`;
}

/** @param {string} type @param {KindRow} kind */
function inputFor(type, kind) {
  if (type === "bool") return h("select", {}, ["", "true", "false"].map((one) => h("option", {}, one)));
  const placeholder = outline(type, kind);
  if (placeholder !== type) return h("textarea", { placeholder, spellcheck: "false" });
  return h("input", { placeholder: TEXTS.get(type), autocomplete: "off", spellcheck: "false" });
}

/** @param {FieldSchema} field @param {KindRow} kind */
function editorFor({ name, type }, kind) {
  const input = inputFor(withoutOptional(type), kind);
  const json = () => (TEXTS.has(withoutOptional(type)) ? JSON.stringify(input.value) : input.value);
  input.addEventListener("input", () => {
    try {
      if (input.value) JSON.parse(json());
      input.setCustomValidity("");
    } catch {
      input.setCustomValidity(`Write this ${type} as JSON.`);
    }
  });
  return {
    label: h("label", {}, h("span", {}, `${name} `, h("code", { class: "quiet" }, type)), input),
    entry: () => input.value && `${JSON.stringify(name)}: ${json()}`,
  };
}

/** @param {string | Failure} reply */
function answer(reply) {
  if (!(reply instanceof Failure)) return h("pre", {}, reply ? indented(reply) : `Done at ${clock(Date.now())}.`);
  return banner("bad", h("strong", {}, `${words(reply.outcome)}: `), reply.message);
}

/** @param {string} name @param {KindRow} kind */
function formFor(name, kind) {
  const message = h("select", {}, kind.messages.map((one) => h("option", {}, one.name)));
  const inputs = h("div", { class: "stack" });
  const output = h("output");
  const form = h("form", { class: "padded" },
    h("label", {}, "Message", message), inputs, h("button", { class: "primary" }, "Ask"), output);
  /** @type {ReturnType<typeof editorFor>[]} */
  let editors = [];
  let last = { text: "", time: 0 };
  const choose = () => {
    const fields = kind.structs.find((one) => one.name === message.value)?.fields ?? [];
    editors = fields.map((field) => editorFor(field, kind));
    inputs.replaceChildren(...editors.map((editor) => editor.label));
    show(output);
  };
  message.addEventListener("change", choose);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const body = `{${editors.map((editor) => editor.entry()).filter(Boolean).join(", ")}}`;
    const text = message.value + body;
    if (output.ariaBusy || (text === last.text && Math.abs(Date.now() - last.time) < BOUNCE_MS)) return;
    last = { text, time: Date.now() };
    output.ariaBusy = "true";
    show(output, "Asking …");
    const reply = await orFailure(ask(name, message.value, body));
    output.ariaBusy = null;
    show(output, answer(reply));
  });
  choose();
  return form;
}

/** A custom element, so that a refresh of the screen leaves alone what was typed. */
class AskForm extends HTMLElement {
  async connectedCallback() {
    if (!this.isConnected || this.querySelector("form")) return;
    const name = this.dataset.key ?? "";
    const reply = await orFailure(control("Describe", { name }));
    if (reply instanceof Failure || reply.kind.messages.length === 0) {
      show(this, note(reply instanceof Failure ? reply.message : "No node knows its messages."));
      setTimeout(() => this.connectedCallback(), RETRY_MS);
    } else {
      this.replaceChildren(formFor(name, reply.kind));
    }
  }
}
customElements.define("ask-form", AskForm);

/** @param {string} name */
export const askForm = (name) => h("ask-form", { "data-key": name });
