"""Each ordinary change of a class goes through old, new, old and new, with a write at each step.

Each confirmed value survives, or the actor does not start, or its handler fails.
Before each step, --check-states must predict it. class_changes.cpp has the classes.
"""

import re
import subprocess
import unittest
from collections import Counter, defaultdict
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest
from servers import Server, from_manual

# By row, or by its change: the outcomes of new, old and new; what the check says of the first of
# these; and a part of its report.
TABLE = {
    "add": ("ok fails ok", "start", "/x begins with its default"),
    "add.class": ("ok ok ok", "start", "/x begins with its default"),
    "add.base": ("ok ok ok", "start", "/x begins with its default"),
    "remove": ("fails ok fails", "start", 'former_fields[] = {{.name = "x"}};'),
    "remove.class": ("ok ok ok", "start", "/x is unknown to the class"),
    "remove.base": ("ok ok ok", "start", "/x is unknown to the class"),
    "rename": ("refused ok refused", "refused", '{{.name = "n", .now = "m"}};'),
    "rename-map": ("refused ok refused", "refused", '{{.name = "value", .now = "other"}};'),
    "former": ("ok ok ok", "converted", "/n is read as 'm'"),
    "former.class": ("ok ok ok", "start", ""),
    "former.base": ("ok ok ok", "start", ""),
    "former-map": ("ok ok ok", "start", ""),
    "respell": ("ok ok ok", "converted", "/this->n is read as 'n'"),
    "respell.class": ("ok ok ok", "start", ""),
    "respell.base": ("ok ok ok", "start", ""),
    "respell-map": ("ok ok ok", "start", ""),
    "to-float": ("ok ok ok", "start", ""),
    "to-time": ("refused ok refused", "refused", "/n: expected a time"),
    "to-nanoseconds": ("refused ok refused", "refused", "/n: expected a time"),
    "coarser": ("refused ok refused", "refused", "/n: expected a time"),
    "upgrade": ("ok refused ok", "converted", ""),
    "wrong-upgrade": ("refused ok refused", "refused", "a number without a unit"),
    "to-stored-map": ("ok refused ok", "converted", "/value becomes a StoredMap"),
    "narrower": ("refused ok refused", "refused", "/list/*/n would be rounded"),
    "to-set": ("refused ok refused", "refused", "/list would lose its duplicates"),
    "alternative": ("ok refused ok", "converted", "/choice/int is read as 'float'"),
    "lost-namesake": ("ok refused ok", "converted", "/choice/double is read as 'float'"),
    "new-namesake": ("ok ok ok", "converted", "/choice/Item is read as"),
}
COUNTS = {
    "start": "1 would start, 0 would be converted, 0 would be refused",
    "converted": "0 would start, 1 would be converted, 0 would be refused",
    "refused": "0 would start, 0 would be converted, 1 would be refused",
}


def run(program: str, *words: str) -> subprocess.CompletedProcess[str]:
    line = [str(PROGRAMS / program), *words]
    return subprocess.run(line, capture_output=True, text=True, check=False)


def expected(row: str) -> tuple[str, str, str]:
    return TABLE.get(row) or TABLE[row.split(".")[0]]


class Rollout:
    """Runs the versions on one store, and compares their answers with the confirmed writes."""

    def __init__(self, store: str) -> None:
        self.store = store
        self.confirmed: dict[str, Counter[str]] = defaultdict(Counter)
        self.outcomes: dict[str, list[str]] = defaultdict(list)

    def step(self, version: str) -> None:
        flags = ["--listen", "tcp://127.0.0.1:0", "--lease", "60s", "--store", self.store]
        ran = run("class-changes", version, *flags)
        assert ran.returncode == 0, ran.stderr
        for row, outcome, *fields in map(str.split, ran.stdout.splitlines()):
            values = {field[0]: int(field[2:]) for field in fields}
            self.confirmed[row].update(values.keys())
            is_whole = values.items() <= self.confirmed[row].items()
            self.outcomes[row].append(outcome if is_whole else "reset")

    def wrong_rows(self) -> dict[str, str]:
        found = {row: " ".join(outcomes) for row, outcomes in self.outcomes.items()}
        return {row: text for row, text in found.items() if text != "ok " + expected(row)[0]}


class ClassChanges(StoreTest):
    def roll_out(self, rollout: Rollout, reader: str) -> None:
        for step, version in enumerate(["new", "old", "new"]):
            check = run("class-changes", version, "--check-states", "--store", reader)
            self.assertEqual(check.returncode, 1, check.stderr)
            reports = dict(re.findall(r"^(\S+)/\*: (.*\n(?:  .*\n)*)", check.stdout, re.MULTILINE))
            rollout.step(version)
            self.assertEqual(reports.keys(), rollout.outcomes.keys())
            for row, report in reports.items():
                with self.subTest(row=row, step=step, report=report):
                    outcome = rollout.outcomes[row][-1]
                    self.assertEqual(COUNTS["refused"] in report, outcome == "refused")
                    self.assertEqual("changes its struct fails" in report, outcome == "fails")
                    if step == 0:
                        _, verdict, finding = expected(row)
                        self.assertIn(COUNTS[verdict], report)
                        self.assertIn(finding, report)
                        self.assertEqual("  risk" in report, outcome == "fails")
        self.assertEqual(rollout.wrong_rows(), {})

    def test_in_a_folder(self) -> None:
        rollout = Rollout("store")
        rollout.step("old")
        self.roll_out(rollout, "store")

    def test_in_postgresql_with_a_role_that_may_only_read(self) -> None:
        server = Server(self)
        rollout = Rollout(server.url())
        rollout.step("old")
        server.sql(from_manual("CREATE ROLE checker"))
        self.roll_out(rollout, server.url("checker"))

    def test_the_check_changes_nothing_and_runs_beside_a_node(self) -> None:
        def files() -> dict[Path, bytes]:
            return {path: path.read_bytes() for path in Path("data").rglob("*") if path.is_file()}

        node = Node(self, "n1", "--data", "data").ready()
        for key in "abcdef":
            node.add(key, 1)
        check = run("trouped", "--check-states", "--data", "data", "--listen", node.address())
        self.assertEqual(check.returncode, 0, check.stderr)
        self.assertIn("6 checked", check.stdout)
        node.stop()
        before = files()
        sample = run("trouped", "--check-states=1", "--data", "data")
        self.assertIn("5 not in the sample", sample.stdout)
        self.assertEqual([path for path, _ in files().items() ^ before.items()], [])

    def test_a_mistake_passes_no_check(self) -> None:
        for flags in ([], ["--store", "nowhere"], ["--data", "nowhere"]):
            self.assertEqual(run("trouped", "--check-states", *flags).returncode, 69)
        self.assertFalse(Path("nowhere").exists())
        for value in ("0", "-1", "some", "10%"):
            self.assertEqual(run("trouped", f"--check-states={value}").returncode, 64)


if __name__ == "__main__":
    unittest.main()
