import assert from "node:assert/strict";
import { card, given, inBrowser, MARKUP, order, shows, submit } from "./browser.js";

inBrowser("Behind nginx with TLS, and below a path, the dashboard", {
  async "loads, asks, acts, and says when the node is away"(page) {
    const addresses = [];
    page.on("request", (request) => addresses.push(request.url()));
    await page.goto(given.proxy);
    await card(page, "Commit time").locator("canvas").waitFor();
    await page.goto(`${given.proxy}#actor?${new URLSearchParams({ name: `counter/${MARKUP}//` })}`);
    await page.getByLabel("by int").fill("41");
    await page.keyboard.press("Enter");
    await shows(card(page, "Stored state"), "41");
    await submit("a/b c", "squares", [{ number: 2 }], { message: "Square", delay: "1h" });
    await page.goto(`${given.proxy}#batch?id=a/b+c`);
    await order(page, card(page, "Now"), "Cancel", "Cancel 1 job of the batch a/b c?", "Cancelled the batch");
    await shows(card(page, "Now"), "1 of 1 jobs have ended");
    process.kill(given.pid, "SIGKILL");
    await shows(page.getByRole("alert"), /does not answer.*the state at/);
    assert.deepEqual(addresses.filter((one) => !one.startsWith(given.proxy)), []);
  },
});
