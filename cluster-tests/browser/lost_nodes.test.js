import assert from "node:assert/strict";
import { card, inBrowser, order, review, rowOf, shows, troupe } from "./browser.js";

inBrowser("After a restart of the nodes that saw others die, the dashboard", {
  async "has a row for each dead node the next morning, until it is removed"(page) {
    await page.clock.install({ time: Date.now() + 86_400_000 });
    await page.goto("/");
    await shows(page.locator("#summary"), "2 of 4 nodes up");
    await shows(page.locator("#conditions"), "n2 went down");
    await shows(rowOf(card(page, "Nodes"), "n4"), "up");
    await review(page, "lost");
    await order(page, rowOf(card(page, "Nodes"), /n2\s*down/), "Remove", "Remove the node n2?", "Removed the node n2");
    await shows(page.locator("#summary"), "2 of 3 nodes up");
    assert.match(troupe("status"), /2\/3 nodes.*n3 went down/s);
    assert.throws(() => troupe("node", "rm", "n4"), /no node 'n4' is down/);
    assert.equal(troupe("node", "rm", "n3"), "removed n3\n");
    await shows(page.locator("#summary"), "2 of 2 nodes up");
    assert.doesNotMatch(await page.innerText("main"), /went down/);
  },
});
