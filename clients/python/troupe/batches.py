"""Following a batch: its results and its progress. node/batch_protocol.hpp has the messages."""

from __future__ import annotations

import math
import reprlib
import time
from collections import deque
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from typing import Any

from troupe import protocol, steps
from troupe.conversions import Convert
from troupe.errors import Refused, TroupeError
from troupe.schemas import AS_IS, Conversion, Kind
from troupe.steps import Ask, AsyncRunner, Runner, Steps, repeated

PREFIX = "system/batch/"
ID_BYTES_MAX = 255 - len(PREFIX)


@dataclass(frozen=True)
class BatchResult:
    """How one job has ended.

    `index` counts the submitted messages, and `position` the results, both from 0. A failure has a
    `reason` such as "attempts_used", and `why` for a person. A refusal also has a `code`.
    """

    index: int
    position: int
    reply: Any = None
    reason: str = ""
    why: str = ""
    code: str = ""

    @property
    def ok(self) -> bool:
        return not self.reason


@dataclass(frozen=True)
class BatchProgress:
    """Counts of jobs. `failed` includes the cancelled ones.

    `failure` says why jobs wait or are repeated, or else why the last one has failed.
    """

    size: int
    replied: int
    failed: int
    running: int
    is_closed: bool  # all jobs are submitted
    is_cancelled: bool
    failure: str

    @property
    def is_over(self) -> bool:
        return self.is_closed and self.replied + self.failed == self.size


def actor_of(batch_id: object) -> str:
    if not isinstance(batch_id, str):
        raise TypeError(f"the id of a batch is a text, not {reprlib.repr(batch_id)}")
    if not 1 <= len(batch_id.encode()) <= ID_BYTES_MAX or batch_id.endswith("/"):
        raise ValueError(f"the id of a batch has 1 to {ID_BYTES_MAX} bytes, and does not end in /")
    return PREFIX + batch_id


def result_of(row: dict[str, Any], convert: Convert) -> BatchResult:
    if reason := row["reason"]:
        code = protocol.word(protocol.CODES, row["code"]) if reason == "refused" else ""
        return BatchResult(row["index"], row["position"], None, reason, row["why"], code)
    try:
        reply = convert(protocol.read(row["reply"])) if row["reply"] else None
    except (ValueError, RecursionError) as error:  # the loop goes on with the other results
        return BatchResult(row["index"], row["position"], None, "reply_dropped", str(error))
    return BatchResult(row["index"], row["position"], reply)


def find(batch_id: str, position: int) -> Steps[dict[str, Any]]:
    """The status of a batch."""
    if not isinstance(position, int) or position < 0:
        raise ValueError(f"a position is a whole number from 0 on, not {position!r}")
    status: dict[str, Any] = yield from repeated(Ask(actor_of(batch_id), "ShowBatch", {}))
    return status


def conversion_of(status: dict[str, Any]) -> Steps[Conversion]:
    """For the jobs of a batch, whose results can be read also after their pool has gone."""
    try:
        description = yield Ask(protocol.CONTROL, "Describe", {"name": status["to"]})
    except TroupeError:
        return AS_IS
    return Kind(description["kind"]).conversion(status["message"])


class BatchReader:
    """What both kinds of batches share. It holds one page of results."""

    def __init__(self, status: dict[str, Any], position: int, convert: Convert) -> None:
        self.id: str = status["id"]
        self.pool: str = status["to"]
        self.message: str = status["message"]
        self._created = status["created"]
        self._convert = convert
        self._rows: deque[dict[str, Any]] = deque()
        self._next = position
        self._is_last_page = False
        self._last_warning = ""

    def __repr__(self) -> str:
        return f"<batch {self.id!r} of {self.message} for {self.pool!r}, at {self.position}>"

    @property
    def position(self) -> int:
        """Where `cluster.batch(id, position)` goes on with the results that were not taken yet."""
        return int(self._rows[0]["position"]) if self._rows else self._next

    def _ask(self, message: str, **fields: Any) -> Ask:
        # The node checks the key's patterns against these two names.
        return Ask(PREFIX + self.id, message, {"to": self.pool, "message": self.message, **fields})

    def _check_life(self, status: dict[str, Any]) -> None:
        if status["created"] != self._created:
            raise Refused("not_found", f"the batch '{self.id}' has expired, and another has its id")

    def _read_page(self) -> Steps[None]:
        warns_from = time.monotonic() + steps.QUIET_S
        while not self._rows and not self._is_last_page:
            start = self._next
            page = yield from repeated(
                self._ask("ReadBatch", waits=True, **{"from": start}), math.inf, is_served=True
            )
            self._check_life(page["status"])
            if start == self._next:  # else another task has read this page meanwhile
                self._rows.extend(page["results"])
                self._next, self._is_last_page = page["next"], page["is_over"]
            is_quiet = not page["results"] and not page["is_over"]
            if is_quiet and time.monotonic() >= warns_from and self._warn(page["status"]):
                warns_from = time.monotonic() + steps.REMINDER_S

    def _warn(self, status: dict[str, Any]) -> bool:
        """Logs why no result comes, unless that is unknown or was told. Returns whether it has."""
        why = status["failure"]
        if not status["is_closed"] and status["replied"] + status["failed"] == status["size"]:
            why = "it is open; if its submitter has ended, submit it again by its id, or cancel it"
        if not why or why == self._last_warning:
            return False
        self._last_warning = why
        steps.log.warning("the batch %r has no new result: %r", self.id, why)
        return True

    def _take_result(self) -> BatchResult | None:
        if self._rows:
            return result_of(self._rows.popleft(), self._convert)
        self._is_last_page = False  # after a retry, the next loop gets further results
        return None

    def _order(self, message: str) -> Steps[BatchProgress]:
        is_retry = message == "RetryBatch"
        try:
            status = yield from repeated(
                self._ask(message), may_run_twice=not is_retry, is_served=True
            )
        finally:
            if is_retry:  # the page may hold failures that no longer count
                self._next, self._is_last_page = self.position, False
                self._rows.clear()
        self._check_life(status)
        return BatchProgress(*(status[name] for name in BatchProgress.__dataclass_fields__))


class Batch(BatchReader, Iterator[BatchResult]):
    """Iterates over the results as their jobs end, and gives each once.

    The loop waits for a cluster that is away. It ends when the batch is over.
    """

    def __init__(
        self, runner: Runner, status: dict[str, Any], position: int, convert: Convert
    ) -> None:
        super().__init__(status, position, convert)
        self._run = runner.run

    def __next__(self) -> BatchResult:
        if not self._rows:
            self._run(self._read_page())
        if (result := self._take_result()) is None:
            raise StopIteration
        return result

    def progress(self) -> BatchProgress:
        return self._run(self._order("ShowBatch"))

    def cancel(self) -> BatchProgress:
        """Cancels the jobs that have not ended. Their results follow."""
        return self._run(self._order("CancelBatch"))

    def retry(self) -> BatchProgress:
        """Gives the failed and cancelled jobs new attempts. The next loop gets their results."""
        return self._run(self._order("RetryBatch"))


class AsyncBatch(BatchReader, AsyncIterator[BatchResult]):
    """Like `Batch`, for `async for`. A cancelled wait loses no result."""

    def __init__(
        self, runner: AsyncRunner, status: dict[str, Any], position: int, convert: Convert
    ) -> None:
        super().__init__(status, position, convert)
        self._run = runner.run

    async def __anext__(self) -> BatchResult:
        if not self._rows:
            await self._run(self._read_page())
        if (result := self._take_result()) is None:
            raise StopAsyncIteration
        return result

    async def progress(self) -> BatchProgress:
        return await self._run(self._order("ShowBatch"))

    async def cancel(self) -> BatchProgress:
        return await self._run(self._order("CancelBatch"))

    async def retry(self) -> BatchProgress:
        return await self._run(self._order("RetryBatch"))
