"""Turns SIGTERM into a request to all workers of the process: finish your jobs, and return."""

import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator

from troupe import process_end

is_requested = False
_listeners: list[Callable[[], None]] = []
_workers: dict[object, Callable[[], bool]] = {}  # of all threads: whether each one still works


def _on_signal(*_: object) -> None:
    global is_requested
    if not is_requested:
        is_requested = True
        process_end.bound_wait_at_exit(_is_any_working)
    for listener in _listeners:
        listener()


def _is_any_working() -> bool:
    return any(is_working() for is_working in list(_workers.values()))


@contextlib.contextmanager
def awaited(is_working: Callable[[], bool] = lambda: True) -> Iterator[None]:
    """Meanwhile, the signal does not end the process while `is_working`."""
    key = object()
    _workers[key] = is_working
    try:
        yield
    finally:
        _workers.pop(key, None)  # a forked child has forgotten it


def _is_ours() -> bool:
    return signal.getsignal(signal.SIGTERM) is _on_signal


@contextlib.contextmanager
def handled(listener: Callable[[], None] = lambda: None) -> Iterator[None]:
    """Handles the signal meanwhile, unless the program does, or this is not the main thread.

    `listener` runs inside the signal handler. Raises SystemExit if the signal has come before, so
    that a program which calls `work` in a loop ends.
    """
    if is_requested:
        raise SystemExit(0)
    is_free = _is_ours() or signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
    if not is_free or threading.current_thread() is not threading.main_thread():
        yield
        return
    _listeners.append(listener)
    signal.signal(signal.SIGTERM, _on_signal)
    try:
        yield
    finally:
        with contextlib.suppress(ValueError):  # after fork()
            _listeners.remove(listener)
        if not _listeners and _is_ours():
            signal.signal(signal.SIGTERM, signal.SIG_DFL)


def repeat() -> None:
    """Calls the listeners again if the signal has come, even while the main thread sleeps."""
    main = threading.main_thread().ident
    if is_requested and main is not None and _is_ours():
        signal.pthread_kill(main, signal.SIGTERM)


def _forget_in_child() -> None:
    """A handler's child processes must end by the signal: `multiprocessing` relies on it."""
    global is_requested
    is_requested = False
    _listeners.clear()
    _workers.clear()
    if _is_ours():
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_in_child)
