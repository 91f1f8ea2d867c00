"""Starts real nodes, and runs the scripts beside this file against them."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from nginx import start_nginx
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
    run_script(script, troupe=str(PROGRAMS / "troupe"), address=node.address(), **given)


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
        for each in (batch, batch | {"id": "later", "delay": "1h"}):
            fetch(address, "/v1/batches", each, Authorization="Bearer " + keys("token", "shop"))
        schedule = ["nightly", "0 3 1 1 *", "squares", "Square", "{}"]
        node.command("schedule", "set", *schedule).check_returncode()
        browse("keys.test.js", node, token=keys("token", "viewer"))

    def test_incidents(self):
        server = Server(self)
        shop = Shop(self, "--store", server.url())
        self.assertEqual(shop.fill(ACTORS), ACTORS)
        slow_down = [str(TOOLS / "psql"), "-Xqc", SLOW_COMMITS, server.url()]
        browse("incidents.test.js", shop.nodes[0], actors=ACTORS, slowDown=slow_down)

    def test_work(self) -> None:
        browse("work.test.js", Shop(self, count=1).nodes[0])

    def test_actions(self):
        Path("long.sh").write_text("grep -q fails && exit 1; exec sleep 1d")
        Path("fetch.sh").write_text('echo "$1" >&2; exit 1')
        pools = ["--pool", "long=sh long.sh", "--pool-option", "long.workers=3"]
        pools += ["--pool", "later=true", "--pool", "fetch=sh fetch.sh {text}"]
        browse("actions.test.js", Node(self, "n1", "--store", Server(self).url(), *HTTP, *pools))

    def test_nodes(self):
        def start(name, *flags):
            pool = f"render=sh render.sh {name} {{file}}"
            return Node(self, name, "--store", "s", "--pool", pool, *flags).ready()

        Path("render.sh").write_text(RENDER)
        first = start("n1", *HTTP)
        second = start("n2", "--seeds", first.address())
        first.command("wait", "--for", "nodes=2").check_returncode()
        browse("nodes.test.js", first, pid=second.process.pid)

    def test_lost_nodes(self):
        def start(name, *flags):
            return Node(self, name, "--store", "s", *flags).ready()

        def lost(node):
            status = json.loads(node.command("status", "-o", "json").stdout)
            return [each["name"] for each in status["lost"]]

        first = start("n1")
        others = [start(f"n{number}", "--seeds", first.address()) for number in range(2, 6)]
        first.command("wait", "--for", "nodes=5").check_returncode()
        others.pop().stop()
        for node in others:
            node.kill()
        eventually(lambda: lost(first) == ["n2", "n3", "n4"], "their deaths")
        returned = start("n4", "--seeds", first.address())
        eventually(lambda: lost(returned) == ["n2", "n3"], "the store to know them")
        returned.stop()
        first.stop()
        first = start("n1", *HTTP)
        start("n4", "--seeds", first.address())
        browse("lost_nodes.test.js", first)

    def test_store(self):
        server = Server(self)
        node = Node(self, "n1", "--store", server.url(), *HTTP)
        browse("store.test.js", node, pid=server.process.pid)

    def test_proxy(self):
        node = Node(self, "n1", "--store", "s", *HTTP, "--gateway")
        port = start_nginx(self, int(node.says(r"serving http://[\d.]+:(\d+)/")[1]))
        proxy = f"https://localhost:{port}/troupe/"
        browse("proxy.test.js", node, proxy=proxy, pid=node.process.pid)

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
            words = ["--store", "store", *flags, "play-money"]
            return Node(self, name, *words, program="examples/auction").ready()

        front = start("n1", *HTTP, "--http-pages", str(HERE.parents[1] / "examples/auction/page"))
        doomed = start("n2", "--seeds", front.address())
        front.command("wait", "--for", "nodes=2").check_returncode()
        browse("auction.test.js", front, doomed={"name": "n2", "pid": doomed.process.pid})


if __name__ == "__main__":
    unittest.main()
