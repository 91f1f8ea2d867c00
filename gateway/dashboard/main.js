// The frame around the screens: navigation, refreshing, conditions, the key and the theme.
import { actorScreen } from "./actor.js";
import { batchScreen } from "./batch.js";
import { scheduleScreen } from "./client_schedules.js";
import { clusterScreen } from "./cluster.js";
import { h, show } from "./dom.js";
import { clock, duration, words } from "./format.js";
import { control, Failure, orFailure, role } from "./gateway.js";
import { jobScreen } from "./job.js";
import { address, banner, tab, toneOf } from "./parts.js";
import { problemsScreen } from "./problems.js";
import { topScreen } from "./top.js";
import { workScreen } from "./work.js";
import { schedulesScreen } from "./work_schedules.js";
/** @import { StatusReply } from "./protocol.js" */

const REFRESH_MS = 1000;
const LOST_NAMES_MAX = 3;
const SCREENS = [
  { path: "cluster", label: "Cluster", open: clusterScreen },
  { path: "top", label: "Top", open: topScreen },
  { path: "problems", label: "Problems", open: problemsScreen },
  { path: "actor", label: "Actor", open: actorScreen },
  { path: "work", label: "Work", open: workScreen },
];
/** They lie below Work, and have no tab. */
const DETAILS = new Map([["batch", batchScreen], ["job", jobScreen], ["schedule", scheduleScreen], ["schedules", schedulesScreen]]);

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @param {string} id of a form */
const inputOf = (id) => /** @type {HTMLInputElement} */ (part(id).querySelector("input"));
/** @param {string} id of a button */
const isPressed = (id) => part(id).ariaPressed === "true";

/** @type {import("./parts.js").Screen} */
let screen;
let shownAt = 0;

/** @param {StatusReply} status */
function showStatus({ cluster, node, members, unanswered, lost = [] }) {
  const total = members.length + lost.length;
  const up = members.filter((member) => member.state === "up").length;
  show(part("summary"), `${cluster} · ${up} of ${total} nodes up · seen from ${node}`);
  const all = members.flatMap(({ name, conditions }) => conditions.map((one) => ({ name, ...one })));
  const banners = [...Map.groupBy(all, (one) => one.code)].map(([code, same]) => {
    const oldest = same.reduce((a, b) => (b.since_ms > a.since_ms ? b : a));
    // The node that reports a quarantine is not the one at fault.
    const where = code === "quarantine" ? "" : ` on ${same.map((one) => one.name).join(", ")}`;
    return banner(toneOf(code), h("strong", {}, words(code)),
      `${where} for ${duration(oldest.since_ms)}: ${oldest.text}`);
  });
  const latest = lost.toSorted((a, b) => Date.parse(b.since) - Date.parse(a.since)).slice(0, LOST_NAMES_MAX);
  const losses = lost.length > 0 && banner("warn",
    ...latest.flatMap(({ name, since }) => [h("strong", {}, name), ` went down at ${clock(Date.parse(since))}, and has not come back. `]),
    lost.length > latest.length && `Cluster lists ${lost.length - latest.length} more.`);
  show(part("conditions"), banners, losses, unanswered.length > 0 &&
    banner("warn", `No answer from ${unanswered.join(", ")}. The figures below are incomplete.`));
}

/** @param {unknown} error */
function showFailure(error) {
  const needsKey = error instanceof Failure && error.status === 401;
  if (needsKey) {
    for (const id of ["summary", "conditions", "screen"]) show(part(id));
    shownAt = 0;
    part("sign-in").hidden = false;
    inputOf("sign-in").focus();
    if (!sessionStorage.getItem("token")) return show(part("failure"));
  }
  show(part("failure"), banner("bad", error instanceof Failure ? error.message : String(error),
    shownAt > 0 && ` Shown below: the state at ${clock(shownAt)}.`));
  part("screen").classList.add("stale");
}

/** @param {() => boolean} isWanted is asked again when the replies are there */
async function refresh(isWanted) {
  if (!isWanted()) return;
  const asking = control("Status");
  if (!role()) await orFailure(asking);
  const [status, content] = await Promise.allSettled([asking, screen.load(asking)]);
  if (!isWanted()) return;
  if (status.status === "fulfilled") showStatus(status.value);
  if (content.status === "rejected") return showFailure(content.reason);
  if (status.status === "rejected") return showFailure(status.reason);
  show(part("failure"));
  show(part("screen"), content.value);
  part("screen").classList.remove("stale");
  shownAt = Date.now();
}

/** Shows the screen of the address, and refreshes it until another one is opened. */
async function navigate() {
  const [path, query] = location.hash.slice(1).split(/\?(.*)/s);
  const detail = DETAILS.get(path);
  const chosen = SCREENS.find((one) => one.path === (detail ? "work" : path)) ?? SCREENS[0];
  const opened = (detail ?? chosen.open)(Object.fromEntries(new URLSearchParams(query)));
  if (screen && opened.title !== screen.title) {
    show(part("screen"));
    shownAt = 0;
    part("title").focus();
  }
  screen = opened;
  document.querySelector("dialog")?.close();
  document.title = `${screen.title} · Troupe`;
  show(part("screens"), SCREENS.map((one) => tab(one.label, address(one.path), one === chosen)));
  show(part("title"), screen.title);
  show(part("command"), screen.command);
  part("sign-in").hidden = true;
  part("sign-out").hidden = !sessionStorage.getItem("token");
  for (let isFirst = true; screen === opened && part("sign-in").hidden; isFirst = false) {
    await refresh(() => screen === opened && (isFirst || !(document.hidden || isPressed("pause"))));
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
  }
}

const prefersDark = matchMedia("(prefers-color-scheme: dark)");

function applyTheme() {
  const theme = localStorage.getItem("theme") ?? (prefersDark.matches ? "dark" : "light");
  document.documentElement.style.colorScheme = theme;
  part("dark").ariaPressed = String(theme === "dark");
  dispatchEvent(new Event("themechange"));
}

/** @param {string} id of a form with one input @param {(text: string) => void} take */
function onSubmit(id, take) {
  part(id).addEventListener("submit", (event) => {
    event.preventDefault();
    take(inputOf(id).value);
    inputOf(id).value = "";
  });
}

onSubmit("search", (find) => location.assign(address("actor", { find })));
onSubmit("sign-in", (token) => {
  sessionStorage.setItem("token", token.trim());
  delete document.body.dataset.role;
  navigate();
});
part("sign-out").addEventListener("click", () => {
  sessionStorage.removeItem("token");
  navigate();
});
part("pause").addEventListener("click", () => {
  part("pause").ariaPressed = String(!isPressed("pause"));
});
// The screen must not go on showing what the user has just changed.
addEventListener("clusterchange", () => (part("pause").ariaPressed = "false"));
part("dark").addEventListener("click", () => {
  localStorage.setItem("theme", isPressed("dark") ? "light" : "dark");
  applyTheme();
});
addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element &&
    event.target.matches("input:not([type=checkbox]), select, textarea, dialog, dialog *");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const chosen = SCREENS[Number(event.key) - 1];
  if (chosen) location.assign(address(chosen.path));
  if (event.key === "/") {
    event.preventDefault();
    inputOf("search").focus();
  }
});
prefersDark.addEventListener("change", applyTheme);
addEventListener("hashchange", navigate);
applyTheme();
navigate();
