"""The arguments of `submit` and `set_schedule` for both clients, and their form on the wire."""

import functools
import inspect
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timedelta
from typing import Any, Concatenate, ParamSpec, TypeVar

from troupe.arguments import checked_text
from troupe.terms import duration, flag, ids_of, limits_of, span, start_time, whole_number

P = ParamSpec("P")
Owner = TypeVar("Owner")
Order = TypeVar("Order")
Result = TypeVar("Result")


@dataclass(kw_only=True)
class JobOptions:
    """Those of protocol/job_options.hpp, and what to do about a pool without workers."""

    attempts: int | None = None
    backoff: float | timedelta = 1
    timeout: float | timedelta = 0
    priority: int = 0
    key: str = ""
    retention: float | timedelta | None = None
    start_within: float | timedelta | None = None
    running_max: int = 0
    free_stops: bool = False
    wait_for_worker: bool | float | timedelta = False
    allow_unhosted: bool = False

    def terms(self, usual_retention: timedelta) -> dict[str, Any]:
        """The fields that `SubmitBatch` and `ScheduleOptions` share.

        Nodes of 0.6.0 ignore the two flags of what was given, and use the values beside them.
        """
        checked_text(self.key, "key is a text")
        attempts = 0 if self.attempts is None else self.attempts
        retention = usual_retention if self.retention is None else self.retention
        flags = {
            "free_stops": flag(self.free_stops, "free_stops"),
            "has_default_attempts": self.attempts is None,
            "has_own_retention": self.retention is not None,
        }
        return {
            "attempts": whole_number(attempts, "attempts", 0, 2**32 - 1),
            "backoff": duration(self.backoff, "backoff"),
            "timeout": duration(self.timeout, "timeout"),
            "priority": whole_number(self.priority, "priority", -128, 127),
            "key": self.key,
            "retention": duration(retention, "retention"),
            **{name: True for name in flags if flags[name]},
        }


@dataclass
class BatchOrder(JobOptions):
    pool: str
    message: str
    jobs: Any
    _: KW_ONLY
    id: str | None = None
    delay: float | timedelta = 0
    start_at: datetime | None = None
    after: Any = None

    def options(self) -> dict[str, Any]:
        """As fields of `SubmitBatch`."""
        return self.terms(timedelta(days=1))

    def plan(self) -> dict[str, Any]:
        """The fields of `BatchPlan` that are set. Empty if the batch has no plan."""
        plan = {
            "delay": span(self.delay, "delay"),
            "start_at": None if self.start_at is None else start_time(self.start_at),
            "after": ids_of(self.after),
            **limits_of(self.start_within, self.running_max),
        }
        if plan["delay"] and plan["start_at"]:
            raise ValueError("give delay or start_at, not both")
        return {name: value for name, value in plan.items() if value}


@dataclass
class ScheduleOrder(JobOptions):
    name: str
    cron: str
    pool: str
    message: str
    jobs: Any
    _: KW_ONLY
    zone: str = "UTC"
    overlap: bool = False

    def options(self) -> dict[str, Any]:
        """As fields of `ScheduleOptions`."""
        options = self.terms(timedelta(days=7)) | limits_of(self.start_within, self.running_max)
        return options | {"overlaps": flag(self.overlap, "overlap")}


def taking(
    order: Callable[P, Order],
) -> Callable[[Callable[[Owner, Order], Result]], Callable[Concatenate[Owner, P], Result]]:
    """Lets a method take the fields of its order as arguments, also for help() and type checks."""

    def decorate(method: Any) -> Any:
        def call(self: Any, *arguments: Any, **keywords: Any) -> Any:
            return method(self, order(*arguments, **keywords))

        async def async_call(self: Any, *arguments: Any, **keywords: Any) -> Any:
            return await call(self, *arguments, **keywords)

        wrapper: Any = async_call if inspect.iscoroutinefunction(method) else call
        own = inspect.signature(method)
        parameters = [own.parameters["self"], *inspect.signature(order).parameters.values()]
        wrapper.__signature__ = own.replace(parameters=parameters)
        return functools.update_wrapper(wrapper, method)

    return decorate
