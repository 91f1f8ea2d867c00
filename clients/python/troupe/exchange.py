"""The open requests of an asyncio client."""

from __future__ import annotations

import asyncio
import contextlib
import time
from typing import Any, NamedTuple

from troupe import protocol, repeats
from troupe.connection import IDLE_S, Connection
from troupe.conversions import Convert, unchanged
from troupe.dial import Dial
from troupe.errors import MayHaveRun, NotConnected, NotRun, TroupeError
from troupe.scout import HEALTH, Question, Scout
from troupe.servers import DIAL_STEP_S, Servers

TICK_S = 0.1  # between two looks at the deadlines and at the node's signs of life
STAY_S = 2  # for which written asks keep other requests at a node that does not serve


class Request(NamedTuple):
    number: int
    records: bytes
    deadline: float
    answer: asyncio.Future[Any]
    convert: Convert = unchanged  # the reply
    repeats_until: float = 0  # by default, the exchange sends it only once
    may_run_twice: bool = False
    keeps_dialing: bool = False  # until its deadline, instead of for one round
    may_have_run: bool = False  # in an earlier try
    is_pinned: bool = False  # to the present connection

    def outlives_move(self) -> bool:
        """The exchange repeats it at the next node, or the caller of a service does."""
        is_for_service = self.records.startswith(b"system/", protocol.TO_NAME_START.size)
        return self.may_run_twice or (is_for_service and not self.is_pinned)

    def fail(self, error: Exception) -> None:
        if self.may_have_run and isinstance(error, NotRun):
            error = repeats.after_possible_run(error)
        if not self.answer.done():
            self.answer.set_exception(error)

    def repeat_or_fail(self, error: Exception) -> Request | None:
        """The next try, if there is one."""
        until = min(self.deadline, self.repeats_until)
        if repeats.should_repeat(error, self.may_run_twice, self.may_have_run, until):
            may_have_run = self.may_have_run or isinstance(error, MayHaveRun)
            return self._replace(deadline=until, may_have_run=may_have_run)
        self.fail(error)
        return None


class Exchange:
    """Writes the requests of one turn of the loop together, and gives each its answer.

    Belongs to one event loop. A request waits until a node has shown that it is there. If that
    node is lost, waiting requests go to the next node, and so do written ones that may run twice.
    The others end as MayHaveRun.
    """

    def __init__(self, servers: Servers, question: Question = HEALTH) -> None:
        self._question = question
        self._scout: Scout | None = None
        self.loop = asyncio.get_running_loop()
        self.connection_number = 0  # changes when the connection ends
        self._servers = servers
        self._connection: Connection | None = None
        self._dialing: asyncio.Task[None] | None = None
        self._round: Dial | None = None
        self._problems = ""  # of the last whole round
        self._tick: asyncio.TimerHandle | None = None
        self._step: asyncio.TimerHandle | None = None  # of a check for which requests wait
        self._waiting: list[Request] = []
        self._paused: list[Request] = []  # before their next try
        self._written: dict[int, Request] = {}

    def submit(self, request: Request) -> None:
        if not self._waiting:
            self.loop.call_soon(self._advance)
        self._waiting.append(request)

    def submit_on(self, connection_number: int, request: Request) -> None:
        """The request fails rather than use a later connection."""
        if connection_number == self.connection_number:
            self.submit(request._replace(is_pinned=True))
        else:
            request.fail(NotConnected("the connection has ended"))

    def next_server(self) -> int:
        """Leaves the present node, and fails written requests. Returns the number of servers."""
        count = self._servers.pass_over(self._connection)
        self._leave("the client went to another node")
        return count

    def dial_error(self) -> NotConnected | None:
        """For a request whose time is over. None unless the exchange is dialing."""
        problems = self._problems or (self._round and self._round.problems())
        return NotConnected(f"no node answered in time: {problems}") if problems else None

    async def close(self) -> None:
        self._leave("the client was closed")
        for request in self._paused + self._waiting:
            request.fail(NotRun("the client was closed"))
        self._paused, self._waiting = [], []
        if self._dialing and self._dialing.cancel():
            await asyncio.wait([self._dialing])

    def _advance(self) -> None:
        try:
            self._take_turn()
        except (KeyboardInterrupt, SystemExit):
            # A record may be half written or half read, and the program may run the loop again.
            self._leave("the client was interrupted")
            self.loop.call_soon(self._advance)
            raise

    def _take_turn(self) -> None:
        connection, scout = self._connection, self._scout
        if connection and not self._written and time.monotonic() > connection.said_at + IDLE_S:
            self._leave("the connection was idle")
        elif connection and scout:
            if self._waiting or self._written:
                connection.probe()
            self._read(connection, scout)
            if (self._waiting or self._written) and scout.advance():
                self._read(connection, scout)
            is_held = scout.reason_to_leave or scout.holds_requests()
            if self._waiting and connection.is_fresh() and not is_held:
                self._write(connection)
                self._read(connection, scout)
            if scout.holds_requests() and not self._step:
                self._step = self.loop.call_later(DIAL_STEP_S, self._take_step)
            if reason := self._servers.reason_to_leave(connection, bool(self._written)):
                self._leave(reason)
            elif scout.reason_to_leave and self._may_move(scout.found_at):
                self._leave(scout.reason_to_leave)
        is_dialing = self._dialing and not self._dialing.done()
        if self._waiting and not self._connection and not is_dialing:
            self._dialing = self.loop.create_task(self._dial())
        if not self._tick and (self._waiting or self._written):
            self._tick = self.loop.call_later(TICK_S, self._expire)

    def _take_step(self) -> None:
        self._step = None
        if self._waiting:
            self._advance()

    def _may_move(self, wanted_since: float) -> bool:
        """The node may yet answer an ask. So that ends as MayHaveRun only if it holds up others."""
        movable = [request.outlives_move() for request in self._written.values()]
        is_wanted = bool(self._waiting) or any(movable)
        return all(movable) or (is_wanted and time.monotonic() > wanted_since + STAY_S)

    def _open_bytes(self) -> int:
        return sum(len(request.records) for request in self._written.values())

    def _write(self, connection: Connection) -> None:
        wanted = [request for request in self._waiting if not request.answer.done()]
        self._written |= {request.number: request for request in wanted}
        self._waiting = []
        connection.write([request.records for request in wanted])

    def _read(self, connection: Connection, scout: Scout) -> None:
        for kind, content in connection.read():
            request = self._written.get(protocol.answered_request(kind, content))
            if request is None:
                scout.note_record(kind, content)
                continue
            if not request.answer.done():
                try:
                    request.answer.set_result(request.convert(protocol.read_answer(kind, content)))
                except (TroupeError, ValueError) as error:
                    scout.note_error(error)
                    self._pause_or_fail(request, error)
            elif kind == protocol.REPLY:
                # A stream that is opened and dropped ends at once, and so frees its actor.
                with contextlib.suppress(ValueError):
                    request.convert(protocol.read_answer(kind, content))
            del self._written[request.number]  # last, so that it ends also after an interrupt

    def _pause_or_fail(self, request: Request, error: Exception) -> None:
        if again := request.repeat_or_fail(error):
            if not self._paused:
                self.loop.call_later(repeats.PAUSE_S, self._resume)
            self._paused.append(again)

    def _resume(self) -> None:
        paused, self._paused = self._paused, []
        self._queue_again(paused)
        self._advance()

    def _queue_again(self, requests: list[Request]) -> None:
        """They keep the order in which their calls began."""
        self._waiting = sorted(requests + self._waiting, key=lambda request: request.number)

    def _expire(self) -> None:
        self._tick = None
        now = time.monotonic()
        for request in self._waiting:
            if request.deadline <= now:
                request.fail(self.dial_error() or NotConnected("no node answered in time"))
        self._waiting = [request for request in self._waiting if not request.answer.done()]
        self._advance()
        for request in [one for one in self._written.values() if one.deadline <= now]:
            error = MayHaveRun("no answer came in time")
            self._written.pop(request.number).fail(error)
            if self._scout:
                self._scout.note_error(error)

    async def _dial(self) -> None:
        self._round = None
        try:
            self._round = self._servers.dial()
            with contextlib.closing(self._round) as dial:
                while (connection := next(dial)) is None:
                    await asyncio.sleep(DIAL_STEP_S)
        except Exception as error:  # nobody awaits this task, so the requests must tell
            self._problems = str(error)
            may_pass = isinstance(error, NotConnected) and self._round and self._round.may_pass()
            tries = [
                one
                if may_pass and one.keeps_dialing
                else one.repeat_or_fail(NotConnected(str(error)))
                for one in self._waiting
            ]
            self._waiting = [one for one in tries if one]  # the next tick dials again
        else:
            self._round, self._problems = None, ""
            self._connection = connection
            self._scout = Scout(self._servers, connection, self._question, self._open_bytes)
            self.loop.add_reader(connection.socket.fileno(), self._advance)
            self.loop.call_soon(self._advance)

    def _leave(self, reason: str) -> None:
        if self._connection:
            self.loop.remove_reader(self._connection.socket.fileno())
            self._connection.close()
            self._connection = None
        if self._scout:
            self._scout.close()
            self._scout = None
        self.connection_number += 1
        for request in self._waiting:
            if request.is_pinned:
                request.fail(NotConnected(reason))
        self._waiting = [request for request in self._waiting if not request.is_pinned]
        # Without a pause, so that no later request passes them.
        tries = [one.repeat_or_fail(MayHaveRun(reason)) for one in self._written.values()]
        self._queue_again([one for one in tries if one])
        self._written.clear()
