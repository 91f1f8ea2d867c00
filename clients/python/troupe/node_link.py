"""The requests that a client has written to one node."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from troupe import protocol, repeats
from troupe.arguments import deadline_after
from troupe.caller import Caller, never
from troupe.connection import Connection
from troupe.conversions import Convert, unchanged
from troupe.errors import MayHaveRun, NotRun, Refused, TroupeError
from troupe.schemas import Conversion, question_for

numbers = itertools.count(1)  # of requests


class Pin:
    """Keeps the requests of a stream on the link that has answered the first one."""

    link_number = 0


class Request(NamedTuple):
    number: int
    records: bytes  # without any, it only asks for a connection
    deadline: float
    answer: Any  # has `done`, `set_result` and `set_exception`, as a future does
    gives_up: Callable[[], bool] = never  # then it ends as at its deadline
    pin: Pin | None = None
    convert: Convert = unchanged  # the reply
    repeats_until: float = 0  # by default, the exchange sends it only once
    may_run_twice: bool = False
    keeps_dialing: bool = False  # until its deadline, instead of for one round
    message: str = ""  # its name, which nodes and workers may not know
    may_have_run: bool = False  # in an earlier try
    turned_away_on: int = 0  # the number of the last link whose node was leaving

    def actor(self) -> bytes:
        end = 4 + int.from_bytes(self.records[1:4], "little")
        return self.records[protocol.TO_NAME_START.size : end]

    def link_number(self) -> int:
        """Of the only link that it may use; 0 if it may use any."""
        return self.pin.link_number if self.pin else 0

    def outlives_move(self) -> bool:
        """The exchange repeats it at the next node, or the caller of a service does."""
        is_for_service = self.records.startswith(b"system/", protocol.TO_NAME_START.size)
        return self.may_run_twice or (is_for_service and not self.pin)

    def is_over(self, now: float) -> bool:
        return self.deadline <= now or self.gives_up()

    def fail(self, error: Exception) -> None:
        if self.may_have_run and isinstance(error, NotRun):
            error = repeats.after_possible_run(error)
        if isinstance(error, Refused) and error.args == (protocol.NO_FUNCTION,):
            error.args = (f"{error}: {self.message}",)
        if not self.answer.done():
            self.answer.set_exception(error)

    def repeat_or_fail(self, error: Exception) -> Request | None:
        """The next try, if there is one."""
        until = 0 if self.gives_up() else min(self.deadline, self.repeats_until)
        if repeats.should_repeat(error, self.may_run_twice, self.may_have_run, until):
            may_have_run = self.may_have_run or isinstance(error, MayHaveRun)
            return self._replace(deadline=until, may_have_run=may_have_run)
        self.fail(error)
        return None


def request_of(
    ask: tuple[str, str, Any],
    timeout: float,
    answer: Any,
    trace: bytes = b"",
    gives_up: Callable[[], bool] = never,
    pin: Pin | None = None,
) -> Request:
    """One that is sent only once. `ask` has the actor, the message and its fields."""
    number, deadline = next(numbers), deadline_after(timeout)
    records = protocol.request(number, *ask, int(deadline * 1e6), protocol.REQUEST, trace)
    return Request(number, records, deadline, answer, gives_up, pin)


class Call(NamedTuple):
    """An ask or a send of the program, before its check."""

    kind: int
    ask: tuple[str, str, Any]
    deadline: float
    keeps_dialing: bool
    caller: Caller

    def question(self) -> Call:
        """For the description that its check needs."""
        return self._replace(kind=protocol.REQUEST, ask=question_for(self.ask))

    def records(self, number: int, fields: Any) -> bytes:
        terms = (int(self.deadline * 1e6), self.kind, self.caller.trace)
        return protocol.request(number, *self.ask[:2], fields, *terms)

    def request(self, convert: Conversion, answer: Any, gives_up: Callable[[], bool]) -> Request:
        """One that is sent again as far as its `convert` says that this is safe."""
        number, fields = next(numbers), convert.fields(self.ask[2])
        end, safe = time.monotonic() + repeats.REPEAT_S_MAX, convert.may_run_twice(fields)
        terms = (convert.reply, end, safe, self.keeps_dialing, self.ask[1])
        records = self.records(number, fields)
        return Request(number, records, self.deadline, answer, gives_up, None, *terms)


class NodeLink:
    """Gives each written request its reply. Not thread-safe."""

    def __init__(self, connection: Connection, number: int) -> None:
        self.connection = connection
        self.number = number
        self.written: dict[int, Request] = {}
        self.has_had_stream = False
        self.is_leaving = False  # its node has turned a request away

    def open_bytes(self) -> int:
        return sum(len(request.records) for request in self.written.values())

    def write(self, requests: list[Request]) -> None:
        wanted = {request.number: request for request in requests if not request.answer.done()}
        self.written |= wanted
        requests.clear()  # before an interrupt could leave them in both places
        self.connection.write([request.records for request in wanted.values()])

    def read(
        self,
        on_error: Callable[[NodeLink, Request, Exception], None],
        on_other: Callable[[int, bytes], None] | None = None,
    ) -> None:
        records = self.connection.read()
        for kind, content in records:
            number = protocol.answered_request(kind, content)
            request = self.written.get(number)
            if request is None:
                if number == protocol.ALL_UNANSWERED:  # the loop takes these too
                    failure = content[8:]
                    records += [(kind, one.to_bytes(8, "little") + failure) for one in self.written]
                elif on_other:
                    on_other(kind, content)
                continue
            if request.pin and kind == protocol.REPLY:
                request.pin.link_number, self.has_had_stream = self.number, True
            # Also if nobody waits: a stream that is opened and dropped ends, and frees its actor.
            try:
                reply = request.convert(protocol.read_answer(kind, content))
                if not request.answer.done():
                    request.answer.set_result(reply)
            except (TroupeError, ValueError) as error:
                if not request.answer.done():
                    on_error(self, request, error)
            del self.written[number]  # last, so that it ends also after an interrupt

    def write_followers(self, waiting: list[Request]) -> None:
        """For a node that leaves: takes the requests that must still go there.

        A request could overtake an open one for the same name. So it follows that, and the node
        turns it away once it cannot.
        """
        actors = {request.actor() for request in self.written.values()}
        own: list[Request] = []
        others: list[Request] = []
        for one in waiting:
            follows = not one.pin and one.turned_away_on < self.number and one.actor() in actors
            (own if follows or one.link_number() == self.number else others).append(one)
        waiting[:] = others
        if own:
            self.write(own)
