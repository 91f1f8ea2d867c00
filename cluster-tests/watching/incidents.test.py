"""The commands name the culprit of an incident. TROUPE_ACTORS is the number of actors."""

import json
import os
import random
import re
import subprocess
import time
import unittest

from nodes import PROGRAMS, StoreTest, eventually
from servers import Server
from shop import SLOW_COMMITS, Shop, fetch

ACTORS = int(os.environ.get("TROUPE_ACTORS", "1000"))


class Incidents(StoreTest):
    def expect(self, shop, command, pattern):
        began = time.monotonic()
        found = eventually(lambda: re.search(pattern, shop.run(command)), pattern)
        print(f"after {time.monotonic() - began:.1f} s: {found[0].splitlines()[-1]}")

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
        shop.run("pub", "sales", "Last")
        self.assertEqual(list(heard)[-1], "Last {}\n")


if __name__ == "__main__":
    unittest.main()
