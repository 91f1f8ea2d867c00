"""Describes a handler's exception for a reader on another machine."""

import os
import sysconfig
import traceback
from types import FrameType

KEPT_BYTES = 1000  # of a job's reason, which nodes cut at 1,024
# Now, because the first call of sysconfig fails if another thread makes one too.
STANDARD_FILES = (sysconfig.get_path("stdlib") + os.sep, "<frozen ")


class HandlerExit(Exception):
    """Carries a handler's SystemExit, or the like, through a future or a task."""

    def __str__(self) -> str:
        return describe(self.args[0])


def describe(error: BaseException) -> str:
    """Such as "KeyError: 'cents' (at /app/prices.py:2 in price_of)"."""
    if isinstance(error, HandlerExit):
        return str(error)
    kind, text, place = type(error).__name__, text_of(error), place_of(error)
    if not place:
        return f"{kind}: {text}"
    whole = f"{kind}: {text} ({place})"
    is_kept = len(whole.encode(errors="backslashreplace")) <= KEPT_BYTES
    return whole if is_kept else f"{kind}: ({place}) {text}"


def text_of(value: object) -> str:
    try:
        return str(value)
    except Exception:  # a faulty __str__ must not end the worker
        return f"<a {type(value).__name__} whose text cannot be made>"


def place_of(error: BaseException) -> str:
    """Where it was raised, and if that is in a library, the program's last line before it."""
    steps = [step for step in traceback.walk_tb(error.__traceback__) if not is_ours(step[0])]
    if not steps:
        return ""
    own = next((step for step in reversed(steps) if not is_in_library(step[0])), steps[0])
    place = f"at {line_text(*steps[-1])}"
    return place if own is steps[-1] else f"{place}, called from {line_text(*own)}"


def line_text(frame: FrameType, line: int) -> str:
    return f"{frame.f_code.co_filename}:{line} in {frame.f_code.co_name}"


def is_ours(frame: FrameType) -> bool:
    """Whether it belongs to this package or to its packer, whose lines tell a user nothing."""
    return str(frame.f_globals.get("__name__")).partition(".")[0] in (__package__, "msgpack")


def is_in_library(frame: FrameType) -> bool:
    file = frame.f_code.co_filename
    is_standard = file.startswith(STANDARD_FILES)
    return is_standard or not {"site-packages", "dist-packages"}.isdisjoint(file.split(os.sep))
