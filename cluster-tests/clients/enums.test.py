"""A changed enum is refused by nodes, the check and C++ clients. Scripts may send names."""

import enum
import os
import re
import subprocess
import unittest

import troupe
from doors import Door
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, becomes

OLD, NEW = "enums-old", "enums-new"
CURE = "write `cancelled = 2, paid = 1`"


def run(program: str, *words: str) -> subprocess.CompletedProcess[str]:
    line = [str(PROGRAMS / program), *words]
    return subprocess.run(line, capture_output=True, text=True, check=False, timeout=WAIT_SECONDS)


class Enums(StoreTest):
    def start(self, program: str, role: str = "shop", *flags: str, name: str = "n1") -> Node:
        return Node(self, name, "--store", "s", "--label", f"role={role}", *flags, program=program)

    def show(self, node: Node) -> str:
        return node.command("ask", "order/1", "Show").stdout.strip()

    def paid_shop(self) -> Node:
        node = self.start(OLD).ready()
        node.command("ask", "order/1", "Set", '{"step": "paid"}').check_returncode()
        return node

    def test_a_refusal_leaves_the_store_and_the_check_says_the_same(self):
        self.paid_shop().stop()
        log = self.folder / "s/troupe/names"
        before = {one: one.read_bytes() for one in log.glob("*") if one.suffix != ".lock"}
        refusal = self.start(NEW).refusal()
        self.assertIn(CURE, refusal)
        self.assertNotIn("ready: ", refusal)
        check = run(NEW, "--store", "s", "--troupe-check-states")
        self.assertEqual(check.returncode, 1)
        self.assertIn(CURE, check.stdout)
        self.assertEqual(before, {one: one.read_bytes() for one in before})
        self.assertEqual(run(OLD, "--store", "s", "--troupe-check-states").returncode, 0)
        self.assertEqual(self.show(self.start(OLD).ready()), "1")

    def test_the_flag_of_the_refusal_forgets_that_change_only(self):
        self.paid_shop().stop()
        flag = re.findall(r"--troupe-forget-enums=\w+", self.start(NEW).refusal())[0]
        self.assertEqual(run(NEW, "--store", "s", "--troupe-check-states", flag).returncode, 0)
        self.start(NEW, "shop", flag).ready().stop()
        self.start(NEW).ready().stop()
        self.assertIn("paid was 2 and is 1", self.start(OLD, "shop", flag).refusal())

    def test_a_running_cluster_admits_no_host_or_sender_with_other_numbers(self):
        old = self.paid_shop()
        for role in ("shop", "sender"):
            self.assertIn(
                CURE, self.start(NEW, role, "--seeds", old.address(), name="n2").refusal()
            )
        self.start(OLD, "sender", name="n3").ready()
        self.assertEqual(self.show(old), "1")

    def test_one_of_two_versions_that_start_at_once_runs(self):
        nodes = [self.start(OLD), self.start(NEW, name="n2")]
        ends = sorted(node.says("ready: |cannot start")[0] for node in nodes)
        self.assertEqual(ends, ["cannot start", "ready: "])

    def test_checkpoints_and_spawned_actors_are_recorded(self):
        for role, sign in (("renderer", "ready: "), ("spawner", "spawned")):
            node = self.start(OLD, role)
            node.says(sign)
            node.stop()
            self.assertIn("write `cut = 1, load = 0`", self.start(NEW, role).refusal())

    def test_a_cpp_client_with_other_numbers_is_refused_in_each_way(self):
        self.paid_shop()
        entry = Node(self, "n2", "--store", "s").ready()
        for program, end in ((OLD, ": paid$"), (NEW, re.escape(CURE))):
            lines = run(program, "--label", "role=client", "--seeds", entry.address()).stdout
            self.assertEqual(len(lines.splitlines()), 6, lines)
            for line in lines.splitlines():
                self.assertRegex(line, end)

    def test_commands_take_names(self):
        node = self.paid_shop()
        self.assertEqual(self.show(node), "1")
        self.assertIn("Step: open = 0, paid = 1", node.command("types").stdout)
        for words in (
            ("ask", "order/1", "Set"),
            ("pub", "payments", "Paid"),
            ("state", "set", "order/2"),
        ):
            wrong = node.command(*words, '{"step": "piad"}')
            self.assertNotEqual(wrong.returncode, 0)
            self.assertIn("no enumerator 'piad'; it has open = 0, paid = 1", wrong.stderr)
        node.command("pub", "payments", "Paid", '{"step": "open"}').check_returncode()
        becomes(lambda: self.show(node), "0", ["1"])
        fields = '{"step": "paid", "next": {"open": "paid"}}'
        node.command("state", "set", "order/2", fields).check_returncode()
        self.assertEqual(node.command("ask", "order/2", "Show").stdout.strip(), "1")
        (self.folder / "jobs.csv").write_text("step\npaid\n0\n")
        table = ("--each-line", "@jobs.csv", "--input-format", "csv")
        done = node.command("work", "submit", "printers", "Print", *table, "--wait")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_http_takes_names(self):
        node = Door(self, "n1", "--gateway", program=OLD)
        self.assertEqual(node.ask("printers/Print", {"step": "paid"}).value, 1)
        wrong = node.ask("order/1/Set", {"counts": {"piad": 1}})
        self.assertEqual(wrong.status, 400)
        self.assertIn("it has open = 0, paid = 1", wrong.text)
        step = node.fetch("/openapi.json").value["components"]["schemas"]["Set"]["properties"][
            "step"
        ]
        self.assertIn({"type": "string", "enum": ["open", "paid"]}, step["anyOf"])

    def test_python_takes_names(self):
        node = self.paid_shop()
        client = self.enterContext(troupe.Client(node.address(), keys=os.environ["TROUPE_KEYS"]))
        client.ask("order/1", "Set", {"step": "open", "counts": {"paid": 2, 0: 1}}, WAIT_SECONDS)
        client.publish("payments", "Paid", {"step": "paid"}, WAIT_SECONDS)
        becomes(lambda: self.show(node), "1", ["0"])
        batch = client.submit("printers", "Print", [{"step": "paid"}])
        self.assertEqual(batch.next(WAIT_SECONDS).reply, 1)
        with self.assertRaisesRegex(troupe.Mistyped, "Set.step must be one of open, paid, not 'x'"):
            client.ask("order/1", "Set", {"step": "x"}, WAIT_SECONDS)
        stale = enum.IntEnum("Step", {"OPEN": 0, "PAID": 2})
        with self.assertRaisesRegex(troupe.Mistyped, "has the number 1 in C"):
            client.ask("order/1", "Set", {"step": stale.PAID}, WAIT_SECONDS)


if __name__ == "__main__":
    unittest.main()
