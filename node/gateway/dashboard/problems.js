// The screen of the events.
import { h } from "./dom.js";
import { clock, command, count, words } from "./format.js";
import { control } from "./gateway.js";
import { actorLink, address, badge, card, kindLink, note, tab, table } from "./parts.js";
/** @import { EventRow } from "./protocol.js" */

const ROWS_MAX = 200;

/** @param {EventRow[]} events */
export function eventTable(events) {
  const left = events.length - ROWS_MAX;
  return [
    table(events.slice(0, ROWS_MAX), (row) => `${row.node} ${row.id}`, [
      ["What", (row) => badge(row.what)],
      ["Actor", (row) => (row.actor ? actorLink(row.actor) : kindLink(row.kind))],
      ["Count", (row) => count(row.count), "number"],
      ["Message", (row) => h("span", { class: "name" }, row.message)],
      ["Sender", (row) => actorLink(row.sender)],
      ["Text", (row) => row.text, "prose"],
      ["Node", (row) => row.node],
      ["First", (row) => clock(row.first_unix_ms), "number"],
      ["Last", (row) => clock(row.last_unix_ms), "number"],
    ], "No failures, dead letters or slow handlers."),
    left > 0 && note(`${count(left)} more. The command line shows all.`),
  ];
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function problemsScreen({ what = "" }) {
  return {
    title: "Problems",
    command: command("events"),
    async load() {
      const { events } = await control("Events");
      const sorts = [...new Set(["", what, ...events.map((row) => row.what)])].sort();
      const tabs = sorts.map((one) =>
        tab(words(one) || "all", address("problems", { what: one }), one === what));
      const shown = events.filter((row) => !what || row.what === what);
      return [card("Events", eventTable(shown), h("nav", { "aria-label": "Filter" }, tabs))];
    },
  };
}
