"""The calls of an asyncio client that need no worker. `Calls` describes them."""

from collections.abc import AsyncIterable
from functools import partial
from typing import Any, Self

from troupe import batches, protocol, schedules
from troupe.arguments import DEFAULT_TIMEOUT, deadline_after
from troupe.batches import AsyncBatch, BatchStatus
from troupe.calls import Calls, CallsBase
from troupe.errors import NotRun
from troupe.job_sources import feed_async
from troupe.loop_exchanges import LoopExchanges
from troupe.node_link import Call
from troupe.orders import BatchOrder, taking
from troupe.pages import AsyncPages, read_by
from troupe.schedules import ScheduleStatus
from troupe.states import StoredState, read_states
from troupe.steps import AsyncRunner, awaited
from troupe.submission import Submission
from troupe.topics import Listener, Missed, Published

ENTER_S = 30  # longer than dialing takes, whose error names each server


class AsyncCalls(CallsBase):
    def _open(self) -> None:
        self._exchanges = LoopExchanges(self._servers)

    @property
    def _runner(self) -> AsyncRunner:
        exchanges = self._exchanges
        return AsyncRunner(exchanges.bulk, lambda: exchanges.closings, self._caller, self._patience)

    async def __aenter__(self) -> Self:
        ask, patience = (protocol.CONTROL, "Health", None), self._patience
        terms = (deadline_after(patience or ENTER_S), patience is not None, self._caller)
        try:
            await self._exchanges.ask(Call(protocol.REQUEST, ask, *terms), None)
        except NotRun as error:
            if error.outcome != "refused":  # as to a key with the role work: the node is there
                raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def send(
        self, actor: str, message: str, fields: Any = None, timeout: float = DEFAULT_TIMEOUT
    ) -> None:
        """Sends a message, and returns when it is in the actor's mailbox."""
        await self._ask(protocol.OFFER, actor, message, fields, timeout)

    async def subscribe(
        self, topic: str, timeout: float = DEFAULT_TIMEOUT
    ) -> AsyncPages[Published | Missed]:
        """Like `Client.subscribe`, for `async for`. The loop ends when the client is closed."""
        after = (await self._control("Listen", {"topic": topic}, timeout))["next"]
        listener = Listener(topic, self._caller, self._exchanges.is_closed)
        # It shares the connection of asks, and close() ends its loop without an error.
        runner = AsyncRunner(self._exchanges.main, caller=self._caller)
        return AsyncPages(read_by(runner.run, listener.read), after)

    async def publish(
        self, topic: str, message: str, fields: Any = None, timeout: float = DEFAULT_TIMEOUT
    ) -> None:
        """Sends a message to a topic's subscribers. Raises Mistyped if a value does not fit."""
        publication = protocol.publication(topic, message, fields)
        await self._ask(protocol.REQUEST, protocol.CONTROL, "Publish", publication, timeout)

    @taking(BatchOrder)
    async def submit(self, order: BatchOrder) -> AsyncBatch:
        """Like `Client.submit`. The jobs may also come from an asynchronous iterable."""
        submission, runner = Submission(order, self._schemas, self._caller), self._runner
        with submission.naming_the_batch():
            await runner.run(submission.begin())
            if isinstance(order.jobs, AsyncIterable):
                await feed_async(submission, order.jobs, runner)
            else:
                for fields in submission.encoder.jobs_in(order.jobs):
                    if submission.add(fields):
                        await runner.run(submission.send_part())
            status = await runner.run(submission.finish())
        batch = AsyncBatch(runner, status, 0, submission.encoder.conversion.reply)
        batch.was_over = submission.was_over
        return batch

    async def batch(self, id: str, position: int = 0) -> AsyncBatch:
        """See `Client.batch`."""
        status, convert = await self._runner.run(batches.find(id, position, bool(self._schemas)))
        return AsyncBatch(self._runner, status, position, convert.reply)

    def batches(self, prefix: str = "") -> AsyncPages[BatchStatus]:
        """See `Client.batches`."""
        return AsyncPages(read_by(self._runner.run, partial(batches.read_list, prefix)), "")

    def schedules(self, prefix: str = "") -> AsyncPages[ScheduleStatus]:
        """See `Client.schedules`."""
        return AsyncPages(read_by(self._runner.run, partial(schedules.read_page, prefix)), "")

    def states(self, pattern: str) -> AsyncPages[StoredState]:
        """Like `Client.states`, for `async for`."""
        return AsyncPages(read_by(self._runner.run, partial(read_states, pattern)), "")

    ask = awaited(Calls.ask)
    logs = awaited(Calls.logs)
    cancel_batches = awaited(Calls.cancel_batches)
    set_schedule = awaited(Calls.set_schedule)
    schedule = awaited(Calls.schedule)
    run_schedule = awaited(Calls.run_schedule)
    pause_schedule = awaited(Calls.pause_schedule)
    resume_schedule = awaited(Calls.resume_schedule)
    remove_schedule = awaited(Calls.remove_schedule)
    count_pool = awaited(Calls.count_pool)
    retry_failed = awaited(Calls.retry_failed)
    accept_failed = awaited(Calls.accept_failed)
    pause_pool = awaited(Calls.pause_pool)
    resume_pool = awaited(Calls.resume_pool)
    limit_pool = awaited(Calls.limit_pool)

    async def close(self) -> None:
        """Ends the connection and fails the open asks. The next call opens another one."""
        self._exchanges.close()
