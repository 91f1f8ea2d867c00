// Retries or accepts all failed jobs of a pool, step by step, with a progress bar.
import { gapsOf } from "./backlog.js";
import { Dialog } from "./dialog.js";
import { h } from "./dom.js";
import { count, plural } from "./format.js";
import { control, Failure, orFailure } from "./gateway.js";
import { noteChange } from "./listing.js";
import { banner } from "./parts.js";

const TIMEOUT_S = 120;

/** @typedef {{receiver: string, failure?: string, newer_ms?: number}} FailedFilter */
/** @typedef {{receiver: string, failure?: string, since?: string, accepts: boolean}} Order */

const RETRY = { verb: "Retry", past: "Retried", effect: "They get new attempts. A job that fails again meanwhile stays failed." };
const ACCEPT = {
  verb: "Accept", past: "Accepted",
  effect: "They stay failed, and no longer count. The batches that wait for them begin without their replies.",
};

/** @param {string} text @param {FailedFilter} filter */
export const failedJobsButton = (text, filter, accepts = false) => h("button", {
  "data-failed": JSON.stringify({ ...filter, accepts }), "aria-label": `${text}: ${filter.receiver}`,
}, text);

/** @param {Order} order @param {object} more */
const step = (order, more) => orFailure(control("SteerFailedJobs", { ...order, ...more }, TIMEOUT_S));

/** @param {Dialog} dialog @param {Order} order */
async function carryOut(dialog, order) {
  const { past } = order.accepts ? ACCEPT : RETRY;
  const bar = h("progress", { class: "wide", "aria-label": "Failed jobs that were looked at" });
  const figures = h("p", { role: "status" });
  dialog.say("Working …", [bar, figures, h("p", {}, "It stops if you close the dialog. You can repeat it for the rest.")]);
  const gaps = new Set();
  let [after, changed] = ["", 0];
  do {
    const done = await step(order, { after });
    noteChange();
    if (done instanceof Failure) {
      return dialog.say(`It has stopped after ${plural(changed, "job")}`,
        [banner("bad", done.message), h("p", {}, "You can repeat it for the rest.")]);
    }
    [after, changed] = [done.next, done.changed];
    for (const gap of gapsOf(done)) gaps.add(gap);
    bar.value = done.seen / Math.max(done.seen, done.total, 1);
    figures.textContent = `${count(done.seen)} of ${count(done.total)} looked at, ${count(changed)} ${past.toLowerCase()}`;
  } while (after && dialog.isOpen);
  dialog.say(`${past} ${plural(changed, "job")}`, [
    after && h("p", {}, "It has stopped before the end."), gaps.size > 0 && banner("warn", [...gaps].slice(0, 5).join(" ")),
  ]);
}

/** Counts for one step only, because to count all would take as long as to retry them. @param {Order} order */
async function confirmOrder(order) {
  const { verb, effect } = order.accepts ? ACCEPT : RETRY;
  const dialog = new Dialog();
  dialog.say("Counting …");
  const plan = await step(order, { is_dry_run: true });
  if (!dialog.isOpen) return;
  if (plan instanceof Failure) return dialog.say("Nothing was changed", [banner("bad", plan.message)]);
  const gaps = gapsOf(plan).map((text) => banner("warn", text));
  if (!plan.next && plan.matched === 0) return dialog.say(`Found nothing to ${verb.toLowerCase()}`, gaps);
  const bound = plan.next && (order.failure || order.since) ? "up to " : "";
  const text = `${verb} ${bound}${plural(plan.next ? plan.total : plan.matched, "failed job")}`;
  const confirm = h("button", { class: "primary" }, text);
  confirm.addEventListener("click", () => carryOut(dialog, order));
  dialog.say(`${text} of ${order.receiver === "*" ? "all pools" : order.receiver}?`, [...gaps, h("p", {}, effect)], confirm);
}

// A refresh keeps the buttons that are shown, with their old listeners. So the document listens.
document.addEventListener("click", ({ target }) => {
  if (!(target instanceof HTMLButtonElement && target.dataset.failed)) return;
  const { newer_ms: newer, ...order } = JSON.parse(target.dataset.failed);
  confirmOrder({ ...order, since: newer ? new Date(Date.now() - newer).toISOString() : undefined });
});
