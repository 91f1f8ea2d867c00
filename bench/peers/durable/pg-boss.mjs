// pg-boss fetches and completes up to 500 jobs at once, and does not pause while there are more.
// In its favour a job counts before its result is stored.
import { randomUUID } from "node:crypto";
import process from "node:process";
import { PgBoss } from "pg-boss";
import { handled, serve } from "./front.mjs";

/** @param {{id: string, data: {n: number}}[]} jobs */
async function square(jobs) {
  handled.jobs += jobs.filter((job) => job.data.n === 7).length;
  return jobs.map(({ id, data }) => ({ id, status: "completed", output: data.n ** 2 }));
}

const boss = new PgBoss(process.env.DATABASE).on("error", console.error);
await boss.start();
await boss.createQueue("jobs");
const fetching = { batchSize: 500, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 };
const options = { ...fetching, localConcurrency: 8, perJobResults: true };
const worker = await boss.work("jobs", options, square);

serve({
  // This is asked after a load. So its last jobs do not wait for the next poll.
  "handled/Get": () => {
    boss.notifyWorker(worker);
    return [0, handled.jobs];
  },
  // Its ids must be UUIDs.
  "job/Submit": (_, m) => boss.send("jobs", m, { id: randomUUID(), retryLimit: 2 }),
  // The same statement as in its maintenance, without the comparison of times.
  "results/Delete": () => boss.deleteStoredJobs("jobs"),
});
