"""The connections of a blocking client, which its threads share."""

import time
from collections.abc import Callable
from typing import Any

from troupe import protocol
from troupe.blocking_exchange import Answer, BlockingExchange
from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused
from troupe.node_link import Call, Request
from troupe.schemas import AS_IS, Schemas
from troupe.servers import Servers
from troupe.steps import T
from troupe.streams import StreamReader

IDLE_MAX = 32  # connections that stay open after a burst of calls, with three descriptors each


class ExchangePool:
    """Lends each call a connection, so that a slow call delays no other thread. Thread-safe.

    Calls that do not overlap all use the same connection. The pool takes no lock, because a child
    of fork() could inherit it from a thread that the child lacks.
    """

    def __init__(self, servers: Servers) -> None:
        self._servers = servers
        self._idle: list[BlockingExchange] = []
        self._life = object()  # until the next close()

    def connect(self, deadline: float, keeps_dialing: bool) -> None:
        request = Request(0, b"", deadline, Answer(), keeps_dialing=keeps_dialing)
        self.call(BlockingExchange.request, request)

    def ask(self, call: Call, schemas: Schemas | None) -> Any:
        """Checks a message, and sends it again as far as that is safe. Returns the reply."""
        convert = schemas.known_fit(*call.ask) if schemas else AS_IS
        if convert is None:
            description = self._describe(call)
            convert = schemas.check(description, *call.ask) if schemas and description else AS_IS
        request = call.request(convert, Answer(), call.caller.gives_up())
        reply = self.call(BlockingExchange.request, request)
        is_stream = convert.is_stream and call.kind == protocol.REQUEST
        return StreamReader(self._servers, call.caller, reply).items() if is_stream else reply

    def call(self, use: Callable[..., T], *arguments: Any) -> T:
        """Calls `use` with a connection.

        This is no context manager, because an interrupt can keep one from ever ending.
        """
        life = self._life
        exchange = self._take_idle() or BlockingExchange(self._servers)
        try:
            return use(exchange, *arguments)
        finally:
            if life is self._life and len(self._idle) < IDLE_MAX:
                self._idle.append(exchange)
            else:
                exchange.close()

    def close(self) -> None:
        """The calls of other threads go on, and close their connections when they end."""
        self._life = object()
        while exchange := self._take_idle():
            exchange.close()

    def _describe(self, call: Call) -> Any:
        gives_up = call.caller.gives_up()
        while time.monotonic() < call.deadline and not gives_up():
            try:
                return self.ask(call.question(), None)
            except MayHaveRun:
                continue  # the node was lost, or the time is over
            except NotConnected:
                raise
            except (NotRun, Refused):
                return None  # the answer to the message itself says what is wrong
        raise NotRun(f"the cluster did not describe '{call.ask[0]}' in time")

    def _take_idle(self) -> BlockingExchange | None:
        try:
            return self._idle.pop()  # the last one that was used is the least likely to be stale
        except IndexError:
            return None
