// The pauses and limits of pools, and the buttons that pause and resume them.
import { actionButton } from "./dialog.js";
import { h } from "./dom.js";
import { clock, count } from "./format.js";
import { control } from "./gateway.js";
import { badge, banner } from "./parts.js";
/** @import { PoolRule } from "./protocol.js" */

const TIMEOUT_S = 30;

/** Empty if operators have set no limit. @param {PoolRule | null | undefined} rule */
export function limitText(rule) {
  const { running_jobs_max: running = null, jobs_per_second: rate = null } = rule ?? {};
  const limits = [
    running !== null && (running > 0 ? `at most ${count(running)} running` : "any number running"),
    rate !== null && (rate > 0 ? `at most ${rate} a second` : "any rate"),
  ].filter(Boolean);
  return limits.length > 0 ? `Limited by an operator: ${limits.join(", ")}` : "";
}

/** @param {string} since */
export const pauseText = (since) => `Paused by an operator since ${clock(Date.parse(since))}`;

/** Stands behind the name of a pool. @param {PoolRule | null | undefined} rule */
export const ruleBadges = (rule) => [
  ...(rule?.paused_since ? [" ", badge("paused", "warn")] : []),
  ...(limitText(rule) ? [" ", h("span", { class: "badge accent", title: limitText(rule) }, "limited")] : []),
];

/** @param {string} pool @param {PoolRule | null | undefined} rule */
export function poolButton(pool, rule) {
  const pauses = !rule?.paused_since;
  const verb = pauses ? "Pause" : "Resume";
  return actionButton(`${verb} pool`, pool, async (dialog) => {
    await dialog.confirm(verb, `the pool ${pool}`, [h("p", {}, pauses
      ? "No further job begins until the pool is resumed, also after a restart. Running jobs and asks go on."
      : "Its waiting jobs begin again.")]);
    const { after, unanswered } = await control("SteerPool", { pool, pauses }, TIMEOUT_S);
    if (!pauses && after.paused_since) {
      return dialog.say(`${pool} is still paused`, [h("p", {}, "A pattern that covers it is paused. Resume that.")]);
    }
    dialog.say(`${verb}d the pool ${pool}`, [unanswered.length > 0 &&
      banner("warn", `No answer from ${unanswered.join(", ")}. A node obeys once it has read the store.`)]);
  });
}

/** For screens without the cards of the pools. @param {PoolRule[]} rules */
export function ruleBanners(rules) {
  return rules.map((rule) => h("p", { class: `banner buttons ${rule.paused_since ? "warn" : "accent"}` },
    h("strong", { class: "name" }, rule.pool),
    h("span", {}, [rule.paused_since && pauseText(rule.paused_since), limitText(rule)].filter(Boolean).join(". ")),
    rule.paused_since && poolButton(rule.pool, rule)));
}
