"""The glossary, or a page that it links to, explains each column, state and cause of a command."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Columns whose title says all.
OBVIOUS = set(
    "ABOUT,ACTOR,ADDRESS,AGO,BEGAN,COUNT,CRON,DEAD,DELIVERED,EXPIRES,FAILURE,FIELDS,HANDLER,ID,"
    "IN-FLIGHT,KNOWN,LABELS,LAST FAILURE,LAST RUN,MAILBOX,MESSAGE,NAME,NOTE,PATTERNS,PRIORITY,"
    "PROGRESS,PUBLIC KEY,REPLY,ROLE,SCHEDULE,SENT,STATE,TEXT,WHAT,WHAT MOVES,WHY,ZONE".split(",")
)
# For each source, the passages whose strings a command prints, and the page that explains them.
PASSAGES = {
    "actors/state/attempt_log.cpp": (r'\{"succeeded".*?\}', "history.md"),
    "actors/state/delivery.hpp": (r'\{"refused".*?\}', "workers.md"),
    "base/outcome.hpp": (r"outcome_count> names\{.*?\}", "guarantees.md"),
    "cli/commands/work_text.cpp": (r"std::string batch_state\(.*?\n\}", "glossary.md"),
    "node/control/why.cpp": (r'\bis\(".*?"', "metrics.md"),
    "node/monitoring/pool_health.cpp": (r"health_worst_first\{.*?\}", "metrics.md"),
}


def explained_in(page: str) -> set[str]:
    """The first cells of its tables, and its words in backticks."""
    text = (ROOT / "docs" / page).read_text("utf-8")
    terms = {term for row in re.findall(r"(?m)^\| (.*?) \|", text) for term in row.split(", ")}
    return terms | set(re.findall(r"`(.*?)`", text))


def strings_in(source: Path, passage: str) -> set[str]:
    passages = re.findall(passage, source.read_text("utf-8"), re.DOTALL)
    return set(re.findall(r'"(.*?)"', "\n".join(passages)))


class Glossary(unittest.TestCase):
    def test_has_each_column(self) -> None:
        titles = {
            title
            for source in ROOT.glob("cli/*/*.cpp")
            for title in strings_in(source, r"\.columns(?: =|\.push_back).*?;")
            if title.isupper()
        }
        self.assertIn("SUCH AS", titles)
        known = OBVIOUS | explained_in("glossary.md") | explained_in("watching.md")
        missing = {title for title in titles if not {title, title.lower()} & known}
        self.assertEqual(missing, set())

    def test_has_each_condition(self) -> None:
        header = (ROOT / "node/control/conditions.hpp").read_text("utf-8")
        listing = header.split("enum class ConditionCode")[1].split("};")[0]
        codes = set(re.findall(r"(?m)^  (\w+),", listing))
        self.assertIn("hanging", codes)
        self.assertEqual(codes - explained_in("metrics.md") - explained_in("glossary.md"), set())

    def test_has_each_state_and_cause(self) -> None:
        for source, (passage, page) in PASSAGES.items():
            with self.subTest(source):
                words = strings_in(ROOT / source, passage)
                self.assertTrue(words, "the words have moved: correct PASSAGES")
                self.assertEqual(words - explained_in(page) - explained_in("glossary.md"), set())


if __name__ == "__main__":
    unittest.main()
