"""What callers pass to a client: its checks, and the full form of addresses."""

from __future__ import annotations

import math
import numbers
import reprlib
import time
from collections.abc import Iterable

DEFAULT_PORT = 7400


class DefaultTimeout(int):
    """Tells the default from the same number that a caller has chosen."""


DEFAULT_TIMEOUT = DefaultTimeout(5)


def addresses_of(servers: Iterable[str | Iterable[str]]) -> list[str]:
    """Takes HOST, HOST:PORT and tcp://HOST:PORT, also with commas between them or in lists."""
    addresses = []
    for given in servers:
        for text in given if isinstance(given, (list, tuple, set)) else [given]:
            if not isinstance(text, str):
                raise TypeError(f"a server is a text such as '127.0.0.1:7400', not {text!r}")
            addresses += [full_address(part.strip()) for part in text.split(",")]
    return addresses


def full_address(text: str) -> str:
    host = text.removeprefix("tcp://")
    if "://" in host:
        return text
    has_port = ":" in host and not host.endswith("]")
    return f"tcp://{host}" if has_port else f"tcp://{host}:{DEFAULT_PORT}"


def deadline_after(timeout: float) -> float:
    if not isinstance(timeout, (int, float, numbers.Real)) or not math.isfinite(timeout):
        raise TypeError(f"timeout is a number of seconds, not {timeout!r}: each call must end")
    return time.monotonic() + timeout


def check_message(name: object, message: object, fields: object) -> None:
    if not isinstance(name, str):
        raise TypeError(f"the name of an actor or topic is a text, not {reprlib.repr(name)}")
    if not isinstance(message, str):
        raise TypeError(
            f"give the message's name, such as 'Increment', before {reprlib.repr(message)}"
        )
    if isinstance(fields, (str, bytes)) and fields:
        raise TypeError("the fields are a dictionary, not a text; json.loads() reads JSON")
