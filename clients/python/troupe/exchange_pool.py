"""The connections of a blocking client, which its threads share."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from troupe import protocol
from troupe.arguments import deadline_after
from troupe.blocking_exchange import BlockingExchange
from troupe.caller import Caller
from troupe.servers import Servers
from troupe.steps import REQUEST_S, Ask, Runner, T, at_most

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

    def call(self, use: Callable[..., T], *arguments: Any) -> T:
        """Calls `use` with a connection, which the thread also gets for calls inside that one.

        This is no context manager, because an interrupt can keep one from ever ending.
        """
        held = self._held
        if held.exchange:
            return use(held.exchange, *arguments)
        life = self._life
        exchange = self._take_idle() or BlockingExchange(self._servers)
        try:
            held.exchange = exchange
            return use(exchange, *arguments)
        finally:
            held.exchange = None
            self._take_back(exchange, life)

    @contextlib.contextmanager
    def reserved(self) -> Iterator[Callable[[Callable[[], Any]], Any]]:
        """Gives a `Runner.hold` for one connection. Threads must take turns with it."""
        life = self._life
        exchange = self._take_idle() or BlockingExchange(self._servers)

        def hold(run: Callable[[], T]) -> T:
            before = self._held.exchange
            try:
                self._held.exchange = exchange
                return run()
            finally:
                self._held.exchange = before

        try:
            yield hold
        finally:
            self._take_back(exchange, life)

    def runner(self, caller: Caller, patience: float | None = None) -> Runner:
        def ask(step: Ask, timeout: float = REQUEST_S) -> Any:
            limits = (deadline_after(timeout), caller.gives_up())
            request = partial(BlockingExchange.request, trace=caller.trace)
            return self.call(request, protocol.REQUEST, *step, *limits)

        def next_server() -> int:
            return self.call(BlockingExchange.next_server)

        def start(step: Ask, timeout: float) -> int:
            limits = (timeout, at_most(timeout, patience))
            return self.call(BlockingExchange.start, step, *limits, caller.trace)

        def finish(number: int, timeout: float) -> Any:
            return self.call(BlockingExchange.finish, number, timeout, caller.gives_up())

        def hold(run: Callable[[], T]) -> T:
            return self.call(lambda _: run())

        return Runner(ask, next_server, start, finish, caller, hold, patience)

    def close(self) -> None:
        """The calls of other threads go on, and close their connections when they end."""
        self._life = object()
        if self._held.exchange:
            self._held.exchange.close()
        while exchange := self._take_idle():
            exchange.close()

    def _take_back(self, exchange: BlockingExchange, life: object) -> None:
        if life is self._life and len(self._idle) < IDLE_MAX:
            self._idle.append(exchange)
        else:
            exchange.close()

    def _take_idle(self) -> BlockingExchange | None:
        try:
            return self._idle.pop()  # the last one that was used is the least likely to be stale
        except IndexError:
            return None
