"""The commands name the culprit of an incident. TROUPE_ACTORS is the number of actors."""

import json
import os
import random
import re
import subprocess
import time
import unittest

from nodes import PROGRAMS, Node, StoreTest, eventually
from servers import Server
from shop import SLOW_COMMITS, Shop, fetch

ACTORS = int(os.environ.get("TROUPE_ACTORS", "1000"))


class Incidents(StoreTest):
    def expect(self, shop, command, pattern):
        began = time.monotonic()
        found = eventually(lambda: re.search(pattern, shop.run(command)), pattern)
        print(f"after {time.monotonic() - began:.1f} s: {found[0].splitlines()[-1]}")

    def test_events_are_chosen_by_prefix_and_kind(self):
        node = Node(self, "n1", program="desk").ready()
        node.command("ask", "desk/a", "Increment", '{"crash": "a bug"}')
        eventually(lambda: "a bug" in node.command("events").stdout, "the failure")
        for word in ["desk/a", "desk/", "desk/*", "failure"]:
            self.assertIn("a bug", node.command("events", word).stdout, word)
        for word in ["desk/b", "narrow/", "narrow/*", "node"]:
            self.assertNotIn("a bug", node.command("events", word).stdout, word)

    def test_top_names_a_lost_node_until_it_is_back(self):
        first = Node(self, "n1", "--store", "s").ready()
        flags = ["--store", "s", "--seeds", first.address()]
        Node(self, "n2", *flags).ready().kill()
        lost = r"(?s)1/2 nodes.*n2 went down"
        eventually(lambda: re.search(lost, first.command("top").stdout), lost)
        Node(self, "n2", *flags).ready()
        eventually(lambda: "2/2 nodes" in first.command("top").stdout, "its return")
        self.assertNotIn("went down", first.command("top").stdout)

    def test_the_gateway_answers_while_the_store_is_away(self):
        server = Server(self)
        node = Node(self, "n1", "--store", server.url(), "--http", "127.0.0.1:0", program="desk")
        http = node.ready().says(r"serving http://([0-9.:]+)/")[1]

        def step(to, seconds=10):
            path = f"/v1/ask/desk/a/Step?timeout={seconds}s"
            return json.loads(fetch(http, path, {"to": to}, **{"Idempotency-Key": str(to)}))

        self.assertEqual(step(1, 60), 1)
        alive = fetch(http, "/livez")
        server.crash()
        problem = step(2, 1)
        self.assertIn(
            (problem["status"], problem["outcome"]), [(503, "not_run"), (504, "may_have_run")]
        )
        self.assertEqual(fetch(http, "/livez"), alive)
        eventually(lambda: "store" in fetch(http, "/readyz"), "the probe to name the store")
        server.start()
        eventually(lambda: step(2) == 2, "the repeat")  # a second run would refuse
        self.assertEqual([step(2, 60), step(3, 60)], [2, 3])

    def test_each_culprit_leads_its_table(self):
        server = Server(self)
        shop = Shop(self, "--store", server.url())
        self.assertEqual(shop.fill(ACTORS), ACTORS)
        for what, command, pattern in [
            ("hot", "top", r"NOTE\ncart/{} .*"),
            ("slow", "top", r"NOTE\nstock/{} .*"),
            ("crash", "events", r"TEXT\n.* failure +cart/{} +Touch .*bad coupon"),
            ("lost", "events", r"TEXT\n.* dead_letter +mailer/{} +Mail +load .*"),
        ]:
            key = random.randrange(ACTORS)
            shop.cause(what, key)
            self.expect(shop, command, pattern.format(key))
        server.sql(SLOW_COMMITS)
        self.expect(shop, "events", r"TEXT\n.* condition .*store_slow.*")
        self.expect(shop, "top", r"nodes +commits take.*\nn\d: store_slow.*")
        self.assertRegex(shop.run("events"), r"slow_handler +stock/\d+ +Reserve")
        line = f'"message":"dead_letter","actor":"mailer/{key}"'
        eventually(lambda: any(line in node.log() for node in shop.nodes), line)

    def test_names_add_no_series(self):
        shop = Shop(self, count=1)

        def series(count):
            shop.fill(count)
            shop.fill(10 * count, is_lost=True)
            return set(re.findall(r"(?m)^(troupe_.*) ", fetch(shop.http[0], "/metrics")))

        series(1)
        self.assertEqual(series(1), series(ACTORS))

    def test_a_handler_logs_and_counts(self):
        shop = Shop(self, count=1)
        shop.run("ask", 'hop/"a"\n', "Pass", '{"end": "x"}')
        line = json.loads(shop.nodes[0].says(r".*arrived.*\n")[0])
        self.assertEqual((line["actor"], line["handler"]), ('hop/"a"\n', "Pass"))
        self.assertIn('\narrivals_total{end="x",kind="hop/*"} 1\n', fetch(shop.http[0], "/metrics"))

    def follow(self, shop, *words):
        servers = ",".join(node.address() for node in reversed(shop.nodes))
        process = self.enterContext(
            subprocess.Popen(
                [PROGRAMS / "troupe", "-s", servers, *words],
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            )
        )
        self.addCleanup(process.kill)
        return process.stdout

    def test_sub_and_events_go_on_with_another_node(self):
        shop = Shop(self)
        events = self.follow(shop, "events", "-f")
        heard = self.follow(shop, "sub", "sales", "--count", "3")
        self.assertEqual(next(heard), "listening to sales\n")
        self.assertIn("n1 has joined", next(events))
        shop.run("ask", "hop/1", "Pass", '{"end": "publish"}')
        self.assertEqual(next(heard), 'Sold {"count":1}\n')
        shop.run("pub", "sales", "Note", '{"text": "hi"}')
        self.assertEqual(next(heard), 'Note {"text":"hi"}\n')
        self.assertEqual(shop.nodes[0].command("pub", "sales", "Cause", '{"ky": 1}').returncode, 65)
        shop.nodes[2].stop()
        self.assertTrue(any("n3 has left" in line for line in events))
        self.assertIn("messages may have been missed\n", heard)
        shop.run("pub", "sales", "Last", "{}")
        self.assertEqual(list(heard)[-1], "Last {}\n")


if __name__ == "__main__":
    unittest.main()
