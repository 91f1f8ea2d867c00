// The attempts of a job, or the runs of a schedule, on a time line.
import { h } from "./dom.js";
import { clock, duration, plural } from "./format.js";
import { workBadge, workTone } from "./parts.js";
/** @import { JobAttempt } from "./protocol.js" */

/** A shorter attempt would not be seen. */
const BAR_PERCENT_MIN = 1;

/** @param {JobAttempt} attempt */
const endOf = (attempt) => Date.parse(attempt.ended);
/** @param {JobAttempt} attempt */
const beginningOf = (attempt) => Date.parse(attempt.began ?? attempt.ended);

/** Where an attempt lies between two times. @param {JobAttempt} attempt @param {number} from @param {number} until */
function bar(attempt, from, until) {
  const percent = (/** @type {number} */ ms) => 100 * ms / Math.max(until - from, 1);
  const width = Math.max(percent(endOf(attempt) - beginningOf(attempt)), BAR_PERCENT_MIN);
  const x = Math.min(percent(beginningOf(attempt) - from), 100 - width);
  return h("svg", { class: "span", "aria-hidden": "true" }, h("rect", { x: `${x}%`, width: `${width}%`, height: "100%" }));
}

/** @param {JobAttempt} attempt */
function titleOf({ due, number, is_run_by_operator: isByOperator }) {
  if (!due) return `Attempt ${number}`;
  return isByOperator ? "Run by an operator" : `Run for ${clock(Date.parse(due))}`;
}

/** What lies between two attempts. @param {JobAttempt} before @param {JobAttempt} attempt @param {number} omitted */
function gap(before, attempt, omitted) {
  const isRetry = before.is_before_retry && !attempt.is_before_retry;
  const texts = [
    omitted > 0 && `${plural(omitted, "attempt")} not kept`,
    isRetry && "retried by an operator",
    `${duration(Math.max(beginningOf(attempt) - endOf(before), 0))} later`,
  ];
  return h("li", { class: "gap quiet" }, texts.filter(Boolean).join(" · "));
}

/**
 * @param {JobAttempt[]} attempts the earliest first. The last one may have the outcome "running"
 * @param {number} omitted so many lie behind the first one
 */
export function timeLine(attempts, omitted = 0) {
  const from = Math.min(...attempts.map(beginningOf));
  const until = Math.max(...attempts.map(endOf));
  return h("ol", { class: "time-line padded" }, attempts.flatMap((attempt, place) => [
    place > 0 && gap(attempts[place - 1], attempt, place === 1 ? omitted : 0),
    h("li", { class: `attempt ${workTone(attempt.outcome)}` },
      h("div", { class: "attempt-head" },
        h("strong", {}, titleOf(attempt)), workBadge(attempt.outcome),
        attempt.node && h("span", {}, "on ", h("strong", {}, attempt.node)),
        h("span", { class: "quiet" }, clock(beginningOf(attempt)),
          attempt.began && `, for ${duration(Math.max(endOf(attempt) - beginningOf(attempt), 0))}`)),
      bar(attempt, from, until),
      attempt.why && h("p", {}, attempt.why),
      attempt.output && h("pre", {}, h("span", { class: "quiet" }, "The end of its output\n"), attempt.output)),
  ]));
}
