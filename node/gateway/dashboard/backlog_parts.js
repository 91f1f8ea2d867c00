// Backlogs as elements: a table of receivers, and a card with a chart for one.
import { h } from "./dom.js";
import { count, duration, words } from "./format.js";
import { lineChart } from "./history_chart.js";
import { address, banner, buttons, note, table, workBadge, workTone } from "./parts.js";
import { limitText, poolButton } from "./work_pools.js";
/** @import { Backlog } from "./backlog.js" */
/** @import { FailureGroup, WorkTotal } from "./protocol.js" */

const ROWS_MAX = 20;
const FAILURES_MAX = 3;
/** @type {["waiting" | "running" | "failing", string][]} */
const FIGURES = [["waiting", "accent"], ["running", "good"], ["failing", "bad"]];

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
const workLink = ({ load: { receiver } }) =>
  h("a", { class: "name", href: address("work", { receiver }) }, receiver);

/** @param {Backlog} backlog @param {import("./backlog.js").Cause} cause */
const causeLink = ({ load: { receiver } }, { state, text, filter }) =>
  h("a", { class: workTone(state), href: address("work", { receiver, ...filter }) }, text);

/** @param {Backlog} backlog */
const limits = ({ load: { rule } }) => limitText(rule) && h("p", {}, limitText(rule));

/** @param {Backlog[]} backlogs the worst first @param {string} empty */
export function backlogTable(backlogs, empty = "") {
  const left = backlogs.length - ROWS_MAX;
  /** @param {"waiting" | "running" | "failing"} figure @returns {(row: Backlog) => string} */
  const cell = (figure) => (row) => atLeast(row.load[figure], row.isPartial);
  return [
    table(backlogs.slice(0, ROWS_MAX), (row) => row.load.receiver, [
      ["Receiver", workLink],
      ["State", (row) => workBadge(row.state)],
      ["Waiting", cell("waiting"), "number"],
      ["Running", cell("running"), "number"],
      ["Failing", cell("failing"), "number"],
      ["Oldest", oldest, "number"],
      ["Cause", (row) => [...row.causes.map((cause) => h("div", {}, causeLink(row, cause))), limits(row)], "prose"],
    ], empty),
    left > 0 && note(`${count(left)} more. Filter by receiver on the screen Work.`),
  ];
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

/** @param {Backlog} backlog */
function outcomes({ load, isPartial, endedPerSecond }) {
  const ends = load.outcomes.map((one) => `${atLeast(one.count, isPartial)} ${words(one.reason)}`);
  const rate = endedPerSecond >= 0 ? ` Now ${count(endedPerSecond)} a second.` : "";
  return ends.length > 0 && h("p", { class: "quiet" }, `Ended: ${ends.join(", ")}.${rate}`);
}

/** Such as "3 scheduled, 1 blocked". These jobs are no backlog yet. @param {WorkTotal[]} totals @param {boolean} isPartial */
export function laterText(totals, isPartial) {
  return /** @type {const} */ (["scheduled", "blocked"]).map((state) => {
    const jobs = totals.reduce((sum, total) => sum + total[state], 0);
    return jobs > 0 && `${atLeast(jobs, isPartial)} ${state}`;
  }).filter(Boolean).join(", ");
}

/** @param {Backlog} backlog @param {FailureGroup[]} groups its failures, the largest first @param {string} later see laterText */
export function backlogCard(backlog, groups = [], later = "") {
  const { load, isPartial, history } = backlog;
  const figures = FIGURES.map(([figure, tone]) => h("div", {},
    h("dt", {}, h("span", { class: `swatch ${tone}` }), figure),
    h("dd", { class: "figure" }, atLeast(load[figure], isPartial))));
  const lines = FIGURES.map(([label, tone]) => ({
    label, tone, points: history.map((one) => /** @type {[number, number]} */ ([one.unixMs, one[label]])),
  }));
  const label = `Work for ${load.receiver}`;
  return h("section", { class: "card backlog-card", "aria-label": label, "data-key": label },
    h("div", { class: "card-head" }, h("h2", {}, workLink(backlog)),
      buttons(workBadge(backlog.state), load.is_pool && poolButton(load.receiver, load.rule))),
    h("div", { class: "backlog padded" },
      h("div", { class: "stack" },
        h("dl", {}, figures, h("div", {}, h("dt", {}, "oldest"), h("dd", { class: "figure" }, oldest(backlog)))),
        causeList(backlog, groups), limits(backlog), later && h("p", {}, `Later: ${later}.`), outcomes(backlog)),
      lineChart(lines, "Waiting, running and failing work since this page was opened")));
}
