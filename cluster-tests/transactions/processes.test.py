"""The model on three real nodes and PostgreSQL, with keys and default timeouts."""

import os
import random
import re
import subprocess
import time
import unittest

from nodes import PROGRAMS, Node, StoreTest
from servers import Server

PROGRAM = "transactions-node"
SEED = int(os.environ.get("TROUPE_SEED", "1"))


class OnPostgres(StoreTest):
    def setUp(self):
        super().setUp()
        self.flags = ["--store", Server(self).url()]
        self.nodes = {}
        self.start("n1", "n2", "n3")
        line = ["setpriv", "--pdeathsig", "KILL", PROGRAMS / PROGRAM, "judge", "--name", "judge"]
        line += ["--workers", "1", "--listen", "tcp://127.0.0.1:0", *self.flags]
        self.judge = self.enterContext(
            subprocess.Popen(
                line,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self.enterContext((self.folder / "judge.log").open("w")),
                text=True,
            )
        )
        self.addCleanup(self.judge.kill)

    def start(self, *names):
        for name in names:
            self.nodes[name] = Node(self, name, *self.flags, program=PROGRAM)
        for name in names:
            self.nodes[name].ready()

    def kill(self, *names):
        for name in names:
            self.nodes[name].kill()
        self.start(*names)

    def drain(self, name):
        self.nodes[name].stop()
        self.assertEqual(self.nodes[name].process.returncode, 0, self.nodes[name].log()[-3000:])
        self.start(name)

    def order(self, text):
        print(text, file=self.judge.stdin, flush=True)
        lines = []
        for line in self.judge.stdout:
            if line == "ok\n":
                return lines
            lines.append(line.strip())
        self.fail(f"the judge has ended: {lines}\n{(self.folder / 'judge.log').read_text()}")

    def test_handlers_outlive_a_drain_and_a_kill_in_their_waits(self):
        print(f"TROUPE_SEED={SEED}", flush=True)
        choices = random.Random(SEED)
        for number, fault in enumerate([self.drain, self.kill]):
            self.order(f"begin {2 * SEED + number}")
            time.sleep(choices.uniform(0, 1.2))  # the moment of the fault: handlers wait for 2 s
            fault(choices.choice(sorted(self.nodes)))
            self.order("settle")
        self.kill(*self.nodes)  # only what is stored counts
        lines = self.order("judge")
        self.assertEqual("\n".join(line for line in lines if line.startswith("wrong")), "")
        # Without a mishap, only a fault leaves a part.
        cut_off = [line for line in lines if re.match(r"ended: \w+ by \w+: [\w ]+, has 11?,", line)]
        self.assertTrue(cut_off, "no fault has come in a wait")
        print(f"{len(lines)} runs are right, and {len(cut_off)} of them were cut off")


unittest.main()
