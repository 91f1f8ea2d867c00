"""A trace follows the work that a job gives to its cluster, and a batch keeps its own."""

import re
import subprocess
import sys
import unittest
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest
from shop import fetch

CLIENT = Path(__file__).resolve().parents[2] / "clients/python"
WORKER = """
import asyncio, sys, troupe
def fields(what, mark):
    return {"what": what, "mark": mark, "unread": "x" * 300_000 * (mark == "large")}
def step(message, job):
    job.client.submit("threads", "Step", [{"what": "submitted", "mark": message["mark"]}])
    job.client.ask("threads", "Step", fields("asked", message["mark"]))
    job.client.send("threads", "Step", fields("sent", message["mark"]))
async def async_step(message, job):
    await job.client.ask("threads", "Step", {"what": "asked", "mark": message["mark"]})
    await job.client.submit("threads", "Step", [{"what": "submitted", "mark": message["mark"]}])
    await job.client.send("threads", "Step", {"what": "sent", "mark": message["mark"]})
if sys.argv[2] == "asyncio":
    asyncio.run(troupe.AsyncClient(sys.argv[1], keys="keys").work("asyncio", Step=async_step))
else:
    troupe.Client(sys.argv[1], check=False, keys="keys").work("blocking", Step=step)
"""
COMMAND = f"""#!/bin/sh -e
{PROGRAMS}/troupe work submit threads Step '{{"what": "submitted", "mark": "command"}}'
{PROGRAMS}/troupe ask threads Step '{{"what": "asked", "mark": "command"}}'
{PROGRAMS}/troupe send threads Step '{{"what": "sent", "mark": "command"}}'
"""


def trace(number: int) -> str:
    return f"{number:032x}"


class JobTraces(StoreTest):
    def start(self, *flags: str) -> None:
        own = ["--store", "state", "--http", "127.0.0.1:0", *flags]
        self.node = Node(self, "n1", *own, program="stages-node").ready()
        self.http = self.node.says(r"serving http://([0-9.:]+)/")[1]

    def post(self, path: str, body: object, number: int) -> None:
        header = {"traceparent": f"00-{trace(number)}-00f067aa0ba902b7-01"} if number else {}
        self.assertNotRegex(fetch(self.http, path, body, **header), r'"status": ?[45]')

    def begin(self, pool: str, what: str, mark: str, number: int) -> None:
        fields = {"pool": pool, "step": {"what": what, "mark": mark}}
        self.post("/v1/ask/starter/Begin?timeout=60s", fields, number)

    def trace_of(self, text: str) -> str:
        found = re.search(r"[0-9a-f]{32}", self.node.says(f"{text}.*\n")[0])
        return found[0] if found else ""

    def assert_followed(self, mark: str, number: int) -> None:
        for what in ("submitted", "asked", "sent"):
            self.assertEqual(self.trace_of(f"{what} {mark}"), trace(number), f"{what} {mark}")

    def test_follows_the_client_of_a_job(self) -> None:
        self.start()
        ways = [("threads", "fan"), ("threads", "fan-in-thread"), ("processes", "fan")]
        for number, (pool, what) in enumerate(ways, 1):
            self.begin(pool, what, f"way{number}", number)
            self.assert_followed(f"way{number}", number)
        self.begin("processes", "fan", "untraced", 0)
        self.assertEqual(self.trace_of("submitted untraced"), "")

    def test_ends_in_an_endless_chain_of_jobs(self) -> None:
        self.start()
        self.begin("processes", "loop", "on", 1)
        self.assertEqual(self.trace_of("loop on"), trace(1))
        self.node.says(f"loop on(?!.*{trace(1)}).*\n")

    def test_follows_a_command(self) -> None:
        Path("stage").write_text(COMMAND)
        Path("stage").chmod(0o755)
        self.start(
            f"--pool=commands={self.folder}/stage", "--pool-option=commands.keys=keys/admin.key"
        )
        self.begin("commands", "", "", 1)
        self.assert_followed("command", 1)

    def test_follows_a_worker_in_python(self) -> None:
        if subprocess.run([sys.executable, "-c", "import msgpack, zmq"], check=False).returncode:
            self.skipTest("Python lacks msgpack or zmq")
        self.start()
        for pool in ("blocking", "asyncio"):
            words = [sys.executable, "-B", "-c", WORKER, self.node.address(), pool]
            worker = self.enterContext(subprocess.Popen(words, env={"PYTHONPATH": str(CLIENT)}))
            self.addCleanup(worker.kill)
            self.node.says(f"started '{pool}'")
        ways = [("blocking", "small"), ("blocking", "large"), ("asyncio", "awaited")]
        for number, (pool, mark) in enumerate(ways, 1):
            self.submit(pool, mark, number)
            self.assert_followed(mark, number)

    def submit(self, pool: str, name: str, number: int, count: int = 1, **options: object) -> None:
        jobs = [{"what": "job", "mark": name}] * count
        batch = {"pool": pool, "message": "Step", "id": name, "messages": jobs, **options}
        self.post("/v1/batches", batch, number)

    def test_a_batch_keeps_its_own_through_a_restart(self) -> None:
        self.start()
        self.node.command("work", "pause", "threads").check_returncode()
        self.submit("threads", "first", 1)
        self.submit("threads", "second", 2, count=3000, after=["first"])
        self.submit("threads", "plain", 0, after=["second"])
        self.node.stop()
        self.start()
        self.node.command("work", "resume", "threads").check_returncode()
        self.assertEqual(self.trace_of("job plain"), "")
        self.assertEqual(self.trace_of("job first"), trace(1))
        self.assertEqual(len(re.findall(f"job second.*{trace(2)}", self.node.log())), 3000)


if __name__ == "__main__":
    unittest.main()
