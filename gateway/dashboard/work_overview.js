// The first screen of Work: what needs attention, and then one row for each pool.
import { Attention } from "./attention.js";
import { loadBacklogs } from "./backlog.js";
import { backlogTable, countNotes, incomplete, poolTable } from "./backlog_parts.js";
import { card, workTabs } from "./parts.js";

/** @returns {import("./parts.js").Screen} */
export function overviewScreen() {
  const attention = new Attention();
  return {
    title: "Work",
    command: "troupe work ls",
    async load() {
      const { backlogs, unknown, loads } = await loadBacklogs();
      const others = backlogs.filter(({ load, state }) => !load.is_pool && state !== "idle");
      return [
        workTabs("Pools"),
        incomplete(unknown),
        await attention.card(backlogs, unknown.length > 0),
        card("Pools", poolTable(backlogs.filter(({ load }) => load.is_pool)), countNotes(loads)),
        others.length > 0 && card("Other receivers", backlogTable(others)),
      ];
    },
  };
}
