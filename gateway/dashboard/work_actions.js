// Retries and cancels work: the selection, the buttons, and the dialog that confirms them.
import { gapsOf } from "./backlog.js";
import { actionButton, Dialog } from "./dialog.js";
import { h } from "./dom.js";
import { count, plural } from "./format.js";
import { control } from "./gateway.js";
import { banner, shortList } from "./parts.js";
/** @import { Replies, WorkFilter } from "./protocol.js" */

const TIMEOUT_S = 120;
/** Shorter than the timeout, so that a partial answer arrives. */
const WAIT_MS = 100_000;
const EXAMPLES_MAX = 5;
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
 * @param {string} object follows the verb @param {WorkFilter} filter
 * @param {{subject?: string, only?: string[]}} options `only` has keys of ACTIONS
 */
export const actionButtons = (object, filter, { subject = "", only = ["r", "c"] } = {}) => only.map((key) =>
  actionButton(key === "run" ? "Run now" : `${ACTIONS[key].verb} ${object}`.trim(), subject, (dialog) => act(dialog, ACTIONS[key], filter)));

/** The selection is the checked boxes of the card. */
export const selectionButtons = (only = ["r", "c"]) => [
  h("button", { class: "action", onclick: ({ target }) => selectAll(boxesAround(target)) }, "Select shown"),
  ...only.map((key) => h("button", { class: "action of-selection", onclick: ({ target }) => actOnSelection(key, target) }, `${ACTIONS[key].verb} selected`)),
];

/** @typedef {Replies["CancelWork"]} Result */

/** Such as "2 jobs and 1 schedule". @param {Result} result */
function amount({ jobs, deliveries, reminders, schedules }) {
  /** @type {[number, string][]} */
  const kinds = [[jobs, "job"], [deliveries, "delivery"], [reminders, "reminder"], [schedules, "schedule"]];
  const texts = kinds.filter(([number]) => number > 0).map(([number, kind]) => plural(number, kind));
  return new Intl.ListFormat("en").format(texts) || "nothing";
}

/** Nothing sets them again until their actors do. @param {Result} result @param {string} verb */
function removedSchedules({ schedules, schedule_ids: ids }, verb) {
  return schedules > 0 &&
    h("div", { class: "banner bad" }, h("strong", {}, `This ${verb} ${plural(schedules, "schedule")}:`), shortList(ids, schedules));
}

/** @param {Result["examples"][number]} row */
const exampleText = (row) => `${row.job} ${row.message} ${row.key}`.trim() +
  (row.kind === "reminder" ? ` of ${row.sender}` : ` from ${row.sender} to ${row.receiver}`) + `, ${row.state}${row.failure && ": "}${row.failure}`;

/** The work that an action has left alone, or has not reached. @param {Result} result @param {Action} action */
function leftOver(result, action) {
  const [unfit, gaps] = [result.matched - result.changed, gapsOf(result).join(" ")];
  return [
    unfit > 0 && h("p", {}, `Matching, but ${action.unfit}: ${count(unfit)}.`),
    gaps && banner("warn", h("strong", {}, "More work may match. "), gaps),
  ];
}

/** Counts with a dry run, asks, and acts. @param {Dialog} dialog @param {Action} action @param {WorkFilter} filter */
async function act(dialog, action, filter) {
  // An empty list of ids would not narrow the filter.
  if (filter.ids?.length === 0) return dialog.say("Select rows first");
  const request = { filter, wait_ms: WAIT_MS, ...(action === ACTIONS.run && { runs_now: true }) };
  const plan = await control(action.message, { ...request, is_dry_run: true }, TIMEOUT_S);
  if (plan.changed === 0) return dialog.say(`Found nothing to ${action.verb.toLowerCase()}`, leftOver(plan, action));
  await dialog.confirm(`${action.verb} ${amount(plan)}`, "", [
    action === ACTIONS.c && removedSchedules(plan, "removes"),
    shortList(plan.examples.map(exampleText), plan.changed, EXAMPLES_MAX), ...leftOver(plan, action),
    h("p", {}, action.effect, !filter.ids && " Work that comes to match before you confirm is included."),
  ]);
  const done = await control(action.message, request, TIMEOUT_S);
  dialog.say(`${action.past} ${gapsOf(done).length > 0 ? "at least " : ""}${amount(done)}`,
    [action === ACTIONS.c && removedSchedules(done, "has removed"), ...leftOver(done, action)]);
}

/** @param {EventTarget | null} inside a card */
const boxesAround = (inside) =>
  /** @type {HTMLInputElement[]} */ ([.../** @type {Element} */ (inside).closest("section")?.querySelectorAll(BOXES) ?? []]);

/** Or none, if all are selected. @param {HTMLInputElement[]} boxes */
function selectAll(boxes) {
  const checked = boxes.some((box) => !box.checked);
  for (const box of boxes) box.checked = checked;
}

/** @param {string} key of ACTIONS @param {EventTarget | null} inside a card */
function actOnSelection(key, inside) {
  const ids = boxesAround(inside).filter((box) => box.checked).map((box) => box.dataset.selects ?? "");
  Dialog.run((dialog) => act(dialog, ACTIONS[key], { ids }));
}

document.addEventListener("keydown", (event) => {
  const { target, key } = event;
  if (!(target instanceof HTMLInputElement && target.matches(BOXES))) return;
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (Object.hasOwn(ACTIONS, key)) actOnSelection(key, target);
  if (key === "ArrowDown" || key === "ArrowUp") {
    event.preventDefault();
    const boxes = boxesAround(target);
    boxes[boxes.indexOf(target) + (key === "ArrowDown" ? 1 : -1)]?.focus();
  }
});
