// The screen of one batch.
import { gapsOf, isReceiver } from "./backlog.js";
import { incomplete } from "./backlog_parts.js";
import { awaitedCard, isHeld, timeText, waitOf, waitText } from "./batch_start.js";
import { scheduleOfBatch } from "./client_schedules.js";
import { h } from "./dom.js";
import { clock, command, count, plural } from "./format.js";
import { control, Failure, mayOperate, orFailure } from "./gateway.js";
import { list, Listing } from "./listing.js";
import { actorLink, address, banner, buttons, card, facts, jobLink, note } from "./parts.js";
import { selectionButtons } from "./work_actions.js";
import { askBatch, batchButtons, failedJobs, isOver, openJobs, stateBadge } from "./work_batches.js";
import { canRetry, endedFailureTable, endedGaps, endedListing, endedTable, nodeTable } from "./work_ended.js";
import { ruleBanners } from "./work_pools.js";
import { failureTable, workTable } from "./work_tables.js";
/** @import { BatchStatus, Replies } from "./protocol.js" */

const ROWS_MAX = 10;
const STATUS_PAUSE_MIN_MS = 500;
const LIST_PAUSE_MIN_MS = 2000;

/**
 * The store tells it to any key, and wakes nothing. Only the batch itself knows its running jobs.
 * @param {string} id @returns {Promise<{batch?: BatchStatus, isLive: boolean}>}
 */
async function loadBatch(id) {
  const { batches } = await control("ListBatches", { prefix: id, limit: 1 });
  const batch = batches.find((one) => one.id === id);
  const live = batch?.to && !isOver(batch) && mayOperate() ? await orFailure(askBatch(id, "ShowBatch")) : undefined;
  return live && !(live instanceof Failure) ? { batch: live, isLive: true } : { batch, isLive: false };
}

/** @param {BatchStatus} batch @param {number} running @param {boolean} isPoolPaused */
function nowCard(batch, running, isPoolPaused) {
  const { size, replied, failed, start, progress_done: done, progress_total: total } = batch;
  /** @type {[string, number, string][]} */
  const figures = [
    ["succeeded", replied, "good"], ["failed", failedJobs(batch), "bad"], ["cancelled", failed - failedJobs(batch), "warn"],
    ["running", running, "accent"], [waitOf(batch) || "waiting", Math.max(openJobs(batch) - running, 0), "quiet"],
  ];
  let before = 0;
  const shares = figures.slice(0, -1).map(([, jobs, tone]) => {
    const [x, width] = [before, jobs].map((part) => `${100 * part / Math.max(size, 1)}%`);
    before += jobs;
    return h("rect", { class: tone, x, width, height: "100%" });
  });
  return card("Now", h("div", { class: "padded stack" },
    h("p", { class: "buttons" }, stateBadge(batch, isPoolPaused), `${count(replied + failed)} of ${count(size)} jobs have ended`),
    h("svg", { class: "span", "aria-hidden": "true" }, shares),
    h("dl", {}, figures.map(([name, jobs, tone]) => h("div", {},
      h("dt", {}, h("span", { class: `swatch ${tone}` }), name), h("dd", { class: "figure" }, count(jobs))))),
    waitOf(batch) && banner(isHeld(batch) ? "bad" : "accent", ...waitText(batch)),
    !waitOf(batch) && batch.failure && (!isOver(batch) || batch.failures.length === 0) && banner("warn", batch.failure),
    batch.to && facts([
      ["Pool", actorLink(batch.to)],
      ["Message", h("span", { class: "name" }, batch.message)],
      ["Progress of the running jobs", total > 0 && `${count(done)} of ${count(total)}`],
      ["Created", clock(Date.parse(batch.created))],
      ["First job", waitOf(batch) && size > 0 && jobLink(`${batch.id}/0`)],
      ["Started", start?.state === "started" && start.time && clock(Date.parse(start.time))],
      ["Jobs must begin by", start?.deadline && timeText(start.deadline)],
      ["At a time", start && start.running_max > 0 && `at most ${plural(start.running_max, "job")}`],
      ["Schedule", scheduleOfBatch(batch.id)],
      ["Expires", batch.expires && clock(Date.parse(batch.expires))],
    ])),
  buttons(batchButtons(batch)));
}

/** @param {string} title @param {ReturnType<typeof endedListing>} listing @param {Record<string, string>} options */
function endedCard(title, listing, options) {
  const reply = listing.value;
  if (!reply) return card(title, note(listing.absence("Reading the store …")));
  return card(title, [
    endedTable(reply.jobs, reply.next ? "None found so far." : "None."), endedGaps(reply),
    reply.next && note(h("a", { href: address("work", options) }, "Show all")),
  ], reply.jobs.some(canRetry) && buttons(selectionButtons(["r"])));
}

/** @param {Listing<Replies["ListWork"]>} listing @param {string} batch */
function openCard(listing, batch) {
  const reply = listing.value;
  if (!reply) return card("Open jobs", note(listing.absence("Asking the batch …")));
  // Otherwise the jobs that run could hide behind those that wait.
  const others = reply.rows.filter((row) => !reply.longest.some(({ id }) => id === row.id));
  const rows = [...reply.longest, ...others].slice(0, ROWS_MAX);
  return card("Open jobs", [
    workTable(rows, "They wait in the store, and have no rows yet."),
    reply.total > rows.length && note(`${rows.length} of ${count(reply.total)}. `,
      h("a", { href: address("work", { batch }) }, "Show all")),
  ], rows.length > 0 && buttons(selectionButtons()));
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function batchScreen({ id = "" }) {
  const status = new Listing(() => loadBatch(id), STATUS_PAUSE_MIN_MS);
  const open = new Listing(() => list("ListWork", { filter: { batch: id }, limit: ROWS_MAX, with_totals: true }), LIST_PAUSE_MIN_MS);
  const failed = endedListing({ batch: id, state: "failed" }, { limit: ROWS_MAX }, LIST_PAUSE_MIN_MS);
  const ended = endedListing({ batch: id }, { limit: ROWS_MAX }, LIST_PAUSE_MIN_MS);
  return {
    title: `Batch ${id}`,
    command: command("work", "show", "--batch", id),
    async load() {
      // An empty id would narrow no filter.
      await Promise.all([status, ...(id ? [open, failed, ended] : [])].map((one) => one.refresh()));
      if (status.reply instanceof Failure) throw status.reply;
      if (!status.reply) return [note("Looking for it …")];
      const { batch, isLive } = status.reply;
      if (!batch) return [banner("quiet", "There is no such batch. It may have expired.")];
      const hasOpen = openJobs(batch) > 0;
      const work = hasOpen ? open.value : undefined;
      const [failures, openFailures] = [batch.failures, work?.failures ?? []];
      const rules = work?.rules.filter((rule) => isReceiver(batch.to, rule.pool)) ?? [];
      const running = isLive ? batch.running : work?.receivers[0]?.running ?? 0;
      return [
        work && incomplete(gapsOf(work)),
        ...ruleBanners(rules),
        nowCard(batch, running, rules.some((rule) => rule.paused_since)),
        awaitedCard(batch),
        failures.length > 0 && card("Failures of ended jobs", endedFailureTable(failures, { batch: id })),
        openFailures.length > 0 && card("Failures of open jobs", failureTable(openFailures, "", { batch: id })),
        failures.length + openFailures.length > 0 && card("Failures by node", nodeTable([...failures, ...openFailures], { batch: id })),
        failedJobs(batch) > 0 && endedCard("Failed jobs", failed, { batch: id, state: "failed" }),
        // The jobs of a batch that has not started have no rows, and "Now" says all about them.
        hasOpen && !waitOf(batch) && openCard(open, id),
        batch.replied + batch.failed > 0 && endedCard("Ended jobs", ended, { batch: id, state: "ended" }),
      ];
    },
  };
}
