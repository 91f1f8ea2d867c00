// The schedules that clients have set. Each of their runs is a batch.
import { isReceiver } from "./backlog.js";
import { timeText } from "./batch_start.js";
import { actionButton } from "./dialog.js";
import { h } from "./dom.js";
import { clock, command, count, duration, plural } from "./format.js";
import { ask, control, Failure, mayOperate, orFailure } from "./gateway.js";
import { Listing } from "./listing.js";
import { actorLink, address, banner, batchLink, buttons, card, facts, note, table, workBadge, workTone } from "./parts.js";
/** @import { RunStages, ScheduleCheck, ScheduleRun, ScheduleStatus } from "./protocol.js" */

const PREFIX = "system/schedule/";
const TIMEOUT_S = 30;
const ROWS_MAX = 10;
const RUNS_MAX = 20;
const SEARCH_ROWS_MAX = 200;
/** Of 200 schedules each, which an overview reads. */
const PAGES_MAX = 5;
const STATUS_PAUSE_MIN_MS = 1500;
/** So that colour is not the only sign. @type {Record<string, string>} */
const MARKS = { succeeded: "✓", working: "…", skipped: "–", cancelled: "–", stage_cancelled: "–", failed: "✗", refused: "✗", stage_failed: "✗" };

/** By the verb on its button. @type {Record<string, {message: string, fields?: object, past: string, effect: string}>} */
const ACTIONS = {
  Run: { message: "RunSchedule", past: "Started", effect: "It submits its batch now, and keeps its next time." },
  Pause: {
    message: "PauseSchedule", past: "Paused",
    effect: "It submits nothing until it is resumed, also after a restart. Its batches go on.",
  },
  Resume: {
    message: "PauseSchedule", fields: { resumes: true }, past: "Resumed",
    effect: "It runs again from its next time on. The runs during the pause are left out.",
  },
};

/** @typedef {ScheduleStatus & {trouble: string, why: string, check: ScheduleCheck}} Schedule */
/** @typedef {{rows: Schedule[], all: number, troubled: number, isPartial: boolean, unknown: string[]}} Found */

/** A run with a failed stage has not succeeded. @param {ScheduleStatus} status @param {ScheduleCheck} check @returns {Schedule} */
function withCheck(status, check) {
  const runs = status.runs.map((run) => {
    const worst = check.runs.find((one) => one.batch === run.batch)?.stages
      .find(({ state }) => ["failed", "stuck", "cancelled", "accepted"].includes(state));
    if (!worst || run.outcome !== "succeeded") return run;
    return { ...run, outcome: worst.state === "cancelled" ? "stage_cancelled" : "stage_failed", why: worst.why };
  });
  return { ...status, runs, trouble: check.trouble, why: check.why, check };
}

/** @param {Schedule} schedule */
const isTroubled = ({ trouble }) => trouble !== "";
/** @param {Schedule} schedule */
const stateOf = ({ is_paused: isPaused, trouble, runs }) => (isPaused ? "paused" : trouble || (runs[0]?.outcome ?? "waiting"));
/** @param {ScheduleStatus} schedule */
const nextMs = ({ next_time: next }) => (next ? Date.parse(next) : Number.MAX_SAFE_INTEGER);

/** @param {string} name */
export const scheduleLink = (name) => h("a", { class: "name", href: address("schedule", { name }) }, name);

/** Nothing, unless the id is that of a schedule's batch. @param {string} id */
export function scheduleOfBatch(id) {
  const name = id.match(/^schedule\/(.+)\/[^/]+$/s)?.[1];
  return name && scheduleLink(name);
}

/** @param {string} receiver a filter @param {boolean} readsAll however many there are @returns {Promise<Found>} */
async function loadSchedules(receiver, readsAll) {
  /** @type {Found} */
  const found = { rows: [], all: 0, troubled: 0, isPartial: false, unknown: [] };
  let [after, pages] = ["", 0];
  do {
    const page = await control("ListSchedules", { after, checked_runs: 1 }, TIMEOUT_S);
    const rows = page.schedules.map((one, at) => withCheck(one, page.checks[at])).filter(({ to }) => isReceiver(to, receiver));
    found.all += rows.length;
    found.troubled += rows.filter(isTroubled).length;
    found.rows = [...found.rows, ...rows]
      .sort((a, b) => Number(isTroubled(b)) - Number(isTroubled(a)) || nextMs(a) - nextMs(b)).slice(0, SEARCH_ROWS_MAX);
    found.unknown = [...found.unknown, ...page.unknown].slice(0, ROWS_MAX);
    after = page.next;
  } while (after && (readsAll ? location.hash.startsWith("#schedules") : ++pages < PAGES_MAX));
  return { ...found, isPartial: after !== "" };
}

export const clientScheduleListing = (receiver = "", readsAll = false) =>
  new Listing(() => loadSchedules(receiver, readsAll));

/** @param {ScheduleRun} run */
function runMark({ due, outcome, batch }) {
  const label = `${clock(Date.parse(due))}: ${outcome}`;
  const look = { class: `badge run ${workTone(outcome)}`, title: label, "aria-label": label };
  const mark = MARKS[outcome] ?? "?";
  // A refused run names a batch that was never made.
  const hasBatch = batch && outcome !== "refused";
  return hasBatch ? h("a", { ...look, href: address("batch", { id: batch }) }, mark) : h("span", { ...look, role: "img" }, mark);
}

/** @param {Schedule} schedule */
const causeOf = ({ why, runs: [last] }) => why || (last && last.outcome !== "succeeded" ? last.why : "");

/** @param {ScheduleStatus} schedule */
function scheduleButtons({ name, to, message, is_paused: isPaused }) {
  return ["Run", isPaused ? "Resume" : "Pause"].map((verb) => actionButton(verb === "Run" ? "Run now" : verb, name, async (dialog) => {
    const action = ACTIONS[verb];
    await dialog.confirm(verb, `the schedule ${name}`, [h("p", {}, action.effect)]);
    await askSchedule(name, action.message, { to, message, ...action.fields });
    dialog.say(`${action.past} the schedule ${name}`);
  }));
}

/**
 * Nothing, if there is nothing to show.
 * @param {Listing<Found>} listing @param {{onlyTroubled?: boolean, showsAll?: boolean}} options
 */
export function clientScheduleCard(listing, { onlyTroubled = false, showsAll = false } = {}) {
  const found = listing.value;
  const title = onlyTroubled && found?.troubled ? "Schedules whose last run went wrong" : "Schedules of clients";
  if (!found) return listing.reply && card(title, note(listing.absence("")));
  const total = onlyTroubled ? found.troubled : found.all;
  const rows = found.rows.slice(0, Math.min(total, showsAll ? SEARCH_ROWS_MAX : ROWS_MAX));
  const search = !showsAll && h("a", { href: address("schedules") }, "Search all schedules");
  return (total + found.unknown.length > 0 || found.isPartial) && card(title, [
    rows.length > 0 && table(rows, (row) => row.name, [
      ["Schedule", (row) => scheduleLink(row.name)],
      ["State", (row) => workBadge(stateOf(row))],
      ["Cause", (row) => h("span", { class: isTroubled(row) && "bad" }, causeOf(row)), "text"],
      ["Last runs", (row) => (row.runs.length > 0 ? h("span", {}, row.runs.toReversed().map(runMark)) : "none")],
      ["Next", (row) => row.next_time && `in ${duration(Math.max(nextMs(row) - Date.now(), 1000))}`, "number"],
      ["Cron", (row) => h("span", { class: "name" }, `${row.cron} ${row.zone}`)],
      ["Pool", (row) => actorLink(row.to)],
      ["Action", scheduleButtons, "actions"],
    ]),
    total > rows.length && note(`${rows.length} of ${count(total)}: those whose last run went wrong, then the next ones. `,
      !found.isPartial && search),
    found.isPartial && note("Only the first schedules were read, so others may have failed. ", search),
    found.unknown.length > 0 && note(`Not shown: ${found.unknown.join("; ")}.`),
  ]);
}

/** @param {string} name @param {string} message */
const askSchedule = (name, message, fields = {}) =>
  ask(PREFIX + name, message, JSON.stringify(fields), TIMEOUT_S).then(JSON.parse);

/**
 * The store tells any key the last five runs. Only the schedule itself tells all.
 * @param {string} name @returns {Promise<Schedule | null>}
 */
async function loadSchedule(name) {
  const { schedules, checks } = await control("ListSchedules", { prefix: name, limit: 1, checked_runs: RUNS_MAX }, TIMEOUT_S);
  const stored = schedules.find((one) => one.name === name);
  if (!stored) return null;
  const live = mayOperate() ? await orFailure(askSchedule(name, "ShowSchedule")) : stored;
  return withCheck(live instanceof Failure ? stored : live, checks[0]);
}

/** @param {RunStages} run */
function stagesCard({ batch, stages, count: all, is_partial: isPartial }) {
  return card(`Stages of ${batch}`, [
    table(stages, (stage) => stage.id, [
      ["Stage", ({ id, is_expired: isExpired }) => (isExpired
        ? `${id.slice(batch.length + 1)} (expired)`
        : h("a", { class: "name", href: address("batch", { id }) }, id.slice(batch.length + 1)))],
      ["State", (stage) => workBadge(stage.state)],
      ["Cause", (stage) => stage.why, "text"],
      ["Pool", (stage) => actorLink(stage.to)],
      ["Replied", (stage) => `${count(stage.replied)} of ${count(stage.size)}`, "number"],
      ["Failed", (stage) => count(stage.failed), "number"],
    ], "The store has not told them in time."),
    all > stages.length && note(`${stages.length} of ${isPartial ? "at least " : ""}${count(all)}, the failed ones first.`),
  ]);
}

/** @param {Schedule} schedule */
function nowCard(schedule) {
  const { cron, zone, next_time: next, to, message, size, options, skipped } = schedule;
  return card("Now", h("div", { class: "padded stack" },
    h("p", { class: "buttons" }, workBadge(stateOf(schedule)), next && `Next run at ${timeText(next)}`),
    causeOf(schedule) && banner(isTroubled(schedule) ? "bad" : "warn", causeOf(schedule)),
    facts([
      ["Cron", h("span", { class: "name" }, `${cron} ${zone}`)],
      ["Pool", actorLink(to)],
      ["Message", h("span", { class: "name" }, message)],
      ["Each run", plural(size, "job")],
      ["While the last run goes on", options.overlaps ? "the next one begins" : "the next one is skipped"],
      ["Skipped in a row", skipped > 0 && count(skipped)],
    ])),
  buttons(scheduleButtons(schedule)));
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function scheduleScreen({ name = "" }) {
  const listing = new Listing(() => loadSchedule(name), STATUS_PAUSE_MIN_MS);
  return {
    title: `Schedule ${name}`,
    command: command("schedule", "show", name),
    async load() {
      await listing.refresh();
      const schedule = listing.reply;
      if (schedule instanceof Failure) throw schedule;
      if (schedule === undefined) return [note("Looking for it …")];
      if (!schedule) return [banner("quiet", "There is no such schedule. It may have been removed.")];
      const stages = schedule.check.runs.filter((run, at) => at === 0 || run.failed > 0).map(stagesCard);
      return [nowCard(schedule), ...stages.slice(0, 1), card("Last runs", table(schedule.runs, (run) => `${run.due} ${run.batch}`, [
        ["Due", (run) => clock(Date.parse(run.due)) + (run.is_run_by_operator ? ", by an operator" : "")],
        ["Outcome", (run) => workBadge(run.outcome)],
        ["Cause", (run) => run.why, "text"],
        ["Batch", (run) => run.batch && run.outcome !== "refused" && batchLink(run.batch)],
        ["Ended", (run) => run.ended && clock(Date.parse(run.ended)), "number"],
      ], "It has not run yet.")), ...stages.slice(1)];
    },
  };
}
