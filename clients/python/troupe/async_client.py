"""A client for asyncio."""

from __future__ import annotations

import asyncio
import itertools
import time
from collections import deque
from collections.abc import AsyncIterable, AsyncIterator, Iterable
from datetime import timedelta
from typing import Any

from troupe import batches, protocol
from troupe.arguments import check_message, deadline_after
from troupe.async_worker import AsyncWorker
from troupe.errors import (
    MayHaveRun,
    Mistyped,
    NotConnected,
    NotRun,
    TroupeError,
    UnknownFieldWarning,
)
from troupe.exchange import Exchange, Request
from troupe.schemas import Schemas
from troupe.servers import Servers
from troupe.states import StateScan, StoredState
from troupe.steps import REQUEST_S, Ask, AsyncRunner
from troupe.submission import Submission, terms_of
from troupe.topics import Subscription
from troupe.work_plan import WorkPlan

ENTER_S = 30  # longer than dialing takes, whose error names each server


class AsyncClient:
    """Like `Client`, with any number of open asks on one connection.

    Messages to one name leave in the order in which their calls began. One event loop at a time
    may use the client. In another loop, as after fork(), it opens a new connection.
    """

    def __init__(
        self,
        *servers: str | list[str],
        cluster: str = "",
        keys: str | None = None,
        check: bool = True,
    ) -> None:
        self._servers = Servers(servers, cluster, keys)
        self._check = check
        self._schemas = Schemas()
        self._numbers = itertools.count(1)
        self._exchange: Exchange | None = None
        # Batches and scans have a connection of their own. So their large parts delay no ask, and
        # they can leave a node that is too old without failing one.
        self._bulk_exchange: Exchange | None = None
        self._closings = 0
        self._runner = AsyncRunner(
            self._take_step,
            lambda: self._bulk_exchange_of_loop().next_server(),
            lambda: self._closings,
        )
        # Requests that wait for a description, by the first part of the name. So one description
        # serves all names of a pattern, and other kinds do not wait for it.
        self._held: dict[str, deque[tuple[Request, str, str, Any, asyncio.Handle]]] = {}
        self._checks: set[asyncio.Task[None]] = set()
        self._is_work_finished = False

    async def __aenter__(self) -> AsyncClient:
        try:
            await self._control("Health", None, ENTER_S)
        except NotRun as error:
            if error.outcome != "refused":  # as to a key with the role work: the node is there
                raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def ask(
        self, actor: str, message: str, fields: dict[str, Any] | None = None, timeout: float = 5
    ) -> Any:
        """Sends a message and returns the reply; see `Client.ask`. A cancelled ask may have run."""
        return await self._begin(protocol.REQUEST, actor, message, fields, timeout, self._check)

    async def send(
        self, actor: str, message: str, fields: dict[str, Any] | None = None, timeout: float = 5
    ) -> None:
        """Sends a message, and returns when it is in the actor's mailbox."""
        await self._begin(protocol.OFFER, actor, message, fields, timeout, self._check)

    async def subscribe(self, topic: str, timeout: float = 5) -> Subscription:
        """Like `Client.subscribe`, for `async for`. The loop ends when the client is closed."""
        after = (await self._control("Listen", {"topic": topic}, timeout))["next"]
        return Subscription(self._control, topic, after, lambda: self._exchange is None)

    async def publish(
        self, topic: str, message: str, fields: dict[str, Any] | None = None, timeout: float = 5
    ) -> None:
        """Sends a message to the subscribers of a topic. Its fields are not checked."""
        await self._control("Publish", protocol.publication(topic, message, fields), timeout)

    async def submit(
        self,
        pool: str,
        message: str,
        jobs: Iterable[dict[str, Any]] | AsyncIterable[dict[str, Any]] | dict[str, Any],
        *,
        id: str | None = None,
        attempts: int = 0,
        backoff: float | timedelta = 1,
        timeout: float | timedelta = 0,
        priority: int = 0,
        key: str = "",
        retention: float | timedelta = 24 * 3600,
    ) -> batches.AsyncBatch:
        """Like `Client.submit`. The jobs may also come from an asynchronous iterable."""
        terms = terms_of(attempts, backoff, timeout, priority, key, retention)
        submission = Submission(pool, message, id, terms, self._schemas if self._check else None)
        await self._runner.run(submission.begin())
        if isinstance(jobs, AsyncIterable):
            async for fields in jobs:
                if submission.add(fields):
                    await self._runner.run(submission.send_part())
        else:
            for fields in [jobs] if isinstance(jobs, dict) else jobs:
                if submission.add(fields):
                    await self._runner.run(submission.send_part())
        return batches.AsyncBatch(self._runner, await self._runner.run(submission.finish()))

    async def batch(self, id: str, position: int = 0) -> batches.AsyncBatch:
        """See `Client.batch`."""
        status = await self._runner.run(batches.find(id, position))
        return batches.AsyncBatch(self._runner, status, position)

    async def states(self, pattern: str) -> AsyncIterator[StoredState]:
        """Like `Client.states`, for `async for`."""
        scan = StateScan(pattern)
        while not scan.is_over:
            for state in await self._runner.run(scan.read_page()):
                yield state

    async def work(self, name: str, **handlers: Any) -> None:
        """Like `Client.work`. Handlers that are not `async` run in threads.

        Cancelling this call cancels the handlers, and their jobs count as lost.
        """
        plan = WorkPlan(name, handlers, lambda: self._is_work_finished)
        await AsyncWorker(self._servers, plan).run()

    def finish_work(self) -> None:
        """See `Client.finish_work`."""
        self._is_work_finished = True

    async def close(self) -> None:
        """Ends the connection and fails the open asks. The next call opens another one."""
        exchange, self._exchange = self._exchange_of_loop(), None
        bulk_exchange, self._bulk_exchange = self._bulk_exchange_of_loop(), None
        self._closings += 1
        for task in self._checks:
            task.cancel()
        for request, *_ in itertools.chain(*self._held.values()):
            request.fail(NotRun("the client was closed"))
        await exchange.close()
        await bulk_exchange.close()

    def _exchange_of_loop(self) -> Exchange:
        if self._exchange is None or self._exchange.loop is not asyncio.get_running_loop():
            self._exchange = Exchange(self._servers)
            self._held, self._checks = {}, set()
        return self._exchange

    def _bulk_exchange_of_loop(self) -> Exchange:
        loop = asyncio.get_running_loop()
        if self._bulk_exchange is None or self._bulk_exchange.loop is not loop:
            self._bulk_exchange = Exchange(self._servers.copy())
        return self._bulk_exchange

    def _take_step(self, ask: Ask) -> asyncio.Future[Any]:
        exchange = self._bulk_exchange_of_loop()
        number, deadline = next(self._numbers), deadline_after(REQUEST_S)
        records = protocol.request(number, *ask, int(deadline * 1e6))
        request = Request(number, records, deadline, exchange.loop.create_future())
        exchange.submit(request)
        return request.answer

    def _control(self, message: str, fields: Any, timeout: float) -> asyncio.Future[Any]:
        return self._begin(protocol.REQUEST, protocol.CONTROL, message, fields, timeout, False)

    def _begin(
        self, kind: int, actor: str, message: str, fields: Any, timeout: float, check: bool
    ) -> asyncio.Future[Any]:
        exchange = self._exchange_of_loop()
        check_message(actor, message, fields)
        number, deadline = next(self._numbers), deadline_after(timeout)
        records = protocol.request(number, actor, message, fields, int(deadline * 1e6), kind)
        request = Request(number, records, deadline, exchange.loop.create_future())
        if check and (
            (self._held and actor.partition("/")[0] in self._held)
            or not self._schemas.is_known_to_fit(actor, message, fields)
        ):
            self._hold(request, actor, message, fields)
        else:
            exchange.submit(request)
        return request.answer

    def _hold(self, request: Request, actor: str, message: str, fields: Any) -> None:
        group = actor.partition("/")[0]
        if group not in self._held:
            self._held[group] = deque()
            task = asyncio.create_task(self._check_held(group))
            self._checks.add(task)
            task.add_done_callback(self._checks.discard)
        expiry = asyncio.get_running_loop().call_later(
            request.deadline - time.monotonic(),
            lambda: request.fail(NotRun(f"the cluster did not describe '{actor}' in time")),
        )
        self._held[group].append((request, actor, message, fields, expiry))

    async def _check_held(self, group: str) -> None:
        held = self._held[group]
        while held:
            request, actor, message, fields, expiry = held[0]
            try:
                if not (
                    request.answer.done() or self._schemas.is_known_to_fit(actor, message, fields)
                ):
                    left = request.deadline - time.monotonic()
                    description = await self._control("Describe", {"name": actor}, left)
                    self._schemas.check(description, actor, message, fields)
            except (Mistyped, NotConnected, UnknownFieldWarning) as error:
                request.fail(error)
            except MayHaveRun:
                continue  # the node was lost, or the time is over
            except TroupeError:
                pass  # the answer to the message itself says what is wrong
            held.popleft()
            expiry.cancel()
            self._exchange_of_loop().submit(request)
        del self._held[group]
