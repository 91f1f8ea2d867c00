"""Ends the process with its main thread, once SIGTERM has ended the workers.

Python waits at its exit for each thread and child process that is no daemon. A program that counts
on SIGTERM to end it never stops these, so it would live on without working. Only this wait is cut
short: the exit code, the functions of `atexit` and buffered output stay as they are. From
Python 3.15 on, a thread that is left costs the exit code.
"""

import contextlib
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
    has_left_some = False

    def wait() -> None:
        nonlocal has_left_some
        if os.getpid() != process or threading.current_thread() is not threading.main_thread():
            wait_for_threads()
        elif has_left_some and sys.version_info >= (3, 15):
            _end_by_signal()  # after `atexit`, it calls this again until no thread is left
        elif has_left_some := not _wait_briefly(wait_for_threads, is_working):
            _leave_the_rest()

    vars(threading)["_shutdown"] = wait


def _wait_briefly(wait_for_threads: Callable[[], None], is_working: Callable[[], bool]) -> bool:
    """Returns whether all have ended."""
    end = time.monotonic() + GRACE_S
    is_over = False

    def look(*_: object) -> None:
        nonlocal end, is_over
        if is_working():  # SIGTERM lets each worker finish the messages in its hands
            end = time.monotonic() + GRACE_S
        elif is_over := time.monotonic() > end:
            signal.setitimer(signal.ITIMER_REAL, 0)
            raise TimeIsOver

    previous, report = signal.signal(signal.SIGALRM, look), sys.unraisablehook
    # From 3.13 on, Python joins the threads in C, which reports an exception and drops it.
    sys.unraisablehook = lambda one: None if one.exc_type is TimeIsOver else report(one)
    try:
        with contextlib.suppress(TimeIsOver):
            signal.setitimer(signal.ITIMER_REAL, LOOK_S, LOOK_S)
            try:
                wait_for_threads()
                while not is_over and any(one.is_alive() for one in _awaited_children()):
                    time.sleep(LOOK_S)
            finally:
                signal.setitimer(signal.ITIMER_REAL, 0)
    finally:
        sys.unraisablehook = report
        signal.signal(signal.SIGALRM, previous or signal.SIG_DFL)
    return not is_over


def _end_by_signal() -> None:
    """With the exit code that a shell shows for SIGTERM, which process 1 could not send itself."""
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):  # it is None, or closed
            stream.flush()
    os._exit(128 + signal.SIGTERM)


def _children() -> set[Any]:
    """The processes that `multiprocessing` joins at the exit."""
    return getattr(sys.modules.get("multiprocessing.process"), "_children", set())


def _awaited_children() -> list[Any]:
    return [child for child in list(_children()) if not child.daemon]


def _leave_the_rest() -> None:
    children = _awaited_children()
    _children().difference_update(children)
    threads = [one for one in threading.enumerate() if one is not threading.main_thread()]
    logging.getLogger("troupe").warning(
        "after SIGTERM the process ends without waiting for %s; to wait, join them behind work()",
        ", ".join(one.name for one in [*threads, *children] if not one.daemon),
    )
