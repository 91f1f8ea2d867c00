"""Values that go to a C++ actor and back, each in one field of the message Echo.

An entry has the field and the value, and then what comes back, if that is another value.
"""

import math
from collections import namedtuple
from datetime import date
from typing import Any

from case import Case

Entries = list[tuple[Any, ...]]
Swapped = namedtuple("Swapped", "lon lat")

ALIKE: Entries = [
    ("int64", 9223372036854775807),
    ("int64", -9223372036854775808),
    ("int64", 9007199254740993),
    ("uint64", 18446744073709551615),
    ("float64", -0.0),
    ("float64", 5e-324),
    ("float64", 1e308),
    ("float32", 0.1, 0.10000000149011612),
    ("text", "\xe9\U0001f600\x00\u2028"),
    ("text", ""),
    ("time", "2026-12-03T12:25:35.123456789Z"),
    ("time", "2026-12-03T07:25:35-05:00", "2026-12-03T12:25:35Z"),
    ("time", "2026-12-03 12:25:35+00:00", "2026-12-03T12:25:35Z"),
    ("time", "2026-12-03t12:25:35z", "2026-12-03T12:25:35Z"),
    ("time", "2026-12-03T12:25:35+0100", "2026-12-03T11:25:35Z"),
    ("day", "2026-12-03", "2026-12-03T00:00:00Z"),
    ("milliseconds", "1m30s", "90s"),
    ("milliseconds", "1.5s", "1500ms"),
    ("milliseconds", "-1ms"),
    ("seconds", "0.1s", "100ms"),
    ("optional", None),
    ("optional", 0),
    ("shape", {"Label": {"text": "x"}}),
    ("choice", {"none": {}}),
    ("mode", 2),
    ("mode", 77),
    ("mode", "fast", 2),
    ("by_enum", {"1": "a"}),
    ("by_enum", {"slow": "a"}, {"1": "a"}),
    ("by_pair", [[[0, 1], "w"]]),
    ("json", {"a": 1.0, "b": 18446744073709551615}),
    ("json", None),
    ("json", "NaN"),
    ("json", [[]]),
    ("array", [1, 2, 3]),
    ("array", [1], [1, 0, 0]),
    ("set", [2, 1], [1, 2]),
    ("octets", [1, 255]),
    ("inherited", 4),
    ("bytes", b"\x00\xff"),
    ("day", date(2026, 12, 3), "2026-12-03T00:00:00Z"),
    ("by_int", {7: 1.5}),
]

WHOLE_FLOATS: Entries = [
    ("float64", 2.0),
    ("float64", 1e19),
    ("float32", 1e-50, 0.0),
    ("shape", {"Circle": {"radius": 2}}, {"Circle": {"radius": 2.0}}),
    ("choice", {"float": 2.0}),
    ("by_int", {"1": 1.0}),
    ("by_int", {"1": 1, "01": 2}, {"1": 2.0}),
    ("pair", [1, "t"], [1.0, "t"]),
    ("pair", {"0": 1, "1": "t"}, [1.0, "t"]),
    ("tuple", [1, 2, True], [1, 2.0, True]),
    ("place", {"lat": 1}, {"lat": 1.0, "lon": 0.0}),
    ("floats", [1, 2], [1.0, 2.0]),
]

REJECTED: Entries = [
    ("int64", 9223372036854775808),
    ("int64", 3.5),
    ("int64", True),
    ("int64", None),
    ("uint64", -1),
    ("int32", 2147483648),
    ("int32", "3"),
    ("float64", "1.5"),
    ("float32", 1e39),
    ("float32", 3.4028235e38),
    ("float32", 16777217),
    ("float64", 9007199254740993),
    ("flag", 1),
    ("flag", "true"),
    ("text", 5),
    ("bytes", "AP8"),
    ("bytes", "-_8="),
    ("time", "2026-12-03T12:25:35"),
    ("time", "2016-12-31T23:59:60Z"),
    ("time", "2026-02-30T00:00:00Z"),
    ("time", "9999-12-31T00:00:00Z"),
    ("day", "2026-12-03T00:00:00+01:00"),
    ("day", "1969-12-31T12:00:00Z"),
    ("milliseconds", "PT1S"),
    ("milliseconds", "1500us"),
    ("milliseconds", "900us"),
    ("set", [2, 1, 2]),
    ("shape", {}),
    ("shape", {"Square": {}}),
    ("shape", {"radius": 2}),
    ("shape", {"Circle": {}, "Label": {}}),
    ("choice", {"none": None}),
    ("choice", 2),
    ("mode", 300),
    ("mode", "quick"),
    ("by_int", {"x": 1}),
    ("by_int", {"99999999999": 1}),
    ("pair", [1]),
    ("pair", [1, "t", 3]),
    ("pair", ["t", 1]),
    ("array", [1, 2, 3, 4]),
    ("octets", [256]),
    ("place", None),
]

BY_ROW: dict[str, Entries] = {
    "": ALIKE,
    "get `2.0` in the reply of a C++ actor": WHOLE_FLOATS,
    "a value does not fit its field": REJECTED,
    '`3.0` or `"12"` for an integer of 64 bits': [("int64", 3.0, 3), ("int64", "12", 12)],
    '`"NaN"` for a float, or base64 for bytes': [("float64", "NaN"), ("bytes", "AP8=")],
    "`NaN` without quotes": [("float64", math.nan)],
    "an integer beyond 64 bits": [("uint64", 2**64)],
    "a text that is not Unicode": [("text", "\udce9")],
    "a number without a unit for a time or a duration": [
        ("time", 1790000000),
        ("milliseconds", 30),
        ("milliseconds", 1500),
        ("milliseconds", "1500"),
    ],
    "a list or a named tuple for a struct": [
        ("place", [1, 2], {"lat": 1.0, "lon": 2.0}),
        ("place", Swapped(lon=13.4, lat=52.5), {"lat": 52.5, "lon": 13.4}),
    ],
    "a list that is too long for its struct": [("place", [1, 2, 3], {"lat": 1.0, "lon": 2.0})],
    "a field that the struct lacks": [
        ("place", {"lat": 1, "lon": 2, "alt": 3}),
        ("place", {"latitude": 1, "longitude": 2}),
        ("surplus", 1),
    ],
}

VALUES = [
    Case(f"{field} = {given[0]!a}", [("echo", field, given[0])], given[-1], row)
    for row, entries in BY_ROW.items()
    for field, *given in entries
]
