// Jobs that have ended: their failures by text and by node, and their list.
import { h } from "./dom.js";
import { clock, count, plural } from "./format.js";
import { list, Listing } from "./listing.js";
import { address, card, firstOf, jobLink, note, table, trouble, workBadge } from "./parts.js";
import { selectBox } from "./work_actions.js";
/** @import { Child } from "./dom.js" */
/** @import { JobFailures, JobStatus, NodeFailures, Replies, WorkFilter } from "./protocol.js" */

const NODES_MAX = 3;
const EMPTY_PAGES_MAX = 10;
const LATELY_MS = 86_400_000;
const LATELY_GROUPS_MAX = 5;
const LATELY_PAUSE_MS = 10_000;

/** Empty for a job of `deliver`. @param {string} id of a job */
export const batchOfJob = (id) => /^(.+)\/\d+$/s.exec(id)?.[1] ?? "";

/**
 * A search that has used its time gives an empty page with a `next`. A list goes on from there, unless its `limit` is 1:
 * then only the totals are wanted.
 * The reply comes with the filter that was sent, in which ages have become times of the end.
 * @param {WorkFilter} wanted
 * @param {{after?: string, limit: number, with_totals?: boolean}} page @param {number} [pauseMinMs]
 */
export const endedListing = ({ newer_ms: newer, older_ms: older, ...rest }, page, pauseMinMs) => new Listing(async () => {
  const ago = (/** @type {number} */ ms) => new Date(Date.now() - ms).toISOString();
  const filter = { ...rest, ...(newer && { since: ago(newer) }), ...(older && { until: ago(older) }) };
  const request = { ...page, filter };
  const reply = await list("ListEndedJobs", request);
  for (let pages = 1; page.limit > 1 && reply.jobs.length === 0 && reply.next && pages < EMPTY_PAGES_MAX; ++pages) {
    const { jobs, next, unknown, omitted } = await list("ListEndedJobs", { ...request, after: reply.next, with_totals: false });
    Object.assign(reply, {
      jobs, next, unknown: [...new Set([...reply.unknown, ...unknown])], omitted: [...new Set([...reply.omitted, ...omitted])],
    });
  }
  return { ...reply, filter };
}, pauseMinMs);

/** What a reply lacks. @param {Replies["ListEndedJobs"]} reply */
export const endedGaps = ({ unknown, omitted }) =>
  unknown.length + omitted.length > 0 && note(`Incomplete: ${[...unknown, ...omitted].join("; ")}.`);

/** @param {string} node @param {Record<string, string>} options of the screen Work */
const nodeLink = (node, options) => (node ? h("a", { href: address("work", { ...options, node }) }, node) : "other");

/** Where attempts have failed. @param {NodeFailures[]} nodes @param {Record<string, string>} options */
export function nodeList(nodes, options) {
  const [first] = nodes;
  if (nodes.length === 1 && first.node) {
    return [first.count > 1 ? h("strong", {}, "only ", nodeLink(first.node, options)) : nodeLink(first.node, options)];
  }
  return firstOf(nodes, (one) => [nodeLink(one.node, options), ` × ${count(one.count)}`], NODES_MAX);
}

/** The text of a group, unless it reaches beyond that of the filter. @param {string} text @param {Record<string, string>} options */
export const narrower = (text, { failure = "" }) => (text.includes(failure) ? text : failure);

/** @param {JobFailures[]} groups @param {Record<string, string>} options of the screen Work, which a group narrows */
export function endedFailureTable(groups, options) {
  /** No failure has the dots behind a text that is cut, or the name of the rest. @param {JobFailures} group */
  const optionsOf = ({ to, message, text }) =>
    ({ ...options, receiver: options.batch ? "" : to, message, failure: narrower(text.replace(/\.\.\.$|^other failures$/, ""), options) });
  return table(groups, (group) => JSON.stringify([group.to, group.message, group.text]), [
    ["Attempts", (group) => group.attempts > 0 && h("strong", { class: "bad" }, count(group.attempts)), "number"],
    ["On", (group) => nodeList(group.nodes, optionsOf(group))],
    ["Failure", (group) => (group.attempts === 0 && !group.job ? "Further jobs, whose failures were not read" : [
      h("a", { class: "plain", href: address("work", optionsOf(group)) }, group.example),
      group.text !== group.example && h("span", { class: "quiet" }, " (texts differ)"),
    ]), "text"],
    ["Failed jobs", (group) => trouble(group.jobs), "number"],
    ["Example", (group) => jobLink(group.job)],
    ["Pool", (group) => h("span", { class: "name" }, group.to)],
    ["Last", (group) => Date.parse(group.last) > 0 && clock(Date.parse(group.last)), "number"],
  ], "No attempt of an ended job has failed.");
}

/** @param {{nodes: NodeFailures[]}[]} groups @param {Record<string, string>} options of the screen Work */
export function nodeTable(groups, options) {
  const rows = [...Map.groupBy(groups.flatMap((group) => group.nodes), (one) => one.node)]
    .map(([node, same]) => ({ node, count: same.reduce((sum, one) => sum + one.count, 0) }))
    .sort((a, b) => b.count - a.count);
  const all = rows.reduce((sum, row) => sum + row.count, 0);
  return table(rows, (row) => row.node, [
    ["Node", (row) => nodeLink(row.node, options)],
    ["Failed attempts", (row) => h("strong", { class: "bad" }, count(row.count)), "number"],
    ["Share", (row) => [
      h("progress", { class: "warn", value: String(row.count / all), "aria-hidden": "true" }),
      ` ${count(100 * row.count / all)}%`,
    ], "text"],
  ], "The nodes are not known.");
}

/** Each different failure once, with its nodes. @param {JobStatus} job @returns {Child[]} */
function failuresOf({ attempts, why }) {
  const failed = attempts.filter((one) => one.why && one.outcome !== "succeeded");
  if (failed.length === 0) return [why];
  return [...Map.groupBy(failed, (one) => one.why)].map(([text, same]) => {
    const nodes = [...new Set(same.map((one) => one.node))].filter(Boolean).join(", ");
    return h("div", {}, nodes && h("strong", {}, `${nodes}: `), text,
      same.length > 1 && h("span", { class: "quiet" }, ` (${plural(same.length, "time")})`));
  });
}

/** Only a batch keeps what a retry needs. @param {JobStatus} job */
export const canRetry = ({ id, state }) => ["failed", "cancelled"].includes(state) && batchOfJob(id) !== "";

/** @param {JobStatus[]} jobs @param {string} empty */
export function endedTable(jobs, empty) {
  return table(jobs, (job) => job.id, [
    ["Select", (job) => canRetry(job) && selectBox(job.id, job.id), "select"],
    ["Job", (job) => jobLink(job.id)],
    ["State", (job) => workBadge(job.state)],
    ["Failures", failuresOf, "text"],
    ["Pool", (job) => h("span", { class: "name" }, job.to)],
    ["Attempts", (job) => count(job.attempt), "number"],
    ["Last on", (job) => job.node],
    ["Ended", (job) => job.ended && clock(Date.parse(job.ended)), "number"],
  ], empty);
}

export const latelyListing = () =>
  endedListing({ state: "failed", newer_ms: LATELY_MS }, { limit: 1, with_totals: true }, LATELY_PAUSE_MS);

/** Nothing while no job has failed. @param {ReturnType<typeof latelyListing>} listing */
export function latelyCard(listing) {
  const title = "Failures of jobs in the last 24 hours";
  const reply = listing.value;
  if (!reply) return listing.reply && card(title, note(listing.absence("")));
  const left = reply.failures.length - LATELY_GROUPS_MAX;
  return reply.failures.length + reply.unknown.length > 0 && card(title, [
    reply.failures.length > 0 && endedFailureTable(reply.failures.slice(0, LATELY_GROUPS_MAX), {}),
    left > 0 && note(`${plural(left, "more group")}.`),
    endedGaps(reply),
  ], h("a", { href: address("work", { state: "failed" }) }, "Show the failed jobs"));
}
