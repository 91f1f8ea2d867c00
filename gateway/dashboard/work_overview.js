// The first screen of Work: one row for each cause that needs an operator, and then one for each pool.
import { loadBacklogs, worseFirst } from "./backlog.js";
import { backlogTable, causeLink, countNotes, incomplete, poolTable, workLink } from "./backlog_parts.js";
import { clientScheduleListing, scheduleLink } from "./client_schedules.js";
import { h } from "./dom.js";
import { count, words } from "./format.js";
import { failedJobsButton } from "./failed_jobs.js";
import { control } from "./gateway.js";
import { list, Listing, SLEEPING_MAX } from "./listing.js";
import { address, batchLink, card, jobLink, note, table, workBadge, workTabs } from "./parts.js";
import { endedListing } from "./work_ended.js";
import { poolButton } from "./work_pools.js";
import { scheduleCause, scheduleListing, scheduleState } from "./work_schedules.js";
/** @import { Backlog, Cause } from "./backlog.js" */
/** @import { Child } from "./dom.js" */

const ROWS_MAX = 12;
const BLOCKED_BATCHES_MAX = 100;
const LATELY_MS = 3_600_000;

/** @typedef {{key: string, state: string, subject: Child, cause: Child[], action?: Child}} Row */

export class OverviewScreen {
  title = "Work";
  command = "troupe work ls";
  #schedules = scheduleListing();
  #clientSchedules = clientScheduleListing();
  /** Each is asked only while a pool is in the state of its name. */
  #details = {
    failing: new Listing(() => list("ListWork", { limit: 1, with_totals: true, sleeping_max: SLEEPING_MAX })),
    failed: endedListing({ state: "failed" }, { limit: 1, with_totals: true }),
    quarantine: endedListing({ failing: true, newer_ms: LATELY_MS }, { limit: 1, with_totals: true }),
    stuck: new Listing(() => control("ListBlockedBatches", { limit: BLOCKED_BATCHES_MAX })),
  };

  async load() {
    const { backlogs, unknown, loads } = await loadBacklogs();
    const others = backlogs.filter(({ load, state }) => !load.is_pool && state !== "idle");
    return [
      workTabs("Pools"),
      incomplete(unknown),
      await this.#attentionCard(backlogs, unknown.length > 0),
      card("Pools", poolTable(backlogs.filter(({ load }) => load.is_pool)), countNotes(loads)),
      others.length > 0 && card("Other receivers", backlogTable(others)),
    ];
  }

  /** @param {Backlog[]} backlogs @param {boolean} isPartial whether their figures are */
  async #attentionCard(backlogs, isPartial) {
    const states = new Set(backlogs.flatMap(({ causes }) => causes.map((cause) => cause.state)));
    const schedules = [this.#schedules, this.#clientSchedules];
    const details = Object.entries(this.#details).filter(([state]) => states.has(state)).map(([, listing]) => listing);
    await Promise.all([...schedules, ...details].map((listing) => listing.refresh()));
    const ofPools = backlogs.flatMap((one) => one.causes.map((cause) => this.#poolRow(one, cause))).sort(worseFirst);
    const ofSchedules = this.#scheduleRows();
    // Many pools in trouble must not hide all schedules.
    const shown = [...ofPools.slice(0, ROWS_MAX - Math.min(ofSchedules.length, ROWS_MAX / 3)), ...ofSchedules].slice(0, ROWS_MAX);
    const left = ofPools.length + ofSchedules.length - shown.length;
    const lacksSchedules = schedules.some(({ value }) => !value || value.isPartial);
    const search = h("a", { href: address("schedules") }, "Search all schedules");
    return card("Needs attention", [
      table(shown, (row) => row.key, [
        ["Pool or schedule", (row) => row.subject],
        ["State", (row) => workBadge(row.state)],
        ["Cause", (row) => h("div", { class: "two-lines" }, row.cause), "text"],
        ["Action", (row) => row.action, "actions"],
      ], isPartial || lacksSchedules ? "Nothing, as far as is known." : "Nothing."),
      left > 0 && note(`${count(left)} more. The table below has the state of each pool. `, search),
      lacksSchedules && note("Not all schedules were read. ", search),
    ]);
  }

  /** @param {Backlog} backlog @param {Cause} cause @returns {Row} */
  #poolRow(backlog, cause) {
    const { receiver, rule } = backlog.load;
    const { state } = cause;
    const detail = this.#detail(receiver, cause);
    return {
      key: `${receiver} ${state}`, state, subject: workLink(backlog),
      cause: [causeLink(backlog, cause), detail.length > 0 && " · ", ...detail],
      action: state === "failed"
        ? failedJobsButton("Retry all", { receiver })
        : state === "paused" && rule?.paused_since && poolButton(receiver, rule),
    };
  }

  /** The most frequent error, the batch at fault, or the job that hangs. @param {string} pool @param {Cause} cause @returns {Child[]} */
  #detail(pool, { state, job, site }) {
    const { failing, stuck } = this.#details;
    if (job) return [jobLink(job, job), ` on ${site}`];
    const batch = state === "stuck" && stuck.value?.batches.find(({ to }) => to === pool);
    if (batch) return ["at fault: ", batchLink(batch.cause), batch.why && `: ${batch.why}`];
    const group = ((state === "failed" || state === "quarantine") && this.#details[state].value?.failures.find((one) => one.to === pool && one.job)) ||
      (state === "failing" && failing.value?.failures.find((one) => one.receiver === pool));
    return group ? [group.example] : [];
  }

  /** Both lists begin with their troubled ones. @returns {Row[]} */
  #scheduleRows() {
    const [ofClients, ofActors] = [this.#clientSchedules.value, this.#schedules.value];
    /** @param {Child} link */
    const subject = (link) => h("span", {}, h("span", { class: "quiet" }, "schedule "), link);
    return [
      ...(ofClients?.rows.slice(0, ofClients.troubled) ?? []).map(({ name, trouble, why }) => ({
        key: name, state: words(trouble), cause: [why], subject: subject(scheduleLink(name)),
      })),
      ...(ofActors?.rows.slice(0, ofActors.troubled) ?? []).map((row) => ({
        key: row.id, state: scheduleState(row), cause: [scheduleCause(row)],
        subject: subject(jobLink(row.id, `${row.sender} ${row.message}`)),
      })),
    ];
  }
}
