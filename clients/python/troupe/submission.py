"""Checks the jobs of a batch, and sends them in parts."""

from __future__ import annotations

import contextlib
import math
import reprlib
import secrets
import time
from collections import deque
from datetime import timedelta
from typing import Any, NamedTuple

from troupe import protocol, steps
from troupe.arguments import check_message
from troupe.batches import actor_of
from troupe.errors import Mistyped, NotRun, Refused, TroupeError
from troupe.jobs import seconds_of
from troupe.schemas import AS_IS, Schemas, hint
from troupe.steps import REQUEST_S, Ask, Finish, Pause, Start, Steps, repeated
from troupe.wire_forms import unwrapped

VALUE_BYTES_MAX = 16 * 1024 * 1024 - 4096
PART_MESSAGES = 10_000
PART_BYTES = 1024 * 1024
PART_S = 1  # after which the next message ends a part, so that jobs of a slow source begin
OPEN_PARTS_MAX = 8  # that are under way at once
OPEN_BYTES_MAX = OPEN_PARTS_MAX * PART_BYTES


def whole_number(value: object, option: str, least: int, most: int) -> int:
    if not isinstance(value, int) or not least <= value <= most:
        raise ValueError(f"{option} is a whole number from {least} to {most}, not {value!r}")
    return int(value)


def duration(value: float | timedelta, option: str) -> int:
    seconds = seconds_of(value, option)
    if (value.total_seconds() if isinstance(value, timedelta) else value) < 0:
        raise ValueError(f"{option} cannot be negative, as {value!r} is")
    return int(seconds * 1e9)


def terms_of(
    attempts: int,
    backoff: float | timedelta,
    timeout: float | timedelta,
    priority: int,
    key: str,
    retention: float | timedelta,
) -> dict[str, Any]:
    """The options as fields of `SubmitBatch`."""
    if not isinstance(key, str):
        raise TypeError(f"key is a text, not {reprlib.repr(key)}")
    return {
        "attempts": whole_number(attempts, "attempts", 0, 2**32 - 1),
        "backoff": duration(backoff, "backoff"),
        "timeout": duration(timeout, "timeout"),
        "priority": whole_number(priority, "priority", -128, 127),
        "key": key,
        "retention": duration(retention, "retention"),
    }


class OpenPart(NamedTuple):
    """It is cut, and not yet known to be stored."""

    fields: dict[str, Any]  # those of `SubmitBatch` that are its own
    size: int


class Submission:
    """One call of `submit`. It holds the parts under way, the next one, and one message beyond it.

    Take the steps of `begin`. Then `add` each message, and take the steps of `send_part` whenever
    that returns True. `finish` returns the status of the batch.
    """

    def __init__(
        self,
        pool: str,
        message: str,
        batch_id: str | None,
        terms: dict[str, Any],
        schemas: Schemas | None,
    ) -> None:
        check_message(pool, message, None)
        self._pool, self._message = pool, message
        self._id = f"py-{secrets.token_hex(8)}" if batch_id is None else batch_id
        self._actor = actor_of(self._id)
        self._fields = {"to": pool, "message": message, "after": "", **terms}
        self._schemas = schemas
        self._description: dict[str, Any] = {}
        self.conversion = AS_IS
        self._part: list[bytes] = []
        self._part_bytes = 0
        self._part_ends_at = 0.0
        self._held = b""  # the first message of the next part
        self._bad_message: Exception | None = None
        self._open: deque[OpenPart] = deque()
        self._handles: deque[Any] = deque()  # of the open parts, as long as none has failed
        self._may_send_ahead = False
        self._status: dict[str, Any] = {}
        self._added = 0
        self._sent = 0  # and stored

    def begin(self, wait_for_worker: bool | float | timedelta = False) -> Steps[None]:
        patience = (
            math.inf
            if wait_for_worker is True
            else duration(wait_for_worker, "wait_for_worker") / 1e9
        )
        if self._schemas or patience:
            self._description = yield from self._describe(patience)
        if self._schemas is None:
            return
        rows = self._description["kind"]["messages"]
        jobs = [row["name"] for row in rows if row["is_idempotent"]]
        if jobs and all(row["name"] != self._message for row in rows):
            raise Mistyped(
                f"'{self._pool}' has no message '{self._message}'; {hint(self._message, jobs)}"
            )
        self.conversion = self._schemas.check(self._description, self._pool, self._message, None)
        for row in rows:
            if row["name"] == self._message and not row["is_idempotent"]:
                raise Mistyped(
                    f"{self._message} is not idempotent, but a job may run again; declare "
                    "'static constexpr bool idempotent = true' in it"
                )

    def add(self, fields: object) -> bool:
        """Returns whether a part is full. For a bad message, `send_part` then raises."""
        try:
            body = self._encode(fields)
        except (Mistyped, TypeError, ValueError, OverflowError) as error:
            self._bad_message = error
            return True
        self._added += 1
        if self._part and (
            len(self._part) == PART_MESSAGES
            or self._part_bytes + len(body) > PART_BYTES
            or time.monotonic() > self._part_ends_at
        ):
            self._held = body
            return True
        self._append(body)
        return False

    def send_part(self) -> Steps[None]:
        if error := self._bad_message:
            yield from self._await_all()  # so that the error says what is stored
            error.args = (f"message {self._added}: {error}{self._what_is_left()}",)
            raise error
        yield from self._send(is_last=False)
        self._append(self._held)
        self._held = b""

    def finish(self) -> Steps[dict[str, Any]]:
        yield from self._send(is_last=True)
        yield from self._await_all()
        return self._status

    def _describe(self, patience: float) -> Steps[Any]:
        """A pool exists from its first worker on. Waits `patience` seconds for that."""
        ask = Ask(protocol.CONTROL, "Describe", {"name": self._pool})
        began = time.monotonic()
        log_at = began + steps.QUIET_S
        while True:
            try:
                return (yield from repeated(ask))
            except Refused as refused:
                is_absent = refused.code == "not_found"
                if not is_absent or time.monotonic() >= began + patience:
                    advice = (
                        f"no worker came within {patience:g} s"
                        if patience and is_absent
                        else "start its workers before you submit, or pass wait_for_worker=True"
                    )
                    error = NotRun(f"{refused}; {advice}")
                    error.outcome = "no_such_actor" if is_absent else "refused"
                    raise error from None
            if time.monotonic() >= log_at:
                log_at += steps.REMINDER_S
                steps.log.warning("submit waits for the first worker of '%s'", self._pool)
            yield Pause(steps.RETRY_S)

    def _encode(self, job: object) -> bytes:
        fields = unwrapped(job)
        if not isinstance(fields, dict):
            raise TypeError(f"a job is a dictionary with its fields, not {reprlib.repr(job)}")
        if self._schemas and not self._schemas.known_fit(self._pool, self._message, fields):
            self._schemas.check(self._description, self._pool, self._message, fields)
        body: bytes = protocol.PACKERS.pack(self.conversion.fields(fields))
        if len(body) > VALUE_BYTES_MAX:
            raise ValueError(
                f"it takes {len(body)} bytes, and may take {VALUE_BYTES_MAX}: keep the data in a "
                "file or an object store, and pass its path or URL"
            )
        return body

    def _append(self, body: bytes) -> None:
        if not self._part:
            self._part_ends_at = time.monotonic() + PART_S
        self._part.append(body)
        self._part_bytes += len(body)

    def _send(self, is_last: bool) -> Steps[None]:
        own = {"messages": self._part, "is_last": is_last, "label": secrets.token_hex(8)}
        before = {"after": "@" + self._open[-1].fields["label"]} if self._open else {}
        self._open.append(OpenPart(own, self._part_bytes))
        self._part, self._part_bytes = [], 0
        if self._may_send_ahead:
            ask = Ask(self._actor, "SubmitBatch", {**self._fields, **own, **before})
            with contextlib.suppress(TroupeError):
                self._handles.append((yield Start(ask, OPEN_PARTS_MAX * REQUEST_S)))
        while self._must_wait():
            yield from self._await_part()

    def _must_wait(self) -> bool:
        # After a failure, each later part names one that the batch may not know.
        return len(self._handles) < len(self._open) or (
            len(self._open) >= OPEN_PARTS_MAX
            or sum(part.size for part in self._open) >= OPEN_BYTES_MAX
            # A slow source gains nothing by it, and a part that has failed would wait for the next.
            or (bool(self._open) and time.monotonic() > self._part_ends_at)
        )

    def _await_all(self) -> Steps[None]:
        while self._open:
            yield from self._await_part()

    def _await_part(self) -> Steps[None]:
        reply = None
        if self._handles:
            try:
                reply = yield Finish(self._handles.popleft())
            except TroupeError:
                self._handles.clear()
        if reply is None:
            reply = yield from self._send_alone(self._open[0])
        self._sent += len(self._open.popleft().fields["messages"])
        self._fields["after"] = reply["next"]
        self._may_send_ahead = reply.get("knows_labels", False)
        self._status = reply["status"]

    def _send_alone(self, part: OpenPart) -> Steps[Any]:
        """Also for a part that has failed in any way. Only this error counts."""
        ask = Ask(self._actor, "SubmitBatch", {**self._fields, **part.fields})
        try:
            return (yield from repeated(ask, is_served=self._sent > 0))
        except Refused:
            raise
        except TroupeError as error:
            unsure = "" if isinstance(error, NotRun) else f"; the batch '{self._id}' may exist"
            error.args = (f"{error}{self._what_is_left() or unsure}",)
            raise

    def _what_is_left(self) -> str:
        if not self._sent:
            return ""
        return (
            f"; the batch '{self._id}' has the first {self._sent} messages: submit it again with "
            "this id, or cancel it"
        )
