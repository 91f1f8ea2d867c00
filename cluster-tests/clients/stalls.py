"""Tells a stall of the test's machine from a fault of Troupe."""

import threading
import time
import traceback
from collections.abc import Callable

from nodes import StoreTest

STALL_SECONDS = 1.5
RUNS_MAX = 3


def run_despite_stalls(test: StoreTest, run: Callable[[], None]) -> None:
    """Begins anew, with a new cluster, if a run has failed and the machine has stalled in it.

    Clients give up a node that is silent for 2 s, so such a run proves nothing. The test passes
    only by a whole run without a fault.
    """
    has_stalled, is_over = threading.Event(), threading.Event()

    def watch() -> None:
        last = time.monotonic()
        while not is_over.wait(0.1):
            before, last = last, time.monotonic()
            if last - before > STALL_SECONDS:
                has_stalled.set()

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        for _ in range(RUNS_MAX - 1):
            try:
                return run()
            except Exception:
                test.doCleanups()
                if not has_stalled.is_set():
                    raise
                print(f"{traceback.format_exc()}The machine has stalled, so the test begins anew.")
            has_stalled.clear()
            test.setUp()
        return run()
    finally:
        is_over.set()
        watcher.join()
