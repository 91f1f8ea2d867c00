"""The replies and refusals of a worker, without a node."""

import enum
import unittest
from collections import OrderedDict, namedtuple

import msgpack
from test_wire_forms import Array, Point
from troupe import Refused, protocol
from troupe.work_plan import STORED_JOB, Handler, Run

Place = namedtuple("Place", "lon lat")


def result_of(handler):
    run = Run({"number": STORED_JOB, "body": b"\x80"}, Handler("Open", handler))
    return run.result(run.call)


def refuse(_):
    raise Refused("out_of_stock", "none left")


class UntypedValuesTest(unittest.TestCase):
    def test_a_named_tuple_in_a_reply_fails_the_job_and_says_what_to_give(self):
        result = result_of(lambda _: Point({Place(1, 2)}))
        self.assertRegex(result["reason"], r"Place\(lon, lat\).*_asdict")
        self.assertTrue(result["is_too_large"])

    def test_a_refusal_keeps_a_code_of_its_own_in_its_reason(self):
        result = result_of(refuse)
        self.assertEqual(result["reason"], "out_of_stock: none left")
        self.assertEqual(result["code"], protocol.code("refused"))

    def test_the_search_for_named_tuples_changes_no_byte(self):
        moved = OrderedDict(a=1, b=2)
        moved.move_to_end("a")
        plain = [1, 2.0, "a", b"b", bytearray(b"c"), [1], (1,), {7: 1}]
        values = [type("Own", (type(one),), {})(one) for one in plain]
        values += [enum.Enum("Mixed", {"A": one}, type=type(one)).A for one in plain[:3]]
        values += [*plain, moved, True, None, msgpack.ExtType(1, b"a"), memoryview(b"d")]
        for value in (*values, *map(Array, values[:-2]), msgpack.Timestamp(1)):
            self.assertEqual(protocol.body([value]), protocol.PACKERS.pack([value]), value)
