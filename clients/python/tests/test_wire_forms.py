"""The values that MessagePack lacks, without a node and without NumPy."""

import dataclasses
import enum
import unittest
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from types import MappingProxyType
from uuid import UUID

from test_schemas import description
from troupe import Missed, Mistyped, Published, protocol, schemas, states, topics
from troupe.work_plan import Handler, Run

UNREADABLE = b"\xd4\xff\x00"  # a timestamp of one byte


@dataclasses.dataclass(frozen=True)
class Dtype:
    kind: str = "i"
    text: str = "int64"
    names: tuple = None

    def __str__(self):
        return self.text


class Array:
    """Stands in for an array or a scalar of NumPy. `parts` are its rows, or its fields by name."""

    def __init__(self, plain, *dtype, parts=(), text="", size=1):
        self.plain, self.parts, self.text = plain, parts, text
        self.dtype, self.size, self.ndim = Dtype(*dtype), size, int(isinstance(plain, list))

    def tolist(self):
        return self.plain

    def __getitem__(self, at):
        return self.parts[at]

    def __str__(self):
        return self.text


class LongDouble(Array):
    def tolist(self):
        return self

    def __float__(self):
        return self.plain


@dataclasses.dataclass(frozen=True)
class Point:
    x: object
    y: object = None


class Color(enum.Enum):
    RED = "red"


def travelled(value):
    return protocol.read(protocol.body(value))


class WireFormsTest(unittest.TestCase):
    def test_converts_values_alone_nested_and_as_keys(self):
        moment = Array(5, "M", text="1970-01-01T00:00:00.000000005")
        for value, wanted in (
            (Array(3), 3),
            (Array(True, "b"), True),
            (LongDouble(1.5, "f"), 1.5),
            (Array(Decimal("1.50"), "O"), "1.50"),
            (moment, moment.text),
            (Array(None, "M", text="NaT"), None),
            (Array(5, "m", "timedelta64[ns]"), "5ns"),
            (Array(timedelta(seconds=2), "m"), "2000000us"),
            (UUID(int=1), "00000000-0000-0000-0000-000000000001"),
            (Path("/a/b"), "/a/b"),
            (Color.RED, "red"),
            (date(2026, 1, 2), "2026-01-02"),
            (time(3, 4), "03:04:00"),
            (datetime(2026, 1, 2), "2026-01-02T00:00:00"),
            (datetime(2026, 1, 2, tzinfo=UTC), "2026-01-02T00:00:00+00:00"),
        ):
            with self.subTest(wanted):
                self.assertEqual(repr(travelled(value)), repr(wanted))
                self.assertEqual(
                    travelled(Point({value: [value]}, {value})),
                    {"x": {wanted: [wanted]}, "y": [wanted]},
                )

    def test_converts_arrays_and_records(self):
        record = Array((1,), "V", "", ("id",), parts={"id": Array(1)})
        for value, wanted in (
            (Array([[1, 2], [3, 4]]), [[1, 2], [3, 4]]),
            (Array([1 + 2j], "c"), [[1.0, 2.0]]),
            (Array([(1,)], "V", "", ("id",), parts=[record]), [{"id": 1}]),
            (Array([5], "m", parts=[Array(5, "m", "timedelta64[ns]")]), ["5ns"]),
            (MappingProxyType({"a": 1}), {"a": 1}),
        ):
            self.assertEqual(travelled(value), wanted)

    def test_reads_each_key_that_it_writes(self):
        self.assertEqual(
            travelled({(1, (2,)): [3], frozenset([4]): {5: 6}, Point(7, (8,)): 9}),
            {(1, (2,)): [3], (4,): {5: 6}, (("x", 7), ("y", (8,))): 9},
        )

    def test_says_why_a_reply_cannot_travel(self):
        for value, text in (
            (Point, "cannot hold a value of the class type"),
            (Array(1, "m", "timedelta64[M]"), "astype"),
            (Array([], size=10**9), "pass its path"),
            (Array(2**64), "64 bits|out of range"),
        ):
            with self.assertRaisesRegex(protocol.ReplyCannotTravel, text):
                protocol.body(value)

    def test_checks_and_converts_the_fields_for_an_actor(self):
        kind = description("a", Move={"x": "map<list<uint8>>", "y": "optional<time>"})

        def sent(fields):
            return travelled(schemas.Schemas().check(kind, "a", "Move", fields).fields(fields))

        self.assertEqual(sent(Point({Array(1): Array([2])}, Array(0))), {"x": {"1": [2]}, "y": 0})
        for fields, error, text in (
            (Point({"a": Array([256])}), Mistyped, "must be uint8"),
            (Point({}, datetime(2026, 1, 2)), TypeError, "time zone"),
            (Point({}, Array(5, "M", text="1970")), Mistyped, "aware datetime"),
        ):
            with self.assertRaisesRegex(error, text):
                sent(fields)

    def test_readers_outlive_what_they_cannot_read(self):
        heard = [{"message": "Said", "body": body} for body in (UNREADABLE, b"\x80")]
        with self.assertLogs("troupe"):
            items = list(topics.items_of({"missed": 0, "messages": heard}))
        self.assertEqual(items, [Missed(1), Published("Said", {})])
        state = states.state_of({"name": "a", "damage": "", "fields": UNREADABLE})
        self.assertIn("cannot read", state.damage)
        run = Run({"number": 1, "body": UNREADABLE}, Handler("Open", print))
        self.assertEqual(run.result(run.call)["code"], protocol.code("malformed"))
