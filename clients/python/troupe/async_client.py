"""A client for asyncio."""

from __future__ import annotations

import asyncio
import itertools
import os
import time
from collections import deque
from collections.abc import AsyncIterable, Collection
from datetime import datetime, timedelta
from functools import partial
from typing import Any, NamedTuple

from troupe import batches, pools, protocol, schedules
from troupe.arguments import DEFAULT_TIMEOUT, check_message, deadline_after
from troupe.async_streams import AsyncStream, AsyncStreamReader
from troupe.async_worker import AsyncWorker
from troupe.batches import AsyncBatch, BatchStatus
from troupe.caller import Caller, caller_of_process
from troupe.errors import (
    IntegerTooLarge,
    MayHaveRun,
    Mistyped,
    NotConnected,
    NotRun,
    Refused,
    TroupeError,
)
from troupe.exchange import Exchange, Request
from troupe.job_output import read_output
from troupe.job_sources import feed_async
from troupe.missing_functions import name_in_refusal
from troupe.open_exchanges import OpenExchanges
from troupe.orders import BatchOrder, ScheduleOrder, taking
from troupe.pages import AsyncPages, read_by
from troupe.repeats import REPEAT_S_MAX
from troupe.schedules import ScheduleStatus
from troupe.schemas import AS_IS, Conversion, Schemas
from troupe.servers import Servers
from troupe.states import StoredState, read_states
from troupe.steps import Ask, AsyncRunner
from troupe.submission import Submission
from troupe.terms import patience_of
from troupe.topics import Listener, Missed, Published
from troupe.work_plan import WorkPlan

ENTER_S = 30  # longer than dialing takes, whose error names each server


class Held(NamedTuple):
    """A request that waits for the description of its actor."""

    request: Request
    kind: int
    actor: str
    message: str
    fields: Any
    expiry: asyncio.Handle
    trace: bytes

    def converted(self, convert: Conversion) -> Request:
        """Raises ValueError if the message has become too long."""
        fields = convert.fields(self.fields)
        request = self.request._replace(
            convert=convert.reply, may_run_twice=convert.may_run_twice(fields)
        )
        pack = protocol.PACKERS.pack  # arrays cannot be compared with ==
        if fields is self.fields or pack(fields) == pack(self.fields):
            return request
        deadline = int(request.deadline * 1e6)
        return request._replace(
            records=protocol.request(
                request.number, self.actor, self.message, fields, deadline, self.kind, self.trace
            )
        )


class AsyncClient:
    """Like `Client`, with any number of open asks on one connection.

    Messages to one name leave in the order in which their calls began. One event loop at a time
    may use the client. In another loop, as after fork(), it opens a new connection.
    """

    def __init__(
        self,
        *servers: str | Collection[str],
        cluster: str = "",
        keys: str | os.PathLike[str] | None = None,
        check: bool = True,
        patience: float | timedelta | None = None,
    ) -> None:
        known = Servers(servers, cluster, keys)
        self._attach(known, check, caller_of_process(), patience_of(patience))

    def _attach(
        self, servers: Servers, check: bool, caller: Caller, patience: float | None = None
    ) -> None:
        self._servers = servers
        self._caller = caller
        self._check = check
        self._schemas = Schemas()
        self._numbers = itertools.count(1)
        self._exchange: Exchange | None = None
        # Batches and scans have a connection of their own. So their large parts delay no ask, and
        # they can leave a node that has no store without failing one.
        self._bulk_exchange: Exchange | None = None
        self._closings = 0
        self._patience = patience
        self._open = OpenExchanges()
        # Requests that wait for a description, by the first part of the name. So one description
        # serves all names of a pattern, and other kinds do not wait for it.
        self._held: dict[str, deque[Held]] = {}
        self._checks: set[asyncio.Task[None]] = set()
        self._is_work_finished = False

    @property
    def _runner(self) -> AsyncRunner:
        """Not stored: with that cycle, a dropped client would keep its descriptors for long."""
        return AsyncRunner(
            self._take_step,
            lambda: self._bulk_exchange_of_loop().next_server(),
            lambda: self._closings,
            self._caller,
            self._patience,
        )

    async def __aenter__(self) -> AsyncClient:
        patience = self._patience
        try:
            await self._control("Health", None, patience or ENTER_S, patience is not None)
        except NotRun as error:
            if error.outcome != "refused":  # as to a key with the role work: the node is there
                raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def ask(
        self,
        actor: str,
        message: str,
        fields: Any = None,
        timeout: float = DEFAULT_TIMEOUT,
    ) -> Any:
        """Sends a message and returns the reply; see `Client.ask`. A cancelled ask may have run."""
        try:
            return await self._begin(
                protocol.REQUEST,
                actor,
                message,
                fields,
                timeout,
                self._check,
                self._keeps_dialing(timeout),
            )
        except Refused as refused:
            name_in_refusal(refused, message)
            raise

    async def send(
        self,
        actor: str,
        message: str,
        fields: Any = None,
        timeout: float = DEFAULT_TIMEOUT,
    ) -> None:
        """Sends a message, and returns when it is in the actor's mailbox."""
        await self._begin(
            protocol.OFFER,
            actor,
            message,
            fields,
            timeout,
            self._check,
            self._keeps_dialing(timeout),
        )

    async def subscribe(
        self, topic: str, timeout: float = DEFAULT_TIMEOUT
    ) -> AsyncPages[Published | Missed]:
        """Like `Client.subscribe`, for `async for`. The loop ends when the client is closed."""
        keeps_dialing = self._keeps_dialing(timeout)
        after = (await self._control("Listen", {"topic": topic}, timeout, keeps_dialing))["next"]
        listener = Listener(topic, self._caller, self._is_closed)
        # It shares the connection of asks, and close() ends its loop without an error.
        runner = self._runner._replace(ask=self._listen, count_closings=lambda: 0)
        return AsyncPages(read_by(runner.run, listener.read), after)

    async def publish(
        self,
        topic: str,
        message: str,
        fields: Any = None,
        timeout: float = DEFAULT_TIMEOUT,
    ) -> None:
        """Sends a message to the subscribers of a topic. Its fields are not checked."""
        publication = protocol.publication(topic, message, fields)
        await self._control("Publish", publication, timeout, self._keeps_dialing(timeout))

    @taking(BatchOrder)
    async def submit(self, order: BatchOrder) -> AsyncBatch:
        """Like `Client.submit`. The jobs may also come from an asynchronous iterable."""
        submission = Submission(order, self._schemas if self._check else None, self._caller)
        with submission.naming_the_batch():
            await self._runner.run(submission.begin())
            if isinstance(order.jobs, AsyncIterable):
                await feed_async(submission, order.jobs, self._runner)
            else:
                for fields in submission.encoder.jobs_in(order.jobs):
                    if submission.add(fields):
                        await self._runner.run(submission.send_part())
            status = await self._runner.run(submission.finish())
        batch = AsyncBatch(self._runner, status, 0, submission.encoder.conversion.reply)
        batch.was_over = submission.was_over
        return batch

    async def batch(self, id: str, position: int = 0) -> AsyncBatch:
        """See `Client.batch`."""
        status = await self._runner.run(batches.find(id, position))
        convert = await self._runner.run(batches.conversion_of(status)) if self._check else AS_IS
        return AsyncBatch(self._runner, status, position, convert.reply)

    def batches(self, prefix: str = "") -> AsyncPages[BatchStatus]:
        """See `Client.batches`."""
        return AsyncPages(read_by(self._runner.run, partial(batches.read_list, prefix)), "")

    async def logs(self, job_id: str) -> str:
        """See `Client.logs`."""
        return await self._runner.run(read_output(job_id))

    async def cancel_batches(self, prefix: str) -> list[str]:
        """See `Client.cancel_batches`."""
        return await self._runner.run(batches.cancel_all(prefix))

    @taking(ScheduleOrder)
    async def set_schedule(self, order: ScheduleOrder) -> ScheduleStatus:
        """See `Client.set_schedule`."""
        self._caller.check()
        setting = schedules.set_up(order, self._schemas if self._check else None)
        return await self._runner.run(setting)

    async def schedule(self, name: str) -> ScheduleStatus:
        """See `Client.schedule`."""
        return await self._runner.run(schedules.show(name))

    def schedules(self, prefix: str = "") -> AsyncPages[ScheduleStatus]:
        """See `Client.schedules`."""
        return AsyncPages(read_by(self._runner.run, partial(schedules.read_page, prefix)), "")

    async def run_schedule(self, name: str) -> ScheduleStatus:
        """See `Client.run_schedule`."""
        self._caller.check()
        return await self._runner.run(schedules.steer(name, "RunSchedule"))

    async def pause_schedule(self, name: str) -> ScheduleStatus:
        """See `Client.pause_schedule`."""
        return await self._runner.run(schedules.steer(name, "PauseSchedule", resumes=False))

    async def resume_schedule(self, name: str) -> ScheduleStatus:
        return await self._runner.run(schedules.steer(name, "PauseSchedule", resumes=True))

    async def remove_schedule(self, name: str) -> ScheduleStatus:
        """See `Client.remove_schedule`."""
        return await self._runner.run(schedules.steer(name, "RemoveSchedule"))

    async def count_pool(self, pool: str) -> pools.PoolCounts:
        """See `Client.count_pool`."""
        return await self._runner.run(pools.count(pool))

    async def retry_failed(
        self,
        pool: str,
        *,
        failure: str = "",
        since: datetime | None = None,
        until: datetime | None = None,
    ) -> int:
        """See `Client.retry_failed`."""
        return await self._runner.run(pools.retry_failed(pool, failure, since, until))

    async def accept_failed(self, pool: str) -> int:
        """See `Client.accept_failed`."""
        return await self._runner.run(pools.steer_failed(pool, accepts=True))

    async def pause_pool(self, pool: str) -> pools.PoolRule:
        """See `Client.pause_pool`."""
        return await self._runner.run(pools.steer(pool, pauses=True))

    async def resume_pool(self, pool: str) -> pools.PoolRule:
        return await self._runner.run(pools.steer(pool, pauses=False))

    async def limit_pool(
        self,
        pool: str,
        *,
        running_jobs_max: int | None = None,
        jobs_per_second: float | None = None,
        reset: bool = False,
    ) -> pools.PoolRule:
        """See `Client.limit_pool`."""
        return await self._runner.run(pools.limit(pool, running_jobs_max, jobs_per_second, reset))

    def states(self, pattern: str) -> AsyncPages[StoredState]:
        """Like `Client.states`, for `async for`."""
        return AsyncPages(read_by(self._runner.run, partial(read_states, pattern)), "")

    async def work(self, name: str, **handlers: Any) -> None:
        """Like `Client.work`. Handlers that are not `async` run in threads.

        Cancelling this call cancels the handlers, and their jobs count as lost.
        """
        from troupe.job_clients import JobClients  # which imports both clients

        plan = WorkPlan(name, handlers, lambda: self._is_work_finished)
        clients = JobClients(self._servers, self._check, plan.client_keys)
        plan.lend_client = clients.lend
        await AsyncWorker(self._servers, plan, clients).run()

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
        try:
            await exchange.close()
        finally:
            await bulk_exchange.close()

    def _keeps_dialing(self, timeout: float) -> bool:
        return timeout is not DEFAULT_TIMEOUT or self._patience is not None

    def _is_closed(self) -> bool:
        return self._exchange is None

    def _listen(self, ask: Ask, timeout: float) -> asyncio.Future[Any]:
        return self._control(ask.message, ask.fields, timeout)

    def _exchange_of_loop(self) -> Exchange:
        if self._exchange is None or self._exchange.loop is not asyncio.get_running_loop():
            self._exchange = self._open.add(self._servers)
            self._held, self._checks = {}, set()
        return self._exchange

    def _bulk_exchange_of_loop(self) -> Exchange:
        loop = asyncio.get_running_loop()
        if self._bulk_exchange is None or self._bulk_exchange.loop is not loop:
            self._bulk_exchange = self._open.add(self._servers.copy())
        return self._bulk_exchange

    def _take_step(self, ask: Ask, timeout: float, trace: bytes = b"") -> asyncio.Future[Any]:
        """A `trace` stands in for that of this client's own caller."""
        exchange = self._bulk_exchange_of_loop()
        number, deadline = next(self._numbers), deadline_after(timeout)
        trace = trace or self._caller.trace
        records = protocol.request(number, *ask, int(deadline * 1e6), trace=trace)
        request = Request(number, records, deadline, exchange.loop.create_future())
        exchange.submit(request)
        return request.answer

    def _control(
        self, message: str, fields: Any, timeout: float, keeps_dialing: bool = False
    ) -> asyncio.Future[Any]:
        return self._begin(
            protocol.REQUEST, protocol.CONTROL, message, fields, timeout, False, keeps_dialing
        )

    def _begin(
        self,
        kind: int,
        actor: str,
        message: str,
        fields: Any,
        timeout: float,
        check: bool,
        keeps_dialing: bool,
        trace: bytes = b"",
    ) -> asyncio.Future[Any]:
        trace = trace or self._caller.trace
        exchange = self._exchange_of_loop()
        check_message(actor, message, fields)
        timeout = self._servers.seconds_for(timeout)
        number, deadline = next(self._numbers), deadline_after(timeout)
        convert: Conversion | None = AS_IS
        if check:
            must_queue = self._held and actor.partition("/")[0] in self._held
            convert = None if must_queue else self._schemas.known_fit(actor, message, fields)
        known = convert or AS_IS
        if known.is_stream:
            known = self._with_stream(known, kind)
        fields = known.fields(fields)
        try:
            records = protocol.request(
                number, actor, message, fields, int(deadline * 1e6), kind, trace
            )
        except OverflowError as error:
            if convert is None:  # it is packed before its check
                raise IntegerTooLarge(f"{message} does not fit: {error}") from error
            raise
        request = Request(
            number,
            records,
            deadline,
            exchange.loop.create_future(),
            known.reply,
            deadline - timeout + REPEAT_S_MAX,
            known.may_run_twice(fields),
            keeps_dialing,
        )
        if convert is None:
            self._hold(request, kind, actor, message, fields, trace)
        else:
            exchange.submit(request)
        return request.answer

    def _with_stream(self, convert: Conversion, kind: int) -> Conversion:
        if kind != protocol.REQUEST:
            return convert
        reader_of = partial(AsyncStreamReader, self._open, self._exchange_of_loop(), self._numbers)
        return convert._replace(reply=lambda handle: AsyncStream(reader_of(handle)))

    def _hold(
        self, request: Request, kind: int, actor: str, message: str, fields: Any, trace: bytes
    ) -> None:
        exchange = self._exchange_of_loop()
        expiry = exchange.loop.call_later(
            request.deadline - time.monotonic(),
            lambda: request.fail(
                exchange.dial_error() or NotRun(f"the cluster did not describe '{actor}' in time")
            ),
        )
        group = actor.partition("/")[0]
        held = self._held.setdefault(group, deque())
        held.append(Held(request, kind, actor, message, fields, expiry, trace))
        if len(held) == 1:  # after the append, because an eager task begins inside create_task
            task = asyncio.create_task(self._check_held(group))
            self._checks.add(task)
            task.add_done_callback(self._checks.discard)

    async def _check_held(self, group: str) -> None:
        held = self._held[group]
        while held:
            request, kind, actor, message, fields, expiry, _ = held[0]
            try:
                if not request.answer.done():
                    convert = self._schemas.known_fit(actor, message, fields)
                    if convert is None:
                        left = request.deadline - time.monotonic()
                        description = await self._control(
                            "Describe", {"name": actor}, left, request.keeps_dialing
                        )
                        convert = self._schemas.check(description, actor, message, fields)
                    if convert.is_stream:
                        convert = self._with_stream(convert, kind)
                    request = held[0].converted(convert)
            except (Mistyped, NotConnected, TypeError, ValueError) as error:
                request.fail(error)
            except MayHaveRun:
                continue  # the node was lost, or the time is over
            except TroupeError:
                pass  # the answer to the message itself says what is wrong
            held.popleft()
            expiry.cancel()
            if not request.answer.done():  # else it would begin a round of dialing for nothing
                self._exchange_of_loop().submit(request)
        del self._held[group]
