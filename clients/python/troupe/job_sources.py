"""Feeds a submission from the program's iterable, and sends its jobs also while that pauses."""

import asyncio
import contextlib
import threading
from collections.abc import AsyncIterable, Iterable
from typing import Any

from troupe.errors import TroupeError
from troupe.steps import AsyncRunner, Runner
from troupe.submission import Submission

LOOK_S = 0.25  # between two looks for jobs that have waited too long


def feed(submission: Submission, jobs: Iterable[Any], runner: Runner) -> None:
    """The iterable stays in the calling thread, as a cursor of SQLite must."""
    turn, ended = threading.Lock(), threading.Event()
    aside = runner._replace(caller=runner.caller.until(ended.is_set))

    def flush() -> None:
        with contextlib.suppress(TroupeError):  # the next part meets it again, and raises
            while not ended.wait(LOOK_S):
                if submission.is_overdue() and turn.acquire(blocking=False):
                    try:
                        if not ended.is_set():
                            aside.run(submission.flush())
                    finally:
                        turn.release()

    flusher = threading.Thread(target=flush, name="troupe-submit", daemon=True)
    try:
        if not isinstance(jobs, (list, tuple)):
            with contextlib.suppress(RuntimeError):  # Python starts no thread while it exits
                flusher.start()
        for fields in jobs:
            with turn:
                try:
                    if submission.add(fields):
                        runner.run(submission.send_part())
                except BaseException:
                    ended.set()  # within the turn: an interrupt may have left a part half cut
                    raise
        with turn:
            ended.set()
    finally:
        ended.set()
        if flusher.is_alive():
            flusher.join()


async def feed_async(submission: Submission, jobs: AsyncIterable[Any], runner: AsyncRunner) -> None:
    turn = asyncio.Lock()

    async def flush() -> None:
        with contextlib.suppress(TroupeError):  # the next part meets it again, and raises
            while True:
                await asyncio.sleep(LOOK_S)
                async with turn:
                    await runner.run(submission.flush())

    flusher = asyncio.create_task(flush())
    try:
        async for fields in jobs:
            # `add` does not await, so it needs the lock only to be free.
            if turn.locked():
                await turn.acquire()
                turn.release()
            if submission.add(fields):
                async with turn:
                    await runner.run(submission.send_part())
        await turn.acquire()
    finally:
        flusher.cancel()
