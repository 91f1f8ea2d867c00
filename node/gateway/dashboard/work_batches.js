// The batches on the screen Work: their progress, and the buttons that retry and cancel them.
import { Dialog } from "./dialog.js";
import { h } from "./dom.js";
import { count, duration, plural } from "./format.js";
import { ask, control, Failure, orFailure } from "./gateway.js";
import { actorLink, address, badge, banner, card, note, table, trouble } from "./parts.js";
import { noteChange } from "./work_actions.js";
/** @import { BatchStatus } from "./protocol.js" */

const PREFIX = "system/batch/";
const PAGES_MAX = 20;
const ROWS_MAX = 20;
const TIMEOUT_S = 30;

/** @typedef {{batches: BatchStatus[], isCut: boolean}} Batches */

/** @param {BatchStatus} batch */
const openJobs = ({ size, replied, failed }) => size - replied - failed;
/** @param {BatchStatus} batch */
const isOver = (batch) => batch.is_closed && openJobs(batch) === 0;

/**
 * @typedef {object} Action
 * @property {string} message
 * @property {string} past
 * @property {(batch: BatchStatus) => number} jobs how many it changes
 * @property {(batch: BatchStatus) => boolean} fits
 * @property {string} effect
 */
/** By the verb on its button. @type {Record<string, Action>} */
const ACTIONS = {
  Retry: {
    message: "RetryBatch", past: "Retried", jobs: (batch) => batch.failed, fits: (batch) => batch.failed > 0,
    effect: "The jobs that have failed or were cancelled get new attempts.",
  },
  Cancel: {
    message: "CancelBatch", past: "Cancelled", jobs: openJobs, fits: (batch) => !isOver(batch) && !batch.is_cancelled,
    effect: "Waiting jobs never begin, running ones are asked to stop, and the batch takes no further jobs. " +
      "Its results stay.",
  },
};

/**
 * Those that are not over come first, and then the newest.
 * @param {string} receiver a filter @returns {Promise<Batches>}
 */
export async function loadBatches(receiver) {
  const all = [];
  let after = "";
  for (let pages = 0; pages === 0 || (after && pages < PAGES_MAX); ++pages) {
    const { batches, next } = await control("ListBatches", { after });
    all.push(...batches);
    after = next;
  }
  const fitting = all.filter(({ to }) =>
    (receiver.endsWith("*") ? to.startsWith(receiver.slice(0, -1)) : !receiver || to === receiver));
  fitting.sort((a, b) => Number(isOver(a)) - Number(isOver(b)) || Date.parse(b.created) - Date.parse(a.created));
  return { batches: fitting, isCut: after !== "" };
}

/** @param {BatchStatus} batch */
function stateBadge(batch) {
  if (!batch.to) return badge("damaged", "bad");
  if (batch.is_cancelled) return isOver(batch) ? badge("cancelled", "quiet") : badge("cancelling");
  if (isOver(batch)) return batch.failed > 0 ? badge("failed", "bad") : badge("done", "good");
  return badge(batch.is_closed ? "working" : "open", "accent");
}

/** @param {BatchStatus} batch */
function progress({ size, replied, failed }) {
  const bar = { class: failed > 0 && "warn", value: String(replied + failed), max: String(size), "aria-hidden": "true" };
  return [size > 0 && h("progress", bar), ` ${count(replied + failed)} of ${count(size)}`];
}

/** The calendars of the browser and of the node may differ. @param {number} ms */
const span = (ms) => duration(Math.max(ms, 1000));

/** @param {BatchStatus} batch */
const actionButtons = (batch) => Object.entries(ACTIONS).map(([verb, action]) => batch.to && action.fits(batch) &&
  h("button", { "data-batch": batch.id, "data-verb": verb, "data-key": verb, "aria-label": `${verb}: ${batch.id}` }, verb));

/** Nothing, if the cluster has no batch. @param {Batches | Failure} reply */
export function batchCard(reply) {
  if (reply instanceof Failure) return card("Batches", note(`Unknown: ${reply.message}`));
  const { batches, isCut } = reply;
  const rows = table(batches.slice(0, ROWS_MAX), (batch) => batch.id, [
    ["Batch", ({ id }) => h("a", { class: "name", href: address("work", { sender: PREFIX + id }) }, id)],
    ["Pool", (batch) => actorLink(batch.to)],
    ["Message", (batch) => h("span", { class: "name" }, batch.message)],
    ["State", stateBadge],
    ["Ended", progress],
    ["Failed", (batch) => trouble(batch.failed), "number"],
    ["Last failure", (batch) => batch.failure, "text"],
    ["Age", (batch) => batch.to && span(Date.now() - Date.parse(batch.created)), "number"],
    ["Expires in", ({ expires }) => expires && span(Date.parse(expires) - Date.now()), "number"],
    ["Whole batch", actionButtons, "number"],
  ], "Unknown: the list is incomplete.");
  const isPart = isCut || batches.length > ROWS_MAX;
  return (batches.length > 0 || isCut) && card("Batches", [
    rows,
    isPart && note(`${Math.min(batches.length, ROWS_MAX)} of ${isCut ? "more than " : ""}${count(batches.length)}: ` +
      "those that are not over, then the newest. troupe work ls -o json has all."),
  ]);
}

/** @param {string} id @param {string} message @returns {Promise<BatchStatus | Failure>} */
const askBatch = (id, message, fields = {}) =>
  orFailure(ask(PREFIX + id, message, JSON.stringify(fields), TIMEOUT_S).then(JSON.parse));

/** @param {Dialog} dialog @param {Action} action @param {BatchStatus} batch */
async function carryOut(dialog, action, batch) {
  dialog.say("Working …", [h("p", {}, "This goes on if you close the dialog.")]);
  const done = await askBatch(batch.id, action.message, { to: batch.to, message: batch.message });
  noteChange();
  if (!(done instanceof Failure)) return dialog.say(`${action.past} the batch ${batch.id}`);
  const isUnchanged = done.outcome === "not_run" || done.outcome === "refusal";
  dialog.say(isUnchanged ? "Nothing was changed" : "It is unknown whether the batch was changed",
    [banner("bad", done.message)]);
}

/** Counts anew, and asks. @param {string} verb @param {string} id */
async function confirmAction(verb, id) {
  const action = ACTIONS[verb];
  const dialog = new Dialog();
  dialog.say("Counting …");
  const batch = await askBatch(id, "ShowBatch");
  if (!dialog.isOpen) return;
  if (batch instanceof Failure) return dialog.say("Nothing was changed", [banner("bad", batch.message)]);
  if (!action.fits(batch)) return dialog.say(`Found nothing to ${verb.toLowerCase()}`);
  const order = `${verb} ${plural(action.jobs(batch), "job")}`;
  const confirm = h("button", { class: action === ACTIONS.Cancel ? "danger" : "primary" }, order);
  confirm.addEventListener("click", () => carryOut(dialog, action, batch));
  dialog.say(`${order} of the batch ${id}?`, [h("p", {}, action.effect)], confirm);
}

// A refresh keeps the buttons that are shown, with their old listeners. So the document listens.
document.addEventListener("click", ({ target }) => {
  const { batch, verb } = target instanceof HTMLButtonElement ? target.dataset : {};
  if (batch && verb) confirmAction(verb, batch);
});
