"""The glossary has the columns, states and causes that the sources of the commands spell out."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
GLOSSARY = (ROOT / "docs/glossary.md").read_text("utf-8")
TERMS = {term for row in re.findall(r"(?m)^\| (.*?) \|", GLOSSARY) for term in row.split(", ")}
EXPLAINED = TERMS | set(re.findall(r"`(.*?)`", GLOSSARY))
# For each source, the passages whose strings a command prints.
PASSAGES = {
    "actors/state/attempt_log.cpp": r'\{"succeeded".*?\}',
    "actors/state/delivery.hpp": r'\{"refused".*?\}',
    "base/outcome.hpp": r"case Outcome::.*?;",
    "cli/commands/work_text.cpp": r"std::string batch_state\(.*?\n\}",
    "node/control/conditions.cpp": r'\{\s*"hanging".*?\}',
    "node/control/why.cpp": r'\bis\(".*?"',
    "node/monitoring/pool_health.cpp": r"health_worst_first\{.*?\}",
}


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
        missing = {title for title in titles if not {title, title.lower()} & EXPLAINED}
        self.assertEqual(missing, set())

    def test_has_each_state_and_cause(self) -> None:
        for source, passage in PASSAGES.items():
            with self.subTest(source):
                words = strings_in(ROOT / source, passage)
                self.assertTrue(words, "the words have moved: correct PASSAGES")
                self.assertEqual(words - EXPLAINED, set())


if __name__ == "__main__":
    unittest.main()
