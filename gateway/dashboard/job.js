// The screen of one job, delivery, reminder or schedule.
import { timeLine } from "./attempts.js";
import { h } from "./dom.js";
import { clock, command, count, duration, indented, plural, words } from "./format.js";
import { control, Failure, mayOperate, orFailure } from "./gateway.js";
import { Listing } from "./listing.js";
import { actorLink, address, banner, batchLink, buttons, card, facts, note, workBadge, workTone } from "./parts.js";
import { actionButtons } from "./work_actions.js";
import { batchOfJob, canRetry } from "./work_ended.js";
import { dueText, scheduleCause, scheduleState } from "./work_schedules.js";
import { progress, stateOf } from "./work_tables.js";
/** @import { JobAttempt, JobStatus, Replies, WorkRow } from "./protocol.js" */

const TIMEOUT_S = 30;
const PAUSE_MIN_MS = 1500;
const OUTPUT_LINES_MAX = 20;
const OUTPUT_LENGTH_MAX = 4000;
const HIDDEN = "Messages, replies and output are hidden: they need a key with the role operate. If it has patterns, they must allow the job's batch.";

/** @param {JobStatus | null} job */
const hasEnded = (job) => ["succeeded", "failed", "cancelled"].includes(job?.state ?? "");

/** @param {WorkRow} row @param {JobStatus | null} job */
function actionsOf(row, job) {
  if (job && hasEnded(job)) return canRetry(job) ? ["r"] : [];
  if (["scheduled", "blocked"].includes(row.state)) return ["c"]; // a retry does not start it early
  return row.kind === "reminder" && row.state === "waiting" ? ["run", "c"] : ["r", "c"];
}

/** @param {WorkRow} row */
function pauseBanner(row) {
  const batch = batchOfJob(row.job);
  return row.state === "paused" && banner("warn", "It does not begin while ", ...(row.is_batch_paused
    ? ["the batch ", batchLink(batch)]
    : ["the pool ", h("a", { class: "name", href: address("work", { receiver: row.receiver }) }, row.receiver)]),
  " is paused.");
}

/** @param {Replies["ShowWork"]} details */
function nowCard({ row, job }) {
  const state = row.schedule ? scheduleState(row) : stateOf(row);
  const cause = row.schedule ? scheduleCause(row) : state !== "succeeded" && row.failure;
  const batch = batchOfJob(row.job);
  const isReminder = row.kind === "reminder";
  return card("Now", h("div", { class: "padded stack" },
    h("p", { class: "buttons" }, workBadge(state), job?.reason && words(job.reason),
      row.state === "running" && row.total > 0 && h("span", {}, progress(row))),
    cause && banner(["quiet", "warn"].includes(workTone(state)) ? workTone(state) : "bad", cause),
    pauseBanner(row),
    row.state === "blocked" && banner("accent", "Its batch ", batchLink(batch), " waits for other batches."),
    facts([
      ["Message", h("span", { class: "name" }, row.message)],
      [isReminder ? "Actor" : job ? "Pool" : "Receiver", actorLink(row.receiver)],
      batch ? ["Batch", batchLink(batch)] : ["Sender", !isReminder && actorLink(row.sender)],
      ["Key", row.key !== batch && row.key],
      ["Cron", row.schedule],
      ["Attempts", !isReminder && count(row.attempts) + (row.attempts_max > 0 ? ` of ${row.attempts_max}` : "")],
      ["Time limit", row.timeout_ms > 0 && duration(row.timeout_ms)],
      ["Priority", row.priority !== 0 && String(row.priority)],
      ["Checkpoint", job?.checkpoint_bytes ? plural(job.checkpoint_bytes, "byte") : ""],
      ["Age", !isReminder && row.age_ms > 0 && duration(row.age_ms)],
      ["Next", (isReminder || row.next_ms > 0) && dueText(row)],
      ["Ended", job?.ended && clock(Date.parse(job.ended))],
    ])),
  buttons(actionButtons("", { ids: [row.id] }, { only: actionsOf(row, job) })));
}

/** With the one that runs. @param {JobStatus} job @returns {JobAttempt[]} */
function attemptsOf({ attempts, state, attempt: number, node, began }) {
  const ended = new Date().toISOString();
  const running = { number, outcome: "running", node, began, ended, why: "", output: "", is_before_retry: false };
  return state === "running" ? [...attempts, { ...running, due: null, is_run_by_operator: false }] : attempts;
}

/** @param {Replies["ShowWork"]} details */
function historyCard({ row, job, runs }) {
  if (row.schedule) return card("Last runs", runs.length > 0 ? timeLine(runs) : note("It has not run yet."));
  if (!job) return null;
  const attempts = attemptsOf(job);
  const none = job.attempt > 0 || job.state === "succeeded" ? "No attempt is recorded." : "No attempt has begun.";
  return card("Attempts", attempts.length > 0 ? timeLine(attempts, job.omitted_attempts) : note(none));
}

/** @param {string} json */
const jsonBlock = (json) => h("pre", { class: "padded scroll", tabindex: "0" }, indented(json));

/** @param {Replies["ShowWork"]} details */
function contentCards({ job, body, reply }) {
  const isDone = job?.state === "succeeded";
  return [
    isDone && card("Reply", reply ? jsonBlock(reply) : note("It has none, or one that is too large to show here.")),
    card("Message", body
      ? [jsonBlock(body), job?.is_input_cut && note("Its large fields are left out.")]
      : note(isDone ? "A job that has succeeded does not keep its message." : "No node can show this message.")),
  ];
}

/** The last lines of a job's latest attempt. Each read fetches only what is new. @param {string} id */
function outputEnd(id) {
  let [after, shown, remark] = ["", "", ""];
  return {
    async read() {
      const reply = await orFailure(control("ReadOutput", { id, after }, TIMEOUT_S));
      if (reply instanceof Failure) {
        remark = reply.message;
        return;
      }
      for (const { is_first: isFirst, gap, text } of reply.parts) {
        const all = (isFirst ? "" : shown + (gap && `\n[${gap}]\n`)) + text;
        shown = all.slice(-OUTPUT_LENGTH_MAX).split("\n").slice(-OUTPUT_LINES_MAX - 1).join("\n");
      }
      after = reply.next;
      remark = reply.unanswered.length > 0 ? `no answer from ${reply.unanswered.join(", ")}` : reply.note;
    },
    card: () => (shown || remark) && card("The end of its output", [
      shown && h("pre", { class: "padded" }, shown),
      remark ? note(`Nothing new: ${remark}.`) : note("For more: ", h("code", {}, command("work", "logs", id))),
    ]),
  };
}

/** The attempts have the output of a failure. @param {JobStatus | null} job */
const showsOutput = (job) => ["running", "succeeded"].includes(job?.state ?? "");

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function jobScreen({ id = "" }) {
  let isOutline = false;
  const output = outputEnd(id);
  const listing = new Listing(async () => {
    const details = !isOutline && mayOperate() && await orFailure(control("ShowWork", { id }, TIMEOUT_S));
    if (details instanceof Failure && details.status !== 403) throw details;
    if (details && !(details instanceof Failure)) {
      if (showsOutput(details.job)) await output.read();
      return details;
    }
    isOutline = true;
    return control("OutlineWork", { id }, TIMEOUT_S);
  }, PAUSE_MIN_MS);
  return {
    title: `${batchOfJob(id) ? "Job" : "Work"} ${id}`,
    command: command("work", "show", id),
    async load() {
      await listing.refresh();
      const details = listing.reply;
      if (!details) return [note("Looking for it …")];
      if (details instanceof Failure && details.code === "not_found") return [banner("quiet", details.message)];
      if (details instanceof Failure) throw details;
      const contents = isOutline ? [card("Message", note(HIDDEN))] : contentCards(details);
      return [nowCard(details), showsOutput(details.job) && output.card(),
        h("div", { class: "columns" }, historyCard(details), h("div", { class: "stack" }, contents))];
    },
  };
}
