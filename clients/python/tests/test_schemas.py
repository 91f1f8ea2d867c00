"""Checks messages against descriptions, without a node."""

import re
import tomllib
import unittest
from pathlib import Path

from troupe import Mistyped, client, protocol, schemas

ORDER = {"lines": "list<Line>", "note": "optional<string>", "tags": "map<bool>", "own": "picture"}
LINE = {"count": "uint8", "price": "float", "within": "duration"}


def description(pattern, **structs):
    rows = [
        {"name": name, "fields": [{"name": key, "type": one} for key, one in fields.items()]}
        for name, fields in structs.items()
    ]
    return {"where": {"kind": pattern}, "kind": {"messages": rows[:1], "structs": rows}}


class SchemasTest(unittest.TestCase):
    def setUp(self):
        self.schemas = schemas.Schemas()

    def check(self, fields):
        self.schemas.check(description("shop/*", Order=ORDER, Line=LINE), "shop/1", "Order", fields)

    def test_takes_what_a_node_takes_for_all_names_of_the_pattern(self):
        self.check(None)
        for fields in (
            {"lines": ({"count": 255, "price": 1, "within": "2s"}, [1, 2.5, 1000])},
            {"note": None, "tags": {"a": True}, "own": b"anything"},
        ):
            self.assertTrue(self.schemas.is_known_to_fit("shop/eu/2", "Order", fields))
        self.assertFalse(self.schemas.is_known_to_fit("shop", "Order", None))

    def test_names_the_place_of_a_mistake(self):
        for fields, text in (
            ({"NOTE": ""}, "Order has no field 'NOTE'; did you mean 'note'?"),
            ({"lines": [{}, {"x": 1}]}, "Order.lines[1] has no field 'x'; it has count, price"),
            ({"lines": [{"count": 256}]}, "Order.lines[0].count must be uint8, not 256"),
            ({"lines": [{"price": True}]}, "Order.lines[0].price must be float, not True"),
            ({"lines": "ab"}, "Order.lines must be list<Line>, not 'ab'"),
            ({"tags": {"a": 1}}, "Order.tags['a'] must be bool, not 1"),
            ({"note": 1}, "Order.note must be string, not 1"),
            ('{"note": ""}', "Order must be Order, not"),
        ):
            with self.assertRaisesRegex(Mistyped, re.escape(text)):
                self.check(fields)

    def test_learns_the_field_of_a_newer_program(self):
        self.check(None)
        order = ("shop/1", "Order", {"gift": True})
        self.assertFalse(self.schemas.is_known_to_fit(*order))
        self.schemas.check(description("shop/*", Order={"gift": "bool"}), *order)
        self.assertTrue(self.schemas.is_known_to_fit(*order))


class PackageTest(unittest.TestCase):
    def test_has_the_version_of_the_nodes(self):
        folder = Path(__file__).resolve().parent.parent
        version = tomllib.loads((folder / "pyproject.toml").read_text())["project"]["version"]
        self.assertIn(f'"{version}"', (folder / "../../base/version.hpp").read_text())

    def test_passes_texts_that_are_no_utf8(self):
        name = protocol.read(b"\xa2a\xff")

        def refuse(_):
            raise client.Refused("not_found", name)

        result = client.run({1: refuse}, {"type": 1, "body": b"\x80"})
        self.assertEqual(protocol.read(protocol.body(result))["reason"], "a\\udcff")
