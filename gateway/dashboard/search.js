// The screen that finds actors, batches and schedules by the beginning of their names, and jobs by their ids.
import { h } from "./dom.js";
import { command } from "./format.js";
import { control, Failure, mayOperate, orFailure } from "./gateway.js";
import { Listing } from "./listing.js";
import { actorLink, address, badge, card, kindLink, note, table } from "./parts.js";

const ROWS_MAX = 50;
const STORE_TIMEOUT_S = 10;

/** @param {string} text @returns {Promise<{what: string, name: string, href: string}[]>} */
async function findWork(text) {
  const request = { prefix: text, limit: ROWS_MAX };
  const [job, { batches }, { schedules }] = await Promise.all([
    /\/\d+$|@/.test(text) && orFailure(control("OutlineWork", { id: text }, STORE_TIMEOUT_S)),
    control("ListBatches", request, STORE_TIMEOUT_S), control("ListSchedules", request, STORE_TIMEOUT_S),
  ]);
  return [
    ...(job && !(job instanceof Failure) ? [{ what: "job", name: text, href: address("job", { id: text }) }] : []),
    ...schedules.map(({ name }) => ({ what: "schedule", name, href: address("schedule", { name }) })),
    ...batches.map(({ id }) => ({ what: "batch", name: id, href: address("batch", { id }) })),
  ];
}

/** @param {Record<string, string>} options @returns {import("./parts.js").Screen} */
export function searchScreen({ find = "", after = "" }) {
  const awake = new Listing(() => control("List", { prefix: find, after, limit: ROWS_MAX }));
  const work = new Listing(async () => (find && !after ? findWork(find) : []));
  /** Read once, because a key with patterns is refused. @type {ReturnType<typeof control<"States">>} */
  let states;
  const stored = new Listing(async () =>
    find && mayOperate() && (states ??= control("States", { prefix: find, after, count_max: ROWS_MAX }, STORE_TIMEOUT_S)));
  return {
    title: find ? `Search for ${find}` : "Actors",
    command: find ? command("ls", find) : command("ls"),
    async load() {
      await Promise.all([awake, work, stored].map((listing) => listing.refresh()));
      if (awake.reply instanceof Failure) throw awake.reply;
      if (!awake.reply) return [note("Looking …")];
      const { names, unanswered } = awake.reply;
      const sleepers = (stored.value || undefined)?.states.filter(({ name }) => !names.some((row) => row.name === name)) ?? [];
      // Behind the end of the shorter page, names are missing.
      const [next] = [awake.reply.next, stored.value && stored.value.next].filter((name) => name).sort();
      const rows = [...names, ...sleepers.map(({ name }) => ({ name, kind: "", node: "", state: unanswered.length > 0 ? "unknown" : "asleep" }))]
        .filter(({ name }) => !next || name <= next).sort((a, b) => (a.name < b.name ? -1 : 1));
      const hits = [...rows.map(({ name }) => ({ name, href: address("actor", { name }) })), ...work.value ?? []];
      if (hits.length === 1 && hits[0].name === find && work.value && stored.reply !== undefined) location.replace(hits[0].href);
      return [
        work.value?.length !== 0 && card("Jobs, batches and schedules", [
          table(work.value ?? [], (row) => row.href, [
            ["What", (row) => row.what],
            ["Name", (row) => h("a", { class: "name", href: row.href }, row.name), "text"],
          ], work.absence("Reading the store …")),
          (work.value?.length ?? 0) >= ROWS_MAX && note("There may be more. Type a longer beginning."),
        ]),
        card("Names", [
          table(rows, (row) => row.name, [
            ["Actor", (row) => actorLink(row.name)],
            ["Kind", (row) => kindLink(row.kind)],
            ["Node", (row) => row.node],
            ["State", (row) => badge(row.state)],
          ], stored.value ? "No such actor runs or is stored." : "None is awake."),
          find && !rows.some(({ name }) => name === find) &&
            note(h("a", { href: address("actor", { name: find }) }, `Open the name ${find}`), ", which may sleep or be new."),
        ], next && h("a", { href: address("actor", { find, after: next }) }, "Next page")),
      ];
    },
  };
}
