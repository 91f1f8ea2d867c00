// The batches on the screen Work: their progress, and the buttons that steer them.
import { gapsOf, isReceiver } from "./backlog.js";
import { isHeld, waitOf, waitText } from "./batch_start.js";
import { actionButton } from "./dialog.js";
import { h } from "./dom.js";
import { count, duration, plural } from "./format.js";
import { ask, control, Failure, orFailure } from "./gateway.js";
import { actorLink, badge, banner, batchLink, card, note, shortList, table, trouble } from "./parts.js";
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
/** Without the cancelled ones. Batches of 0.2.0 have no groups of failures. @param {BatchStatus} batch */
export const failedJobs = (batch) => (batch.failures.length === 0 && batch.failure && isOver(batch) && !batch.is_cancelled
  ? batch.failed
  : Math.min(batch.failed, batch.failures.reduce((sum, group) => sum + group.jobs, 0)));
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
    effect: "Waiting jobs never begin, running ones are asked to stop, and the batch takes no further jobs. Its results stay.",
  },
};

/** Many batches that only wait for their start must not hide one that has failed. @param {BatchStatus} batch */
function rank(batch) {
  if (isOver(batch)) return failedJobs(batch) > 0 && !batch.is_cancelled && !batch.is_accepted ? 2 : 4;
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
  if (isOver(batch) && failedJobs(batch) > 0) return badge("failed", "bad");
  if (isOver(batch)) return batch.failed > 0 ? badge(batch.replied > 0 ? "partly cancelled" : "cancelled", "quiet") : badge("done", "good");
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

/** @param {string} id @param {string} message @returns {Promise<BatchStatus>} */
export const askBatch = (id, message, fields = {}) => ask(PREFIX + id, message, JSON.stringify(fields), TIMEOUT_S).then(JSON.parse);

/** The batches that a cancel of this one ends too. @param {BatchStatus} batch */
async function laterStages({ id, is_followed: isFollowed }) {
  const request = { filter: { batch: id }, all: true, is_dry_run: true };
  const plan = isFollowed && await orFailure(control("CancelWork", request, TIMEOUT_S));
  if (!plan) return [];
  // A key with patterns may cancel its batch, but not look at those of other pools.
  const gaps = plan instanceof Failure ? [plan.message] : gapsOf(plan);
  const stages = plan instanceof Failure ? [] : plan.later_stages;
  const jobs = stages.reduce((sum, stage) => sum + stage.jobs, 0);
  return [
    stages.length > 0 && h("div", { class: "banner bad" },
      h("strong", {}, `This also cancels ${plural(jobs, "job")} of ${plural(stages.length, "later stage")}:`),
      shortList(stages.map((stage) => `${stage.id}: ${plural(stage.jobs, "job")} of ${stage.to}`), stages.length)),
    gaps.length > 0 && banner("warn", "Batches that wait for it are cancelled too, and not all of them are known. ", gaps.join(" ")),
  ];
}

/** @param {BatchStatus} shown */
export const batchButtons = (shown, isInList = false) => Object.entries(ACTIONS).map(([verb, action]) =>
  shown.to && action.fits(shown) && !(isInList && action.isRare) && actionButton(verb, shown.id, async (dialog) => {
    const batch = await askBatch(shown.id, "ShowBatch");
    if (!action.fits(batch)) return dialog.say(`Found nothing to ${verb.toLowerCase()}`);
    await dialog.confirm(`${verb} ${plural(action.jobs(batch), "job")}`, `of the batch ${batch.id}`,
      [...(verb === "Cancel" ? await laterStages(batch) : []), h("p", {}, action.effect)]);
    await askBatch(batch.id, action.message, { to: batch.to, message: batch.message, ...action.fields });
    dialog.say(`${action.past} the batch ${batch.id}`);
  }));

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
    ["Failed", (batch) => trouble(failedJobs(batch)), "number"],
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
