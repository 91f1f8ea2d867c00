"""Checks messages against what the cluster says about their receivers."""

from __future__ import annotations

import difflib
import reprlib
from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Any

from troupe.errors import Mistyped

KINDS_MAX = 4096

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
    "duration": "; give a timedelta, a text such as '10m', or an int of nanoseconds",
    "time": "; give an aware datetime, '2026-12-03T12:25:35Z', or an int of nanoseconds since 1970",
}


def hint(word: object, choices: Collection[str]) -> str:
    by_lower_case = {choice.lower(): choice for choice in choices}
    close = difflib.get_close_matches(str(word).lower(), by_lower_case, n=1)
    if close:
        return f"did you mean '{by_lower_case[close[0]]}'?"
    return f"it has {', '.join(choices) or 'none'}"


class Kind:
    """The messages of a kind of actors. One without messages, such as a worker, takes anything."""

    def __init__(self, row: dict[str, Any]) -> None:
        self._messages = dict.fromkeys(message["name"] for message in row.get("messages", ()))
        self._structs = {
            struct["name"]: {field["name"]: field["type"] for field in struct["fields"]}
            for struct in row.get("structs", ())
        }

    def mistake(self, actor: str, message: str, fields: object) -> str:
        """What is wrong with a message; empty if it fits."""
        if message in self._messages:
            mistake = self._misfit(message, fields) if fields else ""
            return mistake and message + mistake
        if self._messages:
            return f"'{actor}' has no message '{message}'; {hint(message, self._messages)}"
        return ""

    def _misfit(self, wanted: str, value: Any) -> str:
        """The path inside `value` and its fault, or empty. Types with their own codec pass."""
        if wanted in RANGES:
            low, end = RANGES[wanted]
            fits = isinstance(value, int) and type(value) is not bool and low <= value < end
        elif wanted in CLASSES:
            fits = isinstance(value, CLASSES[wanted])
            fits = fits and (type(value) is bool) == (wanted == "bool")
        elif wanted in self._structs:
            if isinstance(value, dict):
                return self._misfit_of_fields(self._structs[wanted], value)
            fits = isinstance(value, (list, tuple))  # fields by position
        else:
            outer, _, inner = wanted[:-1].partition("<")
            if outer == "optional":
                return "" if value is None else self._misfit(inner, value)
            if outer not in ("list", "map"):
                return ""
            fits = isinstance(value, dict if outer == "map" else (list, tuple))
            if fits:
                for key, item in value.items() if outer == "map" else enumerate(value):
                    if misfit := self._misfit(inner, item):
                        return f"[{reprlib.repr(key)}]{misfit}"
        if fits:
            return ""
        return f" must be {wanted}, not {reprlib.repr(value)}{FORMS.get(wanted, '')}"

    def _misfit_of_fields(self, types: dict[str, str], fields: dict[str, Any]) -> str:
        for name, value in fields.items():
            if name not in types:
                return f" has no field {reprlib.repr(name)}; {hint(name, types)}"
            if misfit := self._misfit(types[name], value):
                return f".{name}{misfit}"
        return ""


class Schemas:
    """The kinds that a client has met, by name or pattern. Holds at most KINDS_MAX.

    Only a fresh description refuses a message, because a remembered one may be of an older program.
    """

    def __init__(self) -> None:
        self._kinds: dict[str, Kind] = {}

    def is_known_to_fit(self, actor: str, message: str, fields: object) -> bool:
        kind, parent = self._kinds.get(actor), actor
        while kind is None and (parent := parent.rpartition("/")[0]):
            kind = self._kinds.get(parent + "/*")
        return kind is not None and not kind.mistake(actor, message, fields)

    def check(self, description: dict[str, Any], actor: str, message: str, fields: object) -> None:
        """Remembers the reply to `Describe`. Raises Mistyped if the message does not fit it."""
        if len(self._kinds) >= KINDS_MAX:
            self._kinds.clear()
        pattern, row = description["where"]["kind"], description["kind"]
        is_pattern = pattern.endswith("/*") and actor.startswith(pattern[:-1])
        kind = Kind(row)
        if not is_pattern:
            self._kinds[actor] = kind
        elif row["messages"]:  # else the node that knows them did not answer
            self._kinds[pattern] = kind
        if mistake := kind.mistake(actor, message, fields):
            raise Mistyped(mistake)
