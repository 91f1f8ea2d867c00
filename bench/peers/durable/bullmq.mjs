// BullMQ keeps the results of its jobs by default. It reports a job when the result is stored.
// With DATABASE it uses its backend for PostgreSQL, with a connection for each concurrent job.
import process from "node:process";
import { createPostgresBackend, Queue, runMigrations, Worker } from "bullmq";
import pg from "pg";
import { handled, serve } from "./front.mjs";

/** @typedef {{name: string, data: {n: number}}} Job */

const connectionString = process.env.DATABASE;
const concurrency = connectionString ? 16 : 100;
const backend = connectionString ? createPostgresBackend : undefined;
const connection = connectionString
  ? { connectionString, max: concurrency }
  : { host: "127.0.0.1", port: Number(process.env.REDIS_PORT) };
if (connectionString) {
  const client = new pg.Client(connectionString);
  await client.connect();
  await runMigrations(client);
  await client.end();
}
const queue = new Queue("jobs", { connection }, backend);
/** @type {Map<string, () => void>} by the name of a submitter's jobs */
const listeners = new Map();

const square = async (/** @type {Job} */ job) => job.data.n ** 2;
new Worker("jobs", square, { connection, concurrency }, backend)
  .on("completed", (/** @type {Job} */ job, /** @type {number} */ result) => {
    handled.jobs += Number(result === 49);
    listeners.get(job.name)?.();
  })
  .on("error", console.error);

/**
 * Waits for all jobs of a batch before it submits the next one. In BullMQ's favour it hears of
 * them from the worker in its process, and reads no result from Redis.
 * @param {string} name
 * @param {{size: number, seconds: number}} order
 * @returns {Promise<number>} how many jobs it has submitted
 */
async function submitBatches(name, { size, seconds }) {
  const end = performance.now() + 1000 * seconds;
  const jobs = Array(size).fill({ name, data: { n: 7 }, opts: { attempts: 3 } });
  let count = 0;
  for (; performance.now() < end; count += size) {
    let open = size;
    const ended = new Promise((resolve) => listeners.set(name, () => --open || resolve(null)));
    await queue.addBulk(jobs);
    await ended;
  }
  return count;
}

serve({
  "job/Submit": async (jobId, m) => void (await queue.add("square", m, { jobId, attempts: 3 })),
  "batches/Submit": (_, m) =>
    Promise.all(Array.from({ length: m.submitters }, (__, i) => submitBatches(`square${i}`, m))),
  "results/Count": () => queue.getCompletedCount(),
  // In its favour 10,000 at once, and not some with each job, as by `removeOnComplete`.
  "results/Delete": async () => (await queue.clean(0, 0)).length,
});
