// The handlers that Restate's server calls.
/// <reference path="modules.d.ts" />
import http2 from "node:http2";
import process from "node:process";
import * as restate from "@restatedev/restate-sdk";

/** @typedef {Record<string, (context: any, message: any) => Promise<unknown>>} Handlers */

let deposits = 0;
let jobs = 0;

/** @type {(context: any, field: string, by: number) => Promise<number>} */
const add = async (context, field, by) => {
  const value = ((await context.get(field)) ?? 0) + by;
  context.set(field, value);
  return value;
};

/** @type {(name: string, handlers: Handlers) => unknown} */
const object = (name, handlers) => restate.object({ name, handlers });

const counter = object("counter", {
  Add: (context, m) => add(context, "count", m.by),
  Get: async (context) => [(await context.get("count")) ?? 0, 0],
});
/** @type {unknown} */
const account = object("account", {
  Transfer: (context, m) => {
    context.objectSendClient(account, m.to).Deposit({ cents: 1 });
    return add(context, "paid", 1);
  },
  Deposit: async (context, m) => {
    await add(context, "got", m.cents);
    ++deposits;
  },
});
const handled = object("handled", { Get: async () => [deposits, jobs] });

// A job is a one-way call: POST /jobs/Square/send. With an Idempotency-Key its result is kept.
/** @type {Handlers} */
const handlers = {
  Square: async (_, m) => {
    jobs += Number(m.n === 7);
    return m.n * m.n;
  },
};
const services = [counter, account, handled, restate.service({ name: "jobs", handlers })];

http2
  .createServer(restate.createEndpointHandler({ services }))
  .listen(Number(process.env.PORT), "127.0.0.1");
