"""Bounds a wait that takes several requests."""

import math
import time
from datetime import timedelta
from typing import Any, TypeVar

from troupe.errors import NotConnected, Refused, TimedOut, TroupeError
from troupe.jobs import seconds_of
from troupe.steps import REQUEST_S, Ask, Pause, Steps, Within

ANSWER_S = 0.2  # even a timeout of 0 lets the node say what it has
EARLY_S = 0.05  # a node may end a request so long before its deadline, by its own clock

T = TypeVar("T")


def end_of(timeout: float | timedelta | None) -> float:
    if timeout is None:
        return math.inf
    return time.monotonic() + max(seconds_of(timeout, "timeout"), ANSWER_S)


def until(end: float, steps: Steps[T]) -> Steps[T]:
    """Raises TimedOut at `end`. The steps must only read, because they are broken off."""
    if end == math.inf:
        return (yield from steps)
    reply: Any = None
    why = ""
    while True:
        try:
            step = steps.throw(reply) if isinstance(reply, TroupeError) else steps.send(reply)
        except StopIteration as over:
            result: T = over.value
            return result
        if (left := end - time.monotonic()) <= 0:
            break
        if isinstance(step, Ask):
            step = Within(step, REQUEST_S)
        if isinstance(step, (Within, Pause)):
            step = step._replace(seconds=min(step.seconds, left))
        try:
            reply = yield step
        except TroupeError as error:
            reply, why = error, f": {error}" if isinstance(error, NotConnected) else ""
            if not isinstance(error, Refused) and (left := end - time.monotonic()) < EARLY_S:
                yield Pause(max(left, 0))  # the steps would take this error for an outage
                break
    raise TimedOut(f"no result came in time{why}")
