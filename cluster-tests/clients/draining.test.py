"""What a drain waits for, what it does not, and what it says if its time ends first."""

import asyncio
import os
import signal
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import troupe
from nginx import reserve_port
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually

HERE = Path(__file__).resolve().parent
STOPS = int(os.environ.get("TROUPE_STOPS", "3"))
WORKER = """
import os, sys, time, troupe
def add(m):
    open(m["gate"] + ".begun", "a").write("begun")
    while not os.path.exists(m["gate"]):
        time.sleep(0.02)
    return client.ask("till/worker", "Add", timeout=120)
client = troupe.Client(*sys.argv[1:], keys="keys")
client.work("py", Wait=add, Echo=lambda m: m, concurrency=2)
"""


class Draining(StoreTest):
    def setUp(self):
        super().setUp()
        self.count = 0
        self.threads = ThreadPoolExecutor()
        self.addCleanup(self.threads.shutdown, wait=False)

    def start(self, *flags, program="till-node", drain="10m"):
        self.count += 1
        own = ["--store=store", "--lease=60s", "--spin=off", f"--drain-timeout={drain}"]
        return Node(self, f"n{self.count}", *own, *flags, program=program).ready()

    def client(self, *nodes):
        return self.enterContext(troupe.Client(*(node.address() for node in nodes), keys="keys"))

    def python(self, *words, **options):
        process = self.enterContext(subprocess.Popen([sys.executable, "-B", *words], **options))
        self.addCleanup(process.kill)
        return process

    def begin(self, client, actor, message="Add"):
        """Its handler waits for the file "gate"."""
        ask = self.threads.submit(client.ask, actor, message, {"gate": "gate"}, timeout=120)
        eventually(lambda: Path("gate.begun").exists() or ask.done(), "the handler")
        return ask

    def test_what_the_deadline_cuts_off_is_named(self):
        self.start()
        entry = self.start(program="trouped", drain="1s")
        ask = self.begin(self.client(entry), "till/1")
        entry.stop()
        self.assertIsInstance(ask.exception(), troupe.MayHaveRun)
        self.assertEqual(entry.process.returncode, 2)
        self.assertIn("requests of clients to till/1", entry.log())

    def test_a_long_ask_holds_up_no_other_ask_of_its_client(self):
        holder, entry = self.start(), self.start(program="trouped")

        async def ask():
            async with troupe.AsyncClient(entry.address(), holder.address(), keys="keys") as client:

                def add(**fields):
                    return asyncio.create_task(client.ask("till/1", "Add", fields, timeout=120))

                first = add(gate="gate")
                await asyncio.to_thread(eventually, Path("gate.begun").exists, "the handler")
                entry.process.terminate()
                await asyncio.to_thread(entry.says, "leaving the cluster; named")
                later = [add() for _ in range(50)]
                self.assertEqual(await client.ask("till/2", "Add", timeout=WAIT_SECONDS), 1)
                Path("gate").touch()
                return await asyncio.gather(first, *later)

        self.assertEqual(asyncio.run(ask()), list(range(1, 52)))
        self.assertEqual(entry.process.wait(WAIT_SECONDS), 0, entry.log())

    def test_a_reply_outlasts_its_node_in_a_client_that_is_busy(self):
        node = self.start(drain="1s")
        command = [PROGRAMS / "troupe", "-s", node.address(), "--timeout=120s", "ask", "till/2"]
        frozen = self.enterContext(subprocess.Popen([*command, "Add", '{"gate": "own"}']))
        self.addCleanup(frozen.kill)

        async def ask():
            async with troupe.AsyncClient(node.address(), keys="keys") as client:
                reply = asyncio.create_task(client.ask("till/1", "Add", {"gate": "gate"}, 120))
                for gate in ("gate", "own"):
                    await asyncio.to_thread(eventually, Path(f"{gate}.begun").exists, "the handler")
                frozen.send_signal(signal.SIGSTOP)
                for gate, till in (("gate", "till/1"), ("own", "till/2")):
                    Path(gate).touch()
                    node.command("ask", till, "Sum", "{}").check_returncode()
                node.stop()  # it blocks the loop
                return await reply

        self.assertEqual(asyncio.run(ask()), 1)
        frozen.send_signal(signal.SIGCONT)
        self.assertEqual(frozen.wait(), 0)

    def test_clients_that_only_wait_keep_no_node(self):
        stays, leaves = self.start(), self.start()
        self.python("-c", WORKER, leaves.address(), stays.address())
        client = self.client(leaves, stays)
        batch = client.submit("py", "Wait", {"gate": "gate"}, wait_for_worker=WAIT_SECONDS)
        reply = self.threads.submit(batch.reply, timeout=120)
        heard = self.threads.submit(next, client.subscribe("news"))
        self.client(leaves).ask("till/1", "Add", timeout=WAIT_SECONDS)
        eventually(Path("gate.begun").exists, "the job")
        leaves.stop()
        self.assertEqual(leaves.process.returncode, 0, leaves.log())
        Path("gate").touch()
        self.assertEqual(reply.result(), 1)
        eventually(lambda: client.publish("news", "Note", timeout=120) or heard.done(), "the topic")
        self.assertIsNone(heard.exception())

    def ask_a_worker_through_a_stop(self, place):
        nodes = {"holder": self.start()}
        first = self.python("-c", WORKER, nodes["holder"].address())
        eventually(lambda: nodes["holder"].command("where", "py").returncode == 0, "the pool")
        first.kill()
        nodes["entry"], stays = self.start(), self.start()
        self.python("-c", WORKER, nodes["entry"].address())
        ask = self.begin(self.client(stays), "py", "Wait")
        nodes[place].process.terminate()
        with self.assertRaises(subprocess.TimeoutExpired, msg="it has not waited"):
            nodes[place].process.wait(1.5)
        self.assertEqual(self.client(stays).ask("py", "Echo", {"x": 1}, WAIT_SECONDS), {"x": 1})
        Path("gate").touch()
        self.assertEqual(ask.result(), 1)
        self.assertEqual(nodes[place].process.wait(WAIT_SECONDS), 0, nodes[place].log())

    def test_the_node_of_a_python_worker_waits_for_its_reply(self):
        self.ask_a_worker_through_a_stop("entry")

    def test_the_node_of_a_python_pool_waits_for_its_workers(self):
        self.ask_a_worker_through_a_stop("holder")

    def test_the_only_node_lets_a_python_worker_handle_the_tells_that_wait(self):
        node = self.start()
        self.python("-c", WORKER, node.address())
        eventually(lambda: node.command("where", "py").returncode == 0, "the pool")
        client = self.client(node)
        for _ in range(20):
            client.send("py", "Wait", {"gate": "gate"}, timeout=WAIT_SECONDS)
        eventually(Path("gate.begun").exists, "the handler")
        node.process.terminate()
        node.says("leaving the cluster; named")
        Path("gate").touch()
        self.assertEqual(node.process.wait(WAIT_SECONDS), 0, node.log())
        self.assertEqual(self.client(self.start()).ask("till/worker", "Add", timeout=120), 21)

    def test_asks_outlast_the_restart_of_the_only_node(self):
        listen = ["--listen", f"tcp://127.0.0.1:{reserve_port(self)}"]
        node = self.start(*listen)
        client = self.client(node)
        first = self.begin(client, "till/1")
        node.process.terminate()
        node.says("leaving the cluster; named")
        late = self.threads.submit(client.ask, "till/1", "Add", timeout=120)
        Path("gate").touch()
        node.process.wait(WAIT_SECONDS)
        self.start(*listen)
        self.assertEqual((first.result(), late.result()), (1, 2))

    def test_busy_clients_get_a_reply_or_not_run(self):
        places = [f"tcp://127.0.0.1:{reserve_port(self)}" for _ in range(2)]
        nodes = [self.start("--listen", place) for place in places]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        asker = self.python(HERE / "busy_asker.py", *places, **pipes)
        self.assertEqual(asker.stdout.readline(), "asking\n")
        for turn in range(STOPS):
            node = nodes[turn % 2]
            node.stop()
            self.assertEqual(node.process.returncode, 0, node.log())
            nodes[turn % 2] = self.start("--listen", places[turn % 2])
        counts = asker.communicate()[0].split()
        total = self.client(*nodes).ask("till/busy", "Sum", timeout=WAIT_SECONDS)
        self.assertEqual(counts, [str(total), "0"])


if __name__ == "__main__":
    unittest.main()
