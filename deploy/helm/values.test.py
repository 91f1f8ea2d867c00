"""Holds the chart's values, their schema and its templates against each other. Needs no Helm."""

import json
import re
import unittest
from pathlib import Path

import yaml

CHART = Path(__file__).resolve().parent / "troupe"
VALUES = yaml.safe_load((CHART / "values.yaml").read_text())
RULES = json.loads((CHART / "values.schema.json").read_text())["properties"]
TYPES = {"string": str, "integer": int, "boolean": bool, "array": list, "object": dict}


class Values(unittest.TestCase):
    def test_the_schema_has_a_rule_for_each_value(self) -> None:
        self.assertEqual(set(VALUES) | {"global"}, set(RULES))

    def test_each_default_keeps_its_rule(self) -> None:
        for name, value in VALUES.items():
            with self.subTest(name):
                rule = RULES[name]
                self.assertIs(type(value), TYPES[rule["type"]])
                if "pattern" in rule:
                    self.assertRegex(value, rule["pattern"])
                if rule["type"] == "integer":
                    self.assertGreaterEqual(value, rule.get("minimum", value))
                    self.assertLessEqual(value, rule.get("maximum", value))

    def test_the_templates_use_exactly_these_values(self) -> None:
        text = "".join(path.read_text() for path in (CHART / "templates").iterdir())
        self.assertEqual(set(re.findall(r"\.Values\.(\w+)", text)), set(VALUES))


if __name__ == "__main__":
    unittest.main()
