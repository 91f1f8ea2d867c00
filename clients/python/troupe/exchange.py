"""Dials, fails over and repeats requests, for both clients. Nothing here waits."""

import itertools
import math
import time

from troupe import repeats
from troupe.connection import IDLE_S, Connection
from troupe.dial import Dial
from troupe.errors import MayHaveRun, NotConnected, NotRun
from troupe.node_link import NodeLink, Request
from troupe.scout import HEALTH, Question, Scout
from troupe.servers import DIAL_STEP_S, Servers

TICK_S = 0.1  # between two looks at the deadlines and at the node's signs of life
STAY_S = 2  # for which written asks keep other requests at a node that does not serve


class Exchange:
    """Writes the requests that came since its last turn together, and gives each its answer.

    A driver calls `advance` after a `submit`, when a connection has news, and at the time that the
    last turn has returned. Not thread-safe.

    A request waits until a node has shown that it is there. If that node is lost, waiting requests
    go to the next node, and so do written ones that may run twice. The others end as MayHaveRun.
    A node that leaves keeps its link until it has answered.
    """

    # Any other one may come from the program's signal handler, and must reach the program.
    _DIAL_ERRORS: tuple[type[Exception], ...] = (NotConnected, ValueError)

    def __init__(self, servers: Servers, question: Question = HEALTH) -> None:
        self._question = question
        self._scout: Scout | None = None
        self._servers = servers
        self._link: NodeLink | None = None
        self._parting: list[NodeLink] = []  # to nodes that leave, the oldest first
        self._link_numbers = itertools.count(1)
        self._parted_at = self._dials_at = -math.inf
        self._round: Dial | None = None
        self._problems = ""  # of the last whole round
        self._ticks_at = math.inf
        self._waiting: list[Request] = []
        self._paused: list[Request] = []  # until the next tick
        self._is_sorted = True

    def submit(self, request: Request) -> None:
        if request.pin and request.link_number() not in (0, *(one.number for one in self.links())):
            request.fail(NotConnected("the connection has ended"))
            return
        if not self._waiting:
            self._on_waiting()
        self._waiting.append(request)

    def advance(self, is_due: bool = False) -> float:
        """Returns the time of the next turn. With `is_due`, it looks at the deadlines at once."""
        now = time.monotonic()
        if is_tick := is_due or now >= self._ticks_at:
            self._ticks_at = math.inf
            self._expire_waiting(now)
        link = self._link
        if link and not link.written and now > link.connection.said_at + IDLE_S:
            self._leave(link, "the connection was idle")
        if self._parting:
            self._serve_leavers()
        if not self._link and (self._round or (self._waiting and now >= self._dials_at)):
            self._dial(now)
        if self._link and self._scout:
            self._serve(self._link, self._scout)
        if is_tick:
            self._expire_written(now)  # last, because their answers may have come
        return self._next_turn(now)

    def note_absence(self) -> None:
        """For a driver that has taken no turn for a while: what has come meanwhile may be old."""
        for link in self.links():
            link.read(self._take_error, self._scout.note_record if self._scout else None)
            link.connection.forget_signs()
            if time.monotonic() > link.connection.said_at + IDLE_S:
                self._leave(link, "the connection was idle")

    def next_server(self) -> int:
        """Leaves the present node, and fails written requests. Returns the number of servers."""
        count = self._servers.pass_over(self._link.connection if self._link else None)
        if self._link:
            self._leave(self._link, "the client went to another node")
        return count

    def end_dial(self) -> None:
        """The next turn begins a new round, if a request waits."""
        dial, self._round, self._problems = self._round, None, ""
        if dial:
            dial.close()

    def drop(self) -> None:
        """Ends all requests and connections."""
        self._leave_all("the client was closed")
        for request in self._paused + self._waiting:
            request.fail(NotRun("the client was closed"))
        self._paused, self._waiting = [], []

    def links(self) -> list[NodeLink]:
        return [*self._parting, self._link] if self._link else list(self._parting)

    def has_unsent(self) -> bool:
        return bool(self._waiting)

    def dial_error(self) -> NotConnected | None:
        """For a request whose time is over. None unless the exchange is dialing."""
        problems = self._problems or (self._round and self._round.problems())
        return NotConnected(f"no node answered in time: {problems}") if problems else None

    def _on_waiting(self) -> None:
        """For a driver that must be told to take a turn."""

    def _on_open(self, connection: Connection) -> None:
        """For a driver that must be told which connections to wait for."""

    def _on_close(self, connection: Connection) -> None:
        """Comes while its socket is still open."""

    def _next_turn(self, now: float) -> float:
        has_written = self._link and self._link.written
        if not (has_written or self._waiting or self._paused or self._parting):
            self._ticks_at = math.inf
        elif self._ticks_at == math.inf:
            self._ticks_at = now + TICK_S
        # No descriptor tells of a dial's progress, or of the other nodes that the scout asks.
        if self._round or (self._waiting and (not self._scout or self._scout.holds_requests())):
            return now + DIAL_STEP_S
        return self._ticks_at

    def _serve(self, link: NodeLink, scout: Scout) -> None:
        connection = link.connection
        link.read(self._take_error, scout.note_record)
        if self._waiting or link.written:
            connection.probe()
            scout.advance()
            is_held = link.is_leaving or scout.reason_to_leave or scout.holds_requests()
            if self._waiting and connection.is_fresh() and not is_held:
                link.write(self._sorted_waiting())
        if link.is_leaving or (scout.reason_to_leave and scout.is_leaving):
            self._part(link, scout)
        elif reason := self._servers.reason_to_leave(connection, bool(link.written)):
            self._leave(link, reason)
        elif scout.reason_to_leave and self._may_move(link, scout.found_at):
            self._leave(link, scout.reason_to_leave)

    def _part(self, link: NodeLink, scout: Scout) -> None:
        self._link, self._scout, self._parting = None, None, [*self._parting, link]
        scout.close()
        self._servers.pass_over(link.connection)
        # There may be no other node.
        self._dials_at, self._parted_at = self._parted_at + repeats.PAUSE_S, time.monotonic()
        self._serve_leavers()

    def _serve_leavers(self) -> None:
        for link in list(self._parting):
            link.connection.probe()
            link.read(self._take_error)
            if self._waiting and not link.connection.problem:
                link.write_followers(self._sorted_waiting())
            reason = self._servers.reason_to_leave(link.connection, bool(link.written))
            if reason or not (link.written or link.has_had_stream):
                self._leave(link, reason)

    def _may_move(self, link: NodeLink, wanted_since: float) -> bool:
        """The node may yet answer an ask. So that ends as MayHaveRun only if it holds up others."""
        movable = [request.outlives_move() for request in link.written.values()]
        is_wanted = bool(self._waiting) or any(movable)
        return all(movable) or (is_wanted and time.monotonic() > wanted_since + STAY_S)

    def _take_error(self, link: NodeLink, request: Request, error: Exception) -> None:
        if isinstance(error, NotRun) and error.is_turned_away:
            link.is_leaving = True
            # Without a pause, so that no later request passes it.
            self._queue_again([request._replace(turned_away_on=link.number)])
            return
        if self._scout and link is self._link:
            self._scout.note_error(error)
        if again := request.repeat_or_fail(error):
            self._paused.append(again)

    def _queue_again(self, requests: list[Request]) -> None:
        self._is_sorted = False
        self._waiting += requests

    def _sorted_waiting(self) -> list[Request]:
        """In the order in which their calls began."""
        if not self._is_sorted:
            self._waiting.sort(key=lambda request: request.number)
            self._is_sorted = True
        return self._waiting

    def _expire_waiting(self, now: float) -> None:
        if self._paused:
            paused, self._paused = self._paused, []
            self._queue_again(paused)
        for request in self._waiting:
            if request.is_over(now):
                request.fail(self.dial_error() or NotConnected("no node answered in time"))
        self._forget_ended()

    def _expire_written(self, now: float) -> None:
        for link in self.links():
            for request in [one for one in link.written.values() if one.is_over(now)]:
                error = MayHaveRun("no answer came in time")
                link.written.pop(request.number).fail(error)
                if self._scout:
                    self._scout.note_error(error)

    def _forget_ended(self) -> None:
        self._waiting = [request for request in self._waiting if not request.answer.done()]

    def _dial(self, now: float) -> None:
        try:
            self._round = self._round or self._servers.dial()
            connection = next(self._round)
        except self._DIAL_ERRORS as error:
            may_pass = isinstance(error, NotConnected) and self._round and self._round.may_pass()
            self.end_dial()
            self._problems, self._dials_at = str(error), now + repeats.PAUSE_S
            tries = [
                one
                if may_pass and one.keeps_dialing
                else one.repeat_or_fail(NotConnected(str(error)))
                for one in self._waiting
            ]
            self._waiting = [one for one in tries if one]
            return
        if connection:
            self.end_dial()
            link = self._link = NodeLink(connection, next(self._link_numbers))
            self._scout = Scout(self._servers, connection, self._question, link.open_bytes)
            self._on_open(connection)
            for request in self._waiting:
                if not request.records:
                    request.answer.set_result(None)
            self._forget_ended()

    def _leave_all(self, reason: str) -> None:
        self.end_dial()
        for link in self.links():
            self._leave(link, reason)

    def _leave(self, link: NodeLink, reason: str) -> None:
        if not link.connection.socket.closed:
            self._on_close(link.connection)
            link.connection.close()
        for request in self._waiting:
            if request.link_number() == link.number:
                request.fail(NotConnected(reason))
        self._forget_ended()
        # Without a pause, so that no later request passes them.
        tries = [one.repeat_or_fail(MayHaveRun(reason)) for one in link.written.values()]
        link.written.clear()
        self._queue_again([one for one in tries if one])
        self._parting = [one for one in self._parting if one is not link]
        if link is self._link:
            scout, self._link, self._scout = self._scout, None, None
            if scout:
                scout.close()
