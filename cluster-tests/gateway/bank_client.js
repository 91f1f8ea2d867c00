// Pays 200 single cents, sends each payment to two nodes, and prints both answers.
// generated_client.test.py writes bank.d.ts beside a copy of this file, and checks the types.
import createClient from "openapi-fetch";

/**
 * @param {string[]} urls
 * @param {Record<string, string>} headers
 */
export async function payAll(urls, headers) {
  /** @type {import("openapi-fetch").Client<import("./bank.d.ts").paths>[]} */
  const nodes = urls.map((baseUrl) => createClient({ baseUrl, headers }));
  let turn = 0;

  /** @type {(key: string) => Promise<number>} */
  const pay = async (key) => {
    for (let attempt = 0; attempt < 100; ++attempt) {
      const answer = await nodes[turn++ % nodes.length]
        .POST("/v1/ask/account/{key}/Transfer", {
          params: { path: { key: "ada" }, header: { "Idempotency-Key": key } },
          body: { to: "bob", cents: 1 },
        })
        .catch(() => undefined);
      if (answer?.data !== undefined) return answer.data;
      if (answer?.error && answer.error.status < 500) throw new Error(answer.error.detail);
    }
    throw new Error("no node answers");
  };

  for (let number = 0; number < 200; ++number) {
    console.log(...(await Promise.all([pay(`pay-${number}`), pay(`pay-${number}`)])));
  }
}
