import assert from "node:assert/strict";
import { ask, card, inBrowser, MARKUP, order, review, rowOf, shows } from "./browser.js";

const SCHEDULES = "Schedules of clients";
const SQUARES = { to: "squares", message: "Square" };
// As MessagePack: {"number": 3}, and a number whose square is too large.
const packed = (...number) => Buffer.from([0x81, 0xa6, ...Buffer.from("number"), ...number]).toString("base64");
const [GOOD, BAD] = [packed(3), packed(0xcf, 0, 0, 1, 0, 0, 0, 0, 0)];

async function submit(id, messages, plan, receiver = SQUARES) {
  const reply = await ask(`system/batch/${id}`, "PlanBatch", { ...receiver, plan, part: { messages } });
  assert(reply.status?.id, JSON.stringify(reply));
}

async function setSchedule(name, cron, messages) {
  const reply = await ask(`system/schedule/${name}`, "SetSchedule", { ...SQUARES, cron, zone: "Europe/Berlin", messages });
  assert(reply.status?.name, JSON.stringify(reply));
}

inBrowser("With batches that start later, the dashboard", {
  async "says what each waits for, and puts first the one that a failure holds"(page) {
    await submit("film-7/parts", [GOOD, BAD], { running_max: 2 });
    await submit("cart-7", [GOOD, GOOD], { delay: "1h", start_within: "24h" });
    await submit("film-7/join", [GOOD], { after: ["film-7/parts", "cart-7"] });
    await submit("cart-7/thanks", [GOOD], { after: ["cart-7"] });
    await page.goto("/#work");
    await shows(card(page, "Needs attention"), /stuck\s*1 job blocked behind a failure.*film-7\/parts.*1 job failed for good.*64 bits/);
    await review(page, "overview");
    await card(page, "Pools").getByRole("link", { name: "squares" }).click();
    const batches = card(page, "Batches");
    await shows(batches.locator("tbody tr").first(), /film-7\/join\s*blocked.*Waits for film-7\/parts \(failed\), cart-7/);
    await shows(rowOf(batches, "scheduled"), /cart-7.*Starts at .*in \d+ min/);
    await shows(card(page, "Work for squares"), /Scheduled2Blocked2Paused0Failed1.*1 succeeded, 1 failed/);
    await shows(card(page, "List"), "2 scheduled, 2 blocked");
    await batches.getByRole("link", { name: "film-7/join" }).click();
    await shows(card(page, "Waits for"), /film-7\/parts\s*failed.*Retry or accept it/);
    await review(page, "blocked");
    await card(page, "Waits for").getByRole("link", { name: "cart-7" }).click();
    await shows(card(page, "Now"), /scheduled.*Starts at.*Jobs must begin by/);
    await card(page, "Now").getByRole("link", { name: "cart-7/0" }).click();
    await shows(card(page, "Now"), /scheduled.*due in/);
    await page.goto("/#job?id=film-7/join/0");
    await shows(card(page, "Now"), /blocked.*Its batch film-7\/join waits/);
  },

  async "runs a schedule, and leads from its failed run to the batch"(page) {
    await setSchedule("reports", "0 3 1 1 *", [GOOD]);
    await setSchedule("invoices", "0 6 L 2 *", [BAD]);
    await page.goto("/#work?view=all");
    for (const [name, outcome] of [["reports", "succeeded"], ["invoices", "failed"]]) {
      const row = rowOf(card(page, SCHEDULES), name);
      await order(page, row, "Run now", `Run the schedule ${name}?`, "Started the schedule");
      await shows(row, outcome);
    }
    await card(page, "Batches").evaluate((one) => one.scrollIntoView());
    await review(page, "plans");
    await page.goto("/#work");
    await shows(card(page, "Needs attention"), /schedule invoices\s*failed.*64 bits/);
    await page.goto("/");
    const troubled = card(page, "Schedules whose last run went wrong");
    await shows(troubled, /invoices\s*failed.*64 bits/);
    assert.doesNotMatch(await troubled.innerText(), /reports/);
    await troubled.getByRole("link", { name: /: failed$/ }).click();
    await shows(card(page, "Failed jobs"), "schedule/invoices/");
    await card(page, "Now").getByRole("link", { name: "invoices", exact: true }).click();
    await shows(card(page, "Last runs"), /by an operator\s*failed/);
    await review(page, "schedule");
  },

  async "pauses and resumes a schedule whose name is markup"(page) {
    const name = MARKUP.split("#")[0];
    await setSchedule(name, "0 3 1 1 *", [GOOD]);
    await page.goto("/#schedules");
    await card(page, SCHEDULES).getByRole("link", { name }).click();
    await order(page, card(page, "Now"), "Pause", `Pause the schedule ${name}?`, "Paused the schedule");
    await shows(card(page, "Now"), "paused");
    await order(page, card(page, "Now"), "Resume", "Resume the schedule", "Resumed the schedule");
    await shows(card(page, "Now"), "Next run at");
    assert.equal(await page.locator("main :is(img, b)").count(), 0);
    await page.goto("/#schedule?name=none");
    await shows(page.locator("main"), "no such schedule");
  },

  async "retries all failed jobs of a pool in steps, or those with a text, and accepts them"(page) {
    async function failed(jobs) {
      await page.goto("/#work?receiver=squares");
      await page.reload();
      await shows(card(page, "Work for squares"), new RegExp(`Waiting0Running0.*Failed${jobs}Busy`));
    }
    for (let part = 0; part < 3; ++part) await submit(`outage-${part}`, Array(400).fill(BAD), {});
    await failed("1,202");
    await order(page, page, "Retry all failed", "Retry 1,202 failed jobs of squares?", "Retried 1,202 jobs");
    await failed("1,202");
    await page.goto("/#work?state=failed&failure=64+bits&since=1h");
    await card(page, "Work for squares").waitFor({ state: "hidden" });
    await order(page, card(page, "Failed jobs"), "Retry all that fit", "1,202 failed jobs of all pools?", "Retried 1,202 jobs");
    await failed("1,202");
    await order(page, page, "Accept all failed", "Accept 1,202 failed jobs", "Accepted 1,202 jobs");
    await failed("0");
  },
});
