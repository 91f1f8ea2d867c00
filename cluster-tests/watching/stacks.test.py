"""A crash logs its stack and its trace."""

import json
import signal
import unittest

from nodes import Node, StoreTest

BUGS = {"segv": signal.SIGSEGV, "null": signal.SIGSEGV, "abort": signal.SIGABRT}
STACK = r"the stack of the crash:(.*\n)+? +#\d+ .*planted_bug.* \(/.*/stages-node\+0x[0-9a-f]+\)"


class Stacks(StoreTest):
    def crash(self, pool: str, what: str, bug: str, **variables: str) -> Node:
        store = f"{pool}-{what}-{bug}"
        flags = ["--store", store, "--log-format", "text"]
        node = Node(self, "n1", *flags, program="stages-node", **variables).ready()
        fields = {"pool": pool, "step": {"what": what, "mark": bug}}
        node.command("ask", "starter", "Begin", json.dumps(fields), "--trace", seconds=3)
        return node

    def assert_ends(self, node: Node, code: int) -> None:
        self.assertEqual(node.process.wait(60), code)
        node.process.returncode = 0  # the cleanup fails for a crash

    def test_of_a_handler(self) -> None:
        for bug, number in BUGS.items():
            node = self.crash("threads", "crash", bug)
            node.says(f'ends this process: {number.name} trace="[0-9a-f]{{32}}"')
            node.says(STACK)
            self.assert_ends(node, -number)

    def test_outside_of_any_actor(self) -> None:
        node = self.crash("threads", "crash-in-thread", "throw")
        node.says("code outside of any actor ends this process: SIGABRT")
        node.says(STACK)
        self.assert_ends(node, -signal.SIGABRT)

    def test_of_a_workers_process(self) -> None:
        for bug in BUGS:
            node = self.crash("processes", "crash", bug)
            node.says("a worker of 'processes' has crashed trace=\"[0-9a-f]{32}\"")
            node.says(STACK)
        node.says("undelivered: .*SIGABRT.*my last words actor=")
        self.crash("processes", "crash", "overflow").says("#63 .*recurse")

    def test_leaves_the_end_to_the_programs_handler(self) -> None:
        node = self.crash("threads", "crash", "null", OWN_HANDLER="1")
        node.says(STACK)
        self.assert_ends(node, 42)
        node = self.crash("processes", "crash", "segv", OWN_HANDLER="1")
        node.says("undelivered: .*exited with 42")
        self.assertNotIn("has crashed", node.log())


if __name__ == "__main__":
    unittest.main()
