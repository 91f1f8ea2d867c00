"""Drives an exchange in an event loop."""

import asyncio
import math
import time
from typing import Any

from troupe.connection import Connection
from troupe.exchange import Exchange
from troupe.node_link import request_of
from troupe.scout import HEALTH, Question
from troupe.servers import Servers


class AsyncExchange(Exchange):
    """Takes its turns by itself. Belongs to the loop that runs when it is made."""

    _DIAL_ERRORS = (Exception,)  # an event loop would only log it, so the requests must tell

    def __init__(self, servers: Servers, question: Question = HEALTH) -> None:
        super().__init__(servers, question)
        self.loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None
        self._wakes_at = math.inf

    def ask(self, ask: tuple[str, str, Any], timeout: float, *terms: Any) -> asyncio.Future[Any]:
        """Sends a request once. `terms` are those of `request_of`."""
        answer = self.loop.create_future()
        self.submit(request_of(ask, timeout, answer, *terms))
        return answer

    def drop(self) -> None:
        if self.loop.is_closed():  # nobody can learn of their ends
            self._paused, self._waiting = [], []
            for link in self.links():
                link.written.clear()
        super().drop()

    def _on_waiting(self) -> None:
        self.loop.call_soon(self._take_turn)

    def _on_open(self, connection: Connection) -> None:
        self.loop.add_reader(connection.socket.fileno(), self._take_turn)

    def _on_close(self, connection: Connection) -> None:
        self.loop.remove_reader(connection.socket.fileno())

    def _take_turn(self) -> None:
        try:
            if (wakes_at := self.advance()) < self._wakes_at:
                if self._timer:
                    self._timer.cancel()
                self._timer = self.loop.call_later(wakes_at - time.monotonic(), self._wake)
                self._wakes_at = wakes_at
            for link in self.links():
                if link.connection.has_news():
                    self.loop.call_soon(self._take_turn)
                    break
        except (KeyboardInterrupt, SystemExit):
            # A record may be half written or half read, and the program may run the loop again.
            self._leave_all("the client was interrupted")
            self.loop.call_soon(self._wake)
            raise

    def _wake(self) -> None:
        self._wakes_at = math.inf
        self._take_turn()
