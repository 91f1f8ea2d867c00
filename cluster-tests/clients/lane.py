"""Steady asks by one way to one stored actor, with a check of each reply."""

import threading
import time
from typing import NamedTuple

from way import PATIENT_SECONDS, Failed, Way

GAP_SECONDS = 0.03  # between the asks of a pipeline


class Load(NamedTuple):
    name: str
    seconds: float  # for each handler
    asks: int = 1  # in each round. More than one are pipelined


class Lane(threading.Thread):
    """Runs until `is_ending` or its first fault.

    Each reply is the actor's sum, so it shows an ask that was lost, doubled or overtaken.
    """

    def __init__(
        self, way: Way, load: Load, actor: str, has_once: bool, seconds: float | None
    ) -> None:
        super().__init__(name=f"{way.name}, {load.name}, {actor}", daemon=True)
        self.way, self.load, self.actor = way, load, actor
        self._has_once = has_once
        self._seconds = seconds
        self.is_ending = False
        self.replies = 0
        self.slowest_seconds = 0.0  # of a round but the first, which connects
        self.fault = ""
        self.failure: Failed | None = None  # if the fault is an error of the client

    def run(self) -> None:
        try:
            while not self.is_ending:
                self._round()
        except Exception as error:
            self.failure = error if isinstance(error, Failed) else None
            self.fault = f"{self.name}, at {time.strftime('%X')}: {error!r:.700}"

    def check(self) -> None:
        """After its end: all replies were right, and so is the sum. A failed ask may count."""
        assert self.failure or not self.fault, f"FAULT {self.fault}"
        in_doubt = self.load.asks if self.failure else 0
        total = self.way.ask(self.actor, "Sum", {}, PATIENT_SECONDS)
        assert 0 <= total - self.replies <= in_doubt, (
            f"FAULT {self.name}: the sum is {total} after {self.replies} replies. {self.fault}"
        )

    def _round(self) -> None:
        sums = [self.replies + 1 + index for index in range(self.load.asks)]
        message = "AddOnce" if self._has_once else "Add"
        fields = {"takes": f"{self.load.seconds}s"}
        many = [{**fields, "id": str(each)} if self._has_once else fields for each in sums]
        began = time.monotonic()
        if len(many) == 1:
            replies = [self.way.ask(self.actor, message, many[0], self._seconds)]
        else:
            replies = self.way.pipeline(self.actor, message, many, GAP_SECONDS, self._seconds)
        if self._has_once:
            replies.sort()  # G2 promises no order when a node dies
        assert replies == sums, f"the replies are {replies}, and not {sums[0]} to {sums[-1]}"
        if self.replies:
            self.slowest_seconds = max(self.slowest_seconds, time.monotonic() - began)
        self.replies += len(replies)
