// Backlogs as elements: tables of pools and of receivers, and a card with a chart for one.
import { h } from "./dom.js";
import { failedJobsButton } from "./failed_jobs.js";
import { count, duration } from "./format.js";
import { lineChart } from "./history_chart.js";
import { address, banner, buttons, facts, note, table, workBadge, workTone } from "./parts.js";
import { limitText, poolButton, ruleBadges } from "./work_pools.js";
/** @import { Backlog } from "./backlog.js" */
/** @import { FailureGroup, Replies, WorkTotal } from "./protocol.js" */

const ROWS_MAX = 20;
const FAILURES_MAX = 3;
const POOLS_MAX = 200;
const OLD_COUNT_MS = 5000;
/** Field, title, and the colour in the chart. */
const FIGURES = /** @type {const} */ ([["waiting", "Waiting", "accent"], ["running", "Running", "good"], ["failing", "Failing", "bad"]]);
const OTHER_COUNTS = /** @type {const} */ ([["scheduled", "Scheduled"], ["blocked", "Blocked"], ["paused", "Paused"], ["failed", "Failed"]]);

/** @param {string[]} unknown sentences */
export const incomplete = (unknown) => unknown.length > 0 &&
  banner("warn", h("strong", {}, "There may be more work than is shown. "), unknown.join(" "));

/** A lower bound of 0 says nothing. @param {number} value @param {boolean} isPartial */
export function atLeast(value, isPartial, format = count) {
  if (!isPartial) return format(value);
  return value > 0 ? `≥ ${format(value)}` : "unknown";
}

/** @param {Backlog} backlog */
const oldest = ({ load, isPartial }) => atLeast(load.oldest_ms, isPartial, (ms) => (ms > 0 ? duration(ms) : "none"));

/** @param {Backlog} backlog */
export const workLink = ({ load: { receiver } }) =>
  h("a", { class: "name", href: address("work", { receiver }) }, receiver);

/** @param {Backlog} backlog @param {import("./backlog.js").Cause} cause */
export const causeLink = ({ load: { receiver } }, { state, text, work }) =>
  h("a", { class: workTone(state), href: address("work", { receiver, ...(work && { state: work }) }) }, text);

/** @param {Backlog} backlog */
const limits = ({ load: { rule } }) => limitText(rule) && h("p", {}, limitText(rule));

/** @param {Backlog[]} backlogs the worst first @param {string} empty */
export function backlogTable(backlogs, empty = "") {
  const left = backlogs.length - ROWS_MAX;
  /** @type {[string, (row: Backlog) => string, "number"][]} */
  const counts = FIGURES.map(([figure, title]) => [title, (row) => atLeast(row.load[figure], row.isPartial), "number"]);
  return [
    table(backlogs.slice(0, ROWS_MAX), (row) => row.load.receiver, [
      ["Receiver", workLink],
      ["State", (row) => workBadge(row.state)],
      ...counts,
      ["Oldest", oldest, "number"],
      ["Cause", (row) => [...row.causes.map((cause) => h("div", {}, causeLink(row, cause))), limits(row)], "prose"],
    ], empty),
    left > 0 && note(`${count(left)} more. The screen Work has all pools, and its filter finds each receiver.`),
  ];
}

/** @param {Backlog} backlog */
const workers = ({ load }) => `${count(load.busy_workers)} of ${count(load.workers)}`;

/** @param {Backlog} backlog */
const rate = ({ endedPerSecond: ended }) => count(ended < 0 ? ended : 60 * ended);

/** @param {Backlog[]} backlogs the worst first */
export function poolTable(backlogs) {
  /** @type {[string, (row: Backlog) => HTMLElement, "number"][]} */
  const counts = [...FIGURES, ...OTHER_COUNTS].map(([field, title]) => [title, ({ load, isPartial }) => {
    const tone = ["failing", "failed"].includes(field) && "bad";
    return h(load[field] > 0 ? "strong" : "span", { class: load[field] > 0 ? tone : "quiet zero" }, atLeast(load[field], isPartial));
  }, "number"]);
  return [
    table(backlogs.slice(0, POOLS_MAX), (row) => row.load.receiver, [
      ["Pool", workLink],
      ["State", ({ state, load: { rule } }) => [workBadge(state), ...ruleBadges(rule && { ...rule, paused_since: null })]],
      ...counts,
      ["Oldest", (row) => row.load.oldest_ms > 0 && oldest(row), "number"],
      ["Busy workers", workers, "number"],
      ["Jobs a minute", rate, "number"],
      ["Typical run", ({ load }) => duration(load.typical_ms), "number"],
    ], "The cluster has no pool."),
    backlogs.length > POOLS_MAX && note(`${count(backlogs.length - POOLS_MAX)} more. The filter of "Jobs and batches" finds them.`),
  ];
}

/** Nothing while the counts are fresh and cheap. @param {Replies["WorkLoad"]} loads */
export function countNotes({ age_ms: age, missing_index: missing }) {
  const notes = [age >= OLD_COUNT_MS && `The jobs of sleeping senders were counted ${duration(age)} ago`, missing && `Counting is slow: ${missing}`];
  return notes.some(Boolean) && h("p", { class: missing ? "warn" : "quiet" }, notes.filter(Boolean).join(". "));
}

/** @param {Backlog} backlog @param {FailureGroup[]} groups */
function causeList(backlog, groups) {
  const texts = groups.slice(0, FAILURES_MAX).map((group) =>
    h("li", { class: "line" }, h("strong", {}, `${count(group.count)} × `), group.text));
  const { causes } = backlog;
  const explained = causes.find((cause) => cause.state === "failing") ?? causes.at(-1);
  return causes.length > 0 && h("ul", { class: "causes" }, causes.map((cause) =>
    h("li", {}, causeLink(backlog, cause), cause === explained && texts.length > 0 && h("ul", {}, texts))));
}

/** The nodes count each reason of a failure apart. @param {Backlog} backlog */
function outcomes({ load, isPartial }) {
  /** @type {Record<string, string>} */
  const states = { replied: "succeeded", cancelled: "cancelled" };
  const ends = [...Map.groupBy(load.outcomes, ({ reason }) => states[reason] ?? "failed")]
    .map(([state, same]) => `${atLeast(same.reduce((sum, one) => sum + one.count, 0), isPartial)} ${state}`);
  return ends.length > 0 && h("p", { class: "quiet" }, `Since the nodes started: ${ends.join(", ")}.`);
}

/** Such as "3 scheduled, 1 blocked". These jobs are no backlog yet. @param {WorkTotal[]} totals @param {boolean} isPartial */
export function laterText(totals, isPartial) {
  return /** @type {const} */ (["scheduled", "blocked"]).map((state) => {
    const jobs = totals.reduce((sum, total) => sum + total[state], 0);
    return jobs > 0 && `${atLeast(jobs, isPartial)} ${state}`;
  }).filter(Boolean).join(", ");
}

/** @param {Backlog} backlog @param {FailureGroup[]} groups its failures, the largest first */
export function backlogCard(backlog, groups = []) {
  const { load, isPartial, history } = backlog;
  const figures = FIGURES.map(([figure, title, tone]) => h("div", {},
    h("dt", {}, h("span", { class: `swatch ${tone}` }), title),
    h("dd", { class: "figure" }, atLeast(load[figure], isPartial))));
  const lines = FIGURES.map(([label, , tone]) => ({
    label, tone, points: history.map((one) => /** @type {[number, number]} */ ([one.unixMs, one[label]])),
  }));
  const label = `Work for ${load.receiver}`;
  return h("section", { class: "card backlog-card", "aria-label": label, "data-key": label },
    h("div", { class: "card-head" }, h("h2", {}, workLink(backlog)),
      buttons(workBadge(backlog.state),
        load.failed > 0 && failedJobsButton("Retry all failed", { receiver: load.receiver }),
        load.failed > 0 && failedJobsButton("Accept all failed", { receiver: load.receiver }, true),
        load.is_pool && poolButton(load.receiver, load.rule))),
    h("div", { class: "backlog padded" },
      h("div", { class: "stack" },
        h("dl", {}, figures, h("div", {}, h("dt", {}, "Oldest"), h("dd", { class: "figure" }, oldest(backlog)))),
        load.is_pool && facts([
          ...OTHER_COUNTS.map(([field, title]) => /** @type {[string, string]} */ ([title, atLeast(load[field], isPartial)])),
          ["Busy workers", workers(backlog)], ["Jobs a minute", rate(backlog)], ["Typical run", duration(load.typical_ms)],
        ]),
        causeList(backlog, groups), limits(backlog), outcomes(backlog)),
      lineChart(lines, "Waiting, running and failing work since this page was opened")));
}
