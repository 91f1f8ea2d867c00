import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { card, dialog, given, inBrowser, review, shows, submit } from "./browser.js";

/** The server comes first, so that it starts no further process. */
function signalServer(signal) {
  process.kill(given.pid, signal);
  const children = readFileSync(`/proc/${given.pid}/task/${given.pid}/children`, "utf8").match(/\d+/g);
  for (const child of children) {
    try {
      process.kill(Number(child), signal);
    } catch (error) {
      if (error.code !== "ESRCH") throw error;
    }
  }
}

inBrowser("While PostgreSQL hangs, the dashboard", {
  async "names the store, claims neither an empty list nor a change, and recovers"(page) {
    await submit("big", "squares", [{ number: 2 ** 40 }], { message: "Square" });
    await page.goto("/#work?state=failed");
    await shows(card(page, "Failed jobs"), "big/0");
    await card(page, "Failed jobs").getByRole("button", { name: "Retry all that fit" }).click();
    await shows(dialog(page), "Retry 1 failed job");
    signalServer("SIGSTOP");
    try {
      await dialog(page).getByRole("button").last().click();
      await shows(page.locator("#conditions"), /store failing|paused/);
      await shows(dialog(page), /unknown what was changed|Nothing was changed/);
      await page.keyboard.press("Escape");
      await page.reload();
      await shows(card(page, "Failed jobs"), /Unknown|Incomplete/);
      assert.doesNotMatch(await page.innerText("#screen"), /No ended job fits/);
      await page.keyboard.press("1");
      await shows(card(page, "Nodes"), "n1");
      await shows(page.locator("#summary"), "0 of 1 nodes up");
      await review(page, "hanging-store");
    } finally {
      signalServer("SIGCONT");
    }
    await shows(page.locator("#summary"), "1 of 1 nodes up");
    await page.goto("/#batch?id=big");
    await shows(card(page, "Failed jobs"), "big/0");
  },
});
