"""Converts the values that the wire writes differently from Python, by the types of a message."""

import re
from collections.abc import Callable, Collection, Set
from datetime import date, datetime
from functools import partial
from typing import Any

from troupe.wire_forms import unwrapped, wire_form

DAY = re.compile(r"\d{4}-\d\d-\d\d")
Convert = Callable[[Any], Any]
Structs = dict[str, dict[str, str]]  # the type of each field, by struct


def unchanged(value: Any) -> Any:
    return value


def with_text_keys(structs: Structs, wanted: str) -> Convert:
    """For what is sent: the wire has the integer keys of a std::map as texts."""
    return converter(structs, wanted, ("map",), integer_keys_to_texts)


def with_floats(structs: Structs, wanted: str) -> Convert:
    """For what arrives: the wire has a whole double as an integer."""
    return converter(structs, wanted, ("float", "float32"), integer_to_float)


def integer_keys_to_texts(value: Any) -> Any:
    if not isinstance(value, dict):
        return value
    pairs = ((unwrapped(key), item) for key, item in value.items())
    return {str(int(key)) if isinstance(key, int) else key: item for key, item in pairs}


def integer_to_float(value: Any) -> Any:
    return float(value) if type(value) is int else value


def parts_of(wanted: str) -> tuple[str, str]:
    """("list", "int") for "list<int>", and ("int", "") for "int"."""
    outer, _, inner = wanted.partition("<")
    return outer, inner[:-1]


def contains(structs: Structs, wanted: str, targets: Collection[str]) -> bool:
    seen, open_types = set(), [wanted]
    while open_types:
        one = open_types.pop()
        outer, inner = parts_of(one)
        if outer in targets:
            return True
        if one not in seen:  # a struct may contain itself
            seen.add(one)
            open_types += [inner] if inner else structs.get(one, {}).values()
    return False


def with_parts(structs: Structs, wanted: str, value: Any, convert: Callable[..., Any]) -> Any:
    """A copy with `convert(type, part)` for each part. A value of another shape passes."""
    outer, inner = parts_of(wanted)
    if outer == "optional":
        return convert(inner, value)
    if outer == "list" and isinstance(value, (list, tuple)):
        return [convert(inner, item) for item in value]
    if outer == "map" and isinstance(value, dict):
        return {key: convert(inner, item) for key, item in value.items()}
    if wanted in structs and isinstance(value, dict):
        return {key: convert(structs[wanted].get(key, ""), item) for key, item in value.items()}
    if wanted in structs and isinstance(value, (list, tuple)):  # fields by position
        return [*map(convert, structs[wanted].values(), value), *value[len(structs[wanted]) :]]
    return value


def converter(structs: Structs, wanted: str, targets: Collection[str], change: Convert) -> Convert:
    """A function that applies `change` to each part of a value whose type is one of `targets`.

    It copies what it changes, and passes a value of an unexpected shape.
    """
    if not contains(structs, wanted, targets):
        return unchanged
    is_affected: dict[str, bool] = {}

    def convert(one: str, value: Any) -> Any:
        if one not in is_affected:
            is_affected[one] = contains(structs, one, targets)
        if not is_affected[one]:
            return value
        value = with_parts(structs, one, unwrapped(value), convert)
        return change(value) if parts_of(one)[0] in targets else value

    return lambda value: convert(wanted, value)


def is_day(value: object) -> bool:
    if isinstance(value, str):
        return DAY.fullmatch(value) is not None
    return isinstance(value, date) and not isinstance(value, datetime)


def by_name(value: Any, fields: Collection[str]) -> dict[str, Any] | None:
    """A named tuple as a dictionary, unless each of its names stands at the place of its field.

    A std::pair or std::tuple has only numbers for names, so any names fit it.
    """
    names: tuple[str, ...] = getattr(value, "_fields", ())
    if not names or "0" in fields or names[: len(fields)] == tuple(fields)[: len(names)]:
        return None
    return {name: value[place] for place, name in enumerate(names)}


def in_wanted_form(structs: Structs, wanted: str, given: Any) -> Any:
    """For named tuples and dates. Copies what it changes, and passes an unexpected shape."""
    value = unwrapped(given)
    if wanted == "time" and is_day(value):
        return f"{value}T00:00:00Z"
    if wanted in structs:
        value = by_name(value, structs[wanted]) or value
    elif wanted.startswith("list<") and isinstance(value, Set):
        value = wire_form(value)
    elif "<" not in wanted:
        return given
    return with_parts(structs, wanted, value, partial(in_wanted_form, structs))
