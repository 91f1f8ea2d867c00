"""The examples orders, fleet and jobs finish their work with nobody asking their actors.

Each meets a kill, a rolling restart and a restart of all nodes. TROUPE_FULL=1 takes 280 orders,
100,000 devices and 600 jobs, and each on both stores.
"""

import json
import os
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import troupe
from nodes import Node, StoreTest, eventually
from servers import Server

IS_FULL = os.environ.get("TROUPE_FULL") == "1"
WORKER = """
import os, sys, time, troupe
def render(job):
    print("rendering", job["file"], flush=True)
    while job["file"] == "long" and not os.path.exists("finish"):
        time.sleep(0.05)
    return {"long": "long.png", "number": 5}[job["file"]]
troupe.Client(*sys.argv[1:]).work("renderers", Render=render)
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
            with troupe.Client(*self.addresses()) as client:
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


class Orders(Application):
    def test_all_expire_once(self):
        count = 280 if IS_FULL else 40
        self.start_all("orders")
        self.command("ask", "stock/tea", "Give", json.dumps({"amount": count}))
        self.ask_all("order/", count, "Place", lambda key: {"item": "tea", "keep": f"{key % 12}s"})
        self.suffer_all()
        self.await_states("order/", "step=expired", count)
        self.await_states("stock/", f"left={count}", 1)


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
        self.assertIn("reply cannot be read", self.command("ask", "job/0", "Fetch").stdout)
        self.assertIn("have failed: KeyError", self.command("ask", "job/1", "Fetch").stdout)

        self.command("ask", "job/long", "Submit", '{"file": "long"}')
        eventually(lambda: "rendering long" in output.read_text(), "the job")
        queue = json.loads(self.command("where", "renderers", "-o", "json").stdout)["node"]
        self.roll(sorted({queue, "n1"}))
        time.sleep(30 if IS_FULL else 0)  # longer than a sender waits for a lost worker
        self.assertIn("1 running", self.command("state", "get", "job/long").stderr)
        (self.folder / "finish").touch()
        self.await_states("job/", "result=long.png", 1)
        self.assertEqual(output.read_text().count("rendering long"), 1)


class OnPostgres:
    def store(self):
        return Server(self).url()


class OrdersOnPostgres(OnPostgres, Orders):
    pass


if IS_FULL:

    class FleetOnPostgres(OnPostgres, Fleet):
        pass

    class JobsOnPostgres(OnPostgres, Jobs):
        pass


unittest.main()
