"""The connections of a blocking client, which its threads share."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Iterator
from typing import Any

from troupe import protocol
from troupe.arguments import deadline_after
from troupe.blocking_exchange import BlockingExchange
from troupe.caller import Caller
from troupe.servers import Servers
from troupe.steps import REQUEST_S, Ask, Runner, at_most

IDLE_MAX = 32  # connections that stay open after a burst of calls, with three descriptors each


class Held(threading.local):
    exchange: BlockingExchange | None = None


class ExchangePool:
    """Lends each call a connection, so that a slow call delays no other thread. Thread-safe.

    Calls that do not overlap all use the same connection. The pool takes no lock, because a child
    of fork() could inherit it from a thread that the child lacks.
    """

    def __init__(self, servers: Servers) -> None:
        self._servers = servers
        self._idle: list[BlockingExchange] = []
        self._held = Held()
        self._life = object()  # until the next close()

    @contextlib.contextmanager
    def lent(self) -> Iterator[BlockingExchange]:
        """Inside the block, the calling thread always gets this connection."""
        if self._held.exchange:
            yield self._held.exchange
            return
        life = self._life
        exchange = self._held.exchange = self._take_idle() or BlockingExchange(self._servers)
        try:
            yield exchange
        finally:
            self._held.exchange = None
            if life is self._life and len(self._idle) < IDLE_MAX:
                self._idle.append(exchange)
            else:
                exchange.close()

    def runner(self, caller: Caller, patience: float | None = None) -> Runner:
        def ask(step: Ask, timeout: float = REQUEST_S) -> Any:
            with self.lent() as exchange:
                deadline = deadline_after(timeout)
                return exchange.request(protocol.REQUEST, *step, deadline, caller.gives_up())

        def next_server() -> int:
            with self.lent() as exchange:
                return exchange.next_server()

        def start(step: Ask, timeout: float) -> int:
            with self.lent() as exchange:
                return exchange.start(step, timeout, at_most(timeout, patience))

        def finish(number: int, timeout: float) -> Any:
            with self.lent() as exchange:
                return exchange.finish(number, timeout, caller.gives_up())

        return Runner(ask, next_server, start, finish, caller, self.lent, patience)

    def close(self) -> None:
        """The calls of other threads go on, and close their connections when they end."""
        self._life = object()
        if self._held.exchange:
            self._held.exchange.close()
        while exchange := self._take_idle():
            exchange.close()

    def _take_idle(self) -> BlockingExchange | None:
        try:
            return self._idle.pop()  # the last one that was used is the least likely to be stale
        except IndexError:
            return None
