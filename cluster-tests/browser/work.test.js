import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { ask, card, dialog, given, inBrowser, MARKUP, refreshed, review, runCommand, shows, tabTo } from "./browser.js";

const FAILING = 60;

/** The job hangs, or fails with "no paper". */
const giveJob = (sender, end) => ask(sender, "Pass", { route: ["hop/0"], by: "job", end });

const total = async (filter) =>
  (await ask("system/control", "ListWork", { filter, with_totals: true })).total;

/** Changes the node's replies, for what would take minutes or another release. */
function alter(page, message, change) {
  return page.route(new RegExp(`control/${message}\\?`), async (route) => {
    try {
      const json = await (await route.fetch()).json();
      change(json);
      await route.fulfill({ json });
    } catch (error) {
      if (!/closed|disposed/.test(error.message)) throw error;
    }
  });
}

const press = (part, name) => part.getByRole("button", { name }).click();

/** @param {string} id @param {string} input a line for each job @param {...string} flags */
function submit(id, input, ...flags) {
  const words = ["-s", given.address, "work", "submit", "printer", "Mail", "--each-line", "--id", id, ...flags];
  execFileSync(given.troupe, words, { input, stdio: "pipe" });
}

async function filterBy(page, label, text) {
  await page.getByLabel(label).fill(text);
  await page.keyboard.press("Enter");
}

inBrowser("With stuck jobs, the dashboard", {
  async "has the backlog on its first screen, and leads to the cause"(page) {
    await page.goto("/");
    await shows(card(page, "Backlog"), "No job or delivery waits.");
    await Promise.all(Array.from({ length: FAILING }, (_, key) => giveJob(`hop/f${key}`, "")));
    await shows(card(page, "Backlog"), /printer\s*failing/);
    await card(page, "Backlog").getByRole("link", { name: "printer" }).click();
    await shows(card(page, "Work for printer"), new RegExp(`${FAILING} × .*no paper`));
    assert.equal(await card(page, "Failures").locator("tbody tr").count(), 1);
    const canvas = await card(page, "Work for printer").locator("canvas").elementHandle();
    await page.waitForFunction((one) => window.Chart.getChart(one).data.datasets
      .some(({ label, data }) => label === "failing" && data.at(-1).y > 0), canvas);
  },

  async "shows one error of many senders once"(page) {
    await page.goto("/#problems?what=delivery");
    const rows = card(page, "Events").locator("tbody tr").filter({ hasText: "no paper" });
    await shows(rows, `and ${FAILING - 2} more`);
    assert.equal(await rows.count(), 1);
  },

  async "pages, filters, shows one job, and has the command for each filter"(page) {
    await page.goto("/#work?view=all");
    await shows(card(page, "List"), `50 of ${FAILING}`);
    await page.getByRole("link", { name: "Next page" }).click();
    await page.getByRole("link", { name: "First page" }).waitFor();
    assert.equal(await card(page, "List").locator("tbody tr").count(), FAILING - 50);
    await filterBy(page, "Sender", "hop/f5*");
    await shows(card(page, "List"), "11 of 11");
    await page.getByLabel("Older than").selectOption("10m");
    await shows(card(page, "List"), "No job, delivery or reminder fits.");
    await page.goBack();
    await card(page, "List").getByRole("link", { name: "@" }).first().click();
    await shows(card(page, "Message"), '"waits": false');

    const filter = { receiver: "printer", sender: "hop/f59", message: "Mail", failure: "no paper" };
    await page.goto(`/#work?${new URLSearchParams({ ...filter, state: "failing", kind: "job" })}`);
    await shows(card(page, "List"), "1 of 1");
    assert.deepEqual(new Set((await runCommand(page)).match(/hop\/f\d+/g)), new Set(["hop/f59"]));
    for (const query of ["state=waiting", "state=running", "state=overdue", "state=quiet&older=1h&key=k"]) {
      await page.goto(`/#work?${query}`);
      await shows(page.locator("#command"), query.includes("quiet") ? "--older" : query.slice(6));
      await runCommand(page);
    }
  },

  async "retries a group of failures after it has said how many"(page) {
    await page.goto("/#work?view=all");
    await press(card(page, "Failures"), "Retry");
    await shows(dialog(page), /Retry \d+ jobs?\?/);
    await press(dialog(page), /^Retry/);
    await shows(dialog(page), /Retried \d+ jobs?/);
  },

  async "offers no action that would reach into another group, or leave out a kind"(page) {
    await alter(page, "ListWork", ({ failures, receivers }) => {
      if (failures.length === 0) return;
      failures.push({ ...failures[0], text: `${failures[0].text} in tray #`, example: "tray 2" });
      receivers.push({ ...receivers[0], receiver: "mailer", kind: "delivery" });
    });
    await page.goto("/#work?sender=hop/*");
    await shows(card(page, "List"), "choose a kind");
    assert.equal(await page.getByRole("button", { name: "all that fit" }).count(), 0);
    const buttons = await card(page, "Failures").locator("tbody tr").evaluateAll((rows) => rows.map((row) => row.querySelectorAll("button").length));
    assert.deepEqual(buttons, [0, 2]);
  },

  async "names a job that hangs, with its node and progress, also on the pool's screen"(page) {
    await giveJob("hop/hangs", "wait");
    const age = (job) => Object.assign(job, { quiet_ms: 300_000, done: 12, total: 48 });
    await alter(page, "RunningJobs", (reply) => reply.jobs.forEach(age));
    const quiet = { state: "no progress", text: "no output or progress for 5 min", work: "quiet", job: "hop/hangs@1.1", site: "n1" };
    await alter(page, "WorkLoad", ({ receivers }) => receivers.find(({ receiver }) => receiver === "printer").causes.push(quiet));
    await page.goto("/#work");
    await shows(card(page, "Needs attention"), /no output or progress for 5 min.* on n1/);
    await shows(card(page, "Needs attention"), /will be tried again.*no paper/);
    await card(page, "Pools").getByRole("link", { name: "printer" }).click();
    const row = card(page, "Running jobs").locator("tr").filter({ hasText: "hop/hangs" });
    await shows(row, /n1.*12 of 48 no progress for 5 min/);
    assert.equal(await row.locator("progress").evaluate((bar) => bar.position), 0.25);
    await shows(card(page, "Work for printer"), "no output or progress for 5 min");
    await page.locator("#pause").click();
    await review(page, "work");
    await page.goto("/#actor?name=printer");
    await shows(card(page, "Running jobs"), "hop/hangs");
    await card(page, "Work for printer").waitFor();
  },

  async "cancels a selection by keyboard, and nothing else"(page) {
    await page.goto("/#work?sender=hop/f1*");
    await press(card(page, "List"), "Cancel selected");
    await shows(dialog(page), "Select rows first");
    await page.keyboard.press("Escape");
    await tabTo(page, card(page, "List").getByRole("checkbox").first());
    for (const key of ["Space", "ArrowDown", "ArrowDown", "Space"]) await page.keyboard.press(key);
    await refreshed(page);
    await page.keyboard.press("c");
    await shows(dialog(page), "Cancel 2 jobs?");
    await page.keyboard.press("Enter");
    await dialog(page).waitFor({ state: "hidden" });
    assert.equal(await total({ sender: "hop/f*" }), FAILING);
    await page.keyboard.press("c");
    await shows(dialog(page), "Cancel 2 jobs?");
    await review(page, "confirmation");
    for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
    await shows(dialog(page), "Cancelled 2 jobs");
    await page.keyboard.press("Escape");
    await shows(card(page, "List"), "9 of 9");
    assert.equal(await total({ sender: "hop/f*" }), FAILING - 2);
    assert.equal(await total({ sender: "hop/f11" }), 0);
  },

  async "keeps senders, keys and failures as text"(page) {
    await giveJob(`hop/${MARKUP}`, "");
    const marked = (row) => Object.assign(row, { key: MARKUP, failure: MARKUP });
    await alter(page, "ListWork", (reply) => {
      reply.rows.forEach(marked);
      for (const group of reply.failures) group.example = MARKUP;
    });
    await alter(page, "CancelWork", (reply) => reply.examples.forEach(marked));
    await page.goto("/#work?view=all");
    await shows(card(page, "Failures"), MARKUP);
    assert.equal(await page.locator("main :is(img, b)").count(), 0);
    await filterBy(page, "Sender", `hop/${MARKUP}`);
    await shows(card(page, "List"), "1 of 1");
    await press(card(page, "List"), "Cancel all that fit");
    await shows(dialog(page), `Mail ${MARKUP} from hop/${MARKUP}`);
    assert.equal(await page.locator(":is(main, dialog) :is(img, b)").count(), 0);
    await press(dialog(page), "Cancel 1 job");
    await shows(dialog(page), "Cancelled 1 job");
  },

  async "cancels a group of failures, and leaves the job that hangs"(page) {
    await page.goto("/#work?receiver=printer");
    await press(card(page, "Failures"), "Cancel");
    await press(dialog(page), `Cancel ${FAILING - 2} jobs`);
    await shows(dialog(page), `Cancelled ${FAILING - 2} jobs`);
    await press(dialog(page), "Close");
    await shows(card(page, "List"), /1 of 1.*hop\/hangs/);
    await press(card(page, "Running jobs"), "Select shown");
    await press(card(page, "Running jobs"), "Cancel selected");
    await press(dialog(page), "Cancel 1 job");
    await shows(card(page, "Work for printer"), "cancelled");
    await shows(card(page, "Running jobs"), "No job runs.");
  },

  async "shows what a silent node may have as unknown, and not as none"(page) {
    await alter(page, "(WorkLoad|RunningJobs|ListWork)", (reply) => reply.unanswered.push("n9"));
    await page.goto("/");
    await shows(card(page, "Backlog"), /printer\s*unknown.*No figures from n9/);
    await page.keyboard.press("5");
    await shows(page.locator("#screen .banner"), "No figures from n9");
    await shows(card(page, "Needs attention"), "as far as is known");
    await card(page, "Pools").getByRole("link", { name: "printer" }).click();
    for (const title of ["Failures", "Running jobs", "List"]) await shows(card(page, title), "Unknown");
    assert.deepEqual(await card(page, "Work for printer").locator("dd.figure").allTextContents(), Array(4).fill("unknown"));
    assert.equal(await page.locator("#screen .badge.good").count(), 0);
  },

  async "says that counts are partial, old or costly"(page) {
    const partial = [{ code: "upgrade", text: "the upgrade goes on" }];
    await alter(page, "WorkLoad", (reply) => Object.assign(reply, { partial, age_ms: 40_000, missing_index: "no index" }));
    await page.goto("/#work");
    await shows(page.locator("#screen .banner"), "The upgrade goes on");
    await shows(card(page, "Pools"), /counted 40 s ago.*no index.*printer\s*unknown/);
  },

  async "goes on refreshing while the list takes long, and asks for it once"(page) {
    let requests = 0;
    await page.route(/ListWork/, (route) => (requests += Number(route.request().postDataJSON().with_totals === true)));
    await page.goto("/#work?receiver=printer");
    await card(page, "Work for printer").waitFor();
    await refreshed(page);
    await shows(card(page, "List"), "Asking the senders");
    assert.equal(requests, 1);
  },

  async "shows the progress of a batch, and cancels and retries it"(page) {
    submit(MARKUP, `${'{"waits": false}\n'.repeat(3)}{"waits": true}\n`, "--attempts", "1");
    await page.goto("/#work?view=all");
    const row = card(page, "Batches").locator("tbody tr").filter({ hasText: MARKUP });
    await shows(row, /working\s*3 of 4\s*3.*no paper/);
    assert.equal(await row.locator("progress").evaluate((bar) => bar.position), 0.75);
    await page.locator("#pause").click();
    await review(page, "batches");
    await page.reload();
    await press(row, "Cancel");
    await shows(dialog(page), `Cancel 1 job of the batch ${MARKUP}?`);
    assert.equal(await page.locator(":is(main, dialog) :is(img, b)").count(), 0);
    await press(dialog(page), "Cancel 1 job");
    await shows(dialog(page), "Cancelled the batch");
    await press(dialog(page), "Close");
    await shows(row, /cancelled\s*4 of 4/);
    await press(row, "Retry");
    await press(dialog(page), "Retry 4 jobs");
    await shows(dialog(page), "Retried the batch");
    await shows(row, /working\s*3 of 4/);
  },

  async "counts the jobs that have no row"(page) {
    submit("long", '{"waits": true}\n'.repeat(2500));
    await page.goto("/#work?key=long");
    await shows(card(page, "List"), "50 of 2,500");
    await press(card(page, "List"), "Cancel all that fit");
    await shows(dialog(page), "Cancel 2,500 jobs?");
  },

  async "shows the batches as unknown if the node refuses to list them"(page) {
    await page.route(/ListBatches/, (route) => route.fulfill({ status: 404 }));
    await page.goto("/#work?view=all");
    await shows(card(page, "Batches"), "Unknown");
  },
});
