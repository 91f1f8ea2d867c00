"""Sends the jobs of a batch in parts."""

import contextlib
import secrets
import time
from collections import deque
from collections.abc import Iterator
from typing import Any, NamedTuple

from troupe import steps
from troupe.batches import actor_of
from troupe.caller import Caller
from troupe.errors import NotRun, Refused, TroupeError
from troupe.job_encoder import BAD_JOB, JobEncoder
from troupe.orders import BatchOrder
from troupe.schemas import Schemas
from troupe.steps import REQUEST_S, Ask, Finish, Repetition, Start, Steps, repeated

PART_MESSAGES = 10_000
PART_BYTES = 1024 * 1024
PART_S = 1  # after which a part ends, so that jobs of a slow source begin
OPEN_PARTS_MAX = 8  # that are under way at once
OPEN_BYTES_MAX = OPEN_PARTS_MAX * PART_BYTES


class OpenPart(NamedTuple):
    """It is cut, and not yet known to be stored."""

    fields: dict[str, Any]  # those of `SubmitBatch` that are its own
    size: int


class Submission:
    """One call of `submit`. It holds the parts under way, the next one, and one message beyond it.

    Take the steps of `begin`. Then `add` each message, and take the steps of `send_part` whenever
    that returns True. `finish` returns the status of the batch. Do all that in `naming_the_batch`.
    Between these calls, `flush` may run. Not thread-safe.
    """

    def __init__(self, order: BatchOrder, schemas: Schemas | None, caller: Caller) -> None:
        self.was_over = False
        self.encoder = JobEncoder(order.pool, order.message, schemas, order.allow_unhosted)
        self._wait_for_worker = order.wait_for_worker
        self._id = f"py-{secrets.token_hex(8)}" if order.id is None else order.id
        self._actor = actor_of(self._id)
        self._receiver: dict[str, Any] = {"to": order.pool, "message": order.message}
        self._fields: dict[str, Any] = {**self._receiver, "after": "", **order.options()}
        self._plan = order.plan()
        self._has_failed_flush = False
        self._caller = caller
        self._may_exist = False  # the batch, because of this call
        self._explained: BaseException | None = None  # its text says what is left of the batch
        self._part: list[bytes] = []
        self._part_bytes = 0
        self._part_ends_at = 0.0
        self._renews_at = float("inf")  # then an empty part keeps the open batch from expiring
        self._held = b""  # the first message of the next part
        self._bad_message: Exception | None = None
        self._open: deque[OpenPart] = deque()
        self._handles: deque[Any] = deque()  # of the open parts, as long as none has failed
        self._status: dict[str, Any] = {}
        self._waited = 0.0  # in vain, since the last reply
        self._added = 0
        self._sent = 0  # and stored

    @contextlib.contextmanager
    def naming_the_batch(self) -> Iterator[None]:
        """An error leaves an open batch whose jobs run, and its id may be a random one."""
        try:
            yield
        except BaseException as error:
            if self._may_exist:
                self._name_batch_in(error)
            raise

    def begin(self) -> Steps[None]:
        self._caller.check()
        yield from self.encoder.begin(self._wait_for_worker)

    def add(self, fields: object) -> bool:
        """Returns whether a part is full. For a bad message, `send_part` then raises."""
        try:
            body = self.encoder.encode(fields)
        except BAD_JOB as error:
            self._bad_message = error
            return True
        self._added += 1
        # The plan travels in the first part, where the largest message would leave it no room.
        crowds_plan = bool(self._plan) and self._added == 1 and len(body) > PART_BYTES
        is_full = bool(self._part) and (
            len(self._part) == PART_MESSAGES
            or self._part_bytes + len(body) > PART_BYTES
            or time.monotonic() > self._part_ends_at
        )
        if is_full or crowds_plan or self._has_failed_flush:
            self._held = body
            return True
        self._append(body)
        return False

    def send_part(self) -> Steps[None]:
        if error := self._bad_message:
            yield from self._await_all()  # so that the error says what is stored
            error.args = (f"message {self._added}: {error}{self._what_is_left()}",)
            self._explained = error
            raise error
        yield from self._send(is_last=False)
        self._append(self._held)
        self._held = b""

    def is_overdue(self) -> bool:
        due = self._part_ends_at if self._part or self._open else self._renews_at
        return time.monotonic() > due

    def flush(self) -> Steps[None]:
        """Stores the jobs that are overdue. Raises only an error that will last.

        After any error the parts stay open, and `send_part` or `finish` sends them again.
        """
        if not self.is_overdue():
            return
        self._has_failed_flush = True
        try:
            if self._part or not self._open:
                yield from self._send(is_last=False)
            yield from self._await_all()
        except TroupeError as error:
            next_try = steps.repetition_after(error, may_run_twice=True, is_served=True)
            if next_try is not Repetition.PATIENTLY:
                raise

    def finish(self) -> Steps[dict[str, Any]]:
        yield from self._send(is_last=True)
        yield from self._await_all()
        if self.was_over:
            steps.log.info("the batch %r was over before this submit, so no job runs", self._id)
        return self._status

    def _append(self, body: bytes) -> None:
        if not self._part:
            self._part_ends_at = time.monotonic() + PART_S
        self._part.append(body)
        self._part_bytes += len(body)

    def _send(self, is_last: bool) -> Steps[None]:
        self._caller.check()  # or else a cancelled job would go on adding work
        own = {"messages": self._part, "is_last": is_last, "label": secrets.token_hex(8)}
        before = {"after": "@" + self._open[-1].fields["label"]} if self._open else {}
        self._open.append(OpenPart(own, self._part_bytes))
        self._part, self._part_bytes = [], 0
        is_next = len(self._handles) == len(self._open) - 1
        if self._status and is_next:  # the first part goes alone, because it may have a plan
            ask = Ask(self._actor, "SubmitBatch", {**self._fields, **own, **before})
            began = time.monotonic()
            try:
                self._handles.append((yield Start(ask, OPEN_PARTS_MAX * REQUEST_S)))
            except TroupeError:
                self._waited += time.monotonic() - began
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
            began = time.monotonic()
            try:
                reply = yield Finish(self._handles.popleft())
            except TroupeError:
                self._handles.clear()
                self._waited += time.monotonic() - began
        if reply is None:
            fields = {**self._fields, **self._open[0].fields}
            reply = yield from self._send_alone(fields)
        self._waited = 0
        if not self._status:
            self.was_over = reply["was_over"]
        self._sent += len(self._open.popleft().fields["messages"])
        self._fields["after"] = reply["next"]
        self._status = reply["status"]
        self._renews_at = time.monotonic() + self._fields["retention"] / 1e9 / 3
        self._has_failed_flush = self._has_failed_flush and bool(self._open)

    def _send_alone(self, fields: dict[str, Any]) -> Steps[Any]:
        """Also for a part that has failed in any way. Only this error counts."""
        is_first = not self._status
        may_have_existed, self._may_exist = self._may_exist, True
        try:
            if is_first and (self._plan or self._caller.is_command):
                whole: dict[str, Any] = {**self._receiver, "plan": self._plan, "part": fields}
                if self._caller.is_command:
                    whole["job"] = self._caller.job_id
                return (yield from repeated(Ask(self._actor, "PlanBatch", whole)))
            ask = Ask(self._actor, "SubmitBatch", fields)
            return (yield from repeated(ask, is_served=not is_first, waited=self._waited))
        except TroupeError as error:
            if not may_have_existed and isinstance(error, (NotRun, Refused)):
                self._may_exist = False
                raise
            if isinstance(error, Refused):  # another try cannot help, so it gets no such advice
                left = f"; the batch '{self._id}' has taken the first {self._sent} messages"
            else:
                left = self._what_is_left() or f"; the batch '{self._id}' may exist"
            error.args = (f"{error}{left}",)
            self._explained = error
            raise

    def _what_is_left(self) -> str:
        if not self._sent:
            return ""
        return (
            f"; the batch '{self._id}' has the first {self._sent} messages: submit it again with "
            "this id, or cancel it"
        )

    def _name_batch_in(self, error: Any) -> None:
        """The program's own error keeps its class and its text, by which the program may steer."""
        note = (
            f"submit has broken off, and the jobs that the batch '{self._id}' has got so far run: "
            "submit it again with this id, or cancel it"
        )
        if error is not self._explained:
            steps.log.warning("%s", note)  # for a program that catches the error
        with contextlib.suppress(AttributeError):  # it may be frozen
            if not hasattr(error, "batch_id"):
                error.batch_id = self._id
            if error is not self._explained:
                error.add_note(note)
