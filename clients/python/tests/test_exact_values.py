"""Reads the far times and nested optionals of C++, without a node."""

import math
import struct
import unittest

import msgpack
from troupe import protocol
from troupe.exact_values import FAR_DURATION, FAR_TIME, INNER_EMPTY


def far(head, count, numerator, denominator=1):
    form, first = ("d", 0xCB) if isinstance(count, float) else ("q", 0xD3)
    return head + struct.pack(f">B{form}BqBq", first, count, 0xD3, numerator, 0xD3, denominator)


class ExactValues(unittest.TestCase):
    def test_become_texts_and_none(self):
        for body, value in [
            (far(FAR_TIME, 2_932_896, 86400), "9999-12-31T00:00:00Z"),
            (far(FAR_TIME, -11_161_411_199_500, 1, 1000), "1616-04-23T00:00:00.5Z"),
            (far(FAR_TIME, 2**63 - 1, 1), "9999-12-31T23:59:59Z"),
            (far(FAR_DURATION, 2**63 - 1, 3600), "9223372036854775807h"),
            (far(FAR_DURATION, math.inf, 1), "9223372036854775807ns"),
            (b"\xb2" + INNER_EMPTY + b"1", None),
        ]:
            self.assertEqual(protocol.read(body), value)
            self.assertEqual(protocol.read(b"\x81\xa1a\x92\x07" + body), {"a": [7, value]})

    def test_leave_numbers_and_bytes_alone(self):
        value = [[2_932_896, 86400, 1], far(FAR_TIME, 1, 1), INNER_EMPTY + b"1"]
        self.assertEqual(protocol.read(msgpack.packb(value)), value)

    def test_are_unreadable_if_cut_off(self):
        with self.assertRaises(ValueError):
            protocol.read(far(FAR_TIME, 1, 1)[:-1])
