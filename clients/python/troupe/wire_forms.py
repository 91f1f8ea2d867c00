"""The form in which a value travels if MessagePack lacks its type.

Imports neither NumPy nor Pydantic.
"""

import dataclasses
import os
from collections.abc import Mapping, Set
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

import msgpack

# MessagePack writes these by itself, and also their subclasses.
NATIVE = (str, int, float, dict, list, tuple, bytes, bytearray, memoryview, type(None))
ELEMENTS_MAX = 16 * 1024 * 1024  # each takes a byte of a message at least


def wire_form(value: object) -> Any:
    """The `default` of a packer, which converts the parts of the result in turn.

    Raises TypeError, ValueError or OverflowError for what cannot travel.
    """
    plain = unwrapped(value)
    if plain is not value and isinstance(plain, NATIVE):
        return plain
    if isinstance(plain, Set):
        # Each process iterates in its own order, but a repeated batch must have the same bytes.
        return sorted(plain, key=msgpack.Packer(default=wire_form).pack)
    if isinstance(plain, timedelta):
        return f"{plain // timedelta(microseconds=1)}us"
    if isinstance(plain, (date, time)):
        return plain.isoformat()
    if isinstance(plain, int):
        raise OverflowError("an integer has at most 64 bits")
    raise TypeError(
        f"a message cannot hold a value of the class {type(plain).__name__}; convert it to a "
        "number, a text, bytes, a list or a dictionary"
    )


def wire_form_with_zone(value: object) -> Any:
    """For topics: a subscriber in C++ would drop a time without a zone, and tell no publisher."""
    check_zone(value)
    return wire_form(value)


def check_zone(value: object) -> None:
    if isinstance(value, datetime) and value.utcoffset() is None:
        raise TypeError(f"the time {value} needs a time zone; astimezone() adds the local one")


def is_dataclass_object(value: object) -> bool:
    return dataclasses.is_dataclass(value) and not isinstance(value, type)


def iterates_as_model(value: object) -> bool:
    """Whether a loop over it would give the fields of a Pydantic model, and not its own items."""
    module = getattr(getattr(type(value), "__iter__", None), "__module__", None) or ""
    return module.startswith("pydantic.")


def unwrapped(value: Any) -> Any:
    """The plain value that `value` stands for, or else `value` itself. Its parts stay as they are.

    Times, durations and sets stay too, because the check of a message knows them by their types.
    """
    if isinstance(value, NATIVE):
        return value
    if isinstance(value, (Decimal, UUID)):
        return str(value)  # a float would round a Decimal
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, complex):
        return [value.real, value.imag]
    if isinstance(value, Enum):
        return unwrapped(value.value)
    if is_dataclass_object(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        return dict(value)
    if callable(getattr(type(value), "tolist", None)):
        return plain_array(value)
    if isinstance(value, (date, timedelta)):
        return value  # they are common, and need none of the slow tests below
    if callable(getattr(type(value), "model_dump", None)):
        return unwrapped(with_named_tuples(value.model_dump(), value))
    if hasattr(type(value), "__fields__") and callable(getattr(type(value), "dict", None)):
        fields = value.dict()  # Pydantic 1
        return unwrapped(fields.get("__root__", fields))
    if callable(getattr(type(value), "unicode_string", None)):
        return str(value)  # a URL of Pydantic
    return value


def with_named_tuples(dumped: Any, given: Any) -> Any:
    """A model's dump may have plain tuples for named ones, which would fill structs by position."""
    if type(dumped) is dict:
        parts = given if isinstance(given, Mapping) else getattr(given, "__dict__", {})
        return {key: with_named_tuples(item, parts.get(key)) for key, item in dumped.items()}
    if type(dumped) in (list, tuple) and isinstance(given, (list, tuple)):
        if len(dumped) == len(given):
            return getattr(given, "_make", type(dumped))(map(with_named_tuples, dumped, given))
    return dumped


def plain_array(value: Any) -> Any:
    """For NumPy's arrays and scalars, and all else that has their `tolist`."""
    # As a list, an array that is too large anyway could take all memory of the process.
    if isinstance(size := getattr(value, "size", 0), int) and size > ELEMENTS_MAX:
        raise ValueError(
            f"an array of {size} elements fits no message: keep it in a file, and pass its path"
        )
    dtype = getattr(value, "dtype", None)
    kind, names = getattr(dtype, "kind", ""), getattr(dtype, "names", None)
    # tolist() would drop the names of fields, and make bare numbers of some times.
    if (names or kind in ("M", "m")) and getattr(value, "ndim", 0):
        return list(value)
    if names:
        return {name: value[name] for name in names}
    plain = value.tolist()
    if kind == "M" and plain is not None:
        return str(value)
    if kind == "m" and isinstance(plain, int):
        if not str(dtype).endswith("[ns]"):
            raise TypeError(f"{value!r} cannot travel; convert it with astype('timedelta64[ns]')")
        return f"{plain}ns"
    if not hasattr(plain, "tolist") or kind == "O":  # an array without dimensions may hold another
        return unwrapped(plain)
    # Python has no type for a long double, so tolist() returns it as it is.
    return unwrapped(complex(plain)) if kind == "c" else float(plain)
