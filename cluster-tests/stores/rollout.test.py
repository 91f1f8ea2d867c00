"""A changed program rolls out on PostgreSQL, under new node names and with the default settings."""

import contextlib
import subprocess
import unittest
from pathlib import Path

import troupe
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually
from servers import Server

ACCOUNTS = 60


class Rollout(StoreTest):
    def setUp(self):
        super().setUp()
        self.store = Server(self).url()
        self.nodes = {}
        self.total = self.visits = 0

    def start(self, name, version):
        self.nodes[name] = Node(self, name, "--store", self.store, program=f"rollout-{version}")
        self.nodes[name].ready().command("wait", "--for", f"nodes={len(self.nodes)}")

    def pay(self):
        """Each version's client pays at each node. Returns how many were unconverted before."""
        counts = []
        for node in self.nodes.values():
            for version in ("new", "old"):
                line = [PROGRAMS / f"rollout-{version}", "client", node.address(), str(ACCOUNTS)]
                unconverted, *sums = subprocess.check_output(line, text=True).split()
                self.total += 1
                self.assertEqual(sums, [str(self.total)] * ACCOUNTS)
                counts.append(int(unconverted))
        self.visits += 1
        # After its last old host, an exact name waits for 30 s before the pattern takes it.
        self.assertEqual(self.visit(node, "shop/main"), self.visits)
        return counts[0]

    def visit(self, node, name):
        def attempt():
            with (
                contextlib.suppress(troupe.NotRun),
                troupe.Client(node.address(), keys="keys") as client,
            ):
                return client.ask(name, "Visit", {}, WAIT_SECONDS)

        return eventually(attempt, f"an answer of {name}")

    def starts_after_crash(self, client, child):
        journal = Path("starts")
        journal.write_text("", encoding="utf-8")
        client.send(child, "Crash")

        def starts():
            return [n for n in journal.read_text(encoding="utf-8").split() if n.startswith("app/")]

        eventually(lambda: "app/web" in starts(), "the start of app/web")
        return starts()

    def test_gives_no_wrong_reply_and_ends_with_the_new_tree(self):
        for name in ("n1", "n2", "n3"):
            self.start(name, "old")
        self.assertEqual(self.pay(), 0)
        for number in (1, 2, 3):
            self.start(f"m{number}", "new")
            if number == 1:
                with troupe.Client(self.nodes["n1"].address(), keys="keys") as client:
                    rows = {(row.version, row.is_converted) for row in client.states("account/*")}
                self.assertEqual(rows, {(1, False)})
                self.assertEqual(self.pay(), ACCOUNTS)
            self.nodes[f"m{number}"].command("rebalance").check_returncode()
            self.pay()
            old = self.nodes.pop(f"n{number}")
            old.stop()
            self.assertEqual(old.process.returncode, 0, old.log())
            self.pay()
        self.assertEqual(self.pay(), 0)

        self.assertEqual(self.visit(self.nodes["m1"], "app/queue"), 1)
        with troupe.Client(self.nodes["m1"].address(), keys="keys") as client:
            tree = ["app/db", "app/queue", "app/web"]
            for index, child in enumerate(tree):
                self.assertEqual(self.starts_after_crash(client, child), tree[index:])


if __name__ == "__main__":
    unittest.main()
