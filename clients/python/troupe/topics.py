"""Listening to a topic."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from troupe import protocol
from troupe.caller import Caller, never
from troupe.errors import TroupeError
from troupe.outages import Outage
from troupe.pages import Page
from troupe.steps import RETRY_S, Ask, Pause, Repetition, Steps, Within, log, repetition_after

WAIT_MS = 10_000  # for the next message, before the node is asked again
LISTEN_S = WAIT_MS / 1000 + 2


@dataclass(frozen=True)
class Published:
    """A message of a topic: the name of its struct, and its fields."""

    message: str
    fields: dict[str, Any]


@dataclass(frozen=True)
class Missed:
    """A gap in a topic's messages. `count` is None if nobody knows how many, perhaps none."""

    count: int | None


def items_of(reply: dict[str, Any]) -> Iterator[Published | Missed]:
    if reply["missed"]:
        yield Missed(reply["missed"] if reply["missed"] > 0 else None)
    for heard in reply["messages"]:
        try:
            fields = protocol.read(heard["body"])
        except ValueError as error:  # one faulty publisher must not end each subscriber's loop
            log.warning("a published %s is skipped: %s", heard["message"], error)
            yield Missed(1)
        else:
            yield Published(heard["message"], fields)


class Listener:
    """Reads the pages of one subscription, through any outage."""

    def __init__(self, topic: str, caller: Caller, is_closed: Callable[[], bool] = never) -> None:
        self._topic = topic
        self._caller = caller
        self._is_closed = is_closed
        self._outage = Outage(f"the subscription to '{topic}'", "is cut off; trying on")

    def read(self, after: str) -> Steps[Page]:
        listen = {"topic": self._topic, "after": after, "wait_ms": WAIT_MS}
        while not self._is_closed():
            self._caller.check()
            try:
                reply = yield Within(Ask(protocol.CONTROL, "Listen", listen), LISTEN_S)
            except TroupeError as error:
                if repetition_after(error, may_run_twice=True, is_served=True) is Repetition.NEVER:
                    raise
                self._outage.note(error)
                yield Pause(RETRY_S)
            else:
                self._outage.end()
                return Page(list(items_of(reply)), reply["next"])
        raise StopAsyncIteration  # only an asyncio client ends its loops, until its next call
