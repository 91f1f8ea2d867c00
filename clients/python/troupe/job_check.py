"""Reads a job or a published message as an actor in C++ will.

A node rejects an unreadable ask at once. It would pass these on, and they would fail later.
"""

import math
import re
import reprlib
from datetime import date, datetime, timedelta
from typing import Any

from troupe import protocol
from troupe.arguments import seconds_in
from troupe.conversions import contains, parts_of

RANGES = {"int": (-(2**63), 2**63)}
RANGES.update({f"int{bits}": (-(2 ** (bits - 1)), 2 ** (bits - 1)) for bits in (8, 16, 32)})
RANGES.update({f"uint{bits}": (0, 2**bits) for bits in (8, 16, 32, 64)})
CLASSES: dict[str, tuple[type, ...]] = {
    "bool": (bool,),
    "float": (float, int),
    "float32": (float, int),
    "string": (str,),
    "bytes": (bytes, bytearray, memoryview),
    "duration": (str, int, timedelta),
    "time": (str, int, datetime),
}
FORMS = {
    "duration": "; give a timedelta, or a text such as '10m' or '1500ms'",
    "time": "; give an aware datetime, or '2026-12-03T12:25:35Z'",
}
# A value of exactly such a class needs no closer look.
PLAIN = {name: classes for name, classes in CLASSES.items() if name not in FORMS}

# The grammar of base/text/time_text.cpp.
TIME = re.compile(
    r"(\d{4})-(\d\d)-(\d\d)[Tt ](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:[.,]\d*)?"
    r"(?:[Zz]|[+-](?:[01]\d|2[0-3])(?::?[0-5]\d)?)",
    re.ASCII,
)
# What 64 bits of nanoseconds hold.
FIRST_DAY, LAST_DAY, SECONDS_MAX = "1677-09-20", "2262-04-12", 2**63 / 1e9 + 1
FLOAT32_MAX = (2 - 2**-23) * 2**127


def is_time(text: str, is_far: bool) -> bool:
    if not (match := TIME.fullmatch(text)):
        return False
    year, month, day = map(int, match.groups())
    try:
        date(year or 400, month, day)  # Python lacks the year 0
    except ValueError:
        return False
    return is_far or FIRST_DAY <= text[:10] <= LAST_DAY


def is_duration(text: str, is_far: bool) -> bool:
    seconds = seconds_in(text)
    return seconds is not None and (is_far or abs(seconds) <= SECONDS_MAX)


def scalar_fits(wanted: str, value: Any, is_far: bool) -> bool:
    """Types with their own codec pass."""
    if wanted in FORMS:
        if isinstance(value, str):
            return (is_time if wanted == "time" else is_duration)(value, is_far)
        return isinstance(value, list) or (type(value) is int and value == 0)
    if wanted in RANGES:
        is_whole = type(value) is int or (type(value) is float and value.is_integer())
        return is_whole and RANGES[wanted][0] <= value < RANGES[wanted][1]
    if wanted == "float32" and type(value) is float:
        return not FLOAT32_MAX < abs(value) < math.inf
    return wanted not in PLAIN or type(value) in PLAIN[wanted]


class JobCheck:
    """Finds what `Kind.fit` leaves to the node. `kind` is from the reply to `Describe`."""

    def __init__(self, kind: dict[str, Any], message: str) -> None:
        self._message = message
        rows = kind.get("structs", ())
        self._fields = {row["name"]: {one["name"]: one for one in row["fields"]} for row in rows}
        self._variants = {row["name"] for row in rows if row.get("is_variant")}
        open_types = {*FORMS, "float32", *self._fields}
        own = self._fields.get(message, {}).values()
        self.is_needed = any(contains({}, one["type"], open_types) for one in own)

    def mistake(self, body: bytes) -> str:
        """Empty if the job fits."""
        return self.mistake_in(protocol.read(body))

    def mistake_in(self, unpacked: Any) -> str:
        misfit = self._misfit(self._message, unpacked, False)
        return misfit and self._message + misfit

    def _misfit(self, wanted: str, value: Any, is_far: bool) -> str:
        outer, inner = parts_of(wanted)
        if wanted in self._fields:
            if isinstance(value, (dict, list)):
                return self._misfit_of_shape(wanted, value) or self._misfit_of_fields(wanted, value)
        elif inner and outer == "optional":
            return "" if value is None else self._misfit(inner, value, is_far)
        elif inner and outer in ("list", "map"):
            if isinstance(value, dict if outer == "map" else list):
                return self._misfit_of_items(inner, value, is_far)
        elif scalar_fits(wanted, value, is_far):
            return ""
        reach = "" if is_far or wanted not in FORMS else " that fits 64 bits of nanoseconds"
        return f" must be {wanted}{reach}, not {reprlib.repr(value)}{FORMS.get(wanted, '')}"

    def _misfit_of_items(self, wanted: str, items: Any, is_far: bool) -> str:
        for key, item in items.items() if isinstance(items, dict) else enumerate(items):
            if misfit := self._misfit(wanted, item, is_far):
                return f"[{reprlib.repr(key)}]{misfit}"
        return ""

    def _misfit_of_shape(self, struct: str, value: Any) -> str:
        names = self._fields[struct].keys()
        if struct in self._variants:
            tags = [str(tag).rpartition("::")[2] for tag in value if isinstance(value, dict)]
            # A node also takes a name with more or fewer of its namespaces.
            known = {name.rpartition("::")[2] for name in [*names, *re.split("[|#]", struct)]}
            if len(tags) != 1 or tags[0] not in known:
                return f" must have one of the keys {', '.join(names)}, not {reprlib.repr(value)}"
        elif struct.partition("#")[0] == "std::tuple":
            if value.keys() != names if isinstance(value, dict) else len(value) != len(names):
                return f" must be a list of {len(names)} elements, not {reprlib.repr(value)}"
        return ""

    def _misfit_of_fields(self, struct: str, value: Any) -> str:
        for place, (name, field) in enumerate(self._fields[struct].items()):
            if name in value if isinstance(value, dict) else place < len(value):
                item = value[name if isinstance(value, dict) else place]
                if misfit := self._misfit(field["type"], item, field.get("is_far", True)):
                    return f".{name}{misfit}"
        return ""
