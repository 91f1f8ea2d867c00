"""Runs the handlers of `work` in an event loop."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import inspect
import math
import threading
import time
from typing import Any

from troupe import handler_tasks, termination
from troupe.async_exchange import AsyncExchange
from troupe.errors import TroupeError
from troupe.exchange import TICK_S
from troupe.failure_texts import HandlerExit
from troupe.place_steps import PlaceSteps, work
from troupe.servers import Servers
from troupe.steps import AsyncRunner
from troupe.work_plan import ANSWER_S, LEFT_MAX, PROMPT_S, SIGN_S, Fields, Run, WorkPlan, left_runs


async def call_in_thread(run: Run) -> Any:
    """Cannot be cancelled, so that a thread which goes on counts as left."""
    outcome: concurrent.futures.Future[Any] = concurrent.futures.Future()

    def call() -> None:
        try:
            outcome.set_result(run.call())
        except StopIteration as error:  # which no future of asyncio takes
            outcome.set_exception(RuntimeError(repr(error)).with_traceback(error.__traceback__))
        except Exception as error:
            outcome.set_exception(error)
        except BaseException as error:  # which asyncio would take for an end of its own
            outcome.set_exception(HandlerExit(error).with_traceback(error.__traceback__))

    threading.Thread(target=contextvars.copy_context().run, args=[call], daemon=True).start()
    ended = asyncio.wrap_future(outcome)
    try:
        return await asyncio.shield(ended)
    except asyncio.CancelledError:
        if not run.context.stop_requested:
            raise
        return await ended


async def call(run: Run) -> Any:
    handler_tasks.current_run.set(run)
    return await handler_tasks.contained(run, reply_of(run))


async def reply_of(run: Run) -> Any:
    reply = run.call() if run.is_async else await call_in_thread(run)
    return await reply if inspect.isawaitable(reply) else reply


class SignAlarm:
    """Tells when the next sign of a run is due, which a checkpoint brings forward."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._news: asyncio.Future[bool] = loop.create_future()

    def ring(self) -> None:
        """Any thread may call it."""
        with contextlib.suppress(RuntimeError):  # a thread of the handler has outlived the loop
            self._loop.call_soon_threadsafe(self._note_news)

    async def wait(self, task: asyncio.Task[Any]) -> bool:
        """Returns whether the handler's task still runs."""
        began = time.monotonic()
        await asyncio.wait([task, self._news], timeout=SIGN_S, return_when=asyncio.FIRST_COMPLETED)
        if self._news.done() and not task.done():
            await asyncio.wait([task], timeout=began + PROMPT_S - time.monotonic())
            self._news = self._loop.create_future()
        return not task.done()

    def _note_news(self) -> None:
        if not self._news.done():
            self._news.set_result(True)


class AsyncWorker:
    """Has `concurrency` places on one connection, each of which handles one message at a time.

    Belongs to one event loop.
    """

    def __init__(self, servers: Servers, plan: WorkPlan) -> None:
        exchange = self._exchange = AsyncExchange(servers.copy(), plan.question)
        self._run = AsyncRunner(lambda: exchange).run
        self._plan = plan
        self._left: set[asyncio.Task[Any]] = set()
        self._blocked_since: dict[int, float] = {}  # by place: it waits for a left handler
        self._has_ended = False
        places = range(1, plan.concurrency + 1)
        self._steps = {place: PlaceSteps(plan, place, plan.is_finishing) for place in places}

    async def run(self) -> None:
        self._finishing: asyncio.Future[None] = self._exchange.loop.create_future()
        containing = handler_tasks.containing(self._exchange.loop)
        with termination.handled(), termination.awaited(), containing:
            places = [asyncio.create_task(self._serve(place)) for place in self._steps]
            ended = asyncio.gather(*places)
            try:
                while not ended.done():
                    if self._plan.is_finishing() and not self._finishing.done():
                        self._finishing.set_result(None)
                    if self._is_full():
                        self._end_left_tasks()
                        raise self._plan.full_error(len(self._left))
                    await asyncio.wait([ended], timeout=TICK_S)
                ended.result()
            finally:
                self._has_ended = True
                for task in [*places, *self._left]:
                    task.cancel()
                await asyncio.gather(ended, *places, return_exceptions=True)
                self._exchange.drop()

    def _is_full(self) -> bool:
        since = max(self._blocked_since.get(place, math.inf) for place in self._steps)
        return time.monotonic() > since + self._plan.stuck_s and not self._finishing.done()

    def _end_left_tasks(self) -> None:
        """They ignore a cancel, so asyncio.run() would wait for them instead of raising."""
        for task in self._left:
            task.add_done_callback(lambda done: done.cancelled() or done.exception())
            coroutine: Any = task.get_coro()
            with contextlib.suppress(Exception):  # from a handler that ignores even this
                coroutine.close()

    def _ask(self, fields: Fields) -> asyncio.Future[Any]:
        return self._exchange.ask(work(fields), ANSWER_S)

    async def _serve(self, place: int) -> None:
        result: Fields = {}
        while not self._plan.is_finishing():
            job = await self._run(self._steps[place].fetch(result))
            result = await self._handle(place, job) if job.get("number") else {}
        await self._run(self._steps[place].report(result))

    async def _handle(self, place: int, job: Fields) -> Fields:
        run = self._plan.begin(job)
        alarm = SignAlarm(self._exchange.loop)
        run.checkpoints.on_news = alarm.ring
        task = asyncio.create_task(call(run))
        try:
            while await alarm.wait(task):
                if run.must_leave(self._plan.is_finishing()):
                    return await self._leave(place, run, task)
                if run.stop_if_overdue(self._plan.is_overdue()):  # also while no node answers
                    task.cancel()
                # The next sign may find a node, and the next request for work raises a refusal.
                with contextlib.suppress(TroupeError):
                    answer = await self._ask(self._plan.request(place, run.sign()))
                    if run.take_answer(answer):
                        task.cancel()
        except asyncio.CancelledError:
            run.context.request_stop()
            task.cancel()
            raise
        return (
            run.failure("its task was cancelled") if task.cancelled() else run.result(task.result)
        )

    async def _leave(self, place: int, run: Run, task: asyncio.Task[Any]) -> Fields:
        """Returns when the place may take the next message."""
        self._left.add(task)
        left_runs.add(run.number)
        task.add_done_callback(lambda _: self._note_return(run, task))
        await self._run(self._steps[place].report(run.leave(self._plan.name, len(self._left))))
        self._blocked_since[place] = time.monotonic()
        while len(self._left) >= LEFT_MAX and not self._finishing.done():
            await asyncio.wait([*self._left, self._finishing], return_when=asyncio.FIRST_COMPLETED)
        del self._blocked_since[place]
        return {}

    def _note_return(self, run: Run, task: asyncio.Task[Any]) -> None:
        """Its job may wait for the left handler. Any later request says the same."""
        self._left.discard(task)
        left_runs.discard(run.number)
        if not self._has_ended:
            spare_place = self._plan.concurrency + 1  # a word of another one would end its job
            answer = self._ask(self._plan.report(spare_place, {}))
            answer.add_done_callback(lambda done: done.cancelled() or done.exception())
