// The backlog of each receiver, what holds it up, and its history since the page was opened.
import { control, Failure, orFailure } from "./gateway.js";
import { pauseText } from "./work_pools.js";
/** @import { ReceiverLoad } from "./protocol.js" */

/** A job that reports no progress for so long may hang. */
export const QUIET_MS = 60_000;
const RUNNING_JOBS_MAX = 500;
const HISTORY_MS = 600_000;
const STEP_MS = 5000;
const GAP_MS = 15_000;
const RATE_MS = 30_000;
/** The worst first. */
const STATES = ["stalled", "stuck", "failed", "quarantine", "failing", "no progress", "backlog", "paused", "unknown", "working", "idle"];

/**
 * @typedef {Record<"unixMs" | "waiting" | "running" | "failing" | "ended", number>} Sample
 *   `ended` is a counter. All figures are -1 while they are unknown.
 * @typedef {ReceiverLoad["causes"][number]} Cause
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
const gapAt = (unixMs) => ({ unixMs, waiting: -1, running: -1, failing: -1, ended: -1 });

/** Keeps a sample of each 5 s, and the latest. @param {ReceiverLoad} load @param {boolean} isPartial */
function record({ receiver, waiting, running, failing, outcomes }, isPartial) {
  const unixMs = Date.now();
  const history = (histories.get(receiver) ?? []).filter((one) => unixMs - one.unixMs < HISTORY_MS);
  const [before, last] = [history.at(-2), history.at(-1)];
  if (before && last && last.unixMs - before.unixMs < STEP_MS) history.pop();
  if (last && unixMs - last.unixMs > GAP_MS) history.push(gapAt(last.unixMs + 1));
  const ended = outcomes.reduce((sum, outcome) => sum + outcome.count, 0);
  // A partial figure would draw a silent node as work that was done.
  history.push(isPartial ? gapAt(unixMs) : { unixMs, waiting, running, failing, ended });
  histories.set(receiver, history);
  return history;
}

/** Of the last 30 s; -1 if unknown. @param {Sample[]} history */
function endedPerSecond(history) {
  const last = history[history.length - 1];
  // A counter falls when a node leaves. Only what follows the last fall or gap can be compared.
  const start = history.findLastIndex((one, place) => one.ended < 0 ||
    one.ended > history[place + 1]?.ended || last.unixMs - one.unixMs > RATE_MS);
  const first = history[start + 1];
  if (!first || last.unixMs - first.unixMs < 1000) return -1;
  return (last.ended - first.ended) * 1000 / (last.unixMs - first.unixMs);
}

/** @param {{state: string}} a @param {{state: string}} b */
export const worseFirst = (a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state);

/**
 * Adds the figures to the receiver's history. The node has judged them.
 * @param {ReceiverLoad} load @param {boolean} isPartial @returns {Backlog}
 */
export function backlogOf(load, isPartial) {
  const since = load.rule?.paused_since;
  // The counters know only the pauses of batches, but the rows of a paused pool say "paused" too.
  if (since) load = { ...load, paused: load.paused + load.waiting + load.failing, waiting: 0, failing: 0 };
  const history = record(load, isPartial);
  // Only the browser knows the zone of its user.
  const causes = (load.causes ?? []).map((cause) => (cause.state === "paused" && since ? { ...cause, text: pauseText(since) } : cause));
  const state = load.health && (causes.length > 0 || !isPartial) ? load.health : "unknown";
  return { load, isPartial, history, endedPerSecond: endedPerSecond(history), causes, state };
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
    control("WorkLoad", { with_health: true }), orFailure(control("RunningJobs", { receiver, limit: RUNNING_JOBS_MAX })),
  ]);
  const unanswered = [...loads.unanswered, ...(running instanceof Failure ? [] : running.unanswered)];
  const unknown = gapsOf({ unanswered, unknown: loads.partial.filter(({ code }) => code !== "node").map(({ text }) => text) });
  const backlogs = loads.receivers.filter((load) => isReceiver(load.receiver, receiver))
    .map((load) => backlogOf(load, unknown.length > 0));
  // By the number of digits, so that receivers of a similar size do not keep changing places.
  const size = (/** @type {Backlog} */ { load }) => String(load.waiting + load.failing).length;
  backlogs.sort((a, b) => worseFirst(a, b) || size(b) - size(a));
  return { backlogs, running, unknown, loads };
}
