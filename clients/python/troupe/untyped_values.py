"""Packs a value for a reader whose type is not known."""

from collections.abc import Callable
from functools import partial
from typing import Any

import msgpack

from troupe.errors import Mistyped
from troupe.wire_forms import NATIVE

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


def exact_form(form_of: Callable[[object], Any], given: Any) -> Any:
    if type(given) is tuple:
        return list(given)
    is_subclass = isinstance(given, NATIVE) and type(given) is not int  # that one is too large
    form = given if is_subclass else form_of(given)
    if isinstance(form, tuple) and hasattr(form, "_fields"):
        raise Mistyped(
            f"the named tuple {type(form).__name__}({', '.join(map(str, form._fields))}) would "
            "lose its names; give its _asdict() for a struct, or tuple() of it for a list"
        )
    for base in type(form).__mro__:
        if copy := EXACT_COPIES.get(base):
            return form if type(form) is bool else copy(form)
    return form


def packer_for_any_reader(form_of: Callable[[object], Any]) -> Any:
    """It gives the usual bytes. A named tuple may mean a struct or a list, so it is Mistyped."""
    # With strict_types, the packer finds the tuples. A walk in Python would take far longer.
    return msgpack.Packer(default=partial(exact_form, form_of), strict_types=True).pack
