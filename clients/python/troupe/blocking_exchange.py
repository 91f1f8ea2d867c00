"""The requests of a blocking client."""

from __future__ import annotations

import contextlib
import os
import threading
import time
from collections.abc import Callable
from typing import Any

from troupe import protocol
from troupe.arguments import deadline_after
from troupe.connection import FRESH_S, IDLE_S, Connection
from troupe.endpoint_dial import REDIAL_S
from troupe.errors import MayHaveRun, NotConnected, NotRun, TroupeError
from troupe.repeats import PAUSE_S
from troupe.scout import HEALTH, Question, Scout
from troupe.servers import DIAL_STEP_S, Servers

SIGN_OF_LIFE_S = 0.1  # between two looks for one, while an answer is awaited
START_S = 5  # for a connection, if the request will be sent again without one


def never() -> bool:
    return False


def always() -> bool:
    return True


class BlockingExchange:
    """Writes one request to a living node, and waits for its answer. Threads take turns.

    A broken connection is opened again by the next request, as is one from before fork().
    """

    def __init__(self, servers: Servers, question: Question = HEALTH) -> None:
        self._question = question
        self._scout: Scout | None = None
        self._open_bytes: dict[int, int] = {}  # by request
        self._servers = servers
        self._process = os.getpid()
        self._connection: Connection | None = None
        self._read_at = time.monotonic()
        self._in_use = threading.RLock()
        self._last_request = 0
        self._is_pinned = False
        self._started: dict[int, tuple[int, bytes] | None] = {}  # the answers, by request

    def connect(self, deadline: float, stops_dialing: Callable[[], bool] = always) -> Connection:
        """`stops_dialing` is asked after each round over all servers."""
        if self._is_pinned:
            raise NotConnected("the connection has ended")
        connection = self._dial(deadline, stops_dialing)
        self._connection = connection
        sizes = self._open_bytes.values()
        self._scout = Scout(self._servers, connection, self._question, lambda: sum(sizes))
        return connection

    def _dial(self, deadline: float, stops_dialing: Callable[[], bool]) -> Connection:
        problems = ""  # a whole round knows more than one that the deadline cuts short
        while True:
            with contextlib.closing(self._servers.dial()) as dial:
                try:
                    while (connection := next(dial)) is None and time.monotonic() < deadline:
                        time.sleep(DIAL_STEP_S)
                except NotConnected as error:
                    if stops_dialing() or not dial.may_pass():
                        raise
                    problems = str(error)
                else:
                    if connection:
                        return connection
                    raise NotConnected(f"no node answered in time: {problems or dial.problems()}")
            time.sleep(max(0, min(REDIAL_S, deadline - time.monotonic())))

    def control(
        self, message: str, fields: Any, timeout: float, gives_up: Callable[[], bool] = never
    ) -> Any:
        deadline = deadline_after(timeout)
        return self.request(protocol.REQUEST, protocol.CONTROL, message, fields, deadline, gives_up)

    def request(
        self,
        kind: int,
        actor: str,
        message: str,
        fields: Any,
        deadline: float,
        gives_up: Callable[[], bool] = never,
        may_run_twice: bool = False,
        keeps_dialing: bool = False,
        trace: bytes = b"",
    ) -> Any:
        """The wait for the answer also ends, with MayHaveRun, once `gives_up` says so."""
        self._notice_fork()
        with self._in_use:
            stops_dialing = gives_up if keeps_dialing else always
            # The node may yet answer an ask, which nobody would repeat at the next one.
            may_move = may_run_twice or actor.startswith("system/")
            ask, pause = (actor, message, fields), 0.0
            while True:
                number = self._write(kind, ask, deadline, deadline, stops_dialing, trace)
                try:
                    return self._await(number, deadline, gives_up, may_move)
                except NotRun as error:
                    is_over = time.monotonic() + 2 * pause >= deadline or gives_up()
                    if is_over or not error.is_turned_away:
                        raise
                time.sleep(pause)  # there may be no other node
                pause = PAUSE_S

    def start(
        self,
        ask: tuple[str, str, Any],
        timeout: float,
        patience: float = START_S,
        trace: bytes = b"",
    ) -> int:
        """Writes a request, and returns its number for `finish`. Others may follow meanwhile."""
        self._notice_fork()
        with self._in_use:
            connected_by = deadline_after(min(timeout, patience, START_S))
            deadline = deadline_after(timeout)
            return self._write(protocol.REQUEST, ask, connected_by, deadline, always, trace)

    def finish(self, number: int, timeout: float, gives_up: Callable[[], bool] = never) -> Any:
        self._notice_fork()
        with self._in_use:
            return self._await(number, deadline_after(timeout), gives_up, may_move=True)

    def _write(
        self,
        kind: int,
        ask: tuple[str, str, Any],
        connected_by: float,
        deadline: float,
        stops_dialing: Callable[[], bool] = always,
        trace: bytes = b"",
    ) -> int:
        self._last_request += 1
        number = self._last_request
        records = protocol.request(number, *ask, int(deadline * 1e6), kind, trace)
        try:
            self._find_living_node(connected_by, stops_dialing).write([records])
        except TroupeError:
            raise
        except BaseException:
            self.close()  # an interrupt may have left half a record, or a gap in the sequence
            raise
        self._started[number] = None
        self._open_bytes[number] = len(records)
        return number

    def _await(
        self, number: int, deadline: float, gives_up: Callable[[], bool], may_move: bool
    ) -> Any:
        answer = None
        try:
            if number not in self._started:
                raise MayHaveRun("the connection has ended")
            while (answer := self._started.get(number)) is None:
                if (connection := self._connection) is None:
                    raise MayHaveRun("the connection has ended")
                self._receive(connection, deadline)
                if self._started.get(number) is not None:
                    continue
                reason = self._servers.reason_to_leave(connection, has_open_requests=True)
                if not reason and (verdict := self._check_node()) and may_move:
                    reason = "" if self._is_node_leaving() else verdict
                if reason:
                    self.close()
                    raise MayHaveRun(reason)
                if time.monotonic() >= deadline or gives_up():
                    raise MayHaveRun("no answer came in time")
            return protocol.read_answer(*answer)
        except TroupeError as error:
            if self._scout:
                self._scout.note_error(error)
            if error.is_turned_away:
                self.next_server()
            raise
        except BaseException:
            if answer is None:
                self.close()  # an interrupt may have dropped a frame
            raise
        finally:
            self._started.pop(number, None)
            self._open_bytes.pop(number, None)

    def pin(self) -> None:
        """Later requests use the present connection, or fail."""
        self._is_pinned = True

    def next_server(self) -> int:
        """Leaves the present node. Returns the number of servers."""
        count = self._servers.pass_over(self._connection)
        self.close()
        return count

    def close(self) -> None:
        self._notice_fork()
        parts = (self._connection, self._scout)
        self._connection = self._scout = None  # first, in case of an interrupt
        for part in parts:
            if part:
                part.close()
        self._started.clear()
        self._open_bytes.clear()

    def _notice_fork(self) -> None:
        """The connection stays the parent's, and so does the thread that may hold the lock."""
        if self._process != os.getpid():
            self._process = os.getpid()
            self._connection = self._scout = None
            self._in_use = threading.RLock()
            self._started.clear()

    def _find_living_node(self, deadline: float, stops_dialing: Callable[[], bool]) -> Connection:
        """A request that is not yet written can still go to another node."""
        if self._connection is not None:
            self._read(self._connection)
            if time.monotonic() > self._connection.said_at + IDLE_S:
                self.close()
            elif time.monotonic() > self._read_at + FRESH_S:
                self._connection.forget_signs()
        while True:
            if self._connection is None:
                self.connect(deadline, stops_dialing)
            elif self._check_node() and not self._stays_to_the_end():
                self.close()
            elif self._connection.is_fresh() and not self._is_held():
                return self._connection
            elif self._servers.reason_to_leave(self._connection, has_open_requests=False):
                self.close()
            elif time.monotonic() >= deadline:
                raise NotConnected("no node answered in time")
            else:
                self._receive(self._connection, deadline)

    def _check_node(self) -> str:
        """Why another node would serve better; empty if none would."""
        if self._scout is None:
            return ""
        self._scout.advance()
        return self._scout.reason_to_leave

    def _is_node_leaving(self) -> bool:
        return self._scout is not None and self._scout.is_leaving

    def _stays_to_the_end(self) -> bool:
        """A node that leaves still serves the requests and the stream that have begun there."""
        return self._is_node_leaving() and (self._is_pinned or bool(self._started))

    def _is_held(self) -> bool:
        return self._scout is not None and self._scout.holds_requests()

    def _receive(self, connection: Connection, deadline: float) -> None:
        """Takes the records that arrive next; none if the node stays quiet for a moment."""
        connection.probe()
        step = DIAL_STEP_S if self._is_held() else SIGN_OF_LIFE_S
        seconds = min(deadline - time.monotonic(), step)
        connection.socket.poll(max(0, int(seconds * 1000) + 1))
        self._read_at = time.monotonic()
        self._read(connection)

    def _read(self, connection: Connection) -> None:
        for record in connection.read():
            if (number := protocol.answered_request(*record)) in self._started:
                self._started[number] = self._started[number] or record
            elif number == protocol.ALL_UNANSWERED:
                self._started = {one: got or record for one, got in self._started.items()}
            elif self._scout:
                self._scout.note_record(*record)
