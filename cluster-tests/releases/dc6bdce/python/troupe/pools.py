"""Pausing and limiting a pool. node/work_protocol.hpp has the message."""

from __future__ import annotations

import math
import reprlib
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from troupe import protocol
from troupe.job_status import time_or_none
from troupe.old_nodes import asked_of_new_node
from troupe.steps import Ask, Steps


@dataclass(frozen=True)
class PoolRule:
    """What operators have ordered for a pool. With a limit of None, the program's value counts."""

    pool: str
    paused_since: datetime | None
    running_jobs_max: int | None
    jobs_per_second: float | None
    is_known: bool  # if not, the name may be mistyped. The rule is stored either way
    unanswered: tuple[str, ...]  # these nodes obey once they have read the store

    @property
    def is_paused(self) -> bool:
        return self.paused_since is not None


def steer(pool: str, **order: Any) -> Steps[PoolRule]:
    if not isinstance(pool, str):
        raise TypeError(f"the name of a pool is a text, not {reprlib.repr(pool)}")
    done = yield from asked_of_new_node(Ask(protocol.CONTROL, "SteerPool", {"pool": pool, **order}))
    rule = done["after"]
    rate = rule["jobs_per_second"]
    return PoolRule(
        pool,
        time_or_none(rule["paused_since"]),
        rule["running_jobs_max"],
        None if rate is None else float(rate),
        done["is_known"],
        tuple(done["unanswered"]),
    )


def limit(pool: str, running: int | None, rate: float | None, reset: bool) -> Steps[PoolRule]:
    if running is None and rate is None and not reset:
        raise TypeError("give running_jobs_max, jobs_per_second or reset=True")
    if running is not None and not (type(running) is int and 0 <= running < 2**32):
        raise ValueError(f"running_jobs_max is a whole number, or 0 for no limit, not {running!r}")
    is_number = isinstance(rate, (int, float)) and not isinstance(rate, bool)
    if rate is not None and not (is_number and 0 <= rate < math.inf):
        raise ValueError(f"jobs_per_second is a number above 0, or 0 for no limit, not {rate!r}")
    return steer(pool, running_jobs_max=running, jobs_per_second=rate, resets_limits=bool(reset))
