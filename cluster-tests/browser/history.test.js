import assert from "node:assert/strict";
import { ask, card, given, headers, inBrowser, MARKUP, order, review, rowOf, shows } from "./browser.js";

const LATELY = "Failures of jobs in the last 24 hours";

inBrowser("After a restart of all nodes, the dashboard", {
  async "names the one node that has failed jobs, and lists them after a click"(page) {
    await page.goto("/");
    const group = rowOf(card(page, LATELY), "cannot open the font");
    await shows(group, "only n2");
    await shows(card(page, "Schedules that did not run"), "not mounted");
    await review(page, "history");
    await group.getByRole("link", { name: "n2", exact: true }).click();
    await shows(card(page, "Ended jobs that have had failures"), /night\/\d+\s*failed\s*n2: /);
    await page.getByLabel("State").selectOption("troubled");
    await page.getByLabel("Since").selectOption("12h");
    await shows(page.locator("#command"), "--node n2 --ended --failing --since 12h");
    await shows(card(page, "Ended jobs that have had failures"), "night/");
  },

  async "opens the job or the batch whose id is searched"(page) {
    for (const [id, title] of [["report/0", "Attempts"], ["night", "Failures by node"]]) {
      await page.goto("/");
      await page.locator("#search input").fill(id);
      await page.keyboard.press("Enter");
      await card(page, title).waitFor();
    }
  },

  async "tells the three failures of a job after a click, and retries it"(page) {
    await page.goto("/");
    await card(page, LATELY).getByRole("link", { name: "report/0" }).first().click();
    await shows(card(page, "Attempts"), /Attempt 1.*disk is full.*Attempt 2.*timed out.*Attempt 3.*<img/s);
    await shows(card(page, "Attempts").locator("pre"), MARKUP);
    await shows(card(page, "Message"), '"file": "flaky"');
    assert.equal(await page.locator("main :is(img, b)").count(), 0);
    await review(page, "job");
    await order(page, card(page, "Now"), "Retry", "Retry 1 job?", "Retried 1 job");
    await shows(card(page, "Reply"), "rendered");
    await shows(card(page, "Attempts"), /retried by an operator.*succeeded/);
  },

  async "shows a failed batch by text and by node, and pauses it and its pool"(page) {
    await page.goto("/#work?view=all");
    await card(page, "Batches").getByRole("link", { name: "night" }).click();
    await shows(card(page, "Failures of ended jobs"), /only n2.*cannot open the font/);
    await shows(card(page, "Failures by node"), /n2.*100%/);
    await shows(card(page, "Failed jobs"), "night/");
    await review(page, "batch");
    await ask("system/control", "SteerPool", { pool: "render", running_jobs_max: 3 });
    await page.goto("/#work?receiver=render");
    await order(page, card(page, "Work for render"), "Pause pool", "Pause the pool render?", "Paused the pool");
    await shows(card(page, "Work for render"), /paused.*at most 3 running/);
    await page.goto("/#batch?id=night");
    await order(page, card(page, "Now"), "Retry", "of the batch night?", "Retried the batch");
    await shows(card(page, "Open jobs"), /night\/\d+.*paused/);
    await order(page, card(page, "Now"), "Pause", "of the batch night?", "Paused the batch");
    await order(page, page, "Resume pool", "Resume the pool render?", "Resumed the pool");
    await order(page, card(page, "Now"), "Resume", "of the batch night?", "Resumed the batch");
    await card(page, "Open jobs").waitFor({ state: "hidden" });
  },

  async "shows a schedule that refuses, runs it now, and names it before a cancel"(page) {
    await page.goto("/#problems");
    await rowOf(card(page, "Schedules that did not run"), /refused.*not mounted/).getByRole("link").click();
    await shows(card(page, "Last runs"), /refused.*not mounted/);
    await ask("export/sales", "Plan", {});
    await order(page, card(page, "Now"), "Run now", "Run 1 schedule?", "Started 1 schedule");
    await shows(card(page, "Last runs"), /refused.*succeeded/);
    await page.goto("/#schedules");
    await shows(card(page, "Schedules"), /export\/sales Export\s*succeeded/);
    await page.goto("/#work?state=waiting&kind=reminder");
    await order(page, card(page, "List"), "Cancel all that fit", /removes 1 schedule:\s*export\/sales/, "Cancelled 1 schedule");
  },

  async "leads from an event to its job"(page) {
    const batch = { pool: "render", message: "Run", id: "again", attempts: 1, messages: [{ file: "none" }] };
    await fetch(`${given.url}/v1/batches`, { method: "POST", headers, body: JSON.stringify(batch) });
    await page.goto("/#problems");
    await card(page, "Events").getByRole("link", { name: "again/0" }).first().click();
    await shows(card(page, "Attempts"), "no such picture");
  },

  async "goes on after an empty page of ended jobs"(page) {
    await page.route(/ListEndedJobs/, (route) => {
      const request = route.request().postDataJSON();
      return request.after === "gap"
        ? route.continue({ postData: { ...request, after: "" } })
        : route.fulfill({ json: { jobs: [], next: "gap", failures: [], unknown: [], omitted: [] } });
    });
    await page.goto("/#work?state=troubled");
    await shows(card(page, "Ended jobs that have had failures"), "night/");
  },

  async "asks for bounded lists, and says what they leave out"(page) {
    const requests = [];
    await page.route(/List(Work|Batches)/, async (route) => {
      requests.push(route.request().postDataJSON());
      const json = { rows: [], receivers: [], failures: [], rules: [], unknown: [], next: "", is_partial: true };
      await route.fulfill({ json: { ...json, batches: [], omitted: ["some are left out"] } });
    });
    await page.goto("/#work?view=all");
    await shows(card(page, "Batches"), "some are left out");
    await shows(card(page, "Schedules"), "others may have failed");
    await shows(card(page, "List"), "Read all");
    assert(requests.every((one) => one.is_overview || one.sleeping_max > 0));
  },
});
