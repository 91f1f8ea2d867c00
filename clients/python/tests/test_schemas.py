"""Checks messages against descriptions, without a node."""

import copy
import os
import pickle
import re
import tomllib
import unittest
from pathlib import Path
from unittest.mock import patch

import troupe
from troupe import Mistyped, Refused, conversions, lookups, protocol, schemas
from troupe.work_plan import Handler, Run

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
            {"lines": ({"count": 255, "price": 1, "within": "2s"}, [1, 2.5, "1us"])},
            {"note": None, "tags": {"a": True}, "own": b"anything"},
        ):
            self.assertTrue(self.schemas.known_fit("shop/eu/2", "Order", fields))
        self.assertFalse(self.schemas.known_fit("shop", "Order", None))

    def test_names_the_place_of_a_mistake(self):
        for fields, text in (
            ({"NOTE": ""}, "Order has no field 'NOTE'; did you mean 'note'?"),
            ({"lines": [{}, {"cuont": 1}]}, "Order.lines[1] has no field 'cuont'; did you mean"),
            ({"source": "import"}, "Order has no field 'source'; it has lines, note"),
            ({"note": "", "notes": ""}, "Order has no field 'notes'"),
            ({"lines": [{"x": 1}]}, "Order.lines[0] has no field 'x'; it has count, price"),
            ({"lines": [{"count": 256}]}, "Order.lines[0].count must be uint8, not 256"),
            ({"lines": [{"price": True}]}, "Order.lines[0].price must be float, not True"),
            ({"lines": "ab"}, "Order.lines must be list<Line>, not 'ab'"),
            ({"tags": {"a": 1}}, "Order.tags['a'] must be bool, not 1"),
            ({"lines": [[1, 2.5, 30]]}, "Order.lines[0].within needs a unit"),
            ([[{"cuont": 1}]], "Order.lines[0] has no field 'cuont'"),
            (0, "Order must be Order, not 0"),
            ({"note": 1}, "Order.note must be string, not 1"),
            ('{"note": ""}', "Order must be Order, not"),
        ):
            with self.assertRaisesRegex(Mistyped, re.escape(text)):
                self.check(fields)

    def test_learns_the_field_of_a_newer_program(self):
        self.check(None)
        order = ("shop/1", "Order", {"gift": True})
        self.assertFalse(self.schemas.known_fit(*order))
        self.schemas.check(description("shop/*", Order={"gift": "bool"}), *order)
        self.assertTrue(self.schemas.known_fit(*order))


class ConversionsTest(unittest.TestCase):
    STRUCTS = {"Tree": {"size": "int", "mass": "optional<float32>", "twigs": "map<list<Tree>>"}}

    def test_makes_floats_only_where_the_type_has_them(self) -> None:
        convert = conversions.with_floats(self.STRUCTS, "Tree")
        tree = {"size": 1, "mass": None, "twigs": {"a": [{"mass": 2}, [3, 4, {}, 5]]}, "new": 6}
        wanted = tree | {"twigs": {"a": [{"mass": 2.0}, [3, 4.0, {}, 5]]}}
        self.assertEqual(repr(convert(tree)), repr(wanted))
        self.assertIs(conversions.with_floats(self.STRUCTS, "list<int>"), conversions.unchanged)

    def test_makes_texts_of_keys_only_where_the_type_has_a_map(self) -> None:
        convert = conversions.with_text_keys(self.STRUCTS, "Tree")
        self.assertEqual(
            convert({"twigs": {1: [{"twigs": {-2: []}}]}, "new": {3: 4}}),
            {"twigs": {"1": [{"twigs": {"-2": []}}]}, "new": {3: 4}},
        )

    def test_writes_equal_sets_alike(self) -> None:
        self.assertNotEqual(list({0, 8}), list(set([8, 0])))
        for value in ({0, 8}, frozenset([8, 0])):
            self.assertEqual(protocol.body(value), protocol.body([0, 8]))
        self.assertEqual(protocol.read(protocol.body({"a", None, (1,)})), [[1], "a", None])


class PackageTest(unittest.TestCase):
    def test_each_error_can_be_pickled_and_copied(self) -> None:
        errors = [Refused(code="not_found", reason="no"), troupe.RetryAfter(delay=2, reason="busy")]
        errors += [protocol.failure({"kind": kind, "outcome": 1}) for kind in (1, 2, 3)]
        errors += [troupe.TroupeError("a"), troupe.NotConnected("b"), Mistyped("c")]
        errors += [troupe.TimedOut("d"), troupe.JobFailed(troupe.BatchResult(0, 0))]
        exported = [getattr(troupe, name) for name in troupe.__all__]
        self.assertEqual(
            {type(error) for error in errors},
            {kind for kind in exported if issubclass(kind, BaseException)},
        )
        for error in errors:
            error.add_note("in a task")
            for twin in (pickle.loads(pickle.dumps(error)), copy.copy(error), copy.deepcopy(error)):
                self.assertEqual((repr(twin), vars(twin)), (repr(error), vars(error)))

    def test_tries_a_host_name_in_both_families(self) -> None:
        rows = [(0, 0, 0, "", (host, 0)) for host in ("::1", "127.0.0.1", "::1")]
        with patch("socket.getaddrinfo", return_value=rows):
            lookup = lookups.look_up("tcp://m1:7400")
            while lookup.endpoints is None:
                os.sched_yield()
        self.assertEqual(lookup.endpoints, ["tcp://127.0.0.1:7400", "tcp://[::1]:7400"])

    def test_has_the_version_of_the_nodes(self):
        folder = Path(__file__).resolve().parent.parent
        version = tomllib.loads((folder / "pyproject.toml").read_text())["project"]["version"]
        self.assertIn(f'"{version}"', (folder / "../../base/version.hpp").read_text())

    def test_describes_a_failure_without_sysconfig_which_is_not_thread_safe(self):
        run = Run({"number": 1, "body": b"\x80"}, Handler("Open", lambda _: 1 / 0))
        with patch("sysconfig.get_path", side_effect=RuntimeError):
            result = run.result(run.call)
        self.assertIn("ZeroDivisionError", protocol.read(protocol.body(result))["reason"])

    def test_passes_texts_that_are_no_utf8(self):
        name = protocol.read(b"\xa2a\xff")

        def refuse(_):
            raise Refused("not_found", name)

        run = Run({"number": 1, "body": b"\x80"}, Handler("Open", refuse))
        result = run.result(run.call)
        self.assertEqual(protocol.read(protocol.body(result))["reason"], "a\\udcff")
