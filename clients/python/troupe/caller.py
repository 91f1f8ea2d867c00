"""The job, if any, for which a client acts."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import NamedTuple

from troupe.errors import NotRun, TroupeError
from troupe.protocol import trace_record


def never() -> bool:
    return False


class JobStopped(NotRun):
    """The job of a lent client was asked to stop."""

    outcome = "cancelled"


class ClientClosed(JobStopped):
    """The program has closed its client with `end_waits`."""


class Caller(NamedTuple):
    """`job_id` travels with each wait for results, so that `troupe why` can find a deadlock."""

    job_id: str = ""
    is_stopped: Callable[[], bool] = never
    key_advice: str = ""  # for a request that the client's key may not make
    is_lent: bool = False  # by a worker. Otherwise only close() stops it
    trace: bytes = b""  # the `trace_record` of the job

    @property
    def is_command(self) -> bool:
        """Then only the cluster knows whether the job is cancelled."""
        return bool(self.job_id) and not self.is_lent

    def check(self) -> None:
        """Comes before each wait, and before each part of a submit."""
        if self.is_stopped():
            if not self.is_lent:
                raise ClientClosed("the client was closed")
            raise JobStopped("the job was asked to stop, so its client neither waits nor submits")

    def gives_up(self) -> Callable[[], bool]:
        """For one request. One that begins after the stop, as to clean up, gets its answer."""
        return never if self.is_stopped() else self.is_stopped

    def until(self, is_over: Callable[[], bool]) -> Caller:
        """The same, with one more reason to stop."""
        return self._replace(is_stopped=lambda: is_over() or self.is_stopped())

    def add_advice(self, error: TroupeError) -> None:
        if self.key_advice and isinstance(error, NotRun) and error.outcome == "refused":
            error.args = (f"{error}; {self.key_advice}",)


def caller_of_process() -> Caller:
    """A pool of commands gives the id and the trace of the job to the program that it runs."""
    job_id = os.environ.get("TROUPE_JOB_ID", "")
    # Outside of a job, TRACEPARENT is that of another tool.
    return Caller(job_id, trace=trace_record(os.environ.get("TRACEPARENT", "") if job_id else ""))
