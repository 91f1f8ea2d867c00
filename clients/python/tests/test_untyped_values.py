"""The warnings of a worker, without a node."""

import enum
import unittest
import warnings
from collections import OrderedDict, namedtuple

import msgpack
from test_wire_forms import Array, Point
from troupe import Refused, ValueWarning, protocol
from troupe.work_plan import Handler, Run

Place = namedtuple("Place", "lon lat")


def result_of(handler):
    run = Run({"number": 1, "body": b"\x80"}, Handler("Open", handler))
    return run.result(run.call)


def refuse(_):
    raise Refused("out_of_stock", "none left")


class ValueWarningsTest(unittest.TestCase):
    def test_a_warning_changes_no_result_even_as_an_error(self):
        for handler, text, field, wanted in (
            (lambda _: Point({Place(1, 2)}), "Place", "reply", protocol.body(Point([[1, 2]]))),
            (refuse, "'out_of_stock'.* not_found", "code", protocol.code("refused")),
        ):
            with self.assertWarnsRegex(ValueWarning, text):
                self.assertEqual(result_of(handler)[field], wanted)
            with warnings.catch_warnings(action="error"), self.assertLogs("troupe"):
                self.assertEqual(result_of(handler)[field], wanted)

    def test_the_search_for_named_tuples_changes_no_byte(self):
        moved = OrderedDict(a=1, b=2)
        moved.move_to_end("a")
        plain = [1, 2.0, "a", b"b", bytearray(b"c"), [1], (1,), {7: 1}]
        values = [type("Own", (type(one),), {})(one) for one in plain]
        values += [enum.Enum("Mixed", {"A": one}, type=type(one)).A for one in plain[:3]]
        values += [*plain, moved, True, None, msgpack.ExtType(1, b"a"), memoryview(b"d")]
        for value in (*values, *map(Array, values[:-2]), msgpack.Timestamp(1)):
            self.assertEqual(protocol.body([value]), protocol.PACKERS.pack([value]), value)
