// Durable Objects with SQLite on the local disk: POST /KIND/KEY/MESSAGE.
/// <reference path="modules.d.ts" />
import { DurableObject } from "cloudflare:workers";

let deposits = 0;

/** @type {(kv: any, field: string, by: number) => number} */
const add = (kv, field, by) => {
  const value = (kv.get(field) ?? 0) + by;
  kv.put(field, value);
  return value;
};

export class Counter extends DurableObject {
  /** @param {{by: number}} m */
  Add(m) {
    return add(this.ctx.storage.kv, "count", m.by);
  }
  Get() {
    return [this.ctx.storage.kv.get("count") ?? 0, 0];
  }
}

// Durable Objects have no message that arrives exactly once, so this is an outbox by hand. In
// workerd's favour it sets no alarm to repeat the message, and the receiver forgets no id.
export class Account extends DurableObject {
  /**
   * @param {{to: string}} m
   * @param {string} id
   */
  Transfer(m, id) {
    const kv = this.ctx.storage.kv;
    const known = kv.get(`once/${id}`);
    if (known !== undefined) return known;
    const paid = add(kv, "paid", 1);
    kv.put(`once/${id}`, paid);
    kv.put(`out/${id}`, m.to);
    const deposit = this.env.account.getByName(m.to).Deposit(id);
    this.ctx.waitUntil(deposit.then(() => kv.delete(`out/${id}`)));
    return paid;
  }
  /** @param {string} id */
  Deposit(id) {
    const kv = this.ctx.storage.kv;
    if (kv.get(`from/${id}`)) return;
    kv.put(`from/${id}`, true);
    add(kv, "got", 1);
    ++deposits;
  }
  Get() {
    return ["paid", "got"].map((field) => this.ctx.storage.kv.get(field) ?? 0);
  }
}

export default {
  /**
   * @param {Request} request
   * @param {Record<string, any>} env
   */
  async fetch(request, env) {
    const [, kind, key, message] = new URL(request.url).pathname.split("/");
    const body = await request.json();
    if (kind === "handled") return Response.json([deposits, 0]);
    const id = request.headers.get("Idempotency-Key");
    return Response.json(await env[kind].getByName(key)[message](body, id));
  },
};
