// The tables of work: failures by their text, running jobs, and all that fits a filter.
import { QUIET_MS } from "./backlog.js";
import { h } from "./dom.js";
import { count, duration } from "./format.js";
import { actorLink, address, badge, table } from "./parts.js";
import { actionButtons, selectBox } from "./work_actions.js";
/** @import { FailureGroup, RunningJob, WorkFilter, WorkRow } from "./protocol.js" */

/** @param {RunningJob | WorkRow} job */
function messageLink({ id, message, key }) {
  const text = key ? `${message} ${key}` : message;
  return id ? h("a", { class: "name", href: address("work", { id }) }, text) : h("span", { class: "name" }, text);
}

/** @param {RunningJob | WorkRow} job */
const box = ({ id, message, key, sender }) => id && selectBox(id, `${message} ${key} of ${sender}`);

/** @param {RunningJob | WorkRow} job */
function progress({ done, total, quiet_ms: quiet }) {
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
    ["Job", messageLink],
    ["Pool", (job) => actorLink(job.receiver)],
    ["Sender", (job) => actorLink(job.sender)],
    ["Node", (job) => job.node],
    ["Attempt", (job) => count(job.attempt), "number"],
    ["Runs for", (job) => duration(job.running_ms), "number"],
    ["Progress", (job) => [...progress(job), " ", job.is_stopping && badge("asked to stop")], "prose"],
  ], empty);
}

/** @param {WorkRow} row */
function details(row) {
  const { state, next_ms: next } = row;
  const due = next < 0 ? `due ${duration(-next)} ago` : `due in ${duration(next)}`;
  const isDue = row.kind === "reminder" || (state !== "running" && next > 0);
  return [
    state === "running" && h("div", {},
      row.node && `on ${row.node} for ${duration(row.running_ms)}: `, progress(row)),
    row.failure && h("div", {}, row.failure),
    isDue && h("div", { class: "quiet" }, [due, row.schedule].filter(Boolean).join(" · ")),
  ];
}

/** @param {WorkRow} row */
const stateOf = (row) => (row.is_cancelled && "cancelling") || (row.is_overdue && "overdue") || row.state;

/** @param {WorkRow[]} rows @param {string} empty */
export function workTable(rows, empty) {
  return table(rows, (row) => row.id, [
    ["Select", box, "select"],
    ["Message", messageLink],
    ["Kind", (row) => row.kind],
    ["State", (row) => (stateOf(row) === "running" ? badge("running", "accent") : badge(stateOf(row)))],
    ["Receiver", (row) => actorLink(row.receiver)],
    ["Sender", (row) => actorLink(row.sender)],
    ["Priority", (row) => String(row.priority), "number"],
    ["Attempts", (row) => count(row.attempts) + (row.attempts_max > 0 ? ` of ${row.attempts_max}` : ""), "number"],
    ["Age", (row) => row.age_ms > 0 && duration(row.age_ms), "number"],
    ["Details", details, "prose"],
  ], empty);
}

/**
 * @param {FailureGroup[]} groups @param {string} empty
 * @param {Record<string, string>} options of the screen, which a group only narrows
 * @param {(options: Record<string, string>) => WorkFilter} filterOf
 */
export function failureTable(groups, empty, options, filterOf) {
  /** @param {FailureGroup} group */
  const optionsOf = ({ receiver, message, text }) => ({
    ...options, message, failure: text,
    // A group names the pattern of its receivers, which is wider than a name in the filter.
    receiver: options.receiver?.startsWith(receiver.replace(/\*.*/s, "")) ? options.receiver : receiver,
  });
  /** A filter asks for a part of the text, so it may reach beyond its group. @param {FailureGroup} group */
  const warning = (group) => {
    const other = groups.find((one) => one !== group && one.receiver === group.receiver &&
      one.message === group.message && (one.text.includes(group.text) || one.example.includes(group.text)));
    return other && `This includes other groups whose text contains that of this one, such as: ${other.example}`;
  };
  return table(groups, (group) => JSON.stringify([group.receiver, group.message, group.text]), [
    ["Count", (group) => h("strong", { class: "bad" }, count(group.count)), "number"],
    ["Failure", (group) => [
      h("a", { class: "plain", href: address("work", optionsOf(group)) }, group.example),
      group.text !== group.example && h("span", { class: "quiet" }, " (numbers differ)"),
    ], "text"],
    ["Receiver", (group) => h("span", { class: "name" }, group.receiver)],
    ["Message", (group) => h("span", { class: "name" }, group.message)],
    ["Whole group", (group) =>
      actionButtons("", filterOf(optionsOf(group)), { subject: group.example, warning: warning(group) }), "number"],
  ], empty);
}
