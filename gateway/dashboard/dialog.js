// The dialog that confirms an action, and tells its result.
import { h } from "./dom.js";
/** @import { Child } from "./dom.js" */

/** A modal dialog for one action. It leaves the document when it is closed. */
export class Dialog {
  #element = h("dialog", { class: "card padded", "aria-labelledby": "dialog-title" });

  constructor() {
    this.#element.addEventListener("close", () => this.#element.remove());
  }

  get isOpen() {
    return this.#element.open;
  }

  /**
   * Opens the dialog if it is closed. The focus goes to the button that changes nothing.
   * @param {string} title @param {Child[]} content @param {HTMLElement} [confirm]
   */
  say(title, content = [], confirm = undefined) {
    const close = h("button", { "aria-describedby": "dialog-title" }, confirm ? "Back" : "Close");
    close.addEventListener("click", () => this.#element.close());
    this.#element.replaceChildren(h("div", { class: "stack" },
      h("h2", { id: "dialog-title" }, title), content, h("div", { class: "buttons" }, close, confirm)));
    if (!this.isOpen) document.body.appendChild(this.#element).showModal();
    close.focus();
  }
}
