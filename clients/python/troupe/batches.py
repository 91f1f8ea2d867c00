"""Following a batch: its results and its progress. protocol/batch_protocol.hpp has the messages."""

import contextlib
import itertools
import math
import operator
import time
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

from troupe import job_status, protocol, steps
from troupe.arguments import checked_text
from troupe.conversions import Convert
from troupe.errors import MayHaveRun, Refused, TimedOut, TroupeError
from troupe.job_status import JobFailures, JobStatus, failures_of, job_of, outcome_of, record_of
from troupe.pages import AsyncPages, Page, Pages, read_by
from troupe.schemas import AS_IS, Conversion, Kind
from troupe.steps import Ask, AsyncRunner, Runner, Steps, awaited, end_of, repeated, until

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
    # Later fields are not compared, so that a result equals one that an older program has made.
    id: str = field(default="", compare=False)  # of the job: BATCH/INDEX

    @property
    def ok(self) -> bool:
        return not self.reason


class JobFailed(TroupeError):
    """A job has no reply, because it has failed or was cancelled. `result` says how."""

    def __init__(self, result: BatchResult) -> None:
        super().__init__(result)
        self.result = result

    def __str__(self) -> str:
        return f"the job '{self.result.id}' has ended as {self.result.reason}: {self.result.why}"


@dataclass(frozen=True)
class AwaitedBatch:
    id: str
    state: str  # "working", "failed" (one of its jobs has), "cancelled" or "expired"


@dataclass(frozen=True)
class BatchStart:
    """How far a batch has got with `delay`, `start_at`, `after` and the other options of its plan.

    `state` is "blocked" (it waits for other batches), "scheduled" (only for its time) or "started".
    The times are texts of ISO 8601, so that json.dumps() takes asdict() of any progress.
    """

    state: str
    time: str | None  # the end of its delay; once it has started, the time of that
    deadline: str | None  # the end of `start_within`, once that is known
    running_max: int
    awaited_count: int  # the batches before it that have not succeeded
    awaited: tuple[AwaitedBatch, ...]  # up to 20 of them, those first that need a person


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
    is_paused: bool = False
    # The sums of what the running jobs have told JobContext.progress().
    progress_done: int = field(default=0, compare=False)
    progress_total: int = field(default=0, compare=False)
    failures: tuple[JobFailures, ...] = field(default=(), compare=False)  # only from progress()
    start: BatchStart | None = field(default=None, compare=False)  # only if it has a plan
    is_accepted: bool = field(default=False, compare=False)

    @property
    def is_over(self) -> bool:
        return self.is_closed and self.replied + self.failed >= self.size


@dataclass(frozen=True)
class BatchStatus:
    """A batch as it is stored, so `progress.running` is 0."""

    id: str
    pool: str
    message: str
    created: datetime
    progress: BatchProgress


def actor_of(batch_id: object) -> str:
    batch_id = checked_text(batch_id, "the id of a batch is a text")
    if not 1 <= len(batch_id.encode()) <= ID_BYTES_MAX or batch_id.endswith("/"):
        raise ValueError(f"the id of a batch has 1 to {ID_BYTES_MAX} bytes, and does not end in /")
    return PREFIX + batch_id


def checked_index(index: int) -> int:
    if not hasattr(index, "__index__") or not 0 <= operator.index(index) < 2**64:
        raise ValueError(f"the index of a job is a whole number from 0 on, not {index!r}")
    return operator.index(index)


def result_of(batch_id: str, row: dict[str, Any], convert: Convert) -> BatchResult:
    index = row["index"]
    return BatchResult(index, row["position"], **outcome_of(row, convert), id=f"{batch_id}/{index}")


def progress_of(status: dict[str, Any]) -> BatchProgress:
    failures = tuple(map(failures_of, status["failures"]))
    if start := status["start"]:
        batches = tuple(record_of(AwaitedBatch, one) for one in start["awaited"])
        start = record_of(BatchStart, start, awaited=batches)
    return record_of(BatchProgress, status, failures=failures, start=start or None)


def status_of(row: dict[str, Any]) -> BatchStatus:
    created = datetime.fromisoformat(row["created"])
    return BatchStatus(row["id"], row["to"], row["message"], created, progress_of(row))


def read_list(prefix: str, after: str) -> Steps[Page]:
    checked_text(prefix, "the prefix of ids is a text")
    fields = {"prefix": prefix, "after": after}
    page = yield from repeated(Ask(protocol.CONTROL, "ListBatches", fields))
    return Page([status_of(row) for row in page["batches"]], page["next"] or None)


def cancel_all(prefix: str) -> Steps[list[str]]:
    checked_text(prefix, "the prefix of ids is a text")
    if not prefix:
        raise ValueError("an empty prefix would cancel all batches of the cluster; give one")
    ask = Ask(protocol.CONTROL, "CancelWork", {"filter": {"sender": PREFIX + prefix}, "all": True})
    ids: set[str] = set()
    while True:
        done = yield from repeated(ask)
        ids.update(done["batches"])
        gaps = [*(f"{node} did not answer" for node in done["unanswered"]), *done["unknown"]]
        if not gaps:
            return sorted(ids)
        # A large tree of batches may need several requests. Without progress, none would help.
        if not done["changed"]:
            raise MayHaveRun(f"some batches of '{prefix}' may go on; try again: {'; '.join(gaps)}")


def find(batch_id: str, position: int, checks: bool) -> Steps[tuple[dict[str, Any], Conversion]]:
    """The status of a batch, and the conversion for its jobs."""
    if not isinstance(position, int) or position < 0:
        raise ValueError(f"a position is a whole number from 0 on, not {position!r}")
    status = yield from repeated(Ask(actor_of(batch_id), "ShowBatch", {}))
    if checks:
        with contextlib.suppress(TroupeError):  # results can be read also after their pool has gone
            description = yield Ask(protocol.CONTROL, "Describe", {"name": status["to"]})
            return status, Kind(description["kind"]).conversion(status["message"])
    return status, AS_IS


class BatchReader:
    """What both kinds of batches share. It holds one page of results."""

    def __init__(
        self, runner: Runner | AsyncRunner, status: dict[str, Any], position: int, convert: Convert
    ) -> None:
        self.id: str = status["id"]
        self.pool: str = status["to"]
        self.message: str = status["message"]
        # Its submit has found the id finished, so no job runs, and the results are the old ones.
        self.was_over = False
        self._run: Callable[[Steps[Any]], Any] = runner.run
        self._caller = runner.caller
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

    def _wait_for(
        self, message: str, fields: dict[str, Any], peeks: bool = False
    ) -> Steps[dict[str, Any]]:
        """Asks until a page has results or leads further, or the batch is over.

        A read in order that waits has no results before that end. With `peeks`, every second read
        does not wait.
        """
        job = {"job": self._caller.job_id} if self._caller.job_id else {}
        warns_from = time.monotonic() + steps.QUIET_S
        waits = not peeks
        page: dict[str, Any]
        while True:
            self._caller.check()
            ask = self._ask(message, waits=waits, **fields, **job)
            page = yield from repeated(ask, math.inf, is_served=True)
            self._check_life(page["status"])
            # A page that has only failures which were retried is empty, but its `next` has moved.
            if page["results"] or page["is_over"] or page["next"] != fields["from"]:
                return page
            if time.monotonic() >= warns_from and self._warn(page["status"]):
                warns_from = time.monotonic() + steps.REMINDER_S
            waits = not (peeks and waits)

    def _read_page(self) -> Steps[None]:
        while not self._rows and not self._is_last_page:
            start = self._next
            page = yield from self._wait_for("ReadBatch", {"from": start})
            if start == self._next:  # else another task has read this page meanwhile
                self._rows += page["results"]  # no call, at which an interrupt could come
                self._next, self._is_last_page = page["next"], page["is_over"]

    def _read_in_order(self, start: int) -> Steps[Page]:
        page = yield from self._wait_for("ReadBatchInOrder", {"from": start})
        is_last = page["next"] >= page["status"]["size"]
        return Page(page["results"], None if is_last else page["next"])

    def _read_reply_until(self, end: float, index: int) -> Steps[Any]:
        with contextlib.suppress(TimedOut):
            return (yield from until(end, self._read_reply(index)))
        # A read that waits misses the end of a single job, so look once more.
        return (yield from until(end_of(0), self._read_reply(index)))

    def _read_reply(self, index: int) -> Steps[Any]:
        fields = {"from": checked_index(index), "limit": 1}
        page = yield from self._wait_for("ReadBatchInOrder", fields, peeks=True)
        if not page["results"]:
            size = page["status"]["size"]
            jobs = "1 job" if size == 1 else f"{size} jobs"
            raise Refused("not_found", f"the batch '{self.id}' has {jobs}, and no job {index}")
        return self._reply_of(page["results"][0])

    def _reply_of(self, row: dict[str, Any]) -> Any:
        result = result_of(self.id, row, self._convert)
        if not result.ok:
            raise JobFailed(result)
        return result.reply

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
            result = result_of(self.id, self._rows[0], self._convert)
            del self._rows[0]  # last, so that an interrupt loses no result
            return result
        self._is_last_page = False  # after a retry, the next loop gets further results
        return None

    def _change(self, ask: Ask, is_retry: bool) -> Steps[Any]:
        try:
            # A second retry could give new attempts to a job that has failed again meanwhile.
            return (yield from repeated(ask, may_run_twice=not is_retry, is_served=True))
        finally:
            if is_retry:  # the page may hold failures that no longer count
                self._next, self._is_last_page, self._rows = self.position, False, deque()

    def _order(self, message: str, **fields: Any) -> Steps[BatchProgress]:
        ask = self._ask(message, **fields)
        status = yield from self._change(ask, is_retry=message == "RetryBatch")
        self._check_life(status)
        return progress_of(status)

    def _show_job(self, index: int) -> Steps[JobStatus]:
        row = yield from repeated(self._ask("ShowJob", index=checked_index(index)), is_served=True)
        return job_of(row, self._convert)

    def _steer_job(self, index: int, cancels: bool) -> Steps[bool]:
        ask = self._ask("SteerJob", index=checked_index(index), cancels=cancels)
        done = yield from self._change(ask, is_retry=not cancels)
        return bool(done["is_changed"])


class Batch(BatchReader, Iterator[BatchResult]):
    """Iterates over the results as their jobs end, and gives each once.

    The loop waits for a cluster that is away. It ends when the batch is over.
    """

    def next(self, timeout: float | timedelta | None = None) -> BatchResult:
        """The next result. Raises TimedOut, and StopIteration when the batch is over."""
        if not self._rows:
            self._run(until(end_of(timeout), self._read_page()))
        if (result := self._take_result()) is None:
            raise StopIteration
        return result

    __next__ = next

    def results(self, timeout: float | timedelta | None = None) -> Iterator[BatchResult]:
        """The loop over the batch, with a `timeout` for each result."""
        return map(self.next, itertools.repeat(timeout))  # a generator would end at a TimedOut

    def replies(self, start: int = 0, timeout: float | timedelta | None = None) -> Pages[Any]:
        """Waits for the end of the batch, and gives the replies in the order of the messages.

        Holds one page at a time, and leaves `position` alone. Raises JobFailed at a failed job,
        and TimedOut if one wait takes longer than `timeout`.
        """
        return Pages(
            read_by(self._run, self._read_in_order), checked_index(start), self._reply_of, timeout
        )

    def reply(self, index: int = 0, timeout: float | timedelta | None = None) -> Any:
        """Waits for the end of one job, and returns its reply. Raises JobFailed or TimedOut."""
        return self._run(self._read_reply_until(end_of(timeout), index))

    def progress(self) -> BatchProgress:
        return self._run(self._order("ShowBatch"))

    def cancel(self) -> BatchProgress:
        """Cancels the jobs that have not ended, and the batches that wait for this one."""
        return self._run(self._order("CancelBatch"))

    def retry(self) -> BatchProgress:
        """Gives the failed and cancelled jobs new attempts. The next loop gets their results."""
        return self._run(self._order("RetryBatch"))

    def accept(self) -> BatchProgress:
        """Lets the batches behind it begin despite failed jobs. Raises Refused until it is over."""
        return self._run(self._order("AcceptBatch"))

    def pause(self) -> BatchProgress:
        """No further job begins until `resume`. Running jobs go on."""
        return self._run(self._order("PauseBatch", resumes=False))

    def resume(self) -> BatchProgress:
        return self._run(self._order("PauseBatch", resumes=True))

    def job(self, index: int) -> JobStatus:
        """One job, in any state. Raises Refused if the batch has no such job."""
        return self._run(self._show_job(index))

    def logs(self, index: int = 0) -> str:
        """See `Client.logs`."""
        return self._run(job_status.read_output(f"{self.id}/{checked_index(index)}"))

    def retry_job(self, index: int) -> bool:
        """Gives a failed or cancelled job new attempts, or ends the backoff of a failing one.

        Returns whether that has changed the job. The next loop gets its result.
        """
        return self._run(self._steer_job(index, cancels=False))

    def cancel_job(self, index: int) -> bool:
        """Cancels one job. Returns False if it has ended, or is cancelled already."""
        return self._run(self._steer_job(index, cancels=True))


class AsyncBatch(BatchReader, AsyncIterator[BatchResult]):
    """Like `Batch`, for `async for`. A cancelled wait loses no result."""

    async def next(self, timeout: float | timedelta | None = None) -> BatchResult:
        if not self._rows:
            await self._run(until(end_of(timeout), self._read_page()))
        if (result := self._take_result()) is None:
            raise StopAsyncIteration
        return result

    __anext__ = next

    def results(self, timeout: float | timedelta | None = None) -> AsyncIterator[BatchResult]:
        return AsyncResults(self, timeout)

    def replies(self, start: int = 0, timeout: float | timedelta | None = None) -> AsyncPages[Any]:
        return AsyncPages(
            read_by(self._run, self._read_in_order), checked_index(start), self._reply_of, timeout
        )

    reply = awaited(Batch.reply)
    progress = awaited(Batch.progress)
    cancel = awaited(Batch.cancel)
    retry = awaited(Batch.retry)
    accept = awaited(Batch.accept)
    pause = awaited(Batch.pause)
    resume = awaited(Batch.resume)
    job = awaited(Batch.job)
    logs = awaited(Batch.logs)
    retry_job = awaited(Batch.retry_job)
    cancel_job = awaited(Batch.cancel_job)


@dataclass
class AsyncResults(AsyncIterator[BatchResult]):
    batch: AsyncBatch
    timeout: float | timedelta | None

    async def __anext__(self) -> BatchResult:
        return await self.batch.next(self.timeout)
