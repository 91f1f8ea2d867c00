// The screen of the load: by kind, and the actors that lead.
import { h } from "./dom.js";
import { command, count, duration } from "./format.js";
import { control, Failure, orFailure } from "./gateway.js";
import { actorLink, address, card, kindLink, tab, table, trouble } from "./parts.js";
import { ruleBadges } from "./work_pools.js";
/** @import { ActorLoad, KindLoad, ReceiverLoad } from "./protocol.js" */

/** Each order of the actors, and what an empty table means. */
const ORDERS = new Map([
  ["busy", "No actor was busy in the last 10 seconds."],
  ["mailbox", "All mailboxes are empty."],
  ["waiting", "No actor waits for a reply."],
  ["failures", "No actor failed in the last 10 seconds."],
]);

/** @param {{busy: number}} row */
function share({ busy }) {
  return [
    h("progress", { value: String(busy), "aria-hidden": "true" }),
    h("span", { class: "share" }, `${count(busy * 100)}%`),
  ];
}

/** @param {KindLoad[]} rows @param {ReceiverLoad[]} pools */
function kindTable(rows, pools) {
  return table(rows, (row) => row.kind, [
    ["Kind", (row) => [kindLink(row.kind), ...ruleBadges(pools.find((one) => one.receiver === row.kind)?.rule)]],
    ["Busy", share, "number"],
    ["Actors", (row) => count(row.actors), "number"],
    ["Messages/s", (row) => count(row.messages_per_second), "number"],
    ["Handler p99", (row) => duration(row.p99_ms), "number"],
    ["Failures/s", (row) => trouble(row.failures_per_second), "number"],
    ["Dead letters/s", (row) => trouble(row.lost_per_second), "number"],
  ], "No actor runs. The first message to a name starts one.");
}

/** @param {ActorLoad[]} rows @param {string} by */
function actorTable(rows, by) {
  return table(rows, (row) => `${row.node} ${row.name}`, [
    ["Actor", (row) => actorLink(row.name)],
    ["Node", (row) => row.node],
    ["Busy", share, "number"],
    ["Mailbox", (row) => count(row.mailbox), "number"],
    ["Waiting", (row) => duration(row.waiting_ms), "number"],
    ["Failures", (row) => trouble(row.failures), "number"],
    ["Note", (row) => row.note, "prose"],
  ], ORDERS.get(by));
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function topScreen({ kind = "", by = "busy" }) {
  return {
    title: kind ? `Top of ${kind}` : "Top",
    command: command("top", ...(kind ? ["--kind", kind] : []), ...(by === "busy" ? [] : ["--by", by])),
    async load() {
      const [{ kinds, actors }, load] = await Promise.all([control("Top", { kind, by }), orFailure(control("WorkLoad"))]);
      const orders = [...ORDERS.keys()].map((one) =>
        tab(one, address("top", { kind, by: one }), one === by));
      return [
        card("Kinds", kindTable(kinds, load instanceof Failure ? [] : load.receivers), kind
          ? h("a", { href: address("top", { by }) }, "Show all kinds")
          : h("span", { class: "quiet" }, "Last 10 seconds. 100% is one worker.")),
        card("Actors", actorTable(actors, by), h("nav", { "aria-label": "Order" }, orders)),
      ];
    },
  };
}
