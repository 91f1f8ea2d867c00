import assert from "node:assert/strict";
import { ask, card, given, inBrowser, rowOf, shows, submit, until } from "./browser.js";

const files = (name, jobs) => Array.from({ length: jobs }, (_, number) => ({ file: `${name}${number}` }));

async function ended(id, messages, attempts) {
  await submit(id, "render", messages, { attempts, backoff: "50ms" });
  await until(async () => {
    const { replied, failed } = await ask(`system/batch/${id}`, "ShowBatch");
    return replied + failed === messages.length;
  });
}

inBrowser("With two nodes, the dashboard", {
  async "blames a node only if its jobs succeed elsewhere"(page) {
    // One node gets three or more of these, and the other fewer.
    await ended("missing", Array(5).fill({ file: "none" }), 1);
    await page.goto("/#work");
    await shows(card(page, "Needs attention"), "5 jobs failed for good");
    assert.doesNotMatch(await page.innerText("main"), /quarantine|at fault/);
    await ended("pages", files("page-", 30), 9);
    await shows(page.locator("#conditions"), "n2 is at fault");
  },

  async "refreshes a list of actors when their node dies"(page) {
    await until(async () => {
      await ask("system/control", "Rebalance");
      for (let key = 0; key < 20; ++key) await ask(`counter/${key}`, "Increment");
      return (await ask("system/control", "List", { prefix: "counter/" })).names.some((row) => row.node === "n2");
    });
    await page.goto("/#actor?find=counter/");
    const row = rowOf(card(page, "Names"), /n2\s*running/);
    await row.waitFor();
    process.kill(given.pid, "SIGKILL");
    await shows(page.locator("#conditions"), "n2 went down");
    await row.waitFor({ state: "hidden" });
  },
});
