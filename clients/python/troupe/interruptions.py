"""Tells an exception that interrupts a handler from one that the handler raises itself.

Python runs a signal's handler inside whatever the main thread does. So Ctrl-C, or a `sys.exit()` in
the program's handler of SIGTERM, comes out of a job's handler just like that job's `sys.exit()`.
The first two must end the worker, and the last must not. Only the traceback shows the difference.
"""

import contextlib
import dis
import functools
import inspect
import signal
import threading
from collections.abc import Callable, Iterator
from types import CodeType, FrameType, TracebackType


@contextlib.contextmanager
def interruptible(listener: Callable[[], None]) -> Iterator[Callable[[], None]]:
    """Yields a function by which any thread runs `listener` in this one, even while it blocks.

    That function does nothing unless this is the main thread. Call it only inside the block.
    """
    # Python cannot see the handlers of libraries in C, and those rarely take a real-time signal.
    numbers = [signal.SIGRTMAX - 3] if hasattr(signal, "SIGRTMAX") else []
    numbers += [signal.SIGURG] if hasattr(signal, "SIGURG") else []
    free = [number for number in numbers if signal.getsignal(number) is signal.SIG_DFL]
    if not free or threading.current_thread() is not threading.main_thread():
        yield lambda: None
        return

    def on_signal(*_: object) -> None:
        listener()

    signal.signal(free[0], on_signal)
    try:
        yield functools.partial(signal.pthread_kill, threading.get_ident(), free[0])
    finally:
        if signal.getsignal(free[0]) is on_signal:
            signal.signal(free[0], signal.SIG_DFL)


def is_interruption(error: BaseException) -> bool:
    """Whether a signal has caused the exception. Call it in the thread that has caught it."""
    if threading.current_thread() is not threading.main_thread():
        return False
    return any(_is_ctrl_c(one) or _has_left_signal_handler(one) for one in _with_causes(error))


def _with_causes(error: BaseException) -> Iterator[BaseException]:
    """Scripts answer Ctrl-C with `sys.exit()`, and task groups gather what their tasks raise."""
    waiting, seen = [error], set()
    while waiting:
        one = waiting.pop()
        if id(one) not in seen:
            seen.add(id(one))
            yield one
            members = getattr(one, "exceptions", None)
            related = [one.__context__, *(members if isinstance(members, tuple) else ())]
            waiting += [other for other in related if isinstance(other, BaseException)]


def _steps(error: BaseException) -> list[TracebackType]:
    steps, step = [], error.__traceback__
    while step:
        steps.append(step)
        step = step.tb_next
    return steps


def _is_ctrl_c(error: BaseException) -> bool:
    """Python's own handler of SIGINT has no frame, and raises where no `raise` stands."""
    if not isinstance(error, KeyboardInterrupt) or not (steps := _steps(error)):
        return False
    frame, at = steps[-1].tb_frame, steps[-1].tb_lasti
    if frame.f_globals.get("__name__") == "asyncio.runners":
        return True  # asyncio.run() takes the signal, and raises once its task has ended
    return dis.opname[frame.f_code.co_code[at]] != "RAISE_VARARGS"


def _has_left_signal_handler(error: BaseException) -> bool:
    # A handler may have put another one in its place, or deleted its arguments. So look for both.
    installed = {_code_of(signal.getsignal(number)) for number in signal.valid_signals()}
    frames = [step.tb_frame for step in _steps(error)]
    return any(
        frame.f_code in installed or _has_argument(frame, frames[at])
        for at, frame in enumerate(frames[1:])
    )


def _code_of(handler: object) -> CodeType | None:
    while isinstance(handler, functools.partial):
        handler = handler.func
    return getattr(handler, "__code__", None)


def _has_argument(frame: FrameType, interrupted: FrameType) -> bool:
    """A signal's handler gets the frame that it interrupts."""
    names, rest, _, values = inspect.getargvalues(frame)
    arguments = [values.get(name) for name in names]
    if rest and isinstance(more := values.get(rest), tuple):
        arguments += more
    return any(argument is interrupted for argument in arguments)
