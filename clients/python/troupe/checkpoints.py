"""Takes the checkpoints of one attempt to the cluster. Nothing here waits or uses the network."""

import math
from collections.abc import Callable
from typing import Any

from troupe import protocol

BYTES_MAX = 64 * 1024
REPEAT_S = 2  # before a checkpoint that a node has taken is sent once more


def pack(value: object) -> bytes:
    packed: bytes = protocol.PACKERS.pack(value)
    if len(packed) > BYTES_MAX:
        raise ValueError(
            f"a checkpoint may take {BYTES_MAX} bytes, and this one {len(packed)}: keep the data "
            "in a file, and store its path"
        )
    return packed


def unpack(packed: bytes) -> Any:
    """None if there is none, or if Python cannot read it: the job then begins from its start."""
    try:
        return protocol.read(packed) if packed else None
    except ValueError:
        return None


class Checkpoints:
    """Knows which sign of life must carry the attempt's last checkpoint.

    Any thread may call `put`. One thread at a time gives the signs.
    """

    def __init__(self) -> None:
        self.on_news: Callable[[], object] = lambda: None  # at most once between two signs
        self._last = b""
        self._is_announced = False
        self._sent = b""
        self._is_unanswered = False
        self._repeat_s: float = REPEAT_S
        self._repeat_at = math.inf

    def put(self, packed: bytes) -> None:
        is_new, self._last = packed != self._last, packed
        if is_new and not self._is_announced:
            self._is_announced = True
            self.on_news()

    def for_sign(self, now: float) -> dict[str, Any]:
        """Fields of `Work`. Call `note_answer` if a node answers that request."""
        self._is_announced = False  # first, so that a value which comes now is announced
        last = self._last
        if last != self._sent:
            self._repeat_s = REPEAT_S
        elif now >= self._repeat_at:
            # A node answers before the store has the value. If the name moves just then, the value
            # is lost, and no error tells the worker. So it repeats the value, ever more seldom.
            self._repeat_s *= 2
        elif not self._is_unanswered:
            return {}
        self._sent, self._is_unanswered, self._repeat_at = last, True, now + self._repeat_s
        return {"checkpoint": last}

    def note_answer(self) -> None:
        self._is_unanswered = False

    def for_end(self) -> dict[str, Any]:
        return {"checkpoint": self._last} if self._last else {}
