// Retries or accepts the failed jobs that fit a filter, step by step, with a progress bar.
import { gapsOf } from "./backlog.js";
import { actionButton } from "./dialog.js";
import { h } from "./dom.js";
import { count, plural } from "./format.js";
import { control, Failure } from "./gateway.js";
import { banner } from "./parts.js";
/** @import { Dialog } from "./dialog.js" */
/** @import { WorkFilter } from "./protocol.js" */

const TIMEOUT_S = 120;
/** The nodes select failed jobs by these parts of a filter only. */
const FIELDS = ["state", "kind", "receiver", "failure", "since", "until"];

const RETRY = { verb: "Retry", past: "Retried", effect: "They get new attempts. A job that fails again meanwhile stays failed." };
const ACCEPT = {
  verb: "Accept", past: "Accepted",
  effect: "They stay failed, and no longer count. The batches that wait for them begin without their replies.",
};

/** Takes all steps, unless the dialog is closed. @param {Dialog} dialog @param {string} title @param {object} request */
async function walk(dialog, title, request) {
  const bar = h("progress", { class: "wide", "aria-label": "Failed jobs that were looked at" });
  const figures = h("p", { role: "status" });
  dialog.say(title, [bar, figures, h("p", {}, "It stops if you close the dialog. You can repeat it for the rest.")]);
  for (let [after, changed] = ["", 0]; ;) {
    const step = await control("SteerFailedJobs", { ...request, after }, TIMEOUT_S).catch((error) => {
      throw changed > 0 ? new Failure(error.status, `It has stopped after ${plural(changed, "job")}: ${error.message}`) : error;
    });
    [after, changed] = [step.next, step.changed];
    bar.value = step.seen / Math.max(step.seen, step.total, 1);
    figures.textContent = `${count(step.seen)} of ${count(step.total)} looked at`;
    const unknown = [after && "It has stopped before the end", step.skipped, ...step.unknown].filter(Boolean);
    if (!after || !dialog.isOpen) return { changed, notes: gapsOf({ unknown }).map((text) => banner("warn", text)) };
  }
}

/** Nothing, if the action would reach further than the filter. @param {string} text @param {WorkFilter} filter */
export function failedJobsButton(text, filter, accepts = false) {
  const { verb, past, effect } = accepts ? ACCEPT : RETRY;
  const { receiver = "*", failure, since, until } = filter;
  const request = { receiver, failure, since, until, accepts };
  const pools = receiver === "*" ? "all pools" : receiver;
  return Object.keys(filter).every((field) => FIELDS.includes(field)) && actionButton(text, pools, async (dialog) => {
    const plan = await walk(dialog, "Counting …", { ...request, is_dry_run: true });
    if (plan.changed === 0) return dialog.say(`Found nothing to ${verb.toLowerCase()}`, plan.notes);
    await dialog.confirm(`${verb} ${plural(plan.changed, "failed job")}`, `of ${pools}`, [...plan.notes, h("p", {}, effect)]);
    const done = await walk(dialog, "Working …", request);
    dialog.say(`${past} ${plural(done.changed, "job")}`, done.notes);
  });
}
