// The screen of jobs, deliveries and reminders.
import { gapsOf, loadBacklogs, QUIET_MS } from "./backlog.js";
import { atLeast, backlogCard, backlogTable, incomplete } from "./backlog_parts.js";
import { h } from "./dom.js";
import { clock, command, count, duration, indented } from "./format.js";
import { control, Failure, orFailure } from "./gateway.js";
import { address, banner, card, note } from "./parts.js";
import { actionButtons, changeCount, selectionButtons } from "./work_actions.js";
import { batchCard, loadBatches } from "./work_batches.js";
import { commandOf, filterForm, filterOf } from "./work_filter.js";
import { failureTable, runningTable, workTable } from "./work_tables.js";
/** @import { Backlog } from "./backlog.js" */
/** @import { Child } from "./dom.js" */
/** @import { Replies } from "./protocol.js" */

const CHARTS_MAX = 12;
const RUNNING_ROWS_MAX = 10;
const ROWS_MAX = 50;
const LIST_TIMEOUT_S = 30;
const STORE_WAIT_MS = 20_000;
const LIST_AWAITED_MS = 500;
const LIST_PAUSE_MIN_MS = 5000;
const BATCHES_PAUSE_MIN_MS = 500;
/** The pause is so many times as long as the request, which bounds what an open page costs the nodes. */
const LIST_PAUSE_FACTOR = 10;

/** @typedef {Replies["ListWork"]} List */

/**
 * Asks for a list seldom and one at a time, because the nodes visit each sender or read the store for it.
 * @template Reply
 */
class Listing {
  /** @type {Reply | Failure | undefined} */
  reply;
  repliedAt = 0;
  #load;
  #pauseMinMs;
  #dueAt = 0;
  #changes = changeCount();
  #isAsking = false;

  /** @param {() => Promise<Reply>} load @param {number} pauseMinMs */
  constructor(load, pauseMinMs) {
    this.#load = load;
    this.#pauseMinMs = pauseMinMs;
  }

  /** Does not wait for a slow reply, which a later refresh shows. */
  async refresh() {
    if (this.#isAsking || (Date.now() < this.#dueAt && this.#changes === changeCount())) return;
    await Promise.race([this.#ask(), new Promise((resolve) => setTimeout(resolve, LIST_AWAITED_MS))]);
  }

  async #ask() {
    const began = Date.now();
    this.#isAsking = true;
    this.#changes = changeCount();
    this.reply = await orFailure(this.#load());
    this.#isAsking = false;
    this.repliedAt = Date.now();
    const rest = this.reply instanceof Failure ? 0 : LIST_PAUSE_FACTOR * (this.repliedAt - began);
    this.#dueAt = this.repliedAt + Math.max(this.#pauseMinMs, rest);
  }
}

/** @param {object} request */
const workListing = (request) =>
  new Listing(() => control("ListWork", { ...request, wait_ms: STORE_WAIT_MS }, LIST_TIMEOUT_S), LIST_PAUSE_MIN_MS);

/** @param {...(Child | Child[])} children */
const buttons = (...children) => h("div", { class: "buttons" }, ...children);

/** @param {Backlog[]} backlogs @param {List | undefined} list @param {boolean} isOneReceiver */
function receivers(backlogs, list, isOneReceiver) {
  const charted = backlogs.filter(({ load }) => load.is_pool || isOneReceiver).slice(0, CHARTS_MAX);
  const others = backlogs.filter((one) => !charted.includes(one) && (one.load.is_pool || one.state !== "idle"));
  const groups = Map.groupBy(list?.failures ?? [], (group) => group.receiver);
  return {
    charts: charted.length > 0 && h("div", { class: "backlogs", "data-key": "pools" },
      charted.map((one) => backlogCard(one, groups.get(one.load.receiver)))),
    others: others.length > 0 && card("Other receivers", backlogTable(others)),
  };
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

/** Narrows a filter to the one kind that it has matched, so that a dialog can name it. @param {List} list */
function kindOf({ receivers: rows }, receiver = "") {
  const own = rows.filter((row) => row.receiver === receiver);
  const kinds = new Set((own.length > 0 ? own : rows).map((row) => row.kind));
  return kinds.size === 1 ? { kind: [...kinds][0] } : {};
}

/** @param {List} list @param {Record<string, string>} options @param {Child} time */
function failureCard(list, options, time) {
  const empty = gapsOf(list).length > 0 ? "Unknown: the list is incomplete." : "Nothing that waits or runs has failed.";
  /** @param {Record<string, string>} group */
  const filter = (group) => ({ ...kindOf(list, group.receiver), ...filterOf(group) });
  return card("Failures", failureTable(list.failures, empty, options, filter), time);
}

/** @param {List} list @param {Record<string, string>} options @param {string} after */
function listCard(list, options, after) {
  const filter = filterOf(options);
  const isPartial = gapsOf(list).length > 0;
  const isFiltered = Object.keys(filter).length > 0;
  const none = list.next || after ? "This page is empty." : "No job, delivery or reminder fits.";
  return card("List", [
    workTable(list.rows, isPartial ? "Unknown: the list is incomplete." : none),
    (list.next || after) && h("nav", { class: "padded", "aria-label": "Pages" },
      after && h("a", { href: address("work", options) }, "First page"),
      list.next && h("a", { href: address("work", { ...options, after: list.next }) }, "Next page")),
  ], list.rows.length > 0 && buttons(
    list.total > 0 && h("span", { class: "quiet" }, `${count(list.rows.length)} of ${atLeast(list.total, isPartial)}`),
    selectionButtons(),
    isFiltered && list.total > 0 && actionButtons("all that fit", { ...kindOf(list), ...filter })));
}

/** @param {string} id @returns {import("./parts.js").Screen} */
function itemScreen(id) {
  const listing = workListing({ filter: { ids: [id] } });
  /** Asked for until it is known, because it never changes. @type {Replies["ShowWork"] | Failure} */
  let shown;
  return {
    title: `Work ${id}`,
    command: command("work", "show", id),
    async load() {
      await listing.refresh();
      const list = listing.reply;
      if (!list) return [note("Looking for it …")];
      if (list instanceof Failure) throw list;
      const [row] = list.rows;
      if (!row) return [incomplete(gapsOf(list)) || banner("quiet", "This work has ended.")];
      if (!shown || shown instanceof Failure) shown = await orFailure(control("ShowWork", { id }));
      const limit = row.timeout_ms > 0 && note(`An attempt may take ${duration(row.timeout_ms)}.`);
      const body = shown instanceof Failure ? note(shown.message)
        : shown.body ? h("pre", { class: "padded scroll", tabindex: "0" }, indented(shown.body))
          : note("No node can show this message.");
      return [
        card("Now", [workTable([row], ""), limit], buttons(actionButtons("", { ids: [id] }))),
        card("Message", body),
      ];
    },
  };
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function workScreen({ id = "", after = "", ...options }) {
  if (id) return itemScreen(id);
  const filter = filterOf(options);
  const { receiver = "", ...narrower } = filter;
  // The counters know only the receiver, so they would contradict a narrower list.
  const isOverview = Object.keys(narrower).length === 0 && !after;
  const listing = workListing({ filter, after, limit: ROWS_MAX, with_totals: !after });
  const batches = new Listing(() => loadBatches(receiver), BATCHES_PAUSE_MIN_MS);
  return {
    title: "Work",
    command: commandOf(options),
    async load() {
      const [now] = await Promise.all(
        [isOverview && loadBacklogs(receiver), listing.refresh(), isOverview && batches.refresh()]);
      const { reply, repliedAt } = listing;
      if (reply instanceof Failure && (reply.status === 401 || reply.status === 0) && !now) throw reply;
      const list = reply instanceof Failure ? undefined : reply;
      const pending = reply instanceof Failure ? `Unknown: ${reply.message}` : "Asking the senders …";
      const time = h("span", { class: "quiet" }, `as of ${clock(repliedAt)}`);
      const cards = now && receivers(now.backlogs, list, receiver !== "" && now.backlogs.length === 1);
      return [
        filterForm(options),
        incomplete([...new Set([...(now ? now.unknown : []), ...(list ? gapsOf(list) : [])])]),
        cards && cards.charts,
        batches.reply && batchCard(batches.reply),
        !after && (list ? failureCard(list, options, time) : card("Failures", note(pending))),
        now && runningCard(now.running, receiver),
        cards && cards.others,
        list ? listCard(list, options, after) : card("List", note(pending)),
      ];
    },
  };
}
