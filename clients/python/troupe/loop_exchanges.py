"""The connections of an asyncio client, and its asks that wait for their check."""

import asyncio
import itertools
import time
from collections import deque
from functools import partial
from typing import Any, NamedTuple

from troupe import protocol
from troupe.async_exchange import AsyncExchange
from troupe.caller import never
from troupe.errors import IntegerTooLarge, MayHaveRun, Mistyped, NotConnected, NotRun, TroupeError
from troupe.node_link import Call, Request
from troupe.open_exchanges import OpenExchanges
from troupe.schemas import AS_IS, Conversion, Schemas
from troupe.servers import Servers
from troupe.streams import AsyncStreamReader


class Held(NamedTuple):
    """A request that waits for the description of its actor."""

    request: Request
    call: Call
    expiry: asyncio.Handle

    def converted(self, convert: Conversion) -> Request:
        """Raises ValueError if the message has become too long."""
        given = self.call.ask[2]
        fields = convert.fields(given)
        request = self.request._replace(
            convert=convert.reply, may_run_twice=convert.may_run_twice(fields)
        )
        pack = protocol.PACKERS.pack  # arrays cannot be compared with ==
        if fields is given or pack(fields) == pack(given):
            return request
        return request._replace(records=self.call.records(request.number, fields))


class LoopExchanges:
    """One event loop at a time may use it. In another loop, it opens new connections."""

    def __init__(self, servers: Servers) -> None:
        self.closings = 0
        self._servers = servers
        self._open = OpenExchanges()
        self._main: AsyncExchange | None = None
        self._bulk: AsyncExchange | None = None
        # By the first part of the name. So one description serves all names of a pattern, and other
        # kinds do not wait for it.
        self._held: dict[str, deque[Held]] = {}
        self._checks: set[asyncio.Task[None]] = set()

    def main(self) -> AsyncExchange:
        if self._main is None or self._main.loop is not asyncio.get_running_loop():
            self._main = self._open.add(self._servers)
            self._held, self._checks = {}, set()
        return self._main

    def bulk(self) -> AsyncExchange:
        """For batches and scans.

        So their large parts delay no ask, and their move to a node with a store fails none.
        """
        if self._bulk is None or self._bulk.loop is not asyncio.get_running_loop():
            self._bulk = self._open.add(self._servers.copy())
        return self._bulk

    def ask(self, call: Call, schemas: Schemas | None) -> asyncio.Future[Any]:
        """Like `ExchangePool.ask`. Messages to one name leave in the order of their calls."""
        exchange = self.main()
        actor, message, fields = call.ask
        convert: Conversion | None = AS_IS
        if schemas:
            must_queue = self._held and actor.partition("/")[0] in self._held
            convert = None if must_queue else schemas.known_fit(actor, message, fields)
        answer = exchange.loop.create_future()
        try:
            request = call.request(self._with_stream(convert or AS_IS, call), answer, never)
        except OverflowError as error:
            if convert is None:  # it is packed before its check
                raise IntegerTooLarge(f"{message} does not fit: {error}") from error
            raise
        if convert is None and schemas:
            left = call.deadline - time.monotonic()
            expiry = exchange.loop.call_later(left, expire, exchange, request)
            self._hold(Held(request, call, expiry), schemas)
        else:
            exchange.submit(request)
        return answer

    def close(self) -> None:
        exchanges, self._main, self._bulk = (self.main(), self.bulk()), None, None
        self.closings += 1
        for task in self._checks:
            task.cancel()
        for request, *_ in itertools.chain(*self._held.values()):
            request.fail(NotRun("the client was closed"))
        for exchange in exchanges:
            exchange.drop()

    def is_closed(self) -> bool:
        return self._main is None

    def _with_stream(self, convert: Conversion, call: Call) -> Conversion:
        if not convert.is_stream or call.kind != protocol.REQUEST:
            return convert
        reader_of = partial(AsyncStreamReader, self._open, self.main())
        return convert._replace(reply=lambda handle: reader_of(handle).items())

    def _hold(self, one: Held, schemas: Schemas) -> None:
        group = one.call.ask[0].partition("/")[0]
        held = self._held.setdefault(group, deque())
        held.append(one)
        if len(held) == 1:  # after the append, because an eager task begins inside create_task
            task = asyncio.create_task(self._check_held(group, schemas))
            self._checks.add(task)
            task.add_done_callback(self._checks.discard)

    async def _check_held(self, group: str, schemas: Schemas) -> None:
        held = self._held[group]
        while held:
            request, call, expiry = held[0]
            try:
                if not request.answer.done():
                    if (convert := schemas.known_fit(*call.ask)) is None:
                        convert = schemas.check(await self.ask(call.question(), None), *call.ask)
                    request = held[0].converted(self._with_stream(convert, call))
            except (Mistyped, NotConnected, TypeError, ValueError) as error:
                request.fail(error)
            except MayHaveRun:
                continue  # the node was lost, or the time is over
            except TroupeError:
                pass  # the answer to the message itself says what is wrong
            held.popleft()
            expiry.cancel()
            if not request.answer.done():  # else it would begin a round of dialing for nothing
                self.main().submit(request)
        del self._held[group]


def expire(exchange: AsyncExchange, held: Request) -> None:
    undescribed = NotRun(f"the cluster did not describe '{held.actor().decode()}' in time")
    held.fail(exchange.dial_error() or undescribed)
