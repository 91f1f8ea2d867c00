// The screen of one actor.
import { askForm } from "./ask_form.js";
import { backlogOf, gapsOf } from "./backlog.js";
import { backlogCard, incomplete } from "./backlog_parts.js";
import { h } from "./dom.js";
import { command, count, duration, indented, words } from "./format.js";
import { ask, control, Failure, mayOperate, orFailure } from "./gateway.js";
import { actorLink, address, badge, banner, card, facts, kindLink, note, table, workBadge } from "./parts.js";
import { eventTable } from "./problems.js";
import { searchScreen } from "./search.js";
import { ancestors, chainOfWaits, supervisionTree } from "./tree.js";
import { runningCard } from "./work.js";
/** @import { WhyReply } from "./protocol.js" */

const STATE_TIMEOUT_S = 2; // a stalled store must not hold up the rest of the screen

/** @param {WhyReply} why */
function verdict(why) {
  const { where, last_end: end, mailbox_messages: mailbox, mailbox_messages_max: room } = why;
  return h("div", { class: "padded stack" }, h("p", {}, badge(why.state), ` ${why.verdict}`), facts([
    ["Kind", kindLink(where.kind)],
    ["Class", why.type],
    ["Node", where.node],
    ["Mailbox", mailbox >= 0 && count(mailbox) + (room > 0 ? ` of ${count(room)}` : "")],
    ["Store", why.store_problem],
    ["Last end", end && `${words(end.reason)}, ${duration(end.ago_ms)} ago. ${end.text}`],
  ]));
}

/** The work that others have for this actor. @param {WhyReply} why @param {string} name */
function receivedWork({ work, running_jobs: jobs, unknown }, name) {
  const total = Math.max(work?.running ?? 0, jobs.length);
  return [
    incomplete(gapsOf({ unknown })),
    work && backlogCard(backlogOf(work, unknown.length > 0)),
    jobs.length > 0 && runningCard({ jobs, total, unanswered: [], awaiting: [] }, name),
  ];
}

/** @param {WhyReply} why @param {string} sender */
function pendingWork({ deliveries, reminders }, sender) {
  const link = () => h("a", { href: address("work", { sender }) }, "Show the work");
  return [
    deliveries.length > 0 && card("Deliveries", table(deliveries, (row) => row.to, [
      ["To", (row) => actorLink(row.to)],
      ["Waiting", (row) => count(row.count), "number"],
      ["Oldest", (row) => `${row.message}, ${duration(row.age_ms)}`],
      ["Last failure", (row) => row.failure, "prose"],
    ]), link()),
    reminders.length > 0 && card("Reminders", table(reminders, (row) => row.message + row.key, [
      ["Message", (row) => row.message],
      ["Key", (row) => row.key],
      ["Due", (row) => row.time],
      ["Schedule", (row) => row.schedule],
      ["Last run", (row) => row.last_outcome && [workBadge(row.last_outcome), ` ${duration(row.last_ago_ms)} ago`]],
      ["Last failure", (row) => row.failure || row.last_why, "prose"],
    ]), link()),
  ];
}

/** @param {string | Failure} reply */
function storedState(reply) {
  if (reply instanceof Failure) {
    return note(reply.code === "not_found" ? "Nothing is stored for this name." : reply.message);
  }
  const cut = JSON.parse(reply).cut_fields.join(", ");
  return [
    h("pre", { class: "padded scroll", tabindex: "0" }, indented(reply, "fields")),
    cut && note(`Shown in part: ${cut}`),
  ];
}

/** The actors above and below a name. @param {string} name */
async function family(name) {
  const above = ancestors(name);
  for (const root of [...above.toReversed(), name]) {
    const tree = await orFailure(control("Tree", { name: root }));
    if (tree instanceof Failure || !tree.names.some((row) => row.name === name)) continue;
    const rows = tree.names.filter((row) =>
      above.includes(row.name) || `${row.name}/`.startsWith(`${name}/`));
    return card("Supervision tree", supervisionTree(rows));
  }
  return null;
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function actorScreen({ name = "", ...options }) {
  const search = searchScreen(name ? { find: name } : options);
  if (!name) return search;
  /** A key with patterns may be refused, and each refusal goes into the audit log. @type {Failure | undefined} */
  let refusal;
  return {
    title: name,
    command: command("why", name),
    async load(status) {
      const [why, { events }, state, tree] = await Promise.all([
        orFailure(control("Why", { name })), control("Events", { actor: name }),
        refusal ?? (mayOperate() && orFailure(ask("system/control", "ReadState", JSON.stringify({ name }), STATE_TIMEOUT_S))),
        family(name),
      ]);
      if (state instanceof Failure && state.status === 403) refusal = state;
      const eventCard = card("Events", eventTable(events));
      const isExplained = !(why instanceof Failure);
      if (!isExplained && why.code === "not_found") {
        return [banner("warn", why.message), events.length > 0 && eventCard, ...await search.load(status)];
      }
      return [
        ...(isExplained ? receivedWork(why, name) : []),
        h("div", { class: "columns" },
          h("div", { class: "stack" },
            card("Now", isExplained ? verdict(why) : note(why.message)),
            isExplained && why.chain.length > 0 && card("Waits for", chainOfWaits(why.chain)),
            tree,
            card("Stored state", state ? storedState(state) : note("It needs a key with the role operate."))),
          mayOperate() && card("Ask", askForm(name), h("span", { class: "quiet" }, "An empty field has its default."))),
        ...(isExplained ? pendingWork(why, name) : []),
        eventCard,
      ];
    },
  };
}
