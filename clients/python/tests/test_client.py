"""Talks to a real node. Usage: test_client.py, with the folder of `trouped` in TROUPE_BIN."""
import atexit
import concurrent.futures
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock

import troupe
from troupe.connection import Connection

BIN = os.environ["TROUPE_BIN"]
# As in a deployment, all nodes, commands and clients have keys.
KEYS_FOLDER = tempfile.TemporaryDirectory()
KEYS = os.environ["TROUPE_KEYS"] = f"{KEYS_FOLDER.name}/keys"
atexit.register(KEYS_FOLDER.cleanup)
subprocess.run([f"{BIN}/troupe", "keys", "init", "-q"], check=True)


def own_address():
    """An address by the process's number, so that tests do not meet."""
    number = os.getpid()
    return f"tcp://127.{1 + (number >> 14) % 250}.{number >> 7 & 127}.{1 + (number & 127)}:17400"


class Node:
    """A node with the demo's actors, which is ready."""

    def __init__(self, folder, address, keys=KEYS, name="n1", seeds=(), program="trouped",
                 flags=()):
        self._log = open(f"{folder}/log", "a", encoding="utf-8")
        with_keys = ["--keys", keys]
        self._process = subprocess.Popen(
            [f"{BIN}/{program}", "--name", name, "--listen", address,
             "--seeds", ",".join(seeds or [address]),
             "--data", f"{folder}/data-{name}", "--store", f"{folder}/store", *flags] + with_keys,
            stdout=self._log, stderr=self._log)
        subprocess.run([f"{BIN}/troupe", "-s", address, *with_keys, "wait", "--for", "ready"],
                       check=True, stdout=subprocess.DEVNULL)

    def kill(self):
        self._process.kill()
        self._process.wait()
        self._log.close()


class ClientTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        cls.address = own_address()
        cls.node = Node(cls.folder.name, cls.address)

    @classmethod
    def tearDownClass(cls):
        cls.node.kill()
        cls.folder.cleanup()

    def setUp(self):
        self.cluster = troupe.Client(self.address)
        self.addCleanup(self.cluster.close)

    def test_sends_and_asks(self):
        self.cluster.send("counter/sum", "Increment", {"by": 2})
        self.cluster.send("counter/sum", "Increment")
        self.assertEqual(self.cluster.ask("counter/sum", "Get"), 3)

    def test_returns_structs_as_dictionaries(self):
        user = self.cluster.ask("users", "Create", {"name": "Ada", "email": "ada@example.org"})
        self.assertEqual(user["name"], "Ada")
        self.assertEqual(self.cluster.ask("users", "Get", {"id": user["id"]}), user)

    def test_raises_what_the_actor_refuses(self):
        with self.assertRaises(troupe.Refused) as refused:
            self.cluster.ask("users", "Get", {"id": "nobody"})
        self.assertIn("user not found", str(refused.exception))

    def test_sends_and_gets_large_messages(self):
        text = "x" * 3_000_000
        self.assertIn(text, str(self.cluster.ask("echo", "Say", {"text": text})))

    def test_says_that_there_is_no_such_actor(self):
        with self.assertRaisesRegex(troupe.NotRun, "no_such_actor"):
            self.cluster.send("nobody", "Increment")

    def test_connects_again_after_the_node_was_restarted(self):
        self.cluster.send("counter/again", "Increment")
        self.assertEqual(self.cluster.ask("counter/again", "Get"), 1)  # now it is stored
        type(self).node.kill()
        type(self).node = Node(self.folder.name, self.address)
        self.assertEqual(self.cluster.ask("counter/again", "Get", timeout=30), 1)

    def test_names_each_server_that_does_not_answer(self):
        with self.assertRaisesRegex(troupe.NotConnected, "tcp://127.0.0.1:9: .*; ftp://x: "):
            troupe.Client("tcp://127.0.0.1:9", "ftp://x")


WORKER = """
import os, signal, sys, troupe

def resize(message):
    if message["width"] < 0:
        raise troupe.Refused("invalid_argument", "the width is negative")
    return {"width": message["width"] // 2, "worker": os.getpid()}

def die(message):
    os.kill(os.getpid(), signal.SIGKILL)

troupe.Client(*sys.argv[1:]).work("resizer", Resize=resize, Fail=lambda message: 1 // 0, Die=die)
"""


class WorkerTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addresses = [own_address().replace("17400", f"1741{i}") for i in range(2)]
        self.nodes = []
        for i, address in enumerate(self.addresses):
            self.nodes.append(Node(folder.name, address, name=f"n{i}", seeds=self.addresses))
            self.addCleanup(self.nodes[i].kill)
        self.cluster = troupe.Client(self.addresses[1])
        self.addCleanup(self.cluster.close)

    def start_worker(self, server=0):
        addresses = self.addresses[server:] + self.addresses[:server]
        worker = subprocess.Popen([sys.executable, "-c", WORKER, *addresses],
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        return worker

    def resize(self, width):
        return self.cluster.ask("resizer", "Resize", {"width": width}, timeout=30)

    def wait_for_name(self, name="resizer"):
        subprocess.run([f"{BIN}/troupe", "-s", self.addresses[1], "wait", "--for", f"name={name}"],
                       check=True, stdout=subprocess.DEVNULL)

    def test_answers_the_messages_to_its_name(self):
        worker = self.start_worker()
        self.wait_for_name()
        self.assertEqual(self.resize(6), {"width": 3, "worker": worker.pid})
        asked = subprocess.run([f"{BIN}/troupe", "-s", self.addresses[0], "-o", "json", "ask",
                                "resizer", "Resize", '{"width": 8}'], check=True, capture_output=True)
        self.assertEqual(json.loads(asked.stdout), {"width": 4, "worker": worker.pid})
        with self.assertRaisesRegex(troupe.Refused, "the width is negative"):
            self.resize(-1)
        with self.assertRaisesRegex(troupe.MayHaveRun, "ZeroDivisionError"):
            self.cluster.ask("resizer", "Fail")
        with self.assertRaisesRegex(troupe.Refused, "no function"):
            self.cluster.ask("resizer", "Crop")

    def test_leaves_what_it_has_not_begun_to_others(self):
        worker = self.start_worker()
        self.wait_for_name()
        self.cluster.send("resizer", "Die")
        self.assertEqual(worker.wait(), -signal.SIGKILL)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            def ask(width):
                with troupe.Client(self.addresses[1]) as cluster:
                    return cluster.ask("resizer", "Resize", {"width": width}, timeout=30)["worker"]
            asked = [pool.submit(ask, i) for i in range(20)]
            others = {self.start_worker().pid, self.start_worker().pid}
            self.assertLessEqual({one.result() for one in asked}, others)

    def test_tells_the_asker_when_it_dies(self):
        for server in (0, 1):
            self.start_worker(server)
            self.wait_for_name()
            with self.assertRaisesRegex(troupe.MayHaveRun, "the worker ended"):
                self.cluster.ask("resizer", "Die", timeout=600)

    def test_gives_signs_of_life_while_its_function_runs(self):
        worker = troupe.Client(self.addresses[0])
        self.addCleanup(worker.close)
        sign = threading.Event()
        own_thread = threading.current_thread()
        put = Connection.put

        def watched_put(connection, frame):
            if threading.current_thread() is not own_thread and b"running" in frame:
                sign.set()
            return put(connection, frame)

        def wait(_):
            sign.clear()
            self.assertTrue(sign.wait(60))
            raise KeyboardInterrupt

        def send():
            self.wait_for_name("waiter")
            self.cluster.send("waiter", "Wait")

        with unittest.mock.patch.object(Connection, "put", watched_put), \
                concurrent.futures.ThreadPoolExecutor() as pool:
            sent = pool.submit(send)
            with self.assertRaises(KeyboardInterrupt):
                worker.work("waiter", Wait=wait)
            sent.result()

    def test_goes_on_when_a_node_is_killed(self):
        self.start_worker()
        self.wait_for_name()
        self.assertEqual(self.resize(2)["width"], 1)
        self.nodes[0].kill()
        self.assertEqual(self.resize(4)["width"], 2)

    def test_does_not_take_the_name_of_an_actor(self):
        with self.assertRaisesRegex(troupe.Refused, "counter"):
            self.cluster.work("counter/hits")


class KeysTest(unittest.TestCase):
    def test_connects_with_a_key_only(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        address = own_address().replace("17400", "17401")
        keys = f"{folder.name}/keys"
        subprocess.run([f"{BIN}/troupe", "keys", "init", "--keys", keys], check=True,
                       stdout=subprocess.DEVNULL)
        node = Node(folder.name, address, keys)
        self.addCleanup(node.kill)
        with self.assertNoLogs("troupe"), troupe.Client(address, keys=keys) as cluster:
            cluster.send("counter/sum", "Increment")
            self.assertEqual(cluster.ask("counter/sum", "Get"), 1)
        with unittest.mock.patch.dict(os.environ):
            del os.environ["TROUPE_KEYS"]
            with self.assertRaisesRegex(troupe.NotConnected, "wants? a key"):
                troupe.Client(address)

        os.chmod(f"{keys}/admin.key", 0o644)
        for client in (troupe.Client, troupe.AsyncClient):
            with self.assertRaisesRegex(ValueError, f"chmod 600 {keys}/admin.key"):
                client(address, keys=keys)


if __name__ == "__main__":
    unittest.main()
