// The screen of the events.
import { clientScheduleCard, clientScheduleListing } from "./client_schedules.js";
import { h } from "./dom.js";
import { clock, command, count, words } from "./format.js";
import { control } from "./gateway.js";
import { actorLink, address, badge, card, firstOf, jobLink, kindLink, note, tab, table } from "./parts.js";
import { scheduleCard, scheduleListing } from "./work_schedules.js";
/** @import { EventRow } from "./protocol.js" */

const ROWS_MAX = 200;
const RECENT_MS = 10_000; // as in node/monitoring/node_watch.hpp

/**
 * What events with one cause share: their texts differ at most in numbers. Those about a node stay apart.
 * @param {EventRow} row
 */
function causeOf({ what, kind, actor, message, text, node, id }) {
  if (what === "node" || what === "condition") return `${node} ${id}`;
  const pattern = text.replace(/\w+/g, (word) => (/\d/.test(word) ? "#" : word));
  return JSON.stringify([what, kind || actor, message, pattern]);
}

/**
 * One row for each cause, whichever actors, senders and nodes it has met.
 * @param {EventRow[]} events in the order of the control service, which the result has too
 */
function byCause(events) {
  const newest = events.reduce((time, row) => Math.max(time, row.last_unix_ms), 0);
  const rows = [...Map.groupBy(events, causeOf)].map(([cause, same]) => {
    /** @param {"actor" | "sender" | "node" | "text" | "job"} field */
    const all = (field) => [...new Set(same.map((row) => row[field]))].filter(Boolean);
    return {
      ...same[0], cause, actors: all("actor"), senders: all("sender"), nodes: all("node").sort(),
      texts: all("text"), jobs: all("job"),
      count: same.reduce((sum, row) => sum + row.count, 0),
      first_unix_ms: Math.min(...same.map((row) => row.first_unix_ms)),
      last_unix_ms: Math.max(...same.map((row) => row.last_unix_ms)),
    };
  });
  /** @param {EventRow} row */
  const rank = (row) => {
    if (newest - row.last_unix_ms >= RECENT_MS) return 0;
    return row.what === "condition" ? Number.MAX_SAFE_INTEGER : row.count;
  };
  return rows.sort((a, b) => rank(b) - rank(a));
}

/** @param {EventRow} row */
function messageOf({ what, actor, message }) {
  if (what !== "reminder" || !actor) return h("span", { class: "name" }, message);
  return h("a", { class: "name", href: address("work", { receiver: actor, kind: "reminder", message }) }, message);
}

/** @param {EventRow[]} events */
export function eventTable(events) {
  const rows = byCause(events);
  const left = rows.length - ROWS_MAX;
  return [
    table(rows.slice(0, ROWS_MAX), (row) => row.cause, [
      ["What", (row) => badge(row.what)],
      ["Actor", (row) => (row.actor ? firstOf(row.actors, actorLink) : kindLink(row.kind))],
      ["Count", (row) => count(row.count), "number"],
      ["Message", messageOf],
      ["Sender", (row) => firstOf(row.senders, actorLink)],
      ["Text", (row) => [...firstOf(row.texts, String),
        row.jobs.length > 0 && h("div", { class: "quiet" }, "Job ", jobLink(row.jobs[0]))], "prose"],
      ["Node", (row) => firstOf(row.nodes, (node) => h("span", { class: "name" }, node))],
      ["First", (row) => clock(row.first_unix_ms), "number"],
      ["Last", (row) => clock(row.last_unix_ms), "number"],
    ], "No failures, dead letters or slow handlers."),
    left > 0 && note(`${count(left)} more. The command line shows all.`),
  ];
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function problemsScreen({ what = "" }) {
  // Events end with their node, but the store remembers the last run of a schedule.
  const [schedules, clientSchedules] = [scheduleListing(), clientScheduleListing()];
  return {
    title: "Problems",
    command: command("events"),
    async load() {
      const [{ events }] = await Promise.all([control("Events"), schedules.refresh(), clientSchedules.refresh()]);
      const sorts = [...new Set(["", what, ...events.map((row) => row.what)])].sort();
      const tabs = sorts.map((one) =>
        tab(words(one) || "all", address("problems", { what: one }), one === what));
      const shown = events.filter((row) => !what || row.what === what);
      return [
        !what && clientScheduleCard(clientSchedules, { onlyTroubled: true }),
        ["", "reminder"].includes(what) && scheduleCard(schedules, { onlyTroubled: true }),
        card("Events", eventTable(shown), h("nav", { "aria-label": "Filter" }, tabs)),
      ];
    },
  };
}
