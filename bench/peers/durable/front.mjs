// An HTTP server for the peers that are libraries: POST /KIND/KEY/MESSAGE.
/// <reference path="modules.d.ts" />
import http from "node:http";
import process from "node:process";

/** @typedef {(key: string, message: any, headers: Record<string, string>) => unknown} Route */

export const handled = { deposits: 0, jobs: 0 };

/** @param {Record<string, Route>} routes by "KIND/MESSAGE" */
export function serve(routes) {
  routes["handled/Get"] ??= () => [handled.deposits, handled.jobs];
  /** @type {(request: any, response: any) => void} */
  const answer = (request, response) => {
    let body = "";
    request.on("data", (/** @type {unknown} */ part) => (body += part));
    request.on("end", async () => {
      const [, kind, key, message] = request.url.split("/");
      try {
        const reply = await routes[`${kind}/${message}`](key, JSON.parse(body), request.headers);
        response.end(JSON.stringify(reply ?? null));
      } catch (error) {
        console.error(error);
        response.writeHead(500).end(String(error));
      }
    });
  };
  http.createServer(answer).listen(Number(process.env.PORT), "127.0.0.1");
}
