// Replies that cost the nodes too much to be asked for with each refresh.
import { control, Failure, orFailure } from "./gateway.js";

const TIMEOUT_S = 30;
const STORE_WAIT_MS = 20_000;
const AWAITED_MS = 500;
const PAUSE_MIN_MS = 5000;
/** The pause is so many times as long as the request, which bounds what an open page costs the nodes. */
const PAUSE_FACTOR = 10;
/** An overview reads so many of the senders that sleep, and so costs the same with millions. */
export const SLEEPING_MAX = 2000;

let changes = 0;
/** Makes all listings out of date, as after a retry or cancel. */
export function noteChange() {
  ++changes;
  dispatchEvent(new Event("clusterchange"));
}

/**
 * Asks for a list seldom and one at a time, because the nodes visit each sender or read the store for it.
 * @template Reply
 */
export class Listing {
  /** @type {Reply | Failure | undefined} */
  reply;
  repliedAt = 0;
  #load;
  #pauseMinMs;
  #dueAt = 0;
  #changes = changes;
  #isAsking = false;

  /** @param {() => Promise<Reply>} load */
  constructor(load, pauseMinMs = PAUSE_MIN_MS) {
    this.#load = load;
    this.#pauseMinMs = pauseMinMs;
  }

  /** The reply, unless it has failed or not come yet. */
  get value() {
    return this.reply instanceof Failure ? undefined : this.reply;
  }

  /** Why there is no value. @param {string} waiting */
  absence(waiting) {
    if (!(this.reply instanceof Failure)) return waiting;
    return `${this.reply.code === "invalid_argument" ? "Refused" : "Unknown"}: ${this.reply.message}`;
  }

  /** Does not wait for a slow reply, which a later refresh shows. */
  async refresh() {
    if (this.#isAsking || (Date.now() < this.#dueAt && this.#changes === changes)) return;
    await Promise.race([this.#ask(), new Promise((resolve) => setTimeout(resolve, AWAITED_MS))]);
  }

  async #ask() {
    const began = Date.now();
    this.#isAsking = true;
    this.#changes = changes;
    this.reply = await orFailure(this.#load());
    this.#isAsking = false;
    this.repliedAt = Date.now();
    const rest = this.reply instanceof Failure ? 0 : PAUSE_FACTOR * (this.repliedAt - began);
    this.#dueAt = this.repliedAt + Math.max(this.#pauseMinMs, rest);
  }
}

/**
 * @template {"ListWork" | "ListEndedJobs"} Message
 * @param {Message} message @param {object} request
 */
export const list = (message, request) => control(message, { ...request, wait_ms: STORE_WAIT_MS }, TIMEOUT_S);
