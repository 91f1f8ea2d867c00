// The batches on the screen Work: their progress, and the buttons that steer them.
import { isReceiver } from "./backlog.js";
import { isHeld, waitOf, waitText } from "./batch_start.js";
import { Dialog } from "./dialog.js";
import { h } from "./dom.js";
import { count, duration, plural } from "./format.js";
import { ask, control, Failure, orFailure } from "./gateway.js";
import { noteChange } from "./listing.js";
import { actorLink, badge, banner, batchLink, card, note, table, trouble } from "./parts.js";
import { ruleBadges } from "./work_pools.js";
/** @import { BatchStatus, ReceiverLoad } from "./protocol.js" */

const PREFIX = "system/batch/";
const ROWS_MAX = 20;
const TIMEOUT_S = 30;

/** @typedef {{batches: BatchStatus[], omitted: string[]}} Batches */

/** @param {BatchStatus} batch */
export const openJobs = ({ size, replied, failed }) => size - replied - failed;
/** @param {BatchStatus} batch */
export const isOver = (batch) => batch.is_closed && openJobs(batch) === 0;
/** @param {BatchStatus} batch */
const isActive = (batch) => !isOver(batch) && !batch.is_cancelled;

/**
 * @typedef {object} Action
 * @property {string} message
 * @property {object} [fields]
 * @property {string} past
 * @property {(batch: BatchStatus) => number} jobs how many it changes
 * @property {(batch: BatchStatus) => boolean} fits
 * @property {string} effect
 * @property {boolean} [isRare] only the batch's own screen offers it
 */
/** By the verb on its button. @type {Record<string, Action>} */
const ACTIONS = {
  Retry: {
    message: "RetryBatch", past: "Retried", jobs: (batch) => batch.failed, fits: (batch) => batch.failed > 0,
    effect: "The jobs that have failed or were cancelled get new attempts.",
  },
  Accept: {
    message: "AcceptBatch", past: "Accepted", jobs: (batch) => batch.failed, isRare: true,
    fits: (batch) => isOver(batch) && batch.failed > 0 && !batch.is_cancelled && !batch.is_cut_short && !batch.is_accepted,
    effect: "These jobs stay failed. The batches that wait for this one begin without their replies.",
  },
  Pause: {
    message: "PauseBatch", past: "Paused", jobs: openJobs, fits: (batch) => isActive(batch) && !batch.is_paused,
    effect: "No further job begins until the batch is resumed, also after a restart. Running jobs go on.",
  },
  Resume: {
    message: "PauseBatch", fields: { resumes: true }, past: "Resumed", jobs: openJobs,
    fits: (batch) => isActive(batch) && batch.is_paused, effect: "Its waiting jobs begin again.",
  },
  Cancel: {
    message: "CancelBatch", past: "Cancelled", jobs: openJobs, fits: isActive,
    effect: "Waiting jobs never begin, running ones are asked to stop, and the batch takes no further jobs. " +
      "Its results stay. Batches that wait for it are cancelled too.",
  },
};

/** Many batches that only wait for their start must not hide one that has failed. @param {BatchStatus} batch */
function rank(batch) {
  if (isOver(batch)) return batch.failed > 0 && !batch.is_cancelled && !batch.is_accepted ? 2 : 4;
  if (isHeld(batch)) return 0;
  return waitOf(batch) ? 3 : 1;
}

/**
 * By their rank, and then the newest first.
 * @param {string} receiver a filter @returns {Promise<Batches>}
 */
export async function loadBatches(receiver) {
  const { batches, omitted } = await control("ListBatches", { is_overview: true });
  const fitting = batches.filter(({ to }) => isReceiver(to, receiver));
  fitting.sort((a, b) => rank(a) - rank(b) || Date.parse(b.created) - Date.parse(a.created));
  return { batches: fitting, omitted };
}

/** @param {BatchStatus} batch @param {boolean} isPoolPaused */
export function stateBadge(batch, isPoolPaused) {
  if (!batch.to) return badge("damaged", "bad");
  if (batch.is_accepted) return badge("accepted", "warn");
  if (batch.is_cancelled) return isOver(batch) ? badge("cancelled", "quiet") : badge("cancelling");
  if (isOver(batch) && batch.is_cut_short) return badge("incomplete", "bad");
  if (isOver(batch)) return batch.failed > 0 ? badge("failed", "bad") : badge("done", "good");
  if (batch.is_paused || isPoolPaused) return badge("paused", "warn");
  if (waitOf(batch)) return badge(waitOf(batch), isHeld(batch) ? "bad" : "quiet");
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
export const batchButtons = (batch, isInList = false) => Object.entries(ACTIONS).map(([verb, action]) =>
  batch.to && action.fits(batch) && !(isInList && action.isRare) &&
  h("button", { "data-batch": batch.id, "data-verb": verb, "data-key": verb, "aria-label": `${verb}: ${batch.id}` }, verb));

/** Nothing, if the cluster has no batch. @param {Batches | Failure} reply @param {ReceiverLoad[]} pools */
export function batchCard(reply, pools) {
  if (reply instanceof Failure) return card("Batches", note(`Unknown: ${reply.message}`));
  const { batches, omitted } = reply;
  /** @param {BatchStatus} batch */
  const ruleOf = (batch) => pools.find((pool) => pool.receiver === batch.to)?.rule;
  const rows = table(batches.slice(0, ROWS_MAX), (batch) => batch.id, [
    ["Batch", ({ id }) => batchLink(id)],
    ["State", (batch) => stateBadge(batch, Boolean(ruleOf(batch)?.paused_since))],
    ["Ended", progress],
    ["Failed", (batch) => trouble(batch.failed), "number"],
    ["Cause", (batch) => (waitOf(batch) ? waitText(batch) : batch.failure), "text"],
    ["Pool", (batch) => [actorLink(batch.to), ...ruleBadges(ruleOf(batch))]],
    ["Age", (batch) => batch.to && span(Date.now() - Date.parse(batch.created)), "number"],
    ["Whole batch", (batch) => batchButtons(batch, true), "actions"],
  ], "No batch has open or failed jobs.");
  return batches.length + omitted.length > 0 && card("Batches", [
    rows,
    batches.length > ROWS_MAX && note(`${ROWS_MAX} of ${count(batches.length)}: ` +
      "those that are held or work, then those with failed jobs, then those that start later, then the newest."),
    omitted.length > 0 && note(`There are many batches: ${omitted.join("; ")}. The filter finds a batch by its id.`),
  ]);
}

/** @param {string} id @param {string} message @returns {Promise<BatchStatus | Failure>} */
export const askBatch = (id, message, fields = {}) =>
  orFailure(ask(PREFIX + id, message, JSON.stringify(fields), TIMEOUT_S).then(JSON.parse));

/** @param {Dialog} dialog @param {Action} action @param {BatchStatus} batch */
async function carryOut(dialog, action, batch) {
  dialog.say("Working …", [h("p", {}, "This goes on if you close the dialog.")]);
  const done = await askBatch(batch.id, action.message, { to: batch.to, message: batch.message, ...action.fields });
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
