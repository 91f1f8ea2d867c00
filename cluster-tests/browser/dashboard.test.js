import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { ask, card, given, inBrowser, MARKUP, refreshed, review, shows, submit, tabTo } from "./browser.js";

const actorPage = (name) => `/#actor?${new URLSearchParams({ name })}`;

inBrowser("The dashboard", {
  async "shows an empty cluster, with a key for each screen"(page) {
    await page.goto("/");
    await shows(card(page, "Nodes"), /n1\s*up/);
    const screens = [["2", "Kinds"], ["3", "Events"], ["4", "Names"], ["5", "Pools"], ["1", "Nodes"]];
    for (const [key, title] of screens) {
      await page.keyboard.press(key);
      await card(page, title).waitFor();
      await review(page, `empty-${key}`);
    }
    await page.getByRole("button", { name: "Dark" }).click();
    await page.reload();
    await page.waitForFunction(() => getComputedStyle(document.body).colorScheme === "dark");
  },

  async "finds and asks an actor by keyboard, with every digit"(page) {
    const large = "9007199254740993";
    await page.goto("/");
    await page.keyboard.type("/counter/1\n");
    await tabTo(page, page.getByRole("link", { name: "Open the name counter/1" }));
    await page.keyboard.press("Enter");
    await tabTo(page, page.getByLabel("by int"));
    await page.keyboard.type(large);
    await refreshed(page);
    await page.keyboard.press("Enter");
    await shows(card(page, "Stored state"), large);
    await page.keyboard.press("Shift+Tab");
    await page.keyboard.type("Get");
    await tabTo(page, page.getByRole("button", { name: "Ask" }));
    await page.keyboard.press("Enter");
    await shows(page.locator("output"), large);
  },

  async "asks once for a double click, and again later"(page) {
    await page.clock.setFixedTime(0);
    await page.goto(actorPage("counter/twice"));
    await page.getByLabel("by int").fill("100");
    const sums = [];
    for (const time of [0, 150, 5000]) {
      await page.clock.setFixedTime(time);
      await page.getByRole("button", { name: "Ask" }).click();
      await shows(page.locator("output"), "Done");
      sums.push(await ask("counter/twice", "Get"));
    }
    assert.deepEqual(sums, [100, 100, 200]);
  },

  async "finds actors, batches and schedules by their beginning, and names with any end"(page) {
    const search = async (text) => {
      await page.locator("#search input").fill(text);
      await page.keyboard.press("Enter");
    };
    for (const name of ["counter/c1", "counter/c2", "counter/end/", "counter/end "]) await ask(name, "Increment", { by: 7 });
    await ask("system/control", "Stop", { name: "counter/c2" });
    for (const id of ["night-1", "night-2"]) await submit(id, "squares", [{ number: 2 }], { message: "Square" });
    await ask("system/schedule/nightly", "SetSchedule", { to: "squares", message: "Square", cron: "0 3 1 1 *", messages: ["gA=="] });
    await page.goto("/");
    await search("counter/c");
    await shows(card(page, "Names").locator("tbody"), /^counter\/c1.*running\s*counter\/c2\s*asleep$/);
    await search("night");
    await shows(card(page, "Jobs, batches and schedules"), /nightly.*night-1.*night-2/);
    await review(page, "search");
    await search("nightly");
    await shows(page.locator("h1"), "Schedule nightly");
    for (const name of ["counter/end/", "counter/end "]) {
      await search(name);
      await page.locator(`ask-form[data-key="${name}"]`).getByLabel("by int").fill("10");
      await page.keyboard.press("Enter");
      await shows(page.locator("output"), "Done");
      assert.equal(await ask(name, "Get"), 17);
    }
  },

  async "draws a supervision tree"(page) {
    for (const name of ["counter/a", "counter/a/b", "counter/a/b/c", "counter/a/d"]) {
      await ask("system/control", "Start", { name });
    }
    await page.goto("/");
    const grandchild = page.locator(".tree li li li");
    await shows(grandchild, /counter\/a\/b\/c\s*running/);
    await grandchild.getByRole("link").click();
    await shows(card(page, "Supervision tree").locator("li li li"), "counter/a/b/c");
  },

  async "keeps names, states and errors as text"(page) {
    const showsAsText = async (part, text) => {
      await shows(part, text);
      assert.equal(await page.locator("main :is(img, b)").count(), 0);
    };
    const name = `counter/${MARKUP}`;
    await ask(name, "Increment", { by: 41 });
    await page.goto("/#actor?find=counter/");
    await page.getByRole("link", { name }).click();
    await showsAsText(page.locator("h1"), name);
    await page.getByRole("button", { name: "Ask" }).click();
    await showsAsText(card(page, "Stored state"), "42");
    const script = `troupe() { printf %s "$2"; }; ${await page.textContent("#command")}`;
    assert.equal(execFileSync("sh", ["-c", script], { encoding: "utf8" }), name);

    await ask("users", "Create", { name: `${MARKUP}\u202e`, email: "a@example.org" });
    await page.goto(actorPage("users"));
    await showsAsText(card(page, "Stored state"), `${JSON.stringify(MARKUP).slice(0, -1)}\\u202e`);
    await page.goto(actorPage(MARKUP + "w".repeat(150)));
    await showsAsText(page.locator("#screen .banner"), MARKUP);
    await review(page, "markup");
  },

  async "says when its node is silent, and goes on afterwards"(page) {
    await page.goto("/");
    await card(page, "Nodes").waitFor();
    process.kill(given.pid, "SIGSTOP");
    await shows(page.getByRole("alert"), /does not answer.*the state at/);
    await shows(card(page, "Nodes"), "n1");
    process.kill(given.pid, "SIGCONT");
    await page.getByRole("alert").waitFor({ state: "hidden" });
  },
});
