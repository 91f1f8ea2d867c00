// Retries and cancels work: the selection, the buttons, and the dialog that confirms them.
//
// A refresh keeps the elements that are shown, with their old listeners. So the buttons carry their
// order in attributes, and the document listens. The selection is the checked boxes themselves.
import { gapsOf } from "./backlog.js";
import { Dialog } from "./dialog.js";
import { h } from "./dom.js";
import { count, plural } from "./format.js";
import { control, Failure, orFailure } from "./gateway.js";
import { noteChange } from "./listing.js";
import { banner } from "./parts.js";
/** @import { Child } from "./dom.js" */
/** @import { Replies, WorkFilter } from "./protocol.js" */

const TIMEOUT_S = 120;
/** Shorter than the timeout, so that a partial answer arrives. */
const WAIT_MS = 100_000;
const EXAMPLES_MAX = 5;
const SCHEDULES_MAX = 20;
const BOXES = "input[data-selects]";

/** @typedef {{message: "RetryWork" | "CancelWork", verb: string, past: string, effect: string, unfit: string}} Action */
/** By the key that starts it, if it has one. @type {Record<string, Action>} */
const ACTIONS = {
  r: {
    message: "RetryWork", verb: "Retry", past: "Retried", unfit: "not in a pause",
    effect: "The pause after the last failure ends now. An ended job of a batch gets new attempts.",
  },
  run: {
    message: "RetryWork", verb: "Run", past: "Started", unfit: "due or running already",
    effect: "It comes now, although it is not its time. A schedule keeps its next time.",
  },
  c: {
    message: "CancelWork", verb: "Cancel", past: "Cancelled", unfit: "cancelled or ending already",
    effect: "This cannot be undone. The sender of a job or delivery gets Undelivered, " +
      "a running job is asked to stop, and a reminder is removed.",
  },
};

/** @param {string} id @param {string} label */
export const selectBox = (id, label) => h("input", { type: "checkbox", "data-selects": id, "aria-label": label });

/**
 * @param {string} object follows the verb @param {WorkFilter} [filter] without one, the selection of the card
 * @param {{subject?: string, warning?: string, only?: string[]}} options `subject` tells a screen reader which of
 *   many such buttons this is. The dialog shows `warning`. `only` has keys of ACTIONS
 */
export function actionButtons(object, filter, { subject, warning, only = ["r", "c"] } = {}) {
  return only.map((key) => {
    const text = key === "run" ? "Run now" : `${ACTIONS[key].verb} ${object}`.trim();
    return h("button", {
      "data-action": key,
      "data-filter": filter && JSON.stringify(filter),
      "data-warning": warning,
      "aria-label": subject && `${text}: ${subject}`,
    }, text);
  });
}

/** @param {string[]} [only] */
export const selectionButtons = (only) =>
  [h("button", { "data-action": "select" }, "Select shown"), ...actionButtons("selected", undefined, { only })];

/** @typedef {Replies["CancelWork"]} Result */

/** @param {Action} action @param {WorkFilter} filter @param {boolean} isDryRun */
function apply(action, filter, isDryRun) {
  const request = { filter, is_dry_run: isDryRun, wait_ms: WAIT_MS, ...(action === ACTIONS.run && { runs_now: true }) };
  return orFailure(control(action.message, request, TIMEOUT_S));
}

/** Such as "2 jobs and 1 schedule". @param {Result} result */
function amount({ jobs, deliveries, reminders, schedules }) {
  /** @type {[number, string][]} */
  const kinds = [[jobs, "job"], [deliveries, "delivery"], [reminders, "reminder"], [schedules, "schedule"]];
  const texts = kinds.filter(([number]) => number > 0).map(([number, kind]) => plural(number, kind));
  return new Intl.ListFormat("en").format(texts) || "nothing";
}

/** Nothing sets them again until their actors do. @param {Result} result @param {string} verb */
function removedSchedules({ schedules, schedule_ids: ids }, verb) {
  const shown = ids.slice(0, SCHEDULES_MAX);
  return schedules > 0 && h("div", { class: "banner bad" }, h("strong", {}, `This ${verb} ${plural(schedules, "schedule")}:`),
    h("ul", { class: "examples" }, shown.map((id) => h("li", { class: "name" }, id)),
      schedules > shown.length && h("li", {}, `and ${count(schedules - shown.length)} more`)));
}

/** @param {Result} result */
function exampleList({ changed, examples }) {
  const shown = examples.slice(0, EXAMPLES_MAX);
  return h("ul", { class: "examples" },
    shown.map((row) => h("li", { class: "line" },
      h("span", { class: "name" }, `${row.job} ${row.message} ${row.key}`.trim()),
      row.kind === "reminder" ? ` of ${row.sender}` : ` from ${row.sender} to ${row.receiver}`, `, ${row.state}`, row.failure && `: ${row.failure}`)),
    changed > shown.length && shown.length > 0 && h("li", { class: "quiet" }, `and ${count(changed - shown.length)} more`));
}

/** @param {Result} result */
function wholeBatches({ batches }) {
  const more = batches.length > EXAMPLES_MAX ? `, and ${count(batches.length - EXAMPLES_MAX)} more` : "";
  return batches.length > 0 && banner("warn", "This ends whole batches, with their running jobs: ",
    h("span", { class: "name" }, batches.slice(0, EXAMPLES_MAX).join(", ")), more);
}

/** @param {Result} result */
function unreached(result) {
  const text = gapsOf(result).join(" ");
  return text && banner("warn", h("strong", {}, "More work may match. "), text);
}

/** @param {Result} result @param {Action} action */
function unchanged({ matched, changed }, action) {
  return matched > changed && h("p", {}, `Matching, but ${action.unfit}: ${count(matched - changed)}.`);
}

/** @param {Dialog} dialog @param {Action} action @param {WorkFilter} filter */
async function carryOut(dialog, action, filter) {
  dialog.say("Working …", [h("p", {}, "This goes on if you close the dialog.")]);
  const done = await apply(action, filter, false);
  noteChange();
  if (!(done instanceof Failure)) {
    const bound = gapsOf(done).length > 0 ? "at least " : "";
    return dialog.say(`${action.past} ${bound}${amount(done)}`,
      [action === ACTIONS.c && removedSchedules(done, "has removed"), unchanged(done, action), unreached(done)]);
  }
  const title = done.outcome === "not_run" ? "Nothing was changed" : "It is unknown how much was changed";
  dialog.say(title, [banner("bad", done.message), h("p", {}, "You can repeat it.")]);
}

/** Counts with a dry run, and asks. @param {Action} action @param {WorkFilter} filter */
async function confirmAction(action, filter, warning = "") {
  const dialog = new Dialog();
  // An empty list of ids would not narrow the filter.
  if (filter.ids?.length === 0) return dialog.say("Select rows first");
  dialog.say("Counting …");
  const plan = await apply(action, filter, true);
  if (!dialog.isOpen) return;
  if (plan instanceof Failure) return dialog.say("Nothing was changed", [banner("bad", plan.message)]);
  if (plan.changed === 0) {
    const title = `Found nothing to ${action.verb.toLowerCase()}`;
    return dialog.say(title, [unchanged(plan, action), unreached(plan)]);
  }
  const order = `${action.verb} ${amount(plan)}`;
  const confirm = h("button", { class: action === ACTIONS.c ? "danger" : "primary" }, order);
  confirm.addEventListener("click", () => carryOut(dialog, action, filter));
  dialog.say(`${order}?`, [
    action === ACTIONS.c && removedSchedules(plan, "removes"),
    warning && banner("warn", warning), wholeBatches(plan), exampleList(plan), unchanged(plan, action), unreached(plan),
    h("p", {}, action.effect, !filter.ids && " Work that comes to match before you confirm is included."),
  ], confirm);
}

/** @param {Element} inside a card */
const boxesAround = (inside) =>
  /** @type {HTMLInputElement[]} */ ([...inside.closest("section")?.querySelectorAll(BOXES) ?? []]);

/** @param {Element} inside a card @returns {WorkFilter} */
const selectionAround = (inside) =>
  ({ ids: boxesAround(inside).filter((box) => box.checked).map((box) => box.dataset.selects ?? "") });

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof HTMLButtonElement && target.dataset.action)) return;
  const { action, filter, warning } = target.dataset;
  if (action === "select") {
    const boxes = boxesAround(target);
    const checked = boxes.some((box) => !box.checked);
    for (const box of boxes) box.checked = checked;
  } else {
    confirmAction(ACTIONS[action], filter ? JSON.parse(filter) : selectionAround(target), warning);
  }
});

document.addEventListener("keydown", (event) => {
  const { target, key } = event;
  if (!(target instanceof HTMLInputElement && target.matches(BOXES))) return;
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (Object.hasOwn(ACTIONS, key)) confirmAction(ACTIONS[key], selectionAround(target));
  if (key === "ArrowDown" || key === "ArrowUp") {
    event.preventDefault();
    const boxes = boxesAround(target);
    boxes[boxes.indexOf(target) + (key === "ArrowDown" ? 1 : -1)]?.focus();
  }
});
