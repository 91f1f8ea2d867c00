"""Checks jobs against what the cluster says about their pool, and packs them."""

import dataclasses
import itertools
import math
import reprlib
import time
from collections.abc import Iterable
from datetime import timedelta
from typing import Any

from troupe import protocol, steps
from troupe.arguments import check_message
from troupe.errors import Mistyped, NotRun, Refused
from troupe.job_check import JobCheck
from troupe.schemas import AS_IS, Schemas, hint
from troupe.steps import Ask, Pause, Steps, repeated
from troupe.terms import duration, flag
from troupe.wire_forms import is_dataclass_object, iterates_as_model, unwrapped

VALUE_BYTES_MAX = 16 * 1024 * 1024 - 4096
BAD_JOB = (Mistyped, TypeError, ValueError, OverflowError)  # what `encode` raises


def is_job(value: object) -> bool:
    return isinstance(unwrapped(value), dict)


class JobEncoder:
    """For the jobs of one batch or schedule. Take the steps of `begin` first."""

    def __init__(
        self, pool: str, message: str, schemas: Schemas | None, allow_unhosted: bool = False
    ) -> None:
        check_message(pool, message, None)
        self.pool, self.message = pool, message
        self.conversion = AS_IS
        self._schemas = schemas
        self._check: JobCheck | None = None
        self._is_unhosted = False
        self._allows_unhosted = flag(allow_unhosted, "allow_unhosted")
        self._description: dict[str, Any] = {}

    def begin(self, wait_for_worker: bool | float | timedelta = False) -> Steps[None]:
        patience = (
            math.inf
            if wait_for_worker is True
            else duration(wait_for_worker, "wait_for_worker") / 1e9
        )
        if self._schemas or patience:
            self._description = yield from self._describe(patience)
        if not self._description:
            self._is_unhosted = self._schemas is not None
            self._schemas = None  # nobody knows the pool's messages yet
        if self._schemas is None:
            return
        rows = self._description["kind"]["messages"]
        jobs = [row["name"] for row in rows if row["is_idempotent"]]
        if jobs and all(row["name"] != self.message for row in rows):
            raise Mistyped(
                f"'{self.pool}' has no message '{self.message}'; {hint(self.message, jobs)}"
            )
        self.conversion = self._schemas.check(self._description, self.pool, self.message, None)
        check = JobCheck(self._description["kind"], self.message)
        self._check = check if check.is_needed else None
        for row in rows:
            if row["name"] == self.message and not row["is_idempotent"]:
                raise Mistyped(
                    f"{self.message} is not idempotent, but a job may run again; declare "
                    "'static constexpr bool idempotent = true' in it"
                )

    def jobs_in(self, given: Any) -> Iterable[Any]:
        """`given` is one job, or yields jobs. It is iterated once, and lazily."""
        if iterates_as_model(given):
            given = unwrapped(given)
        if isinstance(given, dict):
            return [given]
        jobs: Iterable[Any] = (
            self._jobs_in_dataclass(given) if is_dataclass_object(given) else given
        )
        return jobs

    def _jobs_in_dataclass(self, given: Any) -> Iterable[Any]:
        """A single job may be iterable too, as for `x, y = point`. So its first items decide."""
        values = [getattr(given, field.name, None) for field in dataclasses.fields(given)]
        # If its first field looks like a job, one item cannot tell jobs from fields.
        count = len(values) if values and is_job(values[0]) else 1
        try:
            items = iter(given)
            head = list(itertools.islice(items, count))
        except (TypeError, KeyError):
            if isinstance(given, Iterable):
                raise
            return [given]  # it has no items, or its __getitem__ takes names
        if not all(map(is_job, head)):
            return [given]
        # Dictionaries have been jobs in every release. Other items may be parts of one job.
        if not head or not all(isinstance(item, dict) for item in head):
            yields_fields = bool(head) and list(map(id, head)) == list(map(id, values))
            if yields_fields or type(given).__name__ == self.message:
                return [given]
        return itertools.chain(head, items)

    def encode(self, job: object) -> bytes:
        fields = job if type(job) is dict else unwrapped(job)
        if not isinstance(fields, dict):
            raise TypeError(f"a job is a dictionary with its fields, not {reprlib.repr(job)}")
        convert = self.conversion
        if self._schemas:
            known = self._schemas.known_fit(self.pool, self.message, fields)
            convert = known or self._schemas.check(
                self._description, self.pool, self.message, fields
            )
        pack = protocol.PACKERS.for_any_reader if self._is_unhosted else protocol.PACKERS.pack
        body: bytes = pack(convert.fields(fields))
        if len(body) > VALUE_BYTES_MAX:
            raise ValueError(
                f"it takes {len(body)} bytes, and may take {VALUE_BYTES_MAX}: keep the data in a "
                "file or an object store, and pass its path or URL"
            )
        if mistake := self._check and self._check.mistake(body):
            raise Mistyped(mistake)
        return body

    def _describe(self, patience: float) -> Steps[Any]:
        """A pool exists from its first worker on. Waits `patience` seconds for that."""
        ask = Ask(protocol.CONTROL, "Describe", {"name": self.pool})
        began = time.monotonic()
        log_at = began + steps.QUIET_S
        while True:
            try:
                return (yield from repeated(ask))
            except Refused as refused:
                is_absent = refused.code == "not_found"
                if not is_absent or time.monotonic() >= began + patience:
                    if is_absent and self._allows_unhosted:
                        return {}
                    advice = (
                        f"no worker came within {patience:g} s"
                        if patience and is_absent
                        else "start its workers before you submit, or pass wait_for_worker=True "
                        "or allow_unhosted=True"
                    )
                    error = NotRun(f"{refused}; {advice}")
                    error.outcome = "no_such_actor" if is_absent else "refused"
                    raise error from None
            if time.monotonic() >= log_at:
                log_at += steps.REMINDER_S
                steps.log.warning("submit waits for the first worker of '%s'", self.pool)
            yield Pause(steps.RETRY_S)
