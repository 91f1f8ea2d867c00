"""Starts real nodes, and runs the scripts beside this file against them."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest
from servers import TOOLS, Server
from shop import SLOW_COMMITS, Shop

HERE = Path(__file__).resolve().parent
ACTORS = int(os.environ.get("TROUPE_ACTORS", "1000"))
HTTP = ("--http", "127.0.0.1:0")


def browse(script, node, **given):
    given["url"] = node.ready().says(r"serving (http://[\d.:]+)/")[1]
    variables = {**os.environ, "TROUPE_GIVEN": json.dumps(given)}
    command = ["node", "--test-reporter=spec", HERE / script]
    subprocess.run(command, env=variables, check=True, timeout=600)


def keys(*words):
    command = [PROGRAMS / "troupe", "keys", *words, "--keys", "keys", "-q"]
    return subprocess.check_output(command, text=True).strip()


class Browser(StoreTest):
    def test_dashboard(self):
        node = Node(self, "n1", *HTTP)
        browse("dashboard.test.js", node, pid=node.process.pid)

    def test_keys(self):
        keys("init")
        keys("add", "viewer", "observe")
        node = Node(self, "n1", *HTTP, "--keys", "keys")
        browse("keys.test.js", node, token=keys("token", "viewer"))

    def test_incidents(self):
        server = Server(self)
        shop = Shop(self, "--store", server.url())
        self.assertEqual(shop.fill(ACTORS), ACTORS)
        slow_down = [str(TOOLS / "psql"), "-Xqc", SLOW_COMMITS, server.url()]
        browse("incidents.test.js", shop.nodes[0], actors=ACTORS, slowDown=slow_down)

    def test_work(self) -> None:
        node = Shop(self, count=1).nodes[0]
        browse("work.test.js", node, troupe=str(PROGRAMS / "troupe"), address=node.address())

    def test_auction(self):
        def start(name, *flags):
            return Node(self, name, "--store", "store", *flags, program="examples/auction").ready()

        front = start("n1", *HTTP, "--http-pages", str(HERE.parents[1] / "examples/auction-page"))
        doomed = start("n2", "--seeds", front.address())
        front.command("wait", "--for", "nodes=2").check_returncode()
        browse("auction.test.js", front, doomed={"name": "n2", "pid": doomed.process.pid})


if __name__ == "__main__":
    unittest.main()
