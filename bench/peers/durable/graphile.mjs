// Graphile Worker, with the settings of https://worker.graphile.org/docs/performance.
// It keeps no result, and deletes a job at its end. In its favour a job counts before that commit.
import process from "node:process";
import { Logger, run } from "graphile-worker";
import { handled, serve } from "./front.mjs";

/** @type {(level: string, text: string) => unknown} */
const logErrors = (level, text) => level === "error" && console.error(text);

const runner = await run({
  crontab: "",
  logger: new Logger(() => logErrors),
  taskList: { square: (/** @type {{n: number}} */ m) => void (handled.jobs += Number(m.n === 7)) },
  preset: {
    worker: {
      connectionString: process.env.DATABASE,
      concurrentJobs: 24,
      maxPoolSize: 25,
      localQueue: { size: 500 },
      completeJobBatchDelay: 0,
      failJobBatchDelay: 0,
    },
  },
});

serve({
  "job/Submit": async (jobKey, m) =>
    void (await runner.addJob("square", m, { jobKey, maxAttempts: 3 })),
});
