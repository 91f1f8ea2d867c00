"""Keeps the `sys.exit()` of an async handler, or of a task that it starts, from ending the loop.

asyncio lets SystemExit and KeyboardInterrupt out of the event loop, past all that await the task.
"""

import asyncio
import contextlib
import contextvars
from collections.abc import Awaitable, Iterator
from typing import Any

from troupe.failure_texts import HandlerExit
from troupe.work_plan import Run

# Tasks inherit it from the handler that starts them.
current_run: contextvars.ContextVar[Run] = contextvars.ContextVar("troupe.current_run")


async def contained(run: Run, work: Awaitable[Any]) -> Any:
    try:
        return await work
    except (SystemExit, KeyboardInterrupt) as error:
        if run.must_pass_on(error):
            raise
        raise HandlerExit(error) from error


class TaskFactory:
    """Makes tasks as the loop did before, but contains those of handlers. Belongs to one loop."""

    def __init__(self, previous: Any) -> None:
        self.previous = previous
        self.workers = 0

    def __call__(self, loop: asyncio.AbstractEventLoop, work: Any, **options: Any) -> Any:
        run = current_run.get(None)
        if run is None or not asyncio.iscoroutine(work):
            return self._make(loop, work, options)
        task = self._make(loop, contained(run, work), options)
        # A task that is cancelled before its first step never awaits `work`, and Python would warn.
        task.add_done_callback(lambda _: work.close())
        return task

    def _make(self, loop: asyncio.AbstractEventLoop, work: Any, options: dict[str, Any]) -> Any:
        if self.previous:
            return self.previous(loop, work, **options)
        return asyncio.Task(work, loop=loop, **options)


@contextlib.contextmanager
def containing(loop: asyncio.AbstractEventLoop) -> Iterator[None]:
    """The workers of a loop share one factory, because they may end in any order."""
    found = loop.get_task_factory()
    factory = found if isinstance(found, TaskFactory) else TaskFactory(found)
    factory.workers += 1
    loop.set_task_factory(factory)
    try:
        yield
    finally:
        factory.workers -= 1
        if not factory.workers and loop.get_task_factory() is factory:
            loop.set_task_factory(factory.previous)
