import assert from "node:assert/strict";
import { card, given, inBrowser, review, shows } from "./browser.js";

inBrowser("With keys, the dashboard", {
  async "asks for a token, and shows what its role allows"(page) {
    const addresses = [];
    const refusals = [];
    page.on("request", (request) => addresses.push(request.url()));
    page.on("response", (response) => response.status() === 403 && refusals.push(response.url()));
    const offersNothing = async () => assert.deepEqual(
      await page.locator("#screen :is(button, [type=checkbox]):visible:not(work-filter *)").allTextContents(), []);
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
    await offersNothing();
    await page.goto("/#work");
    await shows(card(page, "Needs attention"), "1 job failed for good");
    await offersNothing();
    await page.getByRole("link", { name: "Jobs and batches" }).click();
    await shows(card(page, "Schedules of clients"), "nightly");
    await card(page, "Batches").getByRole("link", { name: "big" }).waitFor();
    await offersNothing();
    await review(page, "observer");
    for (const screen of ["batch?id=later", "schedule?name=nightly", "actor?find=counter/"]) {
      await page.goto(`/#${screen}`);
      await card(page, screen.includes("find") ? "Names" : "Now").waitFor();
      await offersNothing();
    }
    await page.goto("/#batch?id=big");
    await card(page, "Failed jobs").getByRole("link", { name: "big/0" }).click();
    await shows(card(page, "Attempts"), "refused");
    await shows(card(page, "Message"), /hidden.*operate/);
    await offersNothing();
    assert.deepEqual(refusals, []);
    await page.goto("/#actor?name=counter/1");
    await card(page, "Stored state").waitFor();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("Token").waitFor();
    assert.equal(await card(page, "Now").count(), 0);
    assert(addresses.every((one) => one.startsWith(given.url) && !one.includes(given.token)));
    assert.deepEqual(await page.context().cookies(), []);
  },
});
