// Prints how soon presence is right after each fault. TROUPE_PRESENCE_MS makes that a limit.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after } from "node:test";
import { given, inBrowser, MARKUP, review, shows } from "./browser.js";

const LIMIT_MS = Number(process.env.TROUPE_PRESENCE_MS ?? Infinity);
const PAGE = new URL("../../examples/rooms-page/index.html", import.meta.url);
const nodes = new Map();
after(() => nodes.forEach(({ child }) => child.kill("SIGKILL")));

/** Each start takes free ports, so that no other program can have them meanwhile. */
async function start(name) {
  const flags = ["--name", name, "--workers", "1", "--listen", "tcp://127.0.0.1:0", "--store", "store"];
  const seed = [...nodes].find(([other]) => other !== name)?.[1].address;
  const command = [given.program, ...flags, ...(seed ? ["--seeds", seed] : []), "0"];
  const node = { child: spawn("setpriv", ["--pdeathsig", "KILL", ...command]), log: "" };
  nodes.set(name, node);
  await new Promise((resolve, reject) => {
    node.child.stderr.on("data", (text) => (node.log += text).includes("ready: ") && resolve());
    node.child.on("exit", () => reject(new Error(node.log)));
  });
  node.address = node.log.match(/connect to (tcp:[\d.:/]+)/)[1];
  node.port = node.log.match(/serving ws:\/\/[\d.]+:(\d+)/)[1];
}

async function end(name, signal) {
  const { child } = nodes.get(name);
  child.kill(signal);
  await once(child, "exit");
}

async function join(user, room) {
  user.room = room;
  await user.page.getByLabel("Your name").fill(user.name);
  await user.page.getByLabel("Room").fill(room);
  await user.page.keyboard.press("Enter");
}

/** Opens the page, which tries these nodes in turn. */
async function connect(user, ...names) {
  await user.page.goto(`${PAGE}?ports=${names.map((name) => nodes.get(name).port)}`);
  await join(user, user.room);
}

/** Waits for a new list on each page, so that a room that has fallen silent does not pass. */
function seeEachOther(users) {
  return Promise.all(users.map(async ({ page, room }) => {
    const names = users.filter((other) => other.room === room).map(({ name }) => name).sort();
    await page.evaluate(() => document.getElementById("presence").replaceChildren());
    await page.waitForFunction((text) => document.getElementById("presence").textContent === text,
      `In ${room}: ${names.join(", ")}`, { polling: 50, timeout: 60_000 });
  }));
}

async function measure(what, users, fault) {
  const began = Date.now();
  await fault();
  await seeEachOther(users);
  const time = Date.now() - began;
  console.log(`presence is right ${time} ms after ${what}`);
  assert(time <= LIMIT_MS);
}

async function talk(from, to, text) {
  await from.page.getByLabel("Message").fill(text);
  await from.page.getByRole("button", { name: "Send" }).click();
  await shows(to.page.getByRole("log"), `${from.name}: ${text}`);
}

inBrowser("The chat's page", {
  async "shows who is present after a freeze, a kill and a rolling restart"(page) {
    const names = ["n1", "n2", "n3"];
    for (const name of names) await start(name);
    const tabs = await page.context().browser().newContext();
    tabs.setDefaultTimeout(60_000);
    const users = [];
    for (const room of ["red", "green"]) {
      for (const node of names) {
        users.push({ name: `${room}-${node}`, room, node, page: users.length ? await tabs.newPage() : page });
        await connect(users.at(-1), node);
      }
    }
    const on = (name) => users.filter(({ node }) => node === name);
    const notOn = (name) => users.filter(({ node }) => node !== name);
    await seeEachOther(users);
    await talk(users[1], users[0], MARKUP);
    await review(page, "rooms");
    for (const room of ["green", "red"]) {
      await join(users[0], room);
      await seeEachOther(users);
    }

    // A new topic keeps its messages for a while. So these users miss none during the freeze.
    await Promise.all(users.slice(3).map((user) => join(user, "blue")));
    await seeEachOther(users);
    await measure("n2 froze", notOn("n2"), () => nodes.get("n2").child.kill("SIGSTOP"));
    await measure("n2 thawed", users, () => nodes.get("n2").child.kill("SIGCONT"));

    // The rooms have left n2, so these kills hit each of them.
    for (const name of ["n3", "n1"]) {
      await measure(`the kill of ${name}`, notOn(name), () => end(name, "SIGKILL"));
      await start(name);
      for (const user of on(name)) await connect(user, name);
      await seeEachOther(users);
    }

    for (const [at, name] of names.entries()) {
      const next = names[(at + 1) % names.length];
      for (const user of on(name)) {
        await connect(user, name, next);
        user.node = next;
      }
      await seeEachOther(users);
      await measure(`SIGTERM to ${name}`, users, () => end(name, "SIGTERM"));
      assert.equal(nodes.get(name).child.exitCode, 0, nodes.get(name).log);
      await start(name);
    }
    await talk(users[4], users[5], "still here");
  },
});
