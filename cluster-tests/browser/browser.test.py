"""Starts real nodes, and runs the scripts beside this file against them."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest, eventually, keys
from servers import TOOLS, Server
from shop import SLOW_COMMITS, Shop, fetch

HERE = Path(__file__).resolve().parent
ACTORS = int(os.environ.get("TROUPE_ACTORS", "1000"))
HTTP = ("--http", "127.0.0.1:0")
# Its arguments are the node and the job's file. One failure is MARKUP of browser.js.
RENDER = r"""
fail() { echo "loading $2" >&2; printf '%s\n' "$1" >&2; exit 3; }
case $1/$2 in
  n2/page-*) fail "cannot open the font DejaVu Sans" "$2" ;;
  */none) fail "no such picture" "$2" ;;
  */flaky)
    echo >>attempts
    case $(wc -l <attempts) in
      1) fail "the disk is full" "$2" ;;
      2) sleep 0.2; fail "the database timed out" "$2" ;;
      3) fail '<img/src=x/onerror=alert(1)><b>"'"'"'&amp;$(echo)?a=%41#/../b' "$2" ;;
    esac ;;
esac
sleep 0.1; printf rendered
"""


def browse(script, node, **given):
    given["url"] = node.ready().says(r"serving (http://[\d.:]+)/")[1]
    run_script(script, **given)


def run_script(script, **given):
    variables = {**os.environ, "TROUPE_GIVEN": json.dumps(given)}
    command = ["node", "--test-reporter=spec", HERE / script]
    subprocess.run(command, env=variables, check=True, timeout=600)


class Browser(StoreTest):
    def test_dashboard(self):
        node = Node(self, "n1", *HTTP)
        browse("dashboard.test.js", node, pid=node.process.pid)

    def test_keys(self):
        keys("add", "viewer", "observe")
        batch = {"pool": "squares", "message": "Square", "id": "big"}
        batch["messages"] = [{"number": 2**40}]
        keys("add", "shop", "operate")
        node = Node(self, "n1", *HTTP)
        address = node.ready().says(r"serving http://([\d.:]+)/")[1]
        fetch(address, "/v1/batches", batch, Authorization="Bearer " + keys("token", "shop"))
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

    def test_history(self):
        def start():
            nodes = []
            for name in ("n1", "n2"):
                seeds = ["--seeds", nodes[0].address()] if nodes else []
                pool = ["--troupe-pool", f"render=sh render.sh {name} {{file}}"]
                nodes.append(Node(self, name, "--store", "s", *HTTP, *seeds, *pool, program="desk"))
                nodes[-1].ready()
            nodes[0].command("wait", "--for", "nodes=2").check_returncode()
            return nodes

        def ask(path, body=None):
            return json.loads(fetch(address, f"/v1/{path}?timeout=60s", body) or "null")

        Path("render.sh").write_text(RENDER)
        nodes = start()
        address = nodes[0].says(r"serving http://([\d.:]+)/")[1]
        pages = [f"page-{number}" for number in range(12)]
        for name, files, attempts in [("report", ["flaky"], 3), ("night", pages, 1)]:
            batch = {"pool": "render", "message": "Run", "attempts": attempts, "backoff": "50ms"}
            ask("batches", batch | {"id": name, "messages": [{"file": file} for file in files]})
            eventually(lambda name=name: ask(f"batches/{name}")["is_over"], "the batch")
        ask("ask/export/sales/Plan", {"refusal": "the export folder is not mounted"})

        def schedule():
            return ask("ask/system/control/ListWork", {"filter": {"kind": "reminder"}})["rows"][0]

        run = {"filter": {"ids": [schedule()["id"]]}, "runs_now": True}
        ask("ask/system/control/RetryWork", run)
        eventually(lambda: schedule()["last_outcome"] == "refused", "the schedule")
        for node in nodes:
            node.stop()
        browse("history.test.js", start()[0])

    def test_plans(self):
        browse("plans.test.js", Node(self, "n1", "--store", "store", *HTTP))

    def test_rooms(self):
        run_script("rooms.test.js", program=str(PROGRAMS / "examples/rooms"))

    def test_auction(self):
        self.drop_keys()  # the example's page has no sign-in

        def start(name, *flags):
            return Node(self, name, "--store", "store", *flags, program="examples/auction").ready()

        front = start("n1", *HTTP, "--http-pages", str(HERE.parents[1] / "examples/auction-page"))
        doomed = start("n2", "--seeds", front.address())
        front.command("wait", "--for", "nodes=2").check_returncode()
        browse("auction.test.js", front, doomed={"name": "n2", "pid": doomed.process.pid})


if __name__ == "__main__":
    unittest.main()
