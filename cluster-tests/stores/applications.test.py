"""The examples finish their work with nobody asking their actors.

Each meets a kill, a rolling restart and a restart of all nodes. TROUPE_FULL=1 takes 280 lots,
100,000 devices and 600 jobs, and each on both stores.
"""

import json
import os
import sqlite3
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import troupe
from nodes import PROGRAMS, Node, StoreTest, eventually
from servers import Server

IS_FULL = os.environ.get("TROUPE_FULL") == "1"
WORKER = """
import os, sys, time, troupe
def render(job):
    print("rendering", job["file"], flush=True)
    while job["file"] == "long" and not os.path.exists("finish"):
        time.sleep(0.05)
    return {"long": "long.png", "number": 5}[job["file"]]
troupe.Client(*sys.argv[1:], keys="keys").work("renderers", Render=render)
"""


class Application(StoreTest):
    def store(self):
        return "state"

    def start_all(self, example, *arguments):
        self.program = f"examples/{example}"
        self.flags = ["--store", self.store(), *arguments]
        self.nodes = {}
        self.ended = []
        self.start_missing()

    def start_missing(self):
        for name in sorted({"n1", "n2", "n3"} - set(self.nodes)):
            seeds = ["--seeds", ",".join(self.addresses())] if self.nodes else []
            self.nodes[name] = Node(self, name, *seeds, *self.flags, program=self.program).ready()

    def addresses(self):
        return [node.address() for node in self.nodes.values()]

    def kill(self, *names):
        for name in names:
            self.ended.append(self.nodes.pop(name))
            self.ended[-1].kill()
        self.start_missing()

    def roll(self, names=("n1", "n2", "n3")):
        for name in names:
            node = self.nodes.pop(name)
            self.ended.append(node)
            node.stop()
            self.assertEqual(node.process.returncode, 0, node.log())
            self.start_missing()

    def suffer_all(self):
        self.kill("n2")
        self.roll()
        self.kill("n1", "n2", "n3")

    def ask_all(self, prefix, count, message, fields):
        def ask_some(first):
            with troupe.Client(*self.addresses(), keys="keys") as client:
                for key in range(first, count, 16):
                    client.ask(f"{prefix}{key}", message, fields(key), timeout=60)

        with ThreadPoolExecutor(16) as threads:
            list(threads.map(ask_some, range(16)))

    def command(self, *words):
        done = self.nodes["n1"].command(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def await_states(self, prefix, where, count):
        """Reads only the store. Waits as long as the number grows."""
        found = 0

        def has_grown():
            nonlocal found
            time.sleep(0.2 + count / 50_000)
            listed = self.nodes["n1"].command("state", "ls", prefix, "--where", where, "-o", "name")
            before, found = found, len(listed.stdout.split())
            return found > before

        while found < count:
            eventually(has_grown, f"more than {found} of {count} with {where}")
        print(f"{self.id()}: {found} of {count} {prefix} with {where}")

    def runs(self):
        return sum(node.log().count("rendering ") for node in [*self.ended, *self.nodes.values()])


class Auction(Application):
    def test_all_lots_close_and_are_paid_once(self):
        count = 280 if IS_FULL else 40
        self.start_all("auction", "play-money")
        self.ask_all("wallet/", count, "TopUp", lambda _: {"id": "1", "card": "visa", "cents": 30})
        lot = {"id": "1", "seller": "sam"}
        self.ask_all("lot/", count, "Open", lambda key: lot | {"lasts": f"{8 + key % 12}s"})
        self.ask_all("lot/", count, "Bid", lambda key: {"id": "1", "who": str(key), "cents": 10})
        self.suffer_all()
        self.await_states("lot/", "view.is_open=false", count)
        self.await_states("wallet/", f"balance.free={10 * count}", 1)
        self.await_states("wallet/", "balance.free=20", count)
        self.await_states("wallet/", "balance.held=0", count + 1)


class Fleet(Application):
    def test_all_alarms_come_once(self):
        count, patience = (100_000, 60) if IS_FULL else (300, 6)
        self.start_all("fleet")
        self.ask_all("device/", count, "Report", lambda _: {"patience": f"{patience}s"})
        self.ask_all("device/far", 1, "Report", lambda _: {"patience": "1h", "value": 21.5})
        self.suffer_all()
        self.await_states("device/", "alarms=1", count)
        state = self.command("state", "get", "device/far0")
        self.assertEqual(list(json.loads(state.stdout)["history"].values()), [21.5])
        self.assertRegex(state.stderr, "reminder: Silence at 20")
        self.assertRegex(self.command("why", "device/far0").stdout, "(?s)asleep.*Silence at 20")
        (day,) = self.command("state", "ls", "day/far0/", "-o", "name").stdout.split()
        (reading,) = json.loads(self.command("ask", day, "History").stdout)
        self.assertEqual(day, "day/far0/" + reading["at"][:10].replace("-", ""))
        self.assertEqual(reading["value"], 21.5)
        self.assertRegex(self.command("state", "get", day).stderr, "reminder: Expire at 20")


class Jobs(Application):
    def test_only_those_of_killed_workers_run_again(self):
        count = 600 if IS_FULL else 120
        self.start_all("jobs")
        self.ask_all("job/a", count, "Submit", lambda key: {"file": f"{key}.svg", "time": "200ms"})
        self.roll()
        self.await_states("job/a", "step=done", count)
        self.assertEqual(self.runs(), count)
        self.ask_all("job/b", count, "Submit", lambda key: {"file": f"{key}.svg", "time": "200ms"})
        self.suffer_all()
        self.await_states("job/b", "step=done", count)
        print(f"{count} jobs ran {self.runs() - count} times")
        self.assertLessEqual(self.runs() - count, count + 40)


class PythonJobs(Application):
    def test_a_job_goes_on_while_its_queue_and_its_connection_move(self):
        self.start_all("jobs", "python")
        output = self.folder / "worker"
        with output.open("w") as file:
            line = [sys.executable, "-c", WORKER, *self.addresses()]
            worker = self.enterContext(subprocess.Popen(line, stdout=file, stderr=file))
        self.addCleanup(worker.kill)
        eventually(lambda: self.nodes["n1"].command("where", "renderers").returncode == 0, "a name")
        self.ask_all("job/", 2, "Submit", lambda key: {"file": ["number", "bad"][key]})
        self.await_states("job/", "step=failed", 2)
        self.assertIn("reply cannot be read", self.command("ask", "job/0", "Fetch", "{}").stdout)
        self.assertIn("have failed: KeyError", self.command("ask", "job/1", "Fetch", "{}").stdout)

        self.command("ask", "job/long", "Submit", '{"file": "long"}')
        eventually(lambda: "rendering long" in output.read_text(), "the job")
        queue = json.loads(self.command("where", "renderers", "-o", "json").stdout)["node"]
        self.roll(sorted({queue, "n1"}))
        time.sleep(30 if IS_FULL else 0)  # longer than a sender waits for a lost worker
        self.assertIn("1 running", self.command("state", "get", "job/long").stderr)
        (self.folder / "finish").touch()
        self.await_states("job/", "result=long.png", 1)
        self.assertEqual(output.read_text().count("rendering long"), 1)


class Compute(Application):
    """Its nodes come back at their addresses, so that the clients find them."""

    def start(self, name):
        flags = ["--label", "gpu=yes"] if name == "n3" else []
        seeds = ",".join(self.places.values())
        flags += ["--store", self.url, "--seeds", seeds, "--listen", self.places[name]]
        self.nodes[name] = Node(self, name, *flags, program="examples/compute")

    def run_client(self, pool, batch, tasks, priority):
        """Goes on behind the lines that an earlier one has written."""
        seen = len(self.results(batch))
        words = ["run", ",".join(self.places.values()), pool, batch, tasks, 3, priority, seen]
        with (self.folder / batch).open("a") as output:
            line = [PROGRAMS / "examples/compute", *map(str, words)]
            client = self.enterContext(subprocess.Popen(line, stdout=output))
        self.addCleanup(client.kill)
        return client

    def results(self, batch):
        path = self.folder / batch
        lines = path.read_text().splitlines() if path.exists() else []
        return sorted((int(line.split()[2][:-1]), line.split(": ", 1)[1]) for line in lines)

    def test_each_result_arrives_once_and_is_right(self):
        self.url, self.nodes = self.store(), {}
        first_port = 24000 + os.getpid() % 200 * 4
        self.places = {f"n{i + 1}": f"tcp://127.0.0.1:{first_port + i}" for i in range(4)}
        for name in ("n1", "n2", "n3"):
            self.start(name)
        for node in self.nodes.values():
            node.ready()
        sizes = {"low": 24, "urgent": 4, "unwanted": 8}
        clients = {"low": self.run_client("cpu", "low", sizes["low"], 0)}
        eventually(lambda: self.results("low"), "a result")
        clients["low"].kill()
        clients["low"].wait()
        clients["low"] = self.run_client("cpu", "low", sizes["low"], 0)
        clients["urgent"] = self.run_client("gpu", "urgent", sizes["urgent"], 9)
        clients["unwanted"] = self.run_client("cpu", "unwanted", sizes["unwanted"], -5)
        self.start("n4")
        self.nodes["n4"].ready()
        self.nodes["n2"].kill()
        self.start("n2")
        self.nodes["n4"].stop()
        self.assertEqual(self.nodes.pop("n4").process.returncode, 0)
        self.assertTrue(any(client.poll() is None for client in clients.values()))
        for node in self.nodes.values():
            node.kill()
        for name in list(self.nodes):
            self.start(name)
        eventually(lambda: self.results("unwanted"), "a result")
        cancel = [PROGRAMS / "examples/compute", "cancel", self.places["n1"], "unwanted"]
        subprocess.run(cancel, check=True)

        for batch, client in clients.items():
            self.assertEqual(client.wait(120), 0)
            results = self.results(batch)
            print(f"{self.id()}: {batch}: {results}")
            self.assertEqual([index for index, _ in results], list(range(sizes[batch])))
            self.assertRegex(results.pop(1)[1], "all 5 attempts have failed|cancelled")
            ends = {"right", "it was cancelled"} if batch == "unwanted" else {"right"}
            self.assertLessEqual({end for _, end in results}, ends)


class Tiles(Application):
    def test_the_picture_is_whole(self):
        self.start_all("tiles")
        line = [PROGRAMS / self.program, "paint", ",".join(self.addresses()), "out.ppm", "256"]
        subprocess.run(line, check=True)
        head, pixels = (self.folder / "out.ppm").read_bytes().split(b"\n", 1)
        self.assertEqual((head, len(pixels)), (b"P6 256 256 255", 3 * 256 * 256))
        rows = [pixels[3 * 256 * row : 3 * 256 * (row + 1)] for row in range(1, 256)]
        self.assertEqual(rows, rows[::-1], "the set is symmetric")
        self.assertTrue(all(any(row) for row in rows) and bytes(300) in rows[127])


class SqlTable(Application):
    def table(self, path):
        try:
            return dict(sqlite3.connect(path).execute("select account, cents from balance"))
        except sqlite3.OperationalError:
            return {}

    def test_it_follows_the_accounts_and_can_be_filled_anew(self):
        self.start_all("sql_table", "later/balances.db")
        for _ in range(3):
            self.ask_all("account/", 20, "Deposit", lambda key: {"cents": key})
        expected = {str(key): 3 * key for key in range(20)}
        (self.folder / "later").mkdir()  # until now the database was away
        eventually(lambda: self.table("later/balances.db") == expected, "the table")
        sqlite3.connect("later/balances.db").executescript("delete from balance")
        subprocess.run([PROGRAMS / self.program, "fill", self.addresses()[0]], check=True)
        self.assertEqual(self.table("later/balances.db"), expected)


class OnPostgres:
    def store(self):
        return Server(self).url()


class AuctionOnPostgres(OnPostgres, Auction):
    pass


class ComputeOnPostgres(OnPostgres, Compute):
    pass


if IS_FULL:

    class FleetOnPostgres(OnPostgres, Fleet):
        pass

    class JobsOnPostgres(OnPostgres, Jobs):
        pass


unittest.main()
