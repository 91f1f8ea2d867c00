import assert from "node:assert/strict";
import { ask, card, dialog, inBrowser, order, refreshed, review, rowOf, runCommand, shows, submit, until } from "./browser.js";

const many = (jobs, message = {}) => Array(jobs).fill(message);
const batchOf = (id) => ask(`system/batch/${id}`, "ShowBatch");
const isOver = async (id) => {
  const { size, replied, failed } = await batchOf(id);
  return replied + failed === size;
};
/** Jobs of the pool "fetch" fail with these texts. */
const fetches = (texts) => texts.map((text) => ({ text }));

inBrowser("On PostgreSQL, the dashboard", {
  async "cancels all that fit, and neither running jobs nor later stages"(page) {
    await submit("first", "long", many(10));
    await submit("second", "later", many(50), { after: ["first"] });
    await submit("third", "later", many(5), { after: ["second"] });
    await until(async () => (await batchOf("first")).running === 3);
    await page.goto("/#work?receiver=long&state=waiting");
    await shows(card(page, "List"), "7 of 7");
    await order(page, card(page, "List"), "Cancel all that fit", "Cancel 7 jobs?", "Cancelled 7 jobs");
    await shows(card(page, "List"), "No job, delivery or reminder fits.");
    await until(async () => (await batchOf("first")).failed === 7);
    const batches = await Promise.all(["first", "second", "third"].map(batchOf));
    assert.deepEqual(batches.map((one) => [one.running, one.is_cancelled]), [[3, false], [0, false], [0, false]]);
  },

  async "names and counts the later stages before it cancels a batch, and asks no more after Back"(page) {
    await page.goto("/#work?view=all");
    await card(page, "Batches").getByRole("link", { name: "first", exact: true }).last().click();
    await card(page, "Now").getByRole("button", { name: "Cancel" }).click();
    await shows(dialog(page), /Cancel 3 jobs of the batch first\?.*55 jobs of 2 later stages.*second: 50 jobs.*third: 5 jobs/);
    await review(page, "stages");
    await page.goBack();
    await dialog(page).waitFor({ state: "hidden" });
    await page.goForward();
    await order(page, card(page, "Now"), "Cancel", "2 later stages", "Cancelled the batch first");
    await until(async () => (await batchOf("third")).is_cancelled);
  },

  async "counts the jobs of a paused pool as paused, also after its own Pause"(page) {
    await page.goto("/#work?receiver=later");
    await card(page, "Work for later").waitFor();
    await page.locator("#pause").click();
    await order(page, card(page, "Work for later"), "Pause pool", "Pause the pool later?", "Paused the pool");
    await submit("held", "later", many(4));
    await shows(card(page, "Work for later"), /paused.*Waiting0.*Paused4/);
  },

  async "keeps the focus after a cancel by keyboard, and shows cancelled jobs as no failures"(page) {
    await page.goto("/#work?batch=held");
    const boxes = card(page, "List").getByRole("checkbox");
    await shows(card(page, "List"), "4 of 4");
    await boxes.first().focus();
    for (const key of ["Space", "c"]) await page.keyboard.press(key);
    await shows(dialog(page), "Cancel 1 job?");
    for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
    await shows(dialog(page), "Cancelled 1 job");
    await page.keyboard.press("Escape");
    await shows(card(page, "List"), "3 of 3");
    await card(page, "List").locator("input:focus").waitFor();
    await ask("system/control", "SteerPool", { pool: "later", pauses: false });
    await page.goto("/#batch?id=held");
    await shows(card(page, "Now"), /partly cancelled.*succeeded3failed0cancelled1/);
    await page.goto("/#work?view=all");
    await shows(rowOf(card(page, "Batches"), "held"), /partly cancelled\s*4 of 4\s*0/);
    assert.equal(await page.locator("#screen .bad").count(), 0);
    await page.goto("/#problems");
    await card(page, "Events").waitFor();
    assert.deepEqual(await page.locator("#screen tr:has(.bad)").allInnerTexts(), []);
  },

  async "keeps the text of the filter for a group of failures"(page) {
    const texts = Array.from({ length: 12 }, (_, item) => `HTTP ${item < 2 ? 404 : 503} for item ${item}`);
    await submit("items", "fetch", fetches(texts), { attempts: 2, backoff: "1h" });
    await page.goto("/#work?receiver=fetch");
    await shows(rowOf(card(page, "Failures"), "HTTP"), /^12/);
    await page.goto("/#work?failure=HTTP+404");
    const group = rowOf(card(page, "Failures"), /^2/);
    await group.getByRole("button", { name: "Retry" }).click();
    await shows(dialog(page), "Retry 2 jobs?");
    await page.keyboard.press("Escape");
    await order(page, group, "Cancel", "Cancel 2 jobs?", "Cancelled 2 jobs");
    await until(async () => (await batchOf("items")).failed === 2);
  },

  async "applies or refuses each part of a filter for failed jobs"(page) {
    await submit("lost", "fetch", fetches(many(3, "\x1b[1;31mno route\x1b[0m")), { attempts: 1 });
    await until(() => isOver("lost"));
    const failed = card(page, "Failed jobs");
    await page.goto("/#work?state=failed&kind=job");
    await shows(failed, "lost/0");
    assert.match(await runCommand(page), /lost\/0/);
    await page.getByLabel("Older than").selectOption("24h");
    await shows(failed, "No ended job fits.");
    assert.equal(await failed.getByRole("button").count(), 0);
    assert.doesNotMatch(await runCommand(page), /lost\/0/);
    await page.goto("/#work?state=failed&kind=reminder");
    await shows(failed, "Refused");
    await page.goto("/#work?state=failed&batch=lost");
    await shows(failed, "lost/0");
    assert.equal(await failed.getByRole("button", { name: "all that fit" }).count(), 0);
  },

  async "drops the colour codes of a job's output"(page) {
    await page.goto("/#job?id=lost/0");
    await shows(card(page, "Attempts").locator("pre"), "no route");
    assert.doesNotMatch(await card(page, "Attempts").innerText() + await card(page, "Now").innerText(), /31m/);
  },

  async "announces as many failed jobs as it lists, and says why it accepts none"(page) {
    for (const id of ["accepted", "cancelled"]) await submit(id, "fetch", fetches(["no route"]), { attempts: 1, is_last: id !== "cancelled" });
    for (const id of ["accepted", "cancelled"]) await until(() => isOver(id));
    await ask("system/batch/accepted", "AcceptBatch", { to: "fetch", message: "Run" });
    await ask("system/batch/cancelled", "CancelBatch", { to: "fetch", message: "Run" });
    for (const id of ["big-1", "big-2", "big-3"]) await submit(id, "squares", many(400, { number: 2 ** 40 }), { message: "Square" });
    for (const id of ["big-1", "big-2", "big-3"]) await until(() => isOver(id));
    await page.goto("/#work?state=failed&failure=no+route");
    await shows(card(page, "Failed jobs"), "lost/2");
    assert.equal(await card(page, "Failed jobs").locator("tbody tr").count(), 3);
    await order(page, card(page, "Failed jobs"), "Retry all that fit", "Retry 3 failed jobs of all pools?", "Retried 3 jobs");

    await submit("unfinished", "long", [{ fails: "yes" }, { fails: "yes" }, {}], { attempts: 1 });
    await until(async () => (await batchOf("unfinished")).failed === 2);
    await page.goto("/#work?receiver=long");
    await page.getByRole("button", { name: "Accept all failed" }).click();
    await shows(dialog(page), /Found nothing to accept.*unfinished/);
  },

  async "keeps all columns of Problems in sight beside long names"(page) {
    const long = (word) => `${word}/${"customer-4711-".repeat(6)}`;
    const now = Date.now() - 2 * 86_400_000;
    const event = {
      what: "dead_letter", actor: long("cart"), kind: "cart/*", sender: long("shop"), message: "RecalculateShippingCostsForRegion",
      text: "no such actor", node: "shop-backend-7d9f8b6c5d-x2k4q", id: 1, count: 1, job: "", first_unix_ms: now, last_unix_ms: now,
    };
    await page.route(/control\/Events/, (route) => route.fulfill({ json: { events: [event] } }));
    await page.goto("/#problems");
    await shows(card(page, "Events"), "no such actor");
    await refreshed(page);
    assert(await card(page, "Events").locator(".scroll").evaluate((one) => one.scrollWidth <= one.clientWidth));
    await review(page, "long-names");
  },
});
