"""Checks the jobs of a batch, and sends them in parts."""

from __future__ import annotations

import reprlib
import secrets
import time
from datetime import timedelta
from typing import Any

from troupe import protocol
from troupe.arguments import check_message
from troupe.batches import actor_of
from troupe.errors import Mistyped, NotRun, Refused, TroupeError
from troupe.jobs import seconds_of
from troupe.schemas import AS_IS, Schemas, hint
from troupe.steps import Ask, Steps, repeated

VALUE_BYTES_MAX = 16 * 1024 * 1024 - 4096
PART_MESSAGES = 10_000
PART_BYTES = 1024 * 1024
PART_S = 1  # after which the next message ends a part, so that jobs of a slow source begin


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


class Submission:
    """One call of `submit`. It holds one part, and one message beyond it.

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
        self._sent = 0

    def begin(self) -> Steps[None]:
        if self._schemas is None:
            return
        try:
            ask = Ask(protocol.CONTROL, "Describe", {"name": self._pool})
            self._description = yield from repeated(ask)
        except Refused as refused:
            error = NotRun(f"{refused}; start its workers before you submit")
            error.outcome = "no_such_actor" if refused.code == "not_found" else "refused"
            raise error from None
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
        """Returns whether a part is full."""
        try:
            body = self._encode(fields)
        except (Mistyped, TypeError, ValueError, OverflowError) as error:
            error.args = (f"message {self._sent + len(self._part)}: {error}{self._what_is_left()}",)
            raise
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
        yield from self._send(is_last=False)
        self._append(self._held)
        self._held = b""

    def finish(self) -> Steps[dict[str, Any]]:
        return self._send(is_last=True)

    def _encode(self, fields: object) -> bytes:
        if not isinstance(fields, dict):
            raise TypeError(f"a job is a dictionary with its fields, not {reprlib.repr(fields)}")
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

    def _send(self, is_last: bool) -> Steps[dict[str, Any]]:
        fields = {**self._fields, "messages": self._part, "is_last": is_last}
        ask = Ask(self._actor, "SubmitBatch", fields)
        try:
            reply = yield from repeated(ask, is_served=self._sent > 0)
        except Refused:
            raise
        except TroupeError as error:
            unsure = "" if isinstance(error, NotRun) else f"; the batch '{self._id}' may exist"
            error.args = (f"{error}{self._what_is_left() or unsure}",)
            raise
        self._fields["after"] = reply["next"]
        self._sent += len(self._part)
        self._part, self._part_bytes = [], 0
        status: dict[str, Any] = reply["status"]
        return status

    def _what_is_left(self) -> str:
        if not self._sent:
            return ""
        return (
            f"; the batch '{self._id}' has the first {self._sent} messages: submit it again with "
            "this id, or cancel it"
        )
