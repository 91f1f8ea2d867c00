"""Named tuples and dates, whose form depends on the type that is wanted."""

import re
from collections.abc import Collection, Set
from datetime import date, datetime
from functools import partial
from typing import Any

from troupe.conversions import Structs, with_parts
from troupe.wire_forms import unwrapped, wire_form

DAY = re.compile(r"\d{4}-\d\d-\d\d")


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
    """Copies what it changes, and passes a value of an unexpected shape."""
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
