import assert from "node:assert/strict";
import { card, given, inBrowser, review, shows } from "./browser.js";

inBrowser("With keys, the dashboard", {
  async "asks for a token, and shows what its role allows"(page) {
    const addresses = [];
    page.on("request", (request) => addresses.push(request.url()));
    const signIn = async (token) => {
      await page.getByLabel("Token").fill(token);
      await page.keyboard.press("Enter");
    };
    await page.goto("/#actor?name=counter/1");
    await signIn("wrong €");
    await shows(page.getByRole("alert"), /token/);
    await review(page, "sign-in");
    await signIn(given.token);
    await shows(card(page, "Now"), "asleep");
    await shows(card(page, "Stored state"), "operate");
    await page.getByRole("button", { name: "Ask" }).click();
    await shows(page.locator("output"), /not run.*operate/);
    await page.goto("/#work");
    await shows(card(page, "Needs attention"), "1 job failed for good");
    await page.getByRole("link", { name: "Jobs and batches" }).click();
    await shows(card(page, "List"), "No job, delivery or reminder fits.");
    await card(page, "Batches").getByRole("link", { name: "big" }).click();
    await card(page, "Failed jobs").getByRole("link", { name: "big/0" }).click();
    await shows(card(page, "Attempts"), "refused");
    await shows(card(page, "Message"), /hidden.*operate/);
    await page.goto("/#actor?name=counter/1");
    await card(page, "Stored state").waitFor();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("Token").waitFor();
    assert.equal(await card(page, "Now").count(), 0);
    assert(addresses.every((one) => one.startsWith(given.url) && !one.includes(given.token)));
    assert.deepEqual(await page.context().cookies(), []);
  },
});
