"""Drives an exchange in the thread that waits for an answer."""

import os
import time
from collections.abc import Callable
from typing import Any, TypeVar

import zmq

from troupe.arguments import deadline_after
from troupe.connection import FRESH_S, READABLE
from troupe.errors import MayHaveRun, NotConnected
from troupe.exchange import Exchange
from troupe.node_link import Request, request_of
from troupe.scout import HEALTH, Question
from troupe.servers import Servers

T = TypeVar("T")


class Answer:
    """A future without locks and callbacks. Its result is taken once."""

    is_done = False
    reply: Any = None
    error: Exception | None = None

    def done(self) -> bool:
        return self.is_done

    def set_result(self, reply: Any) -> None:
        self.reply, self.is_done = reply, True

    def set_exception(self, error: Exception) -> None:
        self.error, self.is_done = error, True

    def result(self) -> Any:
        if self.error is None:
            return self.reply
        try:
            raise self.error
        finally:
            self.error = None  # through its traceback, that cycle would keep a dropped client open


class BlockingExchange:
    """Takes turns only during its calls. Not thread-safe.

    After an interrupt or fork(), the next call begins with a new exchange.
    """

    def __init__(self, servers: Servers, question: Question = HEALTH) -> None:
        self._servers, self._question = servers, question
        self._exchange = Exchange(servers, question)
        self._process = os.getpid()
        self._used_at = time.monotonic()

    def call(self, use: Callable[..., T], *arguments: Any) -> T:
        """So it can stand in for an ExchangePool."""
        return use(self, *arguments)

    def request(self, request: Request) -> Any:
        """Returns the reply. The request has an `Answer`."""
        if not self._drive(request, request.answer.done, request.deadline):
            # A node has just turned it away. Only the queued copy knows whether a try may have run.
            return self.finish(request.answer, 0, lambda: False)
        return request.answer.result()

    def ask(self, ask: tuple[str, str, Any], timeout: float, *terms: Any) -> Any:
        """Sends a request once, and returns its reply. `terms` are those of `request_of`."""
        return self.request(request_of(ask, timeout, Answer(), *terms))

    def start(self, ask: tuple[str, str, Any], timeout: float, within: float, trace: bytes) -> Any:
        """Writes a request `within` so many seconds, and returns its handle for `finish`."""
        request = request_of(ask, timeout, Answer(), trace)
        end = deadline_after(within)
        if not self._drive(request, lambda: not self._exchange.has_unsent(), end):
            request.fail(NotConnected("no node answered in time"))
        return request.answer.result() if request.answer.error else request.answer

    def finish(self, answer: Answer, timeout: float, gives_up: Callable[[], bool]) -> Any:
        """Without an answer, it ends all requests that were started."""
        self._drive(None, lambda: answer.is_done or gives_up(), deadline_after(timeout))
        if not answer.is_done:
            self.close()
            raise MayHaveRun("no answer came in time")
        return answer.result()

    def next_server(self) -> int:
        if self._process != os.getpid():
            self.close()
        return self._exchange.next_server()

    def close(self) -> None:
        """After fork(), the connections stay the parent's."""
        old, self._exchange = self._exchange, Exchange(self._servers, self._question)
        process, self._process = self._process, os.getpid()
        if process == self._process:
            old.drop()

    def _drive(self, request: Request | None, is_over: Callable[[], bool], end: float) -> bool:
        """Returns False if `end` comes first."""
        try:
            if self._process != os.getpid():
                self.close()
            exchange, now = self._exchange, time.monotonic()
            if now > self._used_at + FRESH_S:
                exchange.note_absence()
            if request:
                exchange.submit(request)
            while True:
                wakes_at = exchange.advance(now >= end)
                if (is_done := is_over()) or now >= end:
                    break
                seconds = max(0, min(wakes_at, end) - time.monotonic())
                if sockets := [(link.connection.socket, READABLE) for link in exchange.links()]:
                    zmq.zmq_poll(sockets, int(seconds * 1000) + 1)
                else:
                    time.sleep(seconds)
                now = time.monotonic()
            exchange.end_dial()  # its time would be over by the next call
        except BaseException:
            self.close()  # an interrupt may have left half a record, or dropped a frame
            raise
        self._used_at = now
        return is_done
