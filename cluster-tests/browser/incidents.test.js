import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { ask, card, given, inBrowser, review, shows } from "./browser.js";

async function timed(what, waiting) {
  const began = Date.now();
  await waiting;
  console.log(`${what} leads after ${(Date.now() - began) / 1000} s, among ${given.actors} actors`);
}

/** Causes an incident while the screen is open, and waits until its culprit is in the first row. */
async function leads(page, screen, what, kind) {
  const key = randomInt(given.actors);
  const name = `${kind}/${key}`;
  const row = card(page, screen === "top" ? "Actors" : "Events").locator("tbody tr").first();
  await page.goto(`/#${screen}`);
  await ask("load", "Cause", { what, key });
  await timed(`${what} ${name}`, row.getByRole("link", { name, exact: true }).waitFor());
  return row;
}

/** Stops the refreshes, so that no row goes away while axe-core looks at it. */
async function reviewPaused(page, name) {
  await page.getByRole("button", { name: "Pause" }).click();
  await review(page, name);
}

inBrowser("In an incident, the dashboard", {
  async "names a hot actor"(page) {
    await leads(page, "top", "hot", "cart");
  },

  async "names an actor that crashes again and again"(page) {
    await shows(await leads(page, "problems", "crash", "cart"), /failure.*bad coupon/);
  },

  async "names the receiver and the sender of dead letters"(page) {
    await shows(await leads(page, "problems", "lost", "mailer"), /dead letter.*load/);
    await reviewPaused(page, "problems");
  },

  async "names a slow handler"(page) {
    await leads(page, "top", "slow", "stock");
    await reviewPaused(page, "top");
  },

  async "follows a wait over two hops"(page) {
    await page.goto("/#actor?name=hop/1");
    await page.getByLabel("route").fill('["hop/2", "hop/3"]');
    await page.getByLabel("end string").fill("wait");
    await page.keyboard.press("Enter");
    await shows(card(page, "Waits for").locator("li li"), "hop/3");
    await reviewPaused(page, "actor");
  },

  async "puts a slow store first, and charts its commits"(page) {
    await ask("load", "Cause", { what: "none" });
    await page.goto("/");
    execFileSync(given.slowDown[0], given.slowDown.slice(1));
    await timed("the store", shows(page.locator(".banner").first(), "store slow"));
    const canvas = await card(page, "Commit time").locator("canvas").elementHandle();
    await page.waitForFunction(
      (one) => window.Chart.getChart(one).data.datasets[0].data.some(({ y }) => y > 300), canvas);
    await reviewPaused(page, "cluster");
  },
});
