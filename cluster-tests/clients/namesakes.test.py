"""A client's message that has the name of one of the runtime's does not vanish without a trace."""

import subprocess
import sys
import unittest

import troupe
from nodes import Node, StoreTest, eventually

WORKER = """import sys, troupe
messages = "Echo", "JobOffer", "RunStep", "StoredDelivery", "UrgentDelivery"
troupe.Client(sys.argv[1], patience=60, keys="keys").work("board", **dict.fromkeys(messages, dict))
"""
CASES = [("board", "JobOffer"), ("board", "RunStep"), ("squares", "JobOffer")]


class Namesakes(StoreTest):
    def test_an_ask_and_a_send_both_say_what_to_do(self) -> None:
        node = Node(self, "n1", "--store=store").ready()
        worker = self.enterContext(subprocess.Popen([sys.executable, "-c", WORKER, node.address()]))
        self.addCleanup(worker.kill)
        eventually(lambda: node.command("ask", "board", "Echo", "{}").returncode == 0, "the worker")
        client = self.enterContext(
            troupe.Client(node.address(), check=False, patience=60, keys="keys")
        )
        for name, message in CASES:
            advice = f"Troupe uses the name '{message}' itself"
            client.send(name, message, {"title": "baker"}, timeout=60)
            node.says(f'"dead_letter","actor":"{name}".*{advice}')
            with self.assertRaisesRegex(troupe.NotRun, advice):
                client.ask(name, message, {"title": "baker"}, timeout=60)
            with self.assertRaisesRegex(troupe.NotRun, advice):  # the runtime's could read these
                client.ask(name, message, {"verb": 2, "withdraws": True}, timeout=60)
        for message in ("StoredDelivery", "UrgentDelivery"):
            with self.assertRaises(troupe.NotRun):
                client.ask("board", message, {"title": "baker"}, timeout=60)
        node.command("ledger").check_returncode()


if __name__ == "__main__":
    unittest.main()
