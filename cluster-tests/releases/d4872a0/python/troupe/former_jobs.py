"""Lets a program submit a batch again that it has stored with a client of 0.4.0 or earlier."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from troupe.batches import find
from troupe.errors import Refused, TroupeError
from troupe.steps import Steps
from troupe.value_warnings import warn_without_raising


class FormerJobs:
    """Those clients wrote named tuples by position and dates as they were, and checked less.

    A node compares only one hash, when a submit reaches the stored size, and a generator cannot be
    read twice. So up to there, the parts travel in both forms. Neither adds a job before it fits.
    """

    def __init__(self, batch_id: str, is_possible: bool) -> None:
        self._id = batch_id
        self._is_possible = is_possible
        self._is_certain = False
        self._bodies: dict[int, bytes] = {}  # by index: the former forms that differ, until sent
        self._after: str | None = None  # of the former form, once that has its own hash
        self._stored = 0

    def note(self, index: int, body: bytes) -> None:
        if self._is_possible:
            self._bodies[index] = body

    def has_other_form(self) -> bool:
        """Then each part must go through `send`."""
        return bool(self._bodies) or self._after is not None

    def is_stored(self, index: int) -> Steps[bool]:
        if self._is_possible and not self._stored:
            try:
                self._stored = (yield from find(self._id, 0))["size"]
            except TroupeError:
                return False
        return index < self._stored

    def send(
        self, submit: Callable[[dict[str, Any]], Steps[Any]], part: dict[str, Any], start: int
    ) -> Steps[Any]:
        """`part` has the fields of `SubmitBatch`, and `start` is the index of its first job."""
        if not self.has_other_form():
            return (yield from submit(part))
        bodies = [self._bodies.get(at, body) for at, body in enumerate(part["messages"], start)]
        former = part | {"messages": bodies, "after": self._after or part["after"]}
        end = start + len(bodies)
        if self._is_certain or former == part:
            reply = yield from submit(former)
        else:
            reply = yield from self._send_both(submit, part, former, end)
        self._bodies = {at: body for at, body in self._bodies.items() if at >= end}
        return reply

    def _send_both(
        self,
        submit: Callable[[dict[str, Any]], Steps[Any]],
        part: dict[str, Any],
        former: dict[str, Any],
        end: int,
    ) -> Steps[Any]:
        try:
            reply = yield from submit(part)
        except Refused as refused:
            if refused.code != "already_exists":
                raise
        else:
            if reply["status"]["size"] > end:  # so the node has not compared yet
                self._after = (yield from submit(former | {"label": ""}))["next"]
            else:
                self._is_possible, self._bodies, self._after = False, {}, None
            return reply
        reply = yield from submit(former)
        # Its further jobs keep that form too, or no program could submit the whole batch again.
        self._is_certain, self._after = True, None
        warn_without_raising(
            f"the batch '{self._id}' was stored with named tuples by position, or with dates as "
            "texts, and stays so; if that has mixed up its fields, submit it under another id"
        )
        return reply
