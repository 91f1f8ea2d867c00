"""Converts the values that the wire writes differently from Python, by the types of a message."""

from collections.abc import Callable, Collection
from typing import Any

from troupe.wire_forms import unwrapped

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
