"""Ends the process with its main thread, once SIGTERM has ended the workers.

Python waits at its exit for each thread and child process that is no daemon. A program that counts
on SIGTERM to end it never stops these, so it would live on without working. Only this wait is cut
short: the exit code, the functions of `atexit` and buffered output stay as they are.
"""

from __future__ import annotations

import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

GRACE_S = 2  # for threads that the program has told to end, but does not join
LOOK_S = 0.1


class TimeIsOver(BaseException):
    """Interrupts the wait, as Ctrl-C would."""


def bound_wait_at_exit(is_working: Callable[[], bool]) -> None:
    """The wait ends GRACE_S after the main thread, or after the last worker of another thread."""
    # The interpreter and `multiprocessing` both call this function by its name. No public hook runs
    # before the wait, and one that called os._exit() could not know the exit code.
    wait_for_threads: Any = getattr(threading, "_shutdown", None)
    if wait_for_threads is None or not hasattr(signal, "setitimer"):
        return
    process = os.getpid()

    def wait() -> None:
        if os.getpid() != process or threading.current_thread() is not threading.main_thread():
            wait_for_threads()
        else:
            _wait_briefly(wait_for_threads, is_working)

    vars(threading)["_shutdown"] = wait


def _wait_briefly(wait_for_threads: Callable[[], None], is_working: Callable[[], bool]) -> None:
    end = time.monotonic() + GRACE_S

    def look(*_: object) -> None:
        nonlocal end
        if is_working():  # SIGTERM lets each worker finish the messages in its hands
            end = time.monotonic() + GRACE_S
        elif time.monotonic() > end:
            signal.setitimer(signal.ITIMER_REAL, 0)
            raise TimeIsOver

    previous = signal.signal(signal.SIGALRM, look)
    try:
        signal.setitimer(signal.ITIMER_REAL, LOOK_S, LOOK_S)
        try:
            wait_for_threads()
            while any(not child.daemon and child.is_alive() for child in list(_children())):
                time.sleep(LOOK_S)
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
    except TimeIsOver:
        _leave_the_rest()
    finally:
        signal.signal(signal.SIGALRM, previous or signal.SIG_DFL)


def _children() -> set[Any]:
    """The processes that `multiprocessing` joins at the exit."""
    return getattr(sys.modules.get("multiprocessing.process"), "_children", set())


def _leave_the_rest() -> None:
    children = [child for child in list(_children()) if not child.daemon]
    _children().difference_update(children)
    threads = [one for one in threading.enumerate() if one is not threading.main_thread()]
    logging.getLogger("troupe").warning(
        "after SIGTERM the process ends without waiting for %s; to wait, join them behind work()",
        ", ".join(one.name for one in [*threads, *children] if not one.daemon),
    )
