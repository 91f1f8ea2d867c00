"""Replaces the cluster's key under load, as docs/security.md says.

Each node has its own copy of the keys. The argument is the folder of the programs.
"""

import collections
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

import troupe

BIN = sys.argv.pop(1)
NODES = ["n1", "n2", "n3"]
COUNTERS = [f"counter/{number}" for number in range(12)]


class Load(threading.Thread):
    """Counts through one node. Its client has read the keys once, when it was made."""

    def __init__(self, address, keys):
        super().__init__()
        self.client = troupe.Client(address, keys=str(keys))
        self.counted = collections.Counter()
        self.failure = None
        self.has_counted = threading.Event()
        self.is_over = threading.Event()

    def run(self):
        try:
            with self.client:
                while not self.is_over.is_set():
                    for name in COUNTERS:
                        self.client.ask(name, "Increment", timeout=60)
                        self.counted[name] += 1
                    self.has_counted.set()
        except troupe.TroupeError as error:
            self.failure = error
            self.has_counted.set()


class KeyRotation(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.nodes = {}
        self.addresses = {}
        self.loads = {}
        self.counted = collections.Counter()

    def troupe(self, *words, keys="master", code=0):
        command = [f"{BIN}/troupe", "--keys", self.root / keys, "--timeout", "60s", *words]
        ran = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran.stdout + ran.stderr

    def give(self, folder, *files):
        for file in files:
            shutil.copy(self.root / "master" / file, self.root / folder / "copy")
            (self.root / folder / "copy").replace(self.root / folder / file)

    def read_until(self, name, pattern):
        for line in self.nodes[name].stderr:
            self.assertNotIn("declared this node down", line)
            if found := re.search(pattern, line):
                return found
        return self.fail(f"{name} has ended without saying '{pattern}'")

    def start(self, name):
        command = [f"{BIN}/trouped", "--name", name, "--keys", self.root / name, "--workers", "1"]
        command += ["--store", self.root / "store", "--log-format", "text", "--lease", "20s"]
        command += ["--listen", "tcp://127.0.0.1:0"]
        if others := [address for other, address in self.addresses.items() if other != name]:
            command += ["--seeds", ",".join(others)]
        node = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(node.kill)
        self.nodes[name] = node
        self.addresses[name] = self.read_until(name, r"other nodes connect to (\S+)")[1]

    def join(self, name):
        self.start(name)
        for address in self.addresses.values():
            self.troupe("-s", address, "wait", "--for", f"nodes={len(self.addresses)}")

    def begin_load(self, name):
        load = self.loads[name] = Load(self.addresses[name], self.root / "client")
        self.addCleanup(load.is_over.set)
        load.start()
        load.has_counted.wait()

    def end_load(self, name):
        load = self.loads.pop(name)
        load.is_over.set()
        load.join()
        self.assertIsNone(load.failure)
        self.counted += load.counted

    def test_loses_nothing_and_refuses_the_old_key_afterwards(self):
        self.troupe("keys", "init")
        for folder in [*NODES, "client", "old"]:
            shutil.copytree(self.root / "master", self.root / folder)
        for name in NODES:
            self.join(name)
            self.begin_load(name)

        self.troupe("keys", "rotate", "cluster", "--step", "prepare")
        self.give("client", "rotation.pub")
        for name in NODES:
            self.give(name, "rotation.pub", "allow")
            self.read_until(name, "the keys have changed; 3 may connect")

        self.troupe("keys", "rotate", "cluster", "--step", "switch")
        for name in NODES:
            self.give(name, "cluster.key", "cluster.pub")
            self.read_until(name, "restart it before the rotation is finished")
            self.end_load(name)
            self.nodes[name].terminate()
            log = self.nodes[name].communicate()[1]
            self.assertEqual(self.nodes[name].returncode, 0, log)
            self.join(name)
            self.begin_load(name)

        self.troupe("keys", "rotate", "cluster", "--step", "finish")
        self.give("client", "cluster.pub")
        (self.root / "client/rotation.pub").unlink()
        for name in NODES:
            self.give(name, "allow")
            (self.root / name / "rotation.pub").unlink()
            self.read_until(name, "the keys have changed; 2 may connect")

        for name in NODES:
            self.end_load(name)
        with troupe.Client(self.addresses["n1"], keys=str(self.root / "client")) as client:
            stored = {name: client.ask(name, "Get", timeout=60) for name in COUNTERS}
        self.assertEqual(stored, dict(self.counted))
        print(f"{self.counted.total()} increments, each stored once")
        self.expect_old_key_refused()

    def expect_old_key_refused(self):
        for address in self.addresses.values():
            said = self.troupe("-s", address, "status", keys="old", code=77)
            self.assertIn("another cluster.key", said)
        # A node that knows the new public key, and shows the old key as its own.
        shutil.copy(self.root / "old/cluster.key", self.root / "old/old.key")
        self.give("old", "cluster.key", "cluster.pub")
        self.start("old")
        self.read_until("old", "the node does not allow the key of this program")
        listed = self.troupe("-s", self.addresses["n1"], "node", "ls", "-o", "name")
        self.assertEqual(listed.split(), NODES)


unittest.main()
