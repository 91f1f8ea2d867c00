// What a batch waits for before it starts: its time, or other batches.
import { h } from "./dom.js";
import { clock, count, duration } from "./format.js";
import { badge, batchLink, card, note, table } from "./parts.js";
/** @import { Child } from "./dom.js" */
/** @import { AwaitedBatch, BatchStatus } from "./protocol.js" */

const NAMES_MAX = 3;
/** @type {Record<string, string>} */
const ADVICE = {
  working: "Its jobs have not all replied yet.",
  failed: "A job has failed. Retry or accept it, or cancel this batch.",
  cancelled: "Retry it, or cancel this batch.",
  expired: "It is gone. Cancel this batch.",
};

/** "scheduled" or "blocked", or else empty. A cancelled batch keeps its last state. @param {BatchStatus} batch */
export const waitOf = ({ start, is_cancelled: isCancelled }) =>
  (start && start.state !== "started" && !isCancelled ? start.state : "");

/** It does not start until a person acts. @param {BatchStatus} batch */
export const isHeld = (batch) =>
  waitOf(batch) === "blocked" && Boolean(batch.start?.awaited.some((one) => one.state !== "working"));

/** Such as "03:00:00 (in 5 h)". @param {string} time */
export function timeText(time) {
  const left = Date.parse(time) - Date.now();
  return clock(Date.parse(time)) + (left >= 1000 ? ` (in ${duration(left)})` : "");
}

/** The nodes also call a batch "working" that has not started. @param {AwaitedBatch} awaited */
const awaitedBadge = ({ state }) => (state === "working" ? badge("not over", "accent") : badge(state, "bad"));

/** In one sentence. @param {BatchStatus} batch @returns {Child[]} */
export function waitText({ start }) {
  if (!start) return [];
  if (start.state === "scheduled") return [start.time && `Starts at ${timeText(start.time)}`];
  const shown = start.awaited.slice(0, NAMES_MAX);
  const more = start.awaited_count - shown.length;
  return [
    "Waits for ",
    ...shown.flatMap((one, place) =>
      [place > 0 && ", ", batchLink(one.id), one.state !== "working" && h("strong", { class: "bad" }, ` (${one.state})`)]),
    more > 0 && (shown.length > 0 ? ` and ${count(more)} more` : "other batches"),
    start.time && Date.parse(start.time) > Date.now() && `, and until ${timeText(start.time)}`,
  ];
}

/** Nothing, unless the batch is blocked. @param {BatchStatus} batch */
export function awaitedCard(batch) {
  const { start } = batch;
  return start && waitOf(batch) === "blocked" && card("Waits for", [
    table(start.awaited, (one) => one.id, [
      ["Batch", (one) => batchLink(one.id)],
      ["State", awaitedBadge],
      ["Cause", (one) => h("span", { class: one.state !== "working" && "bad" }, ADVICE[one.state]), "text"],
    ], "Other batches."),
    start.awaited_count > start.awaited.length &&
      note(`And ${count(start.awaited_count - start.awaited.length)} more. Those that need a person come first.`),
  ]);
}
