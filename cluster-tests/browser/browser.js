// Chromium, and the cluster that browser.test.py has started.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import axe from "axe-core";
import { chromium } from "playwright-core";

const WAIT_MS = 60_000;
export const MARKUP = `<img/src=x/onerror=alert(1)><b>"'&amp;$(echo)?a=%41#/../b`;
export const given = JSON.parse(process.env.TROUPE_GIVEN);
const token = process.env.TEST_TOKEN;
export const headers = { "Content-Type": "application/json", Authorization: token ? `Bearer ${token}` : "" };

function findChromium() {
  const places = process.env.PATH.split(":").map((folder) => `${folder}/chromium`);
  const program = process.env.TROUPE_CHROMIUM ?? places.find(existsSync);
  assert(program, "Chromium is missing. Put it on the PATH, or set TROUPE_CHROMIUM to the program.");
  return program;
}

/** Runs each step in a fresh tab. An exception in the page, or a breach of its policy, fails it. */
export function inBrowser(subject, steps) {
  test(subject, async (suite) => {
    const args = ["--disable-gpu", "--disable-quic"];
    const browser = await chromium.launch({ executablePath: findChromium(), args });
    for (const [claim, step] of Object.entries(steps)) {
      await suite.test(claim, () => inTab(browser, step));
    }
    await browser.close();
  });
}

async function inTab(browser, step) {
  const ignoreHTTPSErrors = Boolean(given.proxy); // the test has signed its own certificate
  const page = await browser.newPage({ baseURL: given.url, viewport: { width: 1280, height: 760 }, ignoreHTTPSErrors });
  const faults = [];
  page.setDefaultTimeout(WAIT_MS);
  page.on("pageerror", (error) => faults.push(error.stack));
  page.on("console", (line) => /Content Security Policy/.test(line.text()) && faults.push(line.text()));
  // A script that is given a token signs in by itself.
  if (token && !given.token) await page.addInitScript(`sessionStorage.setItem("token", "${token}")`);
  try {
    await step(page);
    assert.deepEqual(faults, []);
  } catch (error) {
    console.log(`${page.url()} shows:\n${await page.innerText("body")}`, faults);
    throw error;
  } finally {
    await page.close();
  }
}

/** Returns the reply, or the problem. */
export async function ask(name, message, fields = {}) {
  const response = await fetch(`${given.url}/v1/ask/${encodeURIComponent(name)}/${message}?timeout=60s`, {
    method: "POST",
    headers,
    body: JSON.stringify(fields),
  });
  return response.status === 204 ? null : response.json();
}

export async function submit(id, pool, messages, options = {}) {
  const body = JSON.stringify({ id, pool, message: "Run", messages, ...options });
  const response = await fetch(`${given.url}/v1/batches?timeout=60s`, { method: "POST", headers, body });
  assert(response.ok, await response.text());
}

export async function until(holds) {
  for (const end = Date.now() + WAIT_MS; !(await holds()); await setTimeout(100)) assert(Date.now() < end, `waited in vain for ${holds}`);
}

export const troupe = (...words) =>
  execFileSync(given.troupe, ["-s", given.address, "--timeout", "60s", ...words], { encoding: "utf8", stdio: "pipe" });

/** Runs the command that the page shows, which must succeed. */
export async function runCommand(page) {
  const script = `troupe() { "$0" -s ${given.address} "$@"; }; ${await page.textContent("#command")}`;
  return execFileSync("sh", ["-c", script, given.troupe], { encoding: "utf8", stdio: "pipe" });
}

export const card = (page, name) => page.getByRole("region", { name, exact: true });

/** Waits until a part of the page has this text. */
export const shows = (part, hasText) => part.filter({ hasText }).first().waitFor();

export const dialog = (page) => page.getByRole("dialog");
export const rowOf = (part, hasText) => part.locator("tbody tr").filter({ hasText }).first();

/** Presses a button, confirms the dialog that has `question`, and closes the one that has `result`. */
export async function order(page, part, name, question, result) {
  await part.getByRole("button", { name }).first().click();
  await shows(dialog(page), question);
  await dialog(page).getByRole("button").last().click();
  await shows(dialog(page), result);
  await dialog(page).getByRole("button", { name: "Close" }).click();
}

export async function tabTo(page, target) {
  for (let presses = 0; !(await target.evaluate((one) => one === document.activeElement)); ++presses) {
    assert(presses < 30, "the Tab key does not reach it");
    await page.keyboard.press("Tab");
  }
}

export async function refreshed(page) {
  for (let round = 0; round < 2; ++round) await page.waitForRequest(/Status/);
}

/** Checks what is on the screen with axe-core, in light and dark, and that a phone shows all of it. */
export async function review(page, name) {
  const folder = process.env.TROUPE_SCREENSHOTS;
  if (await page.evaluate(() => !window.axe)) await page.evaluate(axe.source);
  for (const [colorScheme, rules] of [["dark", { runOnly: "color-contrast" }], ["light", {}]]) {
    await page.emulateMedia({ colorScheme });
    await page.evaluate(() => new Promise(requestAnimationFrame));
    const faults = await page.evaluate(async (options) => {
      const { violations } = await window.axe.run({ ...options, resultTypes: ["violations"] });
      return violations.map(({ id, nodes: [one] }) => `${id}: ${one.html} ${one.failureSummary}`);
    }, rules);
    assert.deepEqual(faults, []);
    if (folder) await page.screenshot({ path: `${folder}/${name}-${colorScheme}.png` });
  }
  const size = page.viewportSize();
  await page.setViewportSize({ ...size, width: 380 });
  await page.waitForFunction(() => document.documentElement.scrollWidth <= innerWidth);
  const outside = await page.evaluate(() =>
    [...document.querySelectorAll("td")].filter((cell) => cell.getBoundingClientRect().right > innerWidth).map((cell) => cell.textContent));
  assert.deepEqual(outside, []);
  if (folder) await page.screenshot({ path: `${folder}/${name}-phone.png`, fullPage: true });
  await page.setViewportSize(size);
}
