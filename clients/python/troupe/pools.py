"""Counting and steering a pool. protocol/work_protocol.hpp has the messages."""

import math
import reprlib
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from troupe import protocol
from troupe.arguments import checked_text
from troupe.conversions import integer_to_float
from troupe.errors import MayHaveRun, NotRun, Refused
from troupe.job_status import record_of
from troupe.steps import Ask, Steps, repeated
from troupe.wire_forms import check_zone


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


@dataclass(frozen=True)
class PoolCounts:
    """The jobs of a pool. Each counts in one of the fields from `waiting` to `failed`."""

    pool: str
    waiting: int
    running: int
    failing: int  # they wait for their next attempt
    paused: int  # their batch is. Those of a paused pool count as waiting
    scheduled: int
    blocked: int
    failed: int  # for good, and neither retried nor accepted
    behind_failure: int  # of the blocked ones, those that need an operator
    oldest_ms: int
    oldest_waiting_ms: int
    workers: int
    busy_workers: int
    typical_ms: float | None
    is_paused: bool
    quarantined: tuple[str, ...]
    age_ms: int  # the counts may lack the changes of this time
    partial: tuple[str, ...]  # why they may be too low


def count(pool: str) -> Steps[PoolCounts]:
    checked_text(pool, "the name of a pool is a text")
    load = yield from repeated(Ask(protocol.CONTROL, "WorkLoad", {"receiver": pool}))
    gaps = tuple(gap["text"] for gap in load["partial"])
    for row in load["receivers"]:
        if row["receiver"] == pool and row["is_pool"]:
            fields = row | {"pool": pool, "age_ms": load["age_ms"], "partial": gaps}
            fields["typical_ms"] = None if row["typical_ms"] < 0 else float(row["typical_ms"])
            fields["is_paused"] = bool(row["rule"] and row["rule"]["paused_since"])
            fields["quarantined"] = tuple(row["quarantined"])
            return record_of(PoolCounts, fields)
    if gaps:
        raise Refused("unavailable", f"no pool '{pool}' is known, but {gaps[0]}")
    raise Refused("not_found", f"no pool '{pool}' is known; those of a pattern count as one")


def retry_failed(
    pool: str, failure: str, since: datetime | None, until: datetime | None
) -> Steps[int]:
    checked_text(failure, "failure is a part of the failure's text")
    for time in (since, until):
        if time is not None and not isinstance(time, datetime):
            raise TypeError(f"since and until are datetimes, not {reprlib.repr(time)}")
        check_zone(time)
    return steer_failed(pool, accepts=False, failure=failure, since=since, until=until)


def steer_failed(pool: str, accepts: bool, **selection: Any) -> Steps[int]:
    """Returns the number of changed jobs."""
    checked_text(pool, "the name of a pool is a text")
    order = {"receiver": pool, "accepts": accepts, **selection}
    done: dict[str, Any] = {"next": "", "changed": 0}
    while True:
        ask = Ask(protocol.CONTROL, "SteerFailedJobs", order | {"after": done["next"]})
        # Only the first step fixes the time, after which a failed job gets no second retry.
        may_run_twice = accepts or bool(done["next"])
        try:
            done = yield from repeated(ask, may_run_twice=may_run_twice, is_served=True)
        except NotRun as error:
            if done["changed"]:
                raise partly_done(done["changed"], str(error)) from error
            raise
        if not done["next"]:
            if done["unknown"]:
                raise partly_done(done["changed"], "; ".join(done["unknown"]))
            return int(done["changed"])


def partly_done(changed: int, why: str) -> MayHaveRun:
    return MayHaveRun(f"{changed} jobs are changed; repeat the call for the rest: {why}")


def steer(pool: str, **order: Any) -> Steps[PoolRule]:
    checked_text(pool, "the name of a pool is a text")
    ask = Ask(protocol.CONTROL, "SteerPool", {"pool": pool, **order})
    done = yield from repeated(ask, is_served=True)
    fields = done["after"] | {"is_known": done["is_known"], "unanswered": tuple(done["unanswered"])}
    rate = integer_to_float(fields["jobs_per_second"])
    return record_of(PoolRule, fields, "paused_since", pool=pool, jobs_per_second=rate)


def limit(pool: str, running: int | None, rate: float | None, reset: bool) -> Steps[PoolRule]:
    if running is None and rate is None and not reset:
        raise TypeError("give running_jobs_max, jobs_per_second or reset=True")
    if running is not None and not (type(running) is int and 0 <= running < 2**32):
        raise ValueError(f"running_jobs_max is a whole number, or 0 for no limit, not {running!r}")
    is_number = isinstance(rate, (int, float)) and not isinstance(rate, bool)
    if rate is not None and not (is_number and 0 <= rate < math.inf):
        raise ValueError(f"jobs_per_second is a number above 0, or 0 for no limit, not {rate!r}")
    return steer(pool, running_jobs_max=running, jobs_per_second=rate, resets_limits=bool(reset))
