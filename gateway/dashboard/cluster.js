// The screen of the nodes, their history and their backlog.
import { loadBacklogs } from "./backlog.js";
import { backlogTable } from "./backlog_parts.js";
import { clientScheduleCard, clientScheduleListing } from "./client_schedules.js";
import { actionButton } from "./dialog.js";
import { h } from "./dom.js";
import { command, count, duration } from "./format.js";
import { control, Failure, orFailure, role } from "./gateway.js";
import { historyCharts } from "./history_chart.js";
import { address, badge, card, note, table } from "./parts.js";
import { supervisionTree } from "./tree.js";
import { latelyCard, latelyListing } from "./work_ended.js";
import { scheduleCard, scheduleListing } from "./work_schedules.js";
/** @import { Replies, StatusReply } from "./protocol.js" */

/** @param {string} node */
const removeButton = (node) => actionButton("Remove", node, async (dialog) => {
  await dialog.confirm("Remove", `the node ${node}`, [h("p", {}, "The cluster forgets that it went down. It can still join again.")]);
  await control("RemoveNode", { node });
  dialog.say(`Removed the node ${node}`);
});

/** @param {StatusReply} status */
function nodes({ members, lost = [] }) {
  const unknown = { state: "down", version: "", actors: -1, messages_per_second: -1, mailbox_messages: -1, uptime_ms: -1 };
  return table([...lost.map((node) => ({ ...node, ...unknown })), ...members], (row) => row.name, [
    ["Node", (row) => h("strong", {}, row.name)],
    ["State", (row) => [badge(row.state), " ", row.state === "down" && role() === "admin" && removeButton(row.name)]],
    ["Address", (row) => h("code", {}, row.address)],
    ["Version", (row) => row.version],
    ["Actors", (row) => count(row.actors), "number"],
    ["Messages/s", (row) => count(row.messages_per_second), "number"],
    ["In mailboxes", (row) => count(row.mailbox_messages), "number"],
    ["Up for", (row) => duration(row.uptime_ms), "number"],
  ], "This node has not joined a cluster yet.");
}

/** @param {Awaited<ReturnType<typeof loadBacklogs>> | Failure} work */
function backlog(work) {
  if (work instanceof Failure) return note(`Unknown: ${work.message}`);
  const shown = work.backlogs.filter((one) => one.load.is_pool || one.state !== "idle");
  if (work.unknown.length === 0) return backlogTable(shown, "No job or delivery waits.");
  return [...(shown.length > 0 ? backlogTable(shown) : []),
    h("p", { class: "padded warn" }, `There may be more work than is shown. ${work.unknown.join(" ")}`)];
}

/** @param {Replies["Tree"] | Failure} reply */
function trees(reply) {
  const none = note("No named actor has started another one.");
  if (reply instanceof Failure) return reply.code === "not_found" ? none : note(reply.message);
  return reply.names.length > 0 ? supervisionTree(reply.names) : none;
}

/** @returns {import("./parts.js").Screen} */
export function clusterScreen() {
  const [failures, schedules, clientSchedules] = [latelyListing(), scheduleListing(), clientScheduleListing()];
  return {
    title: "Cluster",
    command: command("status"),
    async load(status) {
      const [cluster, history, tree, work] = await Promise.all([
        status, orFailure(control("History")), orFailure(control("Tree")), orFailure(loadBacklogs()),
        failures.refresh(), schedules.refresh(), clientSchedules.refresh(),
      ]);
      return [
        history instanceof Failure ? card("History", note(history.message)) : historyCharts(history.points),
        latelyCard(failures),
        clientScheduleCard(clientSchedules, { onlyTroubled: true }),
        scheduleCard(schedules, { onlyTroubled: true }),
        card("Backlog", backlog(work), h("a", { href: address("work") }, "Show the work")),
        card("Nodes", nodes(cluster)),
        card("Supervision trees", trees(tree)),
      ];
    },
  };
}
