// The buttons that change something, and the dialog that confirms a change and tells its result.
import { focusKeeper, h } from "./dom.js";
import { Failure } from "./gateway.js";
import { noteChange } from "./listing.js";
import { banner } from "./parts.js";
/** @import { Child } from "./dom.js" */

/** A modal dialog for one action. It leaves the document when it is closed. */
export class Dialog {
  #element = h("dialog", { class: "card padded", "aria-labelledby": "dialog-title" });
  #isConfirmed = false;

  /** Opens a dialog for `action`, and shows its Failure. @param {(dialog: Dialog) => Promise<void>} action */
  static async run(action) {
    const dialog = new Dialog();
    const refocus = focusKeeper();
    dialog.#element.addEventListener("close", () => {
      dialog.#element.remove();
      refocus();
    });
    document.body.appendChild(dialog.#element).showModal();
    dialog.say("Counting …");
    try {
      await action(dialog);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const isUnchanged = !dialog.#isConfirmed || error.outcome !== "may_have_run";
      dialog.say(isUnchanged ? "Nothing was changed" : "It is unknown what was changed", [banner("bad", error.message)]);
    }
    if (dialog.#isConfirmed) noteChange();
  }

  get isOpen() {
    return this.#element.open;
  }

  /**
   * The focus goes to the button that changes nothing. A closed dialog opens again only for the result of a change.
   * @param {string} title @param {Child[]} content @param {HTMLElement} [confirm]
   */
  say(title, content = [], confirm = undefined) {
    const close = h("button", { "aria-describedby": "dialog-title", onclick: () => this.#element.close() }, confirm ? "Back" : "Close");
    this.#element.replaceChildren(h("div", { class: "stack" },
      h("h2", { id: "dialog-title" }, title), content, h("div", { class: "buttons" }, close, confirm)));
    if (!this.isOpen && this.#isConfirmed) document.body.appendChild(this.#element).showModal();
    close.focus();
  }

  /**
   * Asks "`order` `object`?". Never settles unless the user presses the button `order`.
   * @param {string} order @param {string} object @param {Child[]} content
   */
  async confirm(order, object, content) {
    const look = order.startsWith("Cancel") ? "danger" : "primary";
    await new Promise((onclick) =>
      this.say(`${order}${object && " "}${object}?`, content, h("button", { class: look, onclick }, order)));
    this.#isConfirmed = true;
    this.say("Working …", [h("p", {}, "This goes on if you close the dialog.")]);
  }
}

/**
 * The style sheet hides it from an observer.
 * @param {string} text @param {string} subject tells a screen reader which of many such buttons this is
 * @param {(dialog: Dialog) => Promise<void>} action
 */
export const actionButton = (text, subject, action) => h("button", {
  class: "action", "data-key": text, "aria-label": subject && `${text}: ${subject}` || false, onclick: () => Dialog.run(action),
}, text);
