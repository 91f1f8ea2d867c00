// The tables of work: failures by their text, running jobs, and all that fits a filter.
import { QUIET_MS } from "./backlog.js";
import { h } from "./dom.js";
import { count, duration } from "./format.js";
import { actorLink, address, badge, batchLink, jobLink, table, workBadge } from "./parts.js";
import { actionButtons, selectBox } from "./work_actions.js";
import { batchOfJob, narrower, nodeList } from "./work_ended.js";
import { dueText, hasFailedLast } from "./work_schedules.js";
/** @import { FailureGroup, RunningJob, WorkFilter, WorkRow } from "./protocol.js" */

/** @param {RunningJob | WorkRow} job */
function workLink({ id, job, message, key }) {
  const text = key ? `${message} ${key}` : message;
  if (job) return [jobLink(job), h("div", { class: "quiet name" }, key === batchOfJob(job) ? message : text)];
  return jobLink(id, text) || h("span", { class: "name" }, text);
}

/** @param {RunningJob | WorkRow} job */
const senderLink = ({ job, sender }) => (batchOfJob(job) ? batchLink(batchOfJob(job)) : actorLink(sender));

/** @param {RunningJob | WorkRow} job */
const box = ({ id, job, message, key, sender }) => id && selectBox(id, job || `${message} ${key} of ${sender}`);

/** @param {RunningJob | WorkRow} job */
export function progress({ done, total, quiet_ms: quiet }) {
  if (quiet < 0) return [h("span", { class: "warn" }, "progress unknown")];
  const isQuiet = quiet >= QUIET_MS;
  return [
    total > 0 && h("progress", {
      class: isQuiet && "warn", value: String(done), max: String(total), "aria-hidden": "true",
    }),
    total > 0 && ` ${count(done)} of ${count(total)} `,
    isQuiet
      ? h("span", { class: "warn" }, `no progress for ${duration(quiet)}`)
      : total === 0 && h("span", { class: "quiet" }, "none reported"),
  ];
}

/** @param {RunningJob[]} jobs @param {string} empty */
export function runningTable(jobs, empty) {
  return table(jobs, (job) => job.id || `${job.node} ${job.sender} ${job.key}`, [
    ["Select", box, "select"],
    ["Job", workLink],
    ["Pool", (job) => actorLink(job.receiver)],
    ["Sender", senderLink],
    ["Node", (job) => job.worker || job.node],
    ["Attempt", (job) => count(job.attempt), "number"],
    ["Runs for", (job) => duration(job.running_ms), "number"],
    ["Progress", (job) => [...progress(job), " ", job.is_stopping && badge("asked to stop")], "prose"],
  ], empty);
}

/** @param {WorkRow} row */
function details(row) {
  const { state, next_ms: next } = row;
  const isDue = row.kind === "reminder" || (state !== "running" && next > 0);
  return [
    state === "running" && h("div", {},
      row.node && `on ${row.worker || row.node} for ${duration(row.running_ms)}: `, progress(row)),
    row.failure && h("div", {}, row.failed_on && h("strong", {}, `${row.failed_on}: `), row.failure),
    !row.failure && row.last_outcome && h("div", { class: hasFailedLast(row) ? "bad" : "quiet" },
      `last run ${duration(row.last_ago_ms)} ago: ${row.last_outcome}`, row.last_why && `: ${row.last_why}`),
    isDue && h("div", { class: "quiet" }, [dueText(row), row.schedule].filter(Boolean).join(" · ")),
  ];
}

/** @param {WorkRow} row */
export const stateOf = (row) => (row.is_cancelled && "cancelling") || (row.is_overdue && "overdue") || row.state;

/** @param {WorkRow[]} rows @param {string} empty */
export function workTable(rows, empty) {
  return table(rows, (row) => row.id, [
    ["Select", box, "select"],
    ["Work", workLink],
    ["State", (row) => workBadge(stateOf(row))],
    ["Kind", (row) => (row.schedule ? "schedule" : row.kind)],
    ["Receiver", (row) => actorLink(row.receiver)],
    ["Sender", senderLink],
    ["Priority", (row) => String(row.priority), "number"],
    ["Attempts", (row) => count(row.attempts) + (row.attempts_max > 0 ? ` of ${row.attempts_max}` : ""), "number"],
    ["Age", (row) => row.age_ms > 0 && duration(row.age_ms), "number"],
    ["Details", details, "prose"],
  ], empty);
}

/**
 * @param {FailureGroup[]} groups @param {string} empty
 * @param {Record<string, string>} options of the screen, which a group only narrows
 * @param {(options: Record<string, string>) => WorkFilter | undefined} [filterOf] without a filter, a group has no buttons
 */
export function failureTable(groups, empty, options, filterOf) {
  /** @param {FailureGroup} group */
  const optionsOf = ({ receiver, message, text }) => ({
    ...options, message, failure: narrower(text, options),
    // A group names the pattern of its receivers, which is wider than a name in the filter.
    receiver: options.receiver?.startsWith(receiver.replace(/\*.*/s, "")) ? options.receiver : receiver,
  });
  /** A filter asks for a part of the text, so none may select just this group. @param {FailureGroup} group */
  const buttonsOf = (group) => {
    const own = optionsOf(group);
    const reachesOthers = groups.some((one) => one !== group && one.receiver === group.receiver && one.message === group.message &&
      (own.failure === options.failure || one.text.includes(own.failure) || one.example.includes(own.failure)));
    const filter = !reachesOthers && filterOf?.(own);
    return filter && actionButtons("", filter, { subject: group.example });
  };
  /** @type {[string, typeof buttonsOf, "actions"][]} */
  const actions = filterOf ? [["Whole group", buttonsOf, "actions"]] : [];
  return table(groups, (group) => JSON.stringify([group.receiver, group.message, group.text]), [
    ["Count", (group) => h("strong", { class: "bad" }, count(group.count)), "number"],
    ["On", (group) => nodeList(group.nodes, optionsOf(group))],
    ["Failure", (group) => [
      h("a", { class: "plain", href: address("work", optionsOf(group)) }, group.example),
      group.text !== group.example && h("span", { class: "quiet" }, " (numbers differ)"),
    ], "text"],
    ["Receiver", (group) => h("span", { class: "name" }, group.receiver)],
    ["Example", (group) => (group.job ? jobLink(group.job) : jobLink(group.id, group.message) || group.message)],
    ...actions,
  ], empty);
}
