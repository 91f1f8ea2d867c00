"""Warns of values that may not arrive as they were meant."""

from __future__ import annotations

import inspect
import logging
import warnings
from collections.abc import Callable
from typing import Any

import msgpack

from troupe.errors import ValueWarning
from troupe.wire_forms import NATIVE, wire_form

# A subclass, such as an Enum, may have another str() than the value that MessagePack writes.
EXACT_COPIES: dict[type, Callable[[Any], Any]] = {
    float: float.__float__,
    int: int.__int__,
    str: str.__str__,
    dict: lambda value: dict(value.items()),
    list: list,
    tuple: list,
    bytes: memoryview,
    bytearray: memoryview,
}


def warn(text: str, category: type[Warning] = ValueWarning) -> None:
    """Names the line that has called the package. Raises if a filter makes it an error."""
    frame, level = inspect.currentframe(), 1
    while frame and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    warnings.warn(text, category, stacklevel=level)


def warn_without_raising(text: str) -> None:
    """For work that is done, and must not fail for a warning."""
    try:
        warn(text)
    except ValueWarning:
        logging.getLogger("troupe").warning("%s", text)


def pack_for_any_reader(
    value: object,
    tell: Callable[[str], None] = warn,
    form_of: Callable[[object], Any] = wire_form,
) -> bytes:
    """The usual bytes of a value whose reader has no known type. Tells of its named tuples."""
    named: dict[str, tuple[str, ...]] = {}

    def exact_form(given: Any) -> Any:
        if type(given) is tuple:
            return list(given)
        is_subclass = isinstance(given, NATIVE) and type(given) is not int  # that one is too large
        form = given if is_subclass else form_of(given)
        if isinstance(form, tuple) and hasattr(form, "_fields"):
            named[type(form).__name__] = form._fields
        for base in type(form).__mro__:
            if copy := EXACT_COPIES.get(base):
                return form if type(form) is bool else copy(form)
        return form

    # With strict_types, the packer finds the tuples. A walk in Python would take far longer.
    packed: bytes = msgpack.Packer(default=exact_form, strict_types=True).pack(value)
    for name, fields in named.items():
        tell(
            f"the named tuple {name}({', '.join(map(str, fields))}) travels as a list, and fills a "
            "struct by position; give its _asdict() to keep the names, or tuple() of it for a list"
        )
    return packed
