"""Tells a stall of the test's machine from a fault of Troupe."""

import os
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from nodes import StoreTest
from way import Failed

# Clients give up a node that is silent for 2 s, and its actors pause after 2 s without the store.
# A shorter stall makes a handler seem slow, and the node may shed the asks that wait behind it.
STALL_SECONDS = 0.5
AFTERMATH_SECONDS = 10  # a failover, and then the timeout of an ask
RUNS_MAX = 3
Stall = tuple[float, float]  # its beginning and its end, by time.monotonic()


class Unanswered(AssertionError):
    """These calls have failed. A run raises it only after it has checked its values and nodes."""

    def __init__(self, text: str, failures: Sequence[Failed]) -> None:
        super().__init__(text)
        self.failures = failures


@contextmanager
def measured_stalls() -> Iterator[list[Stall]]:
    """When a thread got no processor, or waited for the disk. The list is whole after the block."""
    stalls: list[Stall] = []
    is_over = threading.Event()

    def watch(last: float) -> None:
        with tempfile.TemporaryFile(dir="/tmp") as file:  # beside the stores
            goes_on = True
            while goes_on:
                goes_on = not is_over.wait(0.1)
                os.pwrite(file.fileno(), b"x", 0)
                os.fsync(file.fileno())
                before, last = last, time.monotonic()
                if last - before > STALL_SECONDS:
                    stalls.append((before, last))

    watcher = threading.Thread(target=watch, args=[time.monotonic()])
    watcher.start()
    try:
        yield stalls
    finally:
        is_over.set()
        watcher.join()


def is_explained(failure: Failed, stalls: Sequence[Stall]) -> bool:
    return failure.is_unanswered and any(
        begin <= failure.time <= end + AFTERMATH_SECONDS for begin, end in stalls
    )


def run_despite_stalls(test: StoreTest, run: Callable[[], None]) -> None:
    """Begins anew, with a new cluster, if `run` raises Unanswered and a stall explains each call.

    Any other failure is final. The test passes only by a whole run without a fault.
    """
    for _ in range(RUNS_MAX - 1):
        try:
            with measured_stalls() as stalls:
                return run()
        except Unanswered as error:
            if not error.failures or not all(is_explained(one, stalls) for one in error.failures):
                raise
            if not test.doCleanups():  # type: ignore[func-returns-value]
                raise  # a node may have crashed since the run has looked
            print(f"{error}\nThe machine has stalled, so the test begins anew.", flush=True)
        test.setUp()
    return run()
