// Requests to the node that serves the page.
/** @import { Replies } from "./protocol.js" */

const TIMEOUT_S = 5;
/** Relative, because a proxy may serve the node below a path. README.md explains /pages/dashboard/. */
const ROOT = location.pathname === "/pages/dashboard/" ? "/" : "./";

/** The role of the key is known once the control service has answered. A request that it forbids would fill the audit log. */
export const role = () => document.body.dataset.role;
export const mayOperate = () => role() === "operate" || role() === "admin";

export class Failure extends Error {
  /** @param {number} status 0 without an answer @param {string} detail */
  constructor(status, detail, outcome = "may_have_run", code = "") {
    super(detail);
    this.status = status;
    this.outcome = outcome;
    this.code = code;
  }
}

/**
 * Takes and returns JSON as text, because JavaScript's numbers would round 64-bit integers.
 * @param {string} name @param {string} message @param {string} body
 * @returns {Promise<string>} empty for a message without a reply
 */
export async function ask(name, message, body, seconds = TIMEOUT_S) {
  const token = sessionStorage.getItem("token");
  const path = [name, message].map(encodeURIComponent).join("/");
  let response, text = "";
  try {
    response = await fetch(`${ROOT}v1/ask/${path}?timeout=${seconds}s`, {
      method: "POST",
      headers: {
        "Content-Type": "application/json",
        ...(token && { Authorization: `Bearer ${encodeURIComponent(token)}` }),
      },
      body,
      signal: AbortSignal.timeout((seconds + 1) * 1000),
    });
    text = await response.text();
  } catch {
    response = undefined;
  }
  const isJson = response?.headers.get("Content-Type")?.includes("json");
  // A proxy answers in place of a node that is away.
  if (!response || (response.status >= 502 && !isJson)) throw new Failure(0, `The node at ${location.host} does not answer.`);
  const granted = response.headers.get("Troupe-Role");
  if (granted) document.body.dataset.role = granted;
  if (response.ok) return text;
  const problem = isJson ? JSON.parse(text) : {};
  const detail = problem.detail?.replace(`${problem.code}: `, "") ?? `HTTP status ${response.status}`;
  throw new Failure(response.status, detail, problem.outcome, problem.code);
}

/**
 * @template {keyof Replies} Message
 * @param {Message} message @param {object} fields @returns {Promise<Replies[Message]>}
 */
export async function control(message, fields = {}, seconds = TIMEOUT_S) {
  return JSON.parse(await ask("system/control", message, JSON.stringify(fields), seconds));
}

/**
 * For a reply without which the rest of a screen is still useful.
 * @template T @param {Promise<T>} reply @returns {Promise<T | Failure>}
 */
export function orFailure(reply) {
  return reply.catch((error) => {
    if (error instanceof Failure) return error;
    throw error;
  });
}
