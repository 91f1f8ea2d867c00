"""Checks the value of one option, and gives it its form on the wire."""

import reprlib
import time
from collections.abc import Iterable, Set
from datetime import UTC, datetime, timedelta
from typing import Any

from troupe.batches import BatchReader, actor_of
from troupe.jobs import SECONDS_MAX, seconds_of
from troupe.wire_forms import check_zone

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def whole_number(value: object, option: str, least: int, most: int) -> int:
    if not isinstance(value, int) or not least <= value <= most:
        raise ValueError(f"{option} is a whole number from {least} to {most}, not {value!r}")
    return int(value)


def flag(value: object, option: str) -> bool:
    if not isinstance(value, bool):
        raise TypeError(f"{option} is True or False, not {reprlib.repr(value)}")
    return value


def duration(value: float | timedelta, option: str) -> int:
    seconds = seconds_of(value, option)
    if (value.total_seconds() if isinstance(value, timedelta) else value) < 0:
        raise ValueError(f"{option} cannot be negative, as {value!r} is")
    return int(seconds * 1e9)


def strict_duration(value: float | timedelta, option: str) -> int:
    if isinstance(value, bool):
        raise TypeError(f"{option} is a number of seconds or a timedelta, not {value!r}")
    return duration(value, option)


def span(value: float | timedelta, option: str) -> int:
    """Like `duration`, but a time that is too long is an error: a job must never begin early."""
    nanoseconds = strict_duration(value, option)
    if (value.total_seconds() if isinstance(value, timedelta) else value) > SECONDS_MAX:
        raise ValueError(f"{option} is at most 10 years, in seconds or a timedelta, not {value!r}")
    return nanoseconds


def patience_of(value: float | timedelta | None) -> float | None:
    seconds = None if value is None else strict_duration(value, "patience") / 1e9
    if seconds == 0:
        raise ValueError("patience is above 0 seconds, or math.inf for no limit")
    return seconds


def start_time(value: object) -> int:
    """Nanoseconds since 1970."""
    if not isinstance(value, datetime):
        raise TypeError(f"start_at is a datetime with a time zone, not {reprlib.repr(value)}")
    check_zone(value)
    if not 0 < value.timestamp() <= time.time() + SECONDS_MAX:
        raise ValueError(f"start_at lies between 1970 and 10 years from now, but {value} does not")
    return (value - EPOCH) // timedelta(microseconds=1) * 1000


def ids_of(after: object) -> list[str]:
    if after is None:
        return []
    # A batch is iterable too, but over its results.
    is_one = isinstance(after, (str, bytes, BatchReader)) or not isinstance(after, Iterable)
    given: Any = [after] if is_one else after
    ids = [one.id if isinstance(one, BatchReader) else one for one in given]
    for one in ids:
        actor_of(one)
    # Each process iterates a set in its own order, but a repeated submit must have the same plan.
    return sorted(ids) if isinstance(after, Set) else ids


def limits_of(start_within: float | timedelta | None, running_max: int) -> dict[str, Any]:
    """The fields that `BatchPlan` and `ScheduleOptions` share."""
    within = 0 if start_within is None else span(start_within, "start_within")
    # On the wire 0 means no limit, which is the opposite of a time that has run out.
    if start_within is not None and within == 0:
        raise ValueError(f"start_within is above 0, or None for no limit, not {start_within!r}")
    if isinstance(running_max, bool):
        raise TypeError(f"running_max is a whole number, not {running_max!r}")
    return {
        "start_within": within,
        "running_max": whole_number(running_max, "running_max", 0, 2**32 - 1),
    }
