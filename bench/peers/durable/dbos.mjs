// DBOS has workflows, not objects: a counter or an account is a row. Each step is one statement
// that also notes its workflow and step, so that a repeated step has no second effect.
import process from "node:process";
import { DBOS } from "@dbos-inc/dbos-sdk";
import pg from "pg";
import { handled, serve } from "./front.mjs";

const pool = new pg.Pool({ connectionString: process.env.DATABASE, max: 16 });
const text = `WITH noted AS (INSERT INTO step VALUES($1) ON CONFLICT DO NOTHING RETURNING 1)
  INSERT INTO object AS o SELECT $2, $3, $4, $5 FROM noted
  ON CONFLICT(kind, key) DO UPDATE SET a=o.a+$4, b=o.b+$5 RETURNING a`;

/** @type {(name: string, ...row: (string | number)[]) => Promise<number>} */
const change = (name, ...row) =>
  DBOS.runStep(
    async () => {
      const values = [`${DBOS.workflowID}/${name}`, ...row];
      return (await pool.query({ name: "change", text, values })).rows[0]?.a;
    },
    { name },
  );

const add = DBOS.registerWorkflow(
  (/** @type {string} */ key, /** @type {number} */ by) => change("add", "counter", key, by, 0),
  { name: "add" },
);
const transfer = DBOS.registerWorkflow(
  async (/** @type {string} */ from, /** @type {string} */ to) => {
    const paid = await change("pay", "account", from, 1, 0);
    await change("get", "account", to, 0, 1);
    ++handled.deposits;
    return paid;
  },
  { name: "transfer" },
);
const square = DBOS.registerWorkflow(
  async (/** @type {number} */ n) => {
    handled.jobs += Number(n === 7);
    return n * n;
  },
  { name: "square" },
);

await pool.query(`CREATE TABLE IF NOT EXISTS step(id text PRIMARY KEY);
  CREATE TABLE IF NOT EXISTS object(kind text, key text, a int, b int, PRIMARY KEY(kind, key))
  WITH (fillfactor=70)`);
DBOS.setConfig({
  name: "peers",
  systemDatabaseUrl: process.env.DATABASE,
  systemDatabasePoolSize: 24,
  enableOTLP: false,
  tracingEnabled: false,
  logLevel: "warn",
});
await DBOS.launch();
await DBOS.registerQueue("jobs", { minPollingIntervalMs: 20 });
serve({
  "counter/Add": (key, m) => add(key, m.by),
  "counter/Get": async (key) => {
    const read = "SELECT a FROM object WHERE kind='counter' AND key=$1";
    return [(await pool.query(read, [key])).rows[0]?.a ?? 0, 0];
  },
  "account/Transfer": (key, m, headers) =>
    DBOS.withNextWorkflowID(headers["idempotency-key"], () => transfer(key, m.to)),
  "results/Delete": async () => {
    const { rows } = await pool.query(`SELECT array_agg(workflow_uuid) AS ids
      FROM dbos.workflow_status WHERE name='square'`);
    await DBOS.deleteWorkflows(rows[0].ids);
    return rows[0].ids.length;
  },
  "job/Submit": async (workflowID, m) =>
    void (await DBOS.startWorkflow(square, { queueName: "jobs", workflowID })(m.n)),
});
