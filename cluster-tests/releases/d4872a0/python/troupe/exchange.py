"""The open requests of an asyncio client."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import math
import time

from troupe import repeats
from troupe.connection import IDLE_S
from troupe.dial import Dial
from troupe.errors import MayHaveRun, NotConnected, NotRun
from troupe.node_link import NodeLink, Request
from troupe.scout import HEALTH, Question, Scout
from troupe.servers import DIAL_STEP_S, Servers

__all__ = ["Exchange", "Request"]

TICK_S = 0.1  # between two looks at the deadlines and at the node's signs of life
STAY_S = 2  # for which written asks keep other requests at a node that does not serve


class Exchange:
    """Writes the requests of one turn of the loop together, and gives each its answer.

    Belongs to one event loop. A request waits until a node has shown that it is there. If that
    node is lost, waiting requests go to the next node, and so do written ones that may run twice.
    The others end as MayHaveRun. A node that leaves keeps its link until it has answered.
    """

    def __init__(self, servers: Servers, question: Question = HEALTH) -> None:
        self._question = question
        self._scout: Scout | None = None
        self.loop = asyncio.get_running_loop()
        self._servers = servers
        self._link: NodeLink | None = None
        self._parting: list[NodeLink] = []  # to nodes that leave, the oldest first
        self._link_numbers = itertools.count(1)
        self._parted_at = self._dials_at = -math.inf
        self._dialing: asyncio.Task[None] | None = None
        self._round: Dial | None = None
        self._problems = ""  # of the last whole round
        self._tick: asyncio.TimerHandle | None = None
        self._step: asyncio.TimerHandle | None = None  # of a check for which requests wait
        self._waiting: list[Request] = []
        self._paused: list[Request] = []  # before their next try
        self._is_sorted = True

    def submit(self, request: Request) -> None:
        if not self._waiting:
            self.loop.call_soon(self._advance)
        self._waiting.append(request)

    def submit_pinned(self, request: Request) -> None:
        """The request fails rather than use another link than that of its pin."""
        if request.link_number() in (0, *(link.number for link in self._links())):
            self.submit(request)
        else:
            request.fail(NotConnected("the connection has ended"))

    def next_server(self) -> int:
        """Leaves the present node, and fails written requests. Returns the number of servers."""
        count = self._servers.pass_over(self._link.connection if self._link else None)
        if self._link:
            self._leave(self._link, "the client went to another node")
        return count

    def dial_error(self) -> NotConnected | None:
        """For a request whose time is over. None unless the exchange is dialing."""
        problems = self._problems or (self._round and self._round.problems())
        return NotConnected(f"no node answered in time: {problems}") if problems else None

    async def close(self) -> None:
        self.drop()
        if self._dialing and not self._dialing.done():
            await asyncio.wait([self._dialing])

    def drop(self) -> None:
        """Ends all requests and connections, also after the loop has closed."""
        if self.loop.is_closed():  # nobody can learn of their ends
            self._paused, self._waiting, self._dialing = [], [], None
            for link in self._links():
                link.written.clear()
        for link in self._links():
            self._leave(link, "the client was closed")
        for request in self._paused + self._waiting:
            request.fail(NotRun("the client was closed"))
        self._paused, self._waiting = [], []
        if self._dialing:
            self._dialing.cancel()

    def _links(self) -> list[NodeLink]:
        return self._parting + ([self._link] if self._link else [])

    def _advance(self) -> None:
        try:
            self._take_turn()
        except (KeyboardInterrupt, SystemExit):
            # A record may be half written or half read, and the program may run the loop again.
            for link in self._links():
                self._leave(link, "the client was interrupted")
            self.loop.call_soon(self._advance)
            raise

    def _take_turn(self) -> None:
        link = self._link
        if link and not link.written and time.monotonic() > link.connection.said_at + IDLE_S:
            self._leave(link, "the connection was idle")
        if self._parting:
            self._serve_leavers()
        if self._link and self._scout:
            self._serve(self._link, self._scout)
        if self._waiting and not self._link and (not self._dialing or self._dialing.done()):
            self._dialing = self.loop.create_task(self._dial())
        if not self._tick and (self._waiting or self._parting or (link and link.written)):
            self._tick = self.loop.call_later(TICK_S, self._expire)

    def _serve(self, link: NodeLink, scout: Scout) -> None:
        connection = link.connection
        if self._waiting or link.written:
            connection.probe()
        link.read(self._take_error, scout.note_record)
        if (self._waiting or link.written) and scout.advance():
            link.read(self._take_error, scout.note_record)
        is_held = link.is_leaving or scout.reason_to_leave or scout.holds_requests()
        if self._waiting and connection.is_fresh() and not is_held:
            link.write(self._sorted_waiting())
            link.read(self._take_error, scout.note_record)
        if scout.holds_requests() and not self._step:
            self._step = self.loop.call_later(DIAL_STEP_S, self._take_step)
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
                link.read(self._take_error)
            reason = self._servers.reason_to_leave(link.connection, bool(link.written))
            if reason or not (link.written or link.has_had_stream):
                self._leave(link, reason)

    def _take_step(self) -> None:
        self._step = None
        if self._waiting:
            self._advance()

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
            if not self._paused:
                self.loop.call_later(repeats.PAUSE_S, self._resume)
            self._paused.append(again)

    def _resume(self) -> None:
        paused, self._paused = self._paused, []
        self._queue_again(paused)
        self._advance()

    def _queue_again(self, requests: list[Request]) -> None:
        self._is_sorted = False
        self._waiting += requests

    def _sorted_waiting(self) -> list[Request]:
        """In the order in which their calls began."""
        if not self._is_sorted:
            self._waiting.sort(key=lambda request: request.number)
            self._is_sorted = True
        return self._waiting

    def _expire(self) -> None:
        self._tick = None
        now = time.monotonic()
        for request in self._waiting:
            if request.deadline <= now:
                request.fail(self.dial_error() or NotConnected("no node answered in time"))
        self._waiting = [request for request in self._waiting if not request.answer.done()]
        self._advance()
        for link in self._links():
            for request in [one for one in link.written.values() if one.deadline <= now]:
                error = MayHaveRun("no answer came in time")
                link.written.pop(request.number).fail(error)
                if self._scout:
                    self._scout.note_error(error)

    async def _dial(self) -> None:
        self._round = None
        if (pause := self._dials_at - time.monotonic()) > 0:
            await asyncio.sleep(pause)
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
            link = self._link = NodeLink(connection, next(self._link_numbers))
            self._scout = Scout(self._servers, connection, self._question, link.open_bytes)
            self.loop.add_reader(connection.socket.fileno(), self._advance)
            self.loop.call_soon(self._advance)

    def _leave(self, link: NodeLink, reason: str) -> None:
        if not link.connection.socket.closed:
            self.loop.remove_reader(link.connection.socket.fileno())
            link.connection.close()
        for request in self._waiting:
            if request.link_number() == link.number:
                request.fail(NotConnected(reason))
        self._waiting = [request for request in self._waiting if not request.answer.done()]
        # Without a pause, so that no later request passes them.
        tries = [one.repeat_or_fail(MayHaveRun(reason)) for one in link.written.values()]
        link.written.clear()
        self._queue_again([one for one in tries if one])
        self._parting = [one for one in self._parting if one is not link]
        if link is self._link:
            scout, self._link, self._scout = self._scout, None, None
            if scout:
                scout.close()
