"""What callers pass to a client: its checks, and the full form of addresses."""

import math
import numbers
import os
import re
import reprlib
import time
from collections.abc import Iterable

DEFAULT_PORT = 7400
# The grammar of base/text/time_text.cpp.
NUMBER = r"(\d+\.?\d*|\.\d+)"
UNITS_S = {"d": 86400, "h": 3600, "m": 60, "s": 1, "ms": 1e-3, "[uµμ]s": 1e-6, "ns": 1e-9}
DURATION = re.compile(
    rf"-?(?=[\d.])(?:{NUMBER}|{''.join(f'(?:{NUMBER}{unit})?' for unit in UNITS_S)})", re.ASCII
)


class DefaultTimeout(int):
    """Tells the default from the same number that a caller has chosen."""


DEFAULT_TIMEOUT = DefaultTimeout(5)


def seconds_in(text: str) -> float | None:
    """Of a duration such as "1m30s". None if it is none."""
    if not (match := DURATION.fullmatch(text)):
        return None
    units = enumerate([1, *UNITS_S.values()], start=1)
    seconds = sum(float(match[group] or 0) * unit for group, unit in units)
    return -seconds if text.startswith("-") else seconds


def timeout_of_environment() -> float:
    text = os.environ.get("TROUPE_TIMEOUT") or f"{DEFAULT_TIMEOUT}s"
    if (seconds := seconds_in(text) or 0) <= 0 or not text[-1].isalpha():
        raise ValueError(f"TROUPE_TIMEOUT is {text!r}; write it as 500ms, 2s or 1m")
    return seconds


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


def checked_text(value: object, rule: str) -> str:
    """`rule` says what it must be, as in "key is a text"."""
    if not isinstance(value, str):
        raise TypeError(f"{rule}, not {reprlib.repr(value)}")
    return value


def check_message(name: object, message: object, fields: object) -> None:
    checked_text(name, "the name of an actor or topic is a text")
    if not isinstance(message, str):
        raise TypeError(
            f"give the message's name, such as 'Increment', before {reprlib.repr(message)}"
        )
    if isinstance(fields, (str, bytes)) and fields:
        raise TypeError("the fields are a dictionary, not a text; json.loads() reads JSON")
