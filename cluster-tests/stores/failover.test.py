"""Clients and workers whose first node loses its store, while it still answers them."""

import asyncio
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import troupe
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually
from servers import Server
from workers import start_worker

WORKER = """
import asyncio, os, sys, time, troupe
servers, pool = sys.argv[1:]
def hold(message):
    open(pool, "w").close()
    while not os.path.exists("done"):
        time.sleep(0.1)
    return pool
handlers = {"Hold": hold, "Echo": lambda message: pool, "concurrency": 2}
if pool == "tasks":
    asyncio.run(troupe.AsyncClient(servers, keys="keys").work(pool, **handlers))
else:
    troupe.Client(servers, keys="keys").work(pool, **handlers)
"""
POOLS = ["threads", "tasks"]


class Failover(StoreTest):
    def setUp(self):
        super().setUp()
        self.server = Server(self)
        self.server.sql("CREATE ROLE n1 SUPERUSER LOGIN; CREATE ROLE n2 SUPERUSER LOGIN")
        self.good = Node(self, "n1", "--store", self.server.url("n1")).ready()
        flags = ["--store", self.server.url("n2"), "--seeds", self.good.address()]
        self.bad = Node(self, "n2", *flags).ready()
        self.servers = f"{self.bad.address()},{self.good.address()}"
        self.cluster = self.enterContext(troupe.Client(self.servers, keys="keys"))
        self.batches = []
        for pool in POOLS:
            start_worker(self, WORKER, self.servers, pool)
            batch = self.cluster.submit(pool, "Hold", {}, attempts=1, wait_for_worker=True)
            self.batches.append(batch)
            eventually(Path(pool).exists, "the job's beginning")

    def lock_out(self, *names):
        for name in names:
            self.server.sql(
                f"ALTER ROLE {name} NOLOGIN;"
                f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename='{name}'"
            )

    def shell(self, *words):
        line = [PROGRAMS / "troupe", "-s", self.servers, "--timeout", f"{WAIT_SECONDS}s", *words]
        return subprocess.check_output(line, text=True)

    async def ask_with_asyncio(self, pool):
        async with troupe.AsyncClient(self.servers, check=False, keys="keys") as client:
            return await client.ask(pool, "Echo", timeout=WAIT_SECONDS)

    def finish_jobs(self):
        Path("done").touch()
        self.assertEqual([batch.reply(0) for batch in self.batches], POOLS)

    def test_all_go_on_through_the_other_node(self):
        threads = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(Path("done").touch)
        waiting = threads.submit(self.shell, "work", "wait", self.batches[0].id)
        self.lock_out("n2")
        eventually(lambda: self.bad.command("health", "--ready").returncode, "n2 to be unready")
        for pool in POOLS:
            later = self.cluster.submit(pool, "Echo", {})
            eventually(lambda batch=later: batch.progress().replied, "a later job")
        self.assertEqual(asyncio.run(self.ask_with_asyncio("tasks")), "tasks")
        self.assertIn("threads", self.shell("work", "submit", "threads", "Echo", "{}", "--wait"))
        self.finish_jobs()
        self.assertIn('"threads"', waiting.result(WAIT_SECONDS))

    def test_no_request_is_given_up_while_no_node_serves(self):
        self.lock_out("n1", "n2")
        for node in (self.good, self.bad):
            node.says("condition paused begins")
        threads = self.enterContext(ThreadPoolExecutor())
        asks = [
            threads.submit(self.cluster.ask, "counter/a", "Get", timeout=WAIT_SECONDS),
            threads.submit(self.shell, "ask", "counter/b", "Get"),
        ]
        time.sleep(3)  # the length of the outage
        self.server.sql("ALTER ROLE n1 LOGIN; ALTER ROLE n2 LOGIN")
        self.assertEqual([int(ask.result()) for ask in asks], [0, 0])
        self.finish_jobs()


if __name__ == "__main__":
    unittest.main()
