// The screen of the jobs, deliveries and reminders that fit a filter, such as those of one pool.
import { gapsOf, loadBacklogs, QUIET_MS } from "./backlog.js";
import { atLeast, backlogCard, backlogTable, countNotes, incomplete, laterText } from "./backlog_parts.js";
import { clientScheduleCard, clientScheduleListing } from "./client_schedules.js";
import { h } from "./dom.js";
import { failedJobsButton } from "./failed_jobs.js";
import { clock, count } from "./format.js";
import { Failure } from "./gateway.js";
import { jobScreen } from "./job.js";
import { list as askList, Listing, SLEEPING_MAX } from "./listing.js";
import { address, batchLink, buttons, card, note, workTabs } from "./parts.js";
import { actionButtons, selectionButtons } from "./work_actions.js";
import { batchCard, loadBatches } from "./work_batches.js";
import { canRetry, endedFailureTable, endedGaps, endedListing, endedTable } from "./work_ended.js";
import { commandOf, ENDS, filterForm, filterOf } from "./work_filter.js";
import { OverviewScreen } from "./work_overview.js";
import { ruleBanners } from "./work_pools.js";
import { scheduleCard, scheduleListing } from "./work_schedules.js";
import { failureTable, runningTable, workTable } from "./work_tables.js";
/** @import { Backlog } from "./backlog.js" */
/** @import { Child } from "./dom.js" */
/** @import { Replies, WorkFilter } from "./protocol.js" */

const RUNNING_ROWS_MAX = 10;
const ENDED_ROWS_MAX = 10;
const ROWS_MAX = 50;
const BATCHES_PAUSE_MIN_MS = 500;

/** @typedef {Replies["ListWork"]} List */

/** @param {Record<string, string>} options @param {string} after @param {string} next */
const pageLinks = (options, after, next) => (next || after) && h("nav", { class: "padded", "aria-label": "Pages" },
  after && h("a", { href: address("work", options) }, "First page"),
  next && h("a", { href: address("work", { ...options, after: next }) }, "Next page"));

/** One receiver has its chart, and those of a prefix a table. @param {Backlog[]} backlogs @param {List | undefined} list */
function receivers(backlogs, list) {
  if (backlogs.length !== 1) return backlogs.length > 0 && card("Receivers", backlogTable(backlogs));
  return backlogCard(backlogs[0], list?.failures.filter((group) => group.receiver === backlogs[0].load.receiver));
}

/** @param {Replies["RunningJobs"] | Failure} reply @param {string} receiver a filter */
export function runningCard(reply, receiver) {
  if (reply instanceof Failure) return card("Running jobs", note(`Unknown: ${reply.message}`));
  const isQuiet = (/** @type {{quiet_ms: number}} */ job) => Number(job.quiet_ms >= QUIET_MS);
  const jobs = reply.jobs.toSorted((a, b) => isQuiet(b) - isQuiet(a)).slice(0, RUNNING_ROWS_MAX);
  const all = h("a", { href: address("work", { receiver, state: "running" }) }, "Show all");
  return card("Running jobs", [
    runningTable(jobs, reply.unanswered.length > 0 ? "Unknown: not all nodes have answered." : "No job runs."),
    reply.total > jobs.length && note(`${jobs.length} of ${count(reply.total)}: those without progress, then the longest. `, all),
  ], jobs.length > 0 && buttons(selectionButtons()));
}

/**
 * An action takes one kind of work. So this is the filter with the kind that it lists, or nothing if it lists several.
 * @param {List} list @param {WorkFilter} filter
 */
function withKind({ receivers: rows }, filter) {
  const own = rows.filter((row) => row.receiver === filter.receiver);
  const [kind, ...others] = new Set((own.length > 0 ? own : rows).map((row) => row.kind));
  return kind && others.length === 0 ? { kind, ...filter } : undefined;
}

/** @param {List} list @param {Record<string, string>} options @param {Child} time */
function failureCard(list, options, time) {
  const empty = gapsOf(list).length > 0 ? "Unknown: the list is incomplete." : "Nothing that waits or runs has failed.";
  return card("Failures", failureTable(list.failures, empty, options, (group) => withKind(list, filterOf(group))), time);
}

/** @param {List} list @param {Record<string, string>} options @param {string} after */
function listCard(list, options, after) {
  const filter = filterOf(options);
  const isPartial = gapsOf(list).length > 0;
  const all = withKind(list, filter);
  const isLowerBound = isPartial || (list.is_partial && !list.has_true_totals);
  const later = laterText(list.receivers, isLowerBound);
  const noRows = later ? `Only jobs that begin later: ${later}. Their batches say when.` : "No job, delivery or reminder fits.";
  const none = list.next || after ? "This page is empty." : noRows;
  return card("List", [
    workTable(list.rows, isPartial ? "Unknown: the list is incomplete." : none),
    list.is_partial && note(`Of the senders that sleep, only the ${count(SLEEPING_MAX)} that are due first were read. `,
      h("a", { href: address("work", { ...options, read: "all" }) }, "Read all")),
    pageLinks(options, after, list.next),
  ], list.rows.length > 0 && buttons(
    list.total > 0 && h("span", { class: "quiet" }, `${count(list.rows.length)} of ${atLeast(list.total, isLowerBound)}`,
      later && ` (${later})`),
    selectionButtons(),
    Object.keys(filter).length > 0 && list.total > 0 &&
      (all ? actionButtons("all that fit", all) : h("span", { class: "action quiet" }, "To change all that fit, choose a kind."))));
}

/**
 * The ended jobs that fit. Without a state: those that have failed, or have had such a failure.
 * @param {Record<string, string>} options @param {string} after
 */
function endedJobs(options, after) {
  const isPaged = ENDS.includes(options.state);
  const state = options.state || (options.failure || options.node ? "troubled" : "failed");
  const page = { after, limit: isPaged ? ROWS_MAX : ENDED_ROWS_MAX, with_totals: !after };
  const listing = endedListing(filterOf({ ...options, state }), page);
  const title = { failed: "Failed jobs", ended: "Ended jobs" }[state] ?? "Ended jobs that have had failures";
  const cards = () => {
    const reply = listing.value;
    if (!reply) return [card(title, note(listing.absence("Reading the store …")))];
    const hasNews = reply.jobs.length + reply.unknown.length > 0 || reply.next !== "";
    const all = h("a", { href: address("work", { ...options, state }) }, "Show all");
    return [
      reply.failures.length > 0 && card("Failures of ended jobs", endedFailureTable(reply.failures, { ...options, state: "" })),
      (hasNews || isPaged) && card(title, [
        endedTable(reply.jobs, hasNews || after ? "This page is empty." : "No ended job fits."), endedGaps(reply),
        isPaged ? pageLinks(options, after, reply.next) : reply.next && note(all),
      ], reply.jobs.some(canRetry) && buttons(selectionButtons(["r"]), state === "failed" && failedJobsButton("Retry all that fit", reply.filter))),
    ];
  };
  return { listing, cards };
}

/** @param {Record<string, string>} options */
const filterParts = (options) => [filterForm(options), options.batch && h("p", {}, "Of the batch ", batchLink(options.batch))];

/** @param {Record<string, string>} options @param {string} after @returns {import("./parts.js").Screen} */
function endedScreen(options, after) {
  const { listing, cards } = endedJobs(options, after);
  return {
    title: "Work",
    command: commandOf(options),
    async load() {
      await listing.refresh();
      if (listing.reply instanceof Failure && [0, 401].includes(listing.reply.status)) throw listing.reply;
      return [workTabs("Jobs and batches"), ...filterParts(options), ...cards()];
    },
  };
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function workScreen({ id = "", after = "", ...options }) {
  if (id) return jobScreen({ id });
  if (!after && Object.keys(options).length === 0) return new OverviewScreen();
  if (ENDS.includes(options.state)) return endedScreen(options, after);
  const filter = filterOf(options);
  const { receiver = "", ...narrower } = filter;
  // The counters know only the receiver, so they would contradict a narrower list.
  const isOverview = Object.keys(narrower).length === 0 && !after;
  const isBounded = Object.keys(narrower).every((name) => name === "newer_ms") && options.read !== "all";
  const request = { filter, after, limit: ROWS_MAX, with_totals: !after, sleeping_max: isBounded ? SLEEPING_MAX : 0 };
  const listing = new Listing(() => askList("ListWork", request));
  const batches = new Listing(() => loadBatches(receiver), BATCHES_PAUSE_MIN_MS);
  const schedules = scheduleListing(receiver);
  const clientSchedules = clientScheduleListing(receiver);
  const ended = !(after || options.state || options.older) && (filter.kind ?? "job") === "job" && endedJobs(options, "");
  return {
    title: "Work",
    command: commandOf(options),
    async load() {
      const [now] = await Promise.all([
        isOverview && loadBacklogs(receiver), listing.refresh(), isOverview && batches.refresh(),
        isOverview && schedules.refresh(), isOverview && clientSchedules.refresh(), ended && ended.listing.refresh(),
      ]);
      const { reply, repliedAt, value: list } = listing;
      if (reply instanceof Failure && (reply.status === 401 || reply.status === 0) && !now) throw reply;
      const pending = listing.absence("Asking the senders …");
      const time = h("span", { class: "quiet" }, `as of ${clock(repliedAt)}`);
      const pool = now && receiver && receivers(now.backlogs, list);
      const [endedFailures, endedList] = ended ? ended.cards() : [];
      // Beside the failures of ended jobs, "nothing has failed" would only mislead.
      const showsFailures = !after && !(endedFailures && list && list.failures.length + gapsOf(list).length === 0);
      return [
        workTabs(pool ? "Pools" : "Jobs and batches"),
        incomplete([...new Set([...(now ? now.unknown : []), ...(list ? gapsOf(list) : [])])]),
        pool,
        now && countNotes(now.loads),
        ...filterParts(options),
        ...ruleBanners(pool ? [] : list?.rules ?? []),
        showsFailures && (list ? failureCard(list, options, time) : card("Failures", note(pending))),
        endedFailures,
        batches.reply && batchCard(batches.reply, now ? now.backlogs.map((one) => one.load) : []),
        clientScheduleCard(clientSchedules),
        scheduleCard(schedules),
        endedList,
        now && runningCard(now.running, receiver),
        list ? listCard(list, options, after) : card("List", note(pending)),
      ];
    },
  };
}
