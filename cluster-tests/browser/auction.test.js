import assert from "node:assert/strict";
import { ask, given, inBrowser, review, shows, until } from "./browser.js";

async function keyOfLotOn(node) {
  for (let key = 0; key < 200; ++key) {
    await ask(`lot/${key}`, "Show");
    const { where } = await ask("system/control", "Describe", { name: `lot/${key}` });
    if (where.node === node) return key;
  }
  assert.fail(`no lot runs on ${node}`);
}

async function bid(page, who, amount) {
  await page.getByLabel("Your name").fill(who);
  await page.getByLabel("Amount").fill(amount);
  await page.keyboard.press("Enter");
}

inBrowser("The auction's page", {
  async "follows bids through the kill of the lot's node"(page) {
    const key = await keyOfLotOn(given.doomed.name);
    const leader = page.locator("#leader");
    const wallet = page.locator("#wallet");
    const bidElsewhere = async (who, cents) => {
      await ask(`wallet/${who}`, "TopUp", { id: "1", card: "visa", cents });
      await ask(`lot/${key}`, "Bid", { id: who, who, cents });
    };
    await page.goto(`/pages/?lot=${key}`);
    await page.getByRole("button", { name: "Open" }).click();
    await shows(leader, "No bids yet");
    await bidElsewhere("<b>Bob</b>", 1100);
    await shows(leader, "<b>Bob</b> leads with bid 1.");
    await bid(page, "Ada L", "30");
    await shows(page.getByRole("alert"), "does not cover");
    await page.getByRole("button", { name: "Top up" }).click();
    await shows(wallet, "$30.00 free, $0.00 held");

    process.kill(given.doomed.pid, "SIGKILL");
    await bid(page, "Ada L", "12.50");
    await shows(leader, "Ada L leads with bid 2.");
    await shows(wallet, "$17.50 free, $12.50 held");
    await bidElsewhere("Cy", 2000);
    await shows(leader, "Cy leads with bid 3.");
    await shows(wallet, "$30.00 free, $0.00 held");
    assert.deepEqual(await page.locator("li").allTextContents(),
      ["3. Cy$20.00", "2. Ada L$12.50", "1. <b>Bob</b>$11.00"]);

    await bid(page, "Ada L", "15");
    await shows(page.getByRole("alert"), "too low");
    await review(page, "auction");
    // Close is private, so an operator runs its reminder now.
    const filter = { kind: "reminder", sender: `lot/${key}` };
    const { rows } = await ask("system/control", "ListWork", { filter });
    await ask("system/control", "RetryWork", { filter: { ids: [rows[0].id] }, runs_now: true });
    await shows(leader, "Sold to Cy.");
    await until(async () => (await ask("wallet/Sam", "GetBalance")).free === 2000);
  },

  async "leaves the killed node on the dashboard"(page) {
    await page.goto("/");
    await shows(page.locator("#conditions"), `${given.doomed.name} went down at`);
  },
});
