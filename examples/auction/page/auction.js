// Follows one lot of the auction, and bids for it. `?lot=KEY` chooses the lot.

/**
 * @typedef {{title: string, seller: string, reserve: number, who: string, cents: number,
 *            bids: number, is_open: boolean, ends: string}} LotView
 */

const ATTEMPTS = 5;
const RETRY_MS = 1000;
const BIDS_SHOWN = 12;
const key = new URLSearchParams(location.search).get("lot") || "vase";
const lot = `lot/${encodeURIComponent(key)}`;

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @param {number} cents */
const money = (cents) => (cents / 100).toLocaleString("en", { style: "currency", currency: "USD" });

/**
 * Asks an actor, and again if its node was lost. That is safe, because all attempts have the same
 * idempotency key.
 * @param {string} name @param {string} message @param {object} fields @returns {Promise<Response>}
 */
async function ask(name, message, fields = {}) {
  const id = crypto.getRandomValues(new Uint32Array(4)).join("-");
  for (let attempt = 1; attempt <= ATTEMPTS; ++attempt) {
    const response = await fetch(`../v1/ask/${name}/${message}`, {
      method: "POST",
      headers: { "Content-Type": "application/json", "Idempotency-Key": id },
      body: JSON.stringify(fields),
    }).catch(() => null);
    if (response?.ok) return response;
    if (response && response.status < 429) throw new Error((await response.json()).detail);
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  throw new Error("The auction does not answer. It may have got your request.");
}

/** @type {LotView | undefined} */
let shown;

/** Negative if `a` is the older view. @param {LotView} a @param {LotView} b */
function compare(a, b) {
  const byOpening = Number(Boolean(a.seller)) - Number(Boolean(b.seller));
  return byOpening || a.bids - b.bids || Number(b.is_open) - Number(a.is_open);
}

/** @param {LotView} view */
function show(view) {
  if (shown && compare(view, shown) < 0) return; // an event has overtaken this reply
  if (view.bids > (shown?.bids ?? 0)) listBid(view);
  shown = view;
  const ends = `Ends at ${new Date(view.ends).toLocaleTimeString()}.`;
  const [whileOpen, afterwards] = view.bids
    ? [`${view.who} leads with bid ${view.bids}. ${ends}`, `Sold to ${view.who}.`]
    : [`No bids yet. ${ends}`, "This lot is not open."];
  const isFree = !view.seller;
  part("title").textContent = view.title || "Auction";
  part("price").textContent = isFree ? "" : money(view.bids ? view.cents : view.reserve);
  part("leader").textContent = view.is_open ? whileOpen : afterwards;
  part("open").hidden = !isFree;
  part("bid").hidden = !view.is_open;
}

/** @param {FormData} form */
const walletOf = (form) => `wallet/${encodeURIComponent(String(form.get("who")))}`;

/** Wallets publish nothing, so the page asks. */
async function followWallet() {
  const form = new FormData(/** @type {HTMLFormElement} */ (part("bid")));
  const reply = form.get("who") && (await ask(walletOf(form), "GetBalance").catch(() => null));
  const balance = reply && (await reply.json().catch(() => null));
  part("wallet").textContent = balance ? `${money(balance.free)} free, ${money(balance.held)} held` : "";
  setTimeout(followWallet, RETRY_MS);
}

/** @param {LotView} view */
function listBid({ bids, who, cents }) {
  const line = document.createElement("li");
  for (const text of [`${bids}. ${who}`, money(cents)]) {
    line.appendChild(document.createElement("bdi")).textContent = text;
  }
  part("bids").prepend(line);
  part("bids").children[BIDS_SHOWN]?.remove();
}

/** A topic replays nothing. So the page asks the lot once it listens, and after each gap. */
function follow() {
  const events = new EventSource(`../v1/topics/${lot}/bids`);
  let hasEnded = false;
  const startOver = () => {
    if (hasEnded) return;
    hasEnded = true;
    events.close();
    part("connection").textContent = "Reconnecting …";
    setTimeout(follow, RETRY_MS);
  };
  const catchUp = () => ask(lot, "Show").then((reply) => reply.json()).then(show, startOver);
  events.addEventListener("LotView", (event) => show(JSON.parse(event.data)));
  events.addEventListener("missed", catchUp);
  events.addEventListener("error", startOver);
  events.addEventListener("open", () => {
    part("connection").textContent = "Live";
    catchUp();
  });
}

/** @param {string} id @param {(form: FormData, cents: number) => Promise<unknown>} send */
function onSubmit(id, send) {
  part(id).addEventListener("submit", (event) => {
    event.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target), event.submitter);
    part("problem").textContent = "";
    send(form, Math.round(Number(form.get("amount")) * 100)).catch((error) => {
      part("problem").textContent = error.message;
    });
  });
}

onSubmit("open", (form, reserve) =>
  ask(lot, "Open", { title: form.get("title"), seller: form.get("seller"), reserve, lasts: "600s" }));
onSubmit("bid", async (form, cents) => {
  if (form.has("top-up")) await ask(walletOf(form), "TopUp", { card: "visa", cents });
  else show(await (await ask(lot, "Bid", { who: form.get("who"), cents })).json());
});
part("name").textContent = `lot/${key}`;
follow();
followWallet();
