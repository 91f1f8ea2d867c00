"""What a worker's handler knows of its job, and how it can put the job off."""

from __future__ import annotations

import math
import numbers
import threading
from collections.abc import Callable
from datetime import timedelta
from typing import Any

from troupe import checkpoints
from troupe.errors import NotConnected

COUNT_MAX = 2**63 - 1
SECONDS_MAX = 10 * 365 * 86400


def seconds_of(value: object, what: str) -> float:
    """Takes a timedelta or a number of seconds. Raises TypeError or ValueError."""
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if not isinstance(value, numbers.Real):
        raise TypeError(f"{what} is a number of seconds or a timedelta, not {value!r}")
    if math.isnan(value):
        raise ValueError(f"{what} is a number of seconds, not {value!r}")
    return min(max(float(value), 0), SECONDS_MAX)


class RetryAfter(Exception):
    """Raised by a handler: the job begins again after `delay`, and has used no attempt.

    `delay` is a number of seconds or a timedelta. An ask is refused with the code "unavailable".
    """

    def __init__(self, delay: float | timedelta, reason: str = "") -> None:
        super().__init__(delay, reason)
        self.seconds = seconds_of(delay, "the delay")
        self.reason = reason

    def __str__(self) -> str:
        return str(self.reason) or f"its worker asks to try again after {self.seconds:g} s"


def no_client(job: JobContext) -> Any:
    raise NotConnected("no worker has made this JobContext; in a test, assign to job.client")


class JobContext:
    """The optional second parameter of a handler. Thread-safe. A test may make its own.

    `attempt` counts from 1. `key` is the one that the sender gave to `deliver`.
    The job of a batch has the batch's key, which is its id by default.
    `traceparent` is the header of W3C Trace Context, or empty. `id` names the job in commands,
    such as "night/7"; it is empty for an ask.
    `last_checkpoint` is that of this attempt or of an earlier one, or None.
    """

    last_checkpoint: Any = None

    def __init__(
        self, attempt: int = 1, key: str = "", traceparent: str = "", id: str = ""
    ) -> None:
        self.id = id
        self.attempt = attempt
        self.key = key
        self.traceparent = traceparent
        self.last_progress = (0, 0)
        self._is_stopped = False
        self._checkpoints = checkpoints.Checkpoints()
        self._lend_client: Callable[[JobContext], Any] = no_client

    @property
    def client(self) -> Any:
        """A client for the job's cluster: an AsyncClient in an async handler, else a Client.

        It has the worker's servers and key. Once the job is asked to stop, its waits and submits
        raise NotRun, or MayHaveRun for a request that was under way.
        """
        return self._lend_client(self)

    @client.setter
    def client(self, client: Any) -> None:
        self._lend_client = lambda _: client

    @property
    def stop_requested(self) -> bool:
        """The job's time is over, or it was cancelled. Return soon: the result is dropped."""
        return self._is_stopped

    def wait(self, seconds: float | None = None) -> bool:
        """Blocks like `time.sleep`, but only until a stop is requested. Returns whether one is."""
        return self._stop().wait(seconds)

    def progress(self, done: int, total: int) -> None:
        """Tells operators how far the job is. Does not block, so call it as often as you like."""
        self.last_progress = (min(max(int(done), 0), COUNT_MAX), min(max(int(total), 0), COUNT_MAX))

    def checkpoint(self, value: object) -> None:
        """Stores a value with the job, so that its next attempt can go on from there.

        Does not wait for the store: the death of a process may lose the values of the last moments.
        After a stop, and for an ask, nothing is stored. Raises ValueError above 64 KiB.
        """
        packed = checkpoints.pack(value)
        if not self.stop_requested:
            # As the next attempt would read it, whatever the handler does to `value` afterwards.
            self.last_checkpoint = checkpoints.unpack(packed)
            self._checkpoints.put(packed)

    def request_stop(self) -> None:
        self._is_stopped = True
        self._stop().set()

    def _stop(self) -> threading.Event:
        """Made at its first use, because an event costs a short job a few percent of its time."""
        event: threading.Event = vars(self).setdefault("_event", threading.Event())
        return event
