"""Holds quick_tests.txt to its purpose: a test of each part, and of each guarantee."""

import re
import unittest
from fnmatch import fnmatchcase
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LINES = (ROOT / "cmake/quick_tests.txt").read_text().splitlines()
ROWS = [line.split() for line in LINES if line and not line.startswith("#")]


def cases_of(path, pattern):
    found = re.findall(r"(?m)^\w*TEST\w*\(\s*(\w+),\s*(\w+)\)", (ROOT / path).read_text())
    return [case for case in map(".".join, found) if fnmatchcase(case, pattern)]


CHOSEN = {(path, p): cases_of(path, p) for path, *patterns in ROWS for p in patterns or ["*"]}


class QuickTests(unittest.TestCase):
    def test_each_line_chooses_a_case(self):
        self.assertEqual([choice for choice, cases in CHOSEN.items() if not cases], [])

    def test_each_part_has_one(self):
        lists = [*ROOT.glob("*/CMakeLists.txt"), *ROOT.glob("clients/*/CMakeLists.txt")]
        parts = [path.parent for path in lists if "troupe_module(" in path.read_text()]
        self.assertIn(ROOT / "node", parts)
        for part in parts:
            self.assertTrue(any(part in (ROOT / row[0]).parents for row in ROWS), part)

    def test_each_guarantee_has_one(self):
        promised = re.findall(r"(?m)^## (G\d+)", (ROOT / "docs/guarantees.md").read_text())
        quick = [case for cases in CHOSEN.values() for case in cases]
        held = {
            entry.partition("*")[0]
            for entry in (ROOT / "cluster-tests/guarantees.md").read_text().split("\n- **")[1:]
            for pattern in re.findall(r"`([^`]+)`", entry)
            if any(fnmatchcase(case, pattern) for case in quick)
        }
        self.assertIn("G1", promised)
        self.assertEqual(held, set(promised))


if __name__ == "__main__":
    unittest.main()
