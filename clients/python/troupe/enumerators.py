"""Turns the names of enumerators into the numbers that travel."""

import reprlib
from collections.abc import Set
from enum import Enum
from typing import Any

from troupe.conversions import Structs, by_name, contains, parts_of
from troupe.errors import Mistyped
from troupe.wire_forms import unwrapped, wire_form

Row = dict[str, Any]  # of the reply to `Describe`


def number_of(enum: Row, given: Any, place: str) -> Any:
    """Passes a value that is no name."""
    numbers = {one["name"]: one["number"] for one in enum["enumerators"]}
    value = unwrapped(given)
    if isinstance(value, str) and not value.lstrip("-").isdigit():
        if value not in numbers:
            names = ", ".join(numbers)
            raise Mistyped(f"{place} must be one of {names}, not {reprlib.repr(value)}")
        return numbers[value]
    if isinstance(given, Enum) and isinstance(value, int):
        # A copy of the enum in Python may be out of date.
        meant = [
            number for name, number in numbers.items() if name.lower() == str(given.name).lower()
        ]
        if meant and value not in meant:
            raise Mistyped(f"{place} is {given!r}, but that name has the number {meant[0]} in C++")
    return given


class Enumerators:
    """The enums in the structs of one kind."""

    def __init__(self, rows: list[Row], structs: Structs) -> None:
        self._structs = structs
        self._fields = {row["name"]: {one["name"]: one for one in row["fields"]} for row in rows}
        holders = {row["name"] for row in rows if any(one.get("enums") for one in row["fields"])}
        self._affected = {name for name in structs if holders and contains(structs, name, holders)}

    def are_in(self, struct: str) -> bool:
        return struct in self._affected

    def numbered(self, struct: str, given: Any, place: str = "") -> Any:
        """Copies what it changes, and passes a value of an unexpected shape. Raises Mistyped."""
        if struct not in self._affected:
            return given
        fields, place = self._fields[struct], place or struct
        value = unwrapped(given)
        value = by_name(value, fields) or value
        if isinstance(value, dict):
            return {key: self._field(fields.get(key), one, place) for key, one in value.items()}
        if isinstance(value, (list, tuple)):  # fields by position
            places = dict(enumerate(fields.values()))
            return [self._field(places.get(i), one, place) for i, one in enumerate(value)]
        return given

    def _field(self, field: Row | None, given: Any, place: str) -> Any:
        if field is None:
            return given
        # The enum of the values has the level 0, and that of the keys of the outermost map 1.
        enums = {enum["map"]: enum for enum in field.get("enums", ())}
        if not enums and not contains({}, field["type"], self._affected):
            return given
        return self._part(field["type"], enums, 1, given, f"{place}.{field['name']}")

    def _part(self, wanted: str, enums: dict[int, Row], level: int, given: Any, place: str) -> Any:
        outer, inner = parts_of(wanted)
        value = unwrapped(given)
        if wanted in self._structs:
            return self.numbered(wanted, given, place)
        if outer == "optional":
            return self._part(inner, enums, level, given, place)
        if outer == "list" and isinstance(value, (list, tuple, Set)):
            items = enumerate(wire_form(value) if isinstance(value, Set) else value)
            return [self._part(inner, enums, level, one, f"{place}[{i}]") for i, one in items]
        if outer == "map" and isinstance(value, dict):
            entries = {}
            for key, one in value.items():
                inside = f"{place}[{reprlib.repr(key)}]"
                number = (
                    number_of(enums[level], key, f"a key of {place}") if level in enums else key
                )
                entries[number] = self._part(inner, enums, level + 1, one, inside)
            return entries
        if inner or 0 not in enums:
            return given
        number = number_of(enums[0], given, place)
        return bool(number) if wanted == "bool" and isinstance(value, str) else number
