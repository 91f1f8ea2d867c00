// The backlog of each receiver, what holds it up, and its history since the page was opened.
import { count, duration, plural } from "./format.js";
import { control, Failure, orFailure } from "./gateway.js";
import { pauseText } from "./work_pools.js";
/** @import { ReceiverLoad, RunningJob } from "./protocol.js" */

/** A job that reports no progress for so long may hang. */
export const QUIET_MS = 60_000;
/** Younger work has not had the time to begin. */
const STALLED_MS = 10_000;
const OLD_BACKLOG_MS = 300_000;
const RUNNING_JOBS_MAX = 500;
const HISTORY_MS = 600_000;
const STEP_MS = 5000;
const GAP_MS = 15_000;
const RATE_MS = 30_000;
/** The worst first. */
const STATES = ["stalled", "stuck", "failed", "quarantine", "failing", "no progress", "backlog", "paused", "unknown", "working", "idle"];

/**
 * @typedef {Record<"unixMs" | "waiting" | "running" | "failing" | "ended" | "failed", number>} Sample
 *   `ended` and `failed` are counters. All figures are -1 while they are unknown.
 * @typedef {{state: string, text: string, filter: Record<string, string>, job?: RunningJob}} Cause
 *   `filter` has the options of the screen Work that show the work in question. `job` is an example.
 * @typedef {object} Backlog
 * @property {ReceiverLoad} load
 * @property {boolean} isPartial the figures are lower bounds
 * @property {Sample[]} history
 * @property {number} endedPerSecond -1 if unknown
 * @property {Cause[]} causes the worst first
 * @property {string} state
 */

/** @type {Map<string, Sample[]>} */
const histories = new Map();

/** @param {number} unixMs @returns {Sample} */
const gapAt = (unixMs) => ({ unixMs, waiting: -1, running: -1, failing: -1, ended: -1, failed: -1 });

/** Keeps a sample of each 5 s, and the latest. @param {ReceiverLoad} load @param {boolean} isPartial */
function record({ receiver, waiting, running, failing, outcomes, failed_attempts: failed }, isPartial) {
  const unixMs = Date.now();
  const history = (histories.get(receiver) ?? []).filter((one) => unixMs - one.unixMs < HISTORY_MS);
  const [before, last] = [history.at(-2), history.at(-1)];
  if (before && last && last.unixMs - before.unixMs < STEP_MS) history.pop();
  if (last && unixMs - last.unixMs > GAP_MS) history.push(gapAt(last.unixMs + 1));
  const ended = outcomes.reduce((sum, outcome) => sum + outcome.count, 0);
  // A partial figure would draw a silent node as work that was done.
  history.push(isPartial ? gapAt(unixMs) : { unixMs, waiting, running, failing, ended, failed });
  histories.set(receiver, history);
  return history;
}

/** Of the last 30 s; -1 if unknown. @param {Sample[]} history @param {"ended" | "failed"} counter */
function perSecond(history, counter) {
  const last = history[history.length - 1];
  // A counter falls when a node leaves. Only what follows the last fall or gap can be compared.
  const start = history.findLastIndex((one, place) => one[counter] < 0 ||
    one[counter] > history[place + 1]?.[counter] || last.unixMs - one.unixMs > RATE_MS);
  const first = history[start + 1];
  if (!first || last.unixMs - first.unixMs < 1000) return -1;
  return (last[counter] - first[counter]) * 1000 / (last.unixMs - first.unixMs);
}

/**
 * @param {ReceiverLoad} load @param {RunningJob[]} jobs @param {number} endedPerSecond
 * @returns {Cause | false}
 */
function quietJobs(load, jobs, endedPerSecond) {
  // Many long jobs report nothing, and end well.
  const quiet = jobs.filter((job) => job.quiet_ms >= Math.max(QUIET_MS, 2 * load.typical_ms));
  const all = Math.max(load.running, jobs.length);
  const time = duration(Math.min(...quiet.map((job) => job.quiet_ms)));
  const share = `${jobs.length < all ? "At least " : ""}${count(quiet.length)} of ${count(all)}`;
  const holdUpOthers = load.waiting > 0 && 2 * quiet.length >= jobs.length && endedPerSecond <= 0;
  return quiet.length > 0 && {
    state: holdUpOthers ? "stalled" : "no progress",
    text: `${share} running jobs gave no output or progress for ${time}`,
    filter: { state: "quiet" },
    job: quiet[0],
  };
}

/**
 * Such a handler may have outlived its job, so no filter finds it.
 * @param {RunningJob[]} jobs @returns {Cause | false}
 */
function unstoppedJobs(jobs) {
  const left = jobs.filter((job) => job.is_stopping && job.quiet_ms >= STALLED_MS).length;
  return left > 0 && { state: "no progress", text: `${plural(left, "job")} did not stop when asked`, filter: {} };
}

/** @param {ReceiverLoad} load @param {number} endedPerSecond @returns {Cause | false} */
function standstill({ is_pool: isPool, waiting, running, workers, oldest_ms: oldest }, endedPerSecond) {
  if (waiting === 0 || running > 0 || endedPerSecond > 0) return false;
  return oldest >= (isPool ? STALLED_MS : QUIET_MS) && {
    state: "stalled",
    text: isPool
      ? `No job runs, with ${count(waiting)} waiting${workers === 0 ? " and no worker" : ""}`
      : `A delivery has waited for ${duration(oldest)}`,
    filter: { state: "waiting" },
  };
}

/** @param {ReceiverLoad} load @returns {Cause | false} */
function oldBacklog({ is_pool: isPool, waiting, oldest_waiting_ms: oldest, busy_workers: busy, workers }) {
  return isPool && waiting > 0 && oldest >= OLD_BACKLOG_MS && {
    state: "backlog",
    text: `${count(waiting)} waiting, the oldest for ${duration(oldest)}, with ${count(busy)} of ${plural(workers, "worker")} busy`,
    filter: {},
  };
}

/** Those that stay until somebody acts. @param {ReceiverLoad} load @returns {(Cause | false)[]} */
const lastingFaults = ({ failed, behind_failure: held, quarantined }) => [
  failed > 0 && { state: "failed", text: `${plural(failed, "job")} failed for good`, filter: { state: "failed" } },
  held > 0 && { state: "stuck", text: `${plural(held, "job")} blocked behind a failure`, filter: {} },
  quarantined.length > 0 && { state: "quarantine", text: `Jobs fail on ${quarantined.join(", ")}, so only probes run there`, filter: { state: "troubled" } },
];

/** @param {ReceiverLoad} load @param {number} failedPerSecond @returns {Cause | false} */
function failures({ is_pool: isPool, failing }, failedPerSecond) {
  const text = failing > 0
    ? `${plural(failing, isPool ? "job" : "delivery")} failed and will be tried again`
    : `${count(failedPerSecond * 60)} attempts a minute fail`;
  return (failing > 0 || failedPerSecond > 0) && { state: "failing", text, filter: { state: "failing" } };
}

/** @param {ReceiverLoad} load @returns {Cause | false} */
function pauses({ rule, paused }) {
  if (rule?.paused_since) return { state: "paused", text: pauseText(rule.paused_since), filter: {} };
  return paused > 0 && { state: "paused", text: `${plural(paused, "job")} of paused batches`, filter: {} };
}

/** @param {{state: string}} a @param {{state: string}} b */
export const worseFirst = (a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state);

/**
 * Adds the figures to the receiver's history, and judges them.
 * @param {ReceiverLoad} load @param {RunningJob[] | undefined} jobs of this receiver, if known
 * @param {boolean} isPartial @returns {Backlog}
 */
export function backlogOf(load, jobs, isPartial) {
  const history = record(load, isPartial);
  const endedPerSecond = perSecond(history, "ended");
  const causes = [
    quietJobs(load, jobs?.filter((job) => !job.is_stopping) ?? [], endedPerSecond),
    unstoppedJobs(jobs ?? []),
    !load.rule?.paused_since && ((!isPartial && standstill(load, endedPerSecond)) || oldBacklog(load)),
    ...lastingFaults(load),
    pauses(load),
    failures(load, perSecond(history, "failed")),
  ].filter((cause) => cause !== false).sort(worseFirst);
  const isKnown = !isPartial && (jobs !== undefined || load.running === 0);
  const calm = load.waiting + load.running > 0 || endedPerSecond > 0 ? "working" : "idle";
  // A paused batch does not stop the other jobs of its pool.
  const worst = causes.find((cause) => cause.state !== "paused" || calm === "idle");
  const state = load.rule?.paused_since ? "paused" : worst?.state ?? (isKnown ? calm : "unknown");
  return { load, isPartial, history, endedPerSecond, causes, state };
}

/** Whether a name fits a filter: a whole name, or a prefix and `*`. @param {string} name @param {string} wanted */
export function isReceiver(name, wanted) {
  return wanted.endsWith("*") ? name.startsWith(wanted.slice(0, -1)) : !wanted || name === wanted;
}

/** What a reply lacks, as sentences. @param {{unanswered?: string[], unknown?: string[]}} reply */
export function gapsOf({ unanswered = [], unknown = [] }) {
  const silent = unanswered.length > 0 ? [`No figures from ${[...new Set(unanswered)].join(", ")}`] : [];
  // Another first word may be a name, whose case matters.
  return [...silent, ...unknown].map((text) => `${text.replace(/^the /, "The ")}.`);
}

/**
 * Asks only for counters and running jobs, so its cost does not grow with the backlog.
 * `unknown` has sentences on what is missing.
 * @param {string} receiver a filter
 */
export async function loadBacklogs(receiver = "") {
  const [loads, running] = await Promise.all([
    control("WorkLoad"), orFailure(control("RunningJobs", { receiver, limit: RUNNING_JOBS_MAX })),
  ]);
  const unanswered = [...loads.unanswered, ...(running instanceof Failure ? [] : running.unanswered)];
  const unknown = gapsOf({ unanswered, unknown: loads.partial.filter(({ code }) => code !== "node").map(({ text }) => text) });
  const jobs = running instanceof Failure ? undefined : Map.groupBy(running.jobs, (job) => job.receiver);
  const backlogs = loads.receivers.filter((load) => isReceiver(load.receiver, receiver))
    .map((load) => backlogOf(load, jobs && (jobs.get(load.receiver) ?? []), unknown.length > 0));
  // By the number of digits, so that receivers of a similar size do not keep changing places.
  const size = (/** @type {Backlog} */ { load }) => String(load.waiting + load.failing).length;
  backlogs.sort((a, b) => worseFirst(a, b) || size(b) - size(a));
  return { backlogs, running, unknown, loads };
}
