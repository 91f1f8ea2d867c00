// Schedules, with the outcome of their last runs.
import { gapsOf } from "./backlog.js";
import { clientScheduleCard, clientScheduleListing } from "./client_schedules.js";
import { h } from "./dom.js";
import { count, duration } from "./format.js";
import { list, Listing, SLEEPING_MAX } from "./listing.js";
import { address, card, jobLink, note, table, workBadge, workTabs } from "./parts.js";
import { actionButtons } from "./work_actions.js";
/** @import { WorkRow } from "./protocol.js" */

const ROWS_MAX = 10;
const SEARCH_ROWS_MAX = 200;
const PAUSE_MS = 10_000;

/** @typedef {{rows: WorkRow[], all: number, troubled: number, isPartial: boolean, gaps: string[]}} Schedules */

/** @param {{last_outcome: string}} row */
export const hasFailedLast = (row) => !["", "succeeded", "postponed"].includes(row.last_outcome);
/** @param {WorkRow} row */
const isLate = (row) => row.is_overdue && row.state === "waiting";
/** @param {WorkRow} row */
const isTroubled = (row) => hasFailedLast(row) || row.state === "failing" || isLate(row);

/** One word for how it fares. @param {WorkRow} row */
export function scheduleState(row) {
  if (isLate(row)) return "overdue";
  return row.state === "waiting" ? row.last_outcome || "waiting" : row.state;
}

/** @param {WorkRow} row */
export const scheduleCause = (row) => row.failure || row.last_why ||
  (isLate(row) ? "Its time has passed, and it has not begun. Its actor's screen says why." : "");

/** @param {WorkRow} row */
export const dueText = ({ next_ms: next }) => (next < 0 ? `due ${duration(-next)} ago` : `due in ${duration(next)}`);

/**
 * No filter selects a schedule by its last run, so the page reads the reminders, and chooses.
 * @param {string} receiver a filter @param {boolean} readsAll however many there are
 * @returns {Promise<Schedules>}
 */
async function loadSchedules(receiver, readsAll) {
  const request = { filter: { kind: "reminder", receiver }, limit: SLEEPING_MAX, sleeping_max: readsAll ? 0 : SLEEPING_MAX };
  /** @type {Schedules} */
  const found = { rows: [], all: 0, troubled: 0, isPartial: false, gaps: [] };
  let after = "";
  do {
    const page = await list("ListWork", { ...request, after });
    const rows = page.rows.filter((row) => row.schedule);
    found.all += rows.length;
    found.troubled += rows.filter(isTroubled).length;
    found.rows = [...found.rows, ...rows]
      .sort((a, b) => Number(isTroubled(b)) - Number(isTroubled(a)) || a.next_ms - b.next_ms).slice(0, SEARCH_ROWS_MAX);
    found.gaps = [...new Set([...found.gaps, ...gapsOf(page)])];
    after = page.next;
    found.isPartial = page.is_partial || after !== "";
  } while (readsAll && after && location.hash.startsWith("#schedules"));
  return found;
}

export const scheduleListing = (receiver = "", readsAll = false) =>
  new Listing(() => loadSchedules(receiver, readsAll), PAUSE_MS);

/** @param {WorkRow[]} rows */
function scheduleTable(rows) {
  /** @param {WorkRow} row */
  const name = (row) => [row.sender, row.message, row.key].filter(Boolean).join(" ");
  return table(rows, (row) => row.id, [
    ["Schedule", (row) => jobLink(row.id, name(row))],
    ["Outcome", (row) => workBadge(scheduleState(row))],
    ["Cause", (row) => h("span", { class: isTroubled(row) && "bad" }, scheduleCause(row)), "text"],
    ["Last run", (row) => (row.last_ago_ms < 0 ? "never" : `${duration(row.last_ago_ms)} ago`), "number"],
    ["Next", dueText, "number"],
    ["Cron", (row) => h("span", { class: "name" }, row.schedule)],
    ["Action", (row) => actionButtons("", { ids: [row.id] }, { only: ["run"], subject: name(row) }), "actions"],
  ]);
}

/**
 * Nothing, if there is nothing to show.
 * @param {Listing<Schedules>} listing
 * @param {{onlyTroubled?: boolean, rowsMax?: number}} options
 */
export function scheduleCard(listing, { onlyTroubled = false, rowsMax = ROWS_MAX } = {}) {
  const found = listing.value;
  const title = onlyTroubled && found?.troubled ? "Schedules that did not run" : "Schedules";
  if (!found) return listing.reply && card(title, note(listing.absence("")));
  const total = onlyTroubled ? found.troubled : found.all;
  const rows = found.rows.slice(0, Math.min(total, rowsMax));
  const search = h("a", { href: address("schedules") }, "Search all schedules");
  return (total > 0 || found.isPartial) && card(title, [
    rows.length > 0 && scheduleTable(rows),
    total > rows.length && note(`${rows.length} of ${count(total)}: those that did not run, then the next ones. `,
      rowsMax === ROWS_MAX && !found.isPartial && search),
    found.isPartial && note(`Only about ${count(SLEEPING_MAX)} reminders were read, so others may have failed. `, search),
    found.gaps.length > 0 && note(found.gaps.join(" ")),
  ]);
}

/** @returns {import("./parts.js").Screen} */
export function schedulesScreen() {
  const listing = scheduleListing("", true);
  const ofClients = clientScheduleListing("", true);
  return {
    title: "Schedules",
    command: "troupe work ls --kind reminder",
    async load() {
      await Promise.all([listing.refresh(), ofClients.refresh()]);
      return [workTabs("Schedules"), clientScheduleCard(ofClients, { showsAll: true }), scheduleCard(listing, { rowsMax: SEARCH_ROWS_MAX }) ||
        card("Schedules", note(listing.value ? "No actor has a schedule." : "Reading all reminders …"))];
    },
  };
}
