// The screen of one actor, and the search for it.
import { askForm } from "./ask_form.js";
import { backlogOf, gapsOf } from "./backlog.js";
import { backlogCard, incomplete } from "./backlog_parts.js";
import { h } from "./dom.js";
import { command, count, duration, indented, words } from "./format.js";
import { ask, control, Failure, orFailure } from "./gateway.js";
import { actorLink, address, badge, banner, card, facts, kindLink, note, table, workBadge } from "./parts.js";
import { eventTable } from "./problems.js";
import { ancestors, chainOfWaits, supervisionTree } from "./tree.js";
import { runningCard } from "./work.js";
/** @import { Child } from "./dom.js" */
/** @import { Replies, WhyReply } from "./protocol.js" */

/** The address of the job or the batch with this id, or "". @param {string} id */
async function screenOfWork(id) {
  const [job, listed] = await Promise.all([
    /\/\d+$|@/.test(id) && orFailure(control("OutlineWork", { id })),
    orFailure(control("ListBatches", { prefix: id, limit: 1 })),
  ]);
  if (job && !(job instanceof Failure)) return address("job", { id });
  return !(listed instanceof Failure) && listed.batches[0]?.id === id ? address("batch", { id }) : "";
}

const NAMES_MAX = 50;
const STATE_TIMEOUT_S = 2; // a stalled store must not hold up the rest of the screen

/** @param {WhyReply} why */
function verdict(why) {
  const { where, last_end: end, mailbox_messages: mailbox, mailbox_messages_max: room } = why;
  /** @type {[string, Child][]} */
  const all = [
    ["Kind", kindLink(where.kind)],
    ["Class", why.type],
    ["Node", where.node],
    ["Mailbox", mailbox >= 0 && count(mailbox) + (room > 0 ? ` of ${count(room)}` : "")],
    ["Store", why.store_problem],
    ["Last end", end && `${words(end.reason)}, ${duration(end.ago_ms)} ago. ${end.text}`],
  ];
  return h("div", { class: "padded stack" },
    h("p", {}, badge(why.state), ` ${why.verdict}`),
    facts(all));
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

/** @param {string} name */
async function storedState(name) {
  const reply = await orFailure(
    ask("system/control", "ReadState", JSON.stringify({ name }), STATE_TIMEOUT_S));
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

/** @param {Replies["List"]} page @param {string} name */
function nameList({ names, next }, name) {
  return card(name ? `Names that begin with ${name}` : "Names", table(names, (row) => row.name, [
    ["Actor", (row) => actorLink(row.name)],
    ["Kind", (row) => kindLink(row.kind)],
    ["Node", (row) => row.node],
    ["State", (row) => badge(row.state)],
  ], "None is awake. A sleeping actor is found by its whole name."),
  next && h("a", { href: address("actor", { name, after: next }) }, "Next page"));
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function actorScreen({ name = "", after = "" }) {
  /** Asked for once, because each node looks through all its names. @type {Replies["List"]} */
  let page;
  const search = async () =>
    nameList(page ??= await control("List", { prefix: name, after, limit: NAMES_MAX }), name);
  if (name === "" || name.endsWith("/")) {
    const line = name ? command("ls", name) : command("ls");
    return { title: "Actors", command: line, load: async () => [await search()] };
  }
  return {
    title: name,
    command: command("why", name),
    async load() {
      const [why, { events }, state, tree] = await Promise.all([
        orFailure(control("Why", { name })), control("Events", { actor: name }),
        storedState(name), family(name),
      ]);
      const eventCard = card("Events", eventTable(events));
      const isExplained = !(why instanceof Failure);
      if (!isExplained && why.code === "not_found") {
        const work = await screenOfWork(name);
        if (work) {
          location.replace(work);
          return [];
        }
        return [banner("warn", why.message), events.length > 0 && eventCard, await search()];
      }
      return [
        ...(isExplained ? receivedWork(why, name) : []),
        h("div", { class: "columns" },
          h("div", { class: "stack" },
            card("Now", isExplained ? verdict(why) : note(why.message)),
            isExplained && why.chain.length > 0 && card("Waits for", chainOfWaits(why.chain)),
            tree,
            card("Stored state", state)),
          card("Ask", askForm(name), h("span", { class: "quiet" }, "An empty field has its default."))),
        ...(isExplained ? pendingWork(why, name) : []),
        eventCard,
      ];
    },
  };
}
