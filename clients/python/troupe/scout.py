"""Finds out whether a client's node still serves, and else whether another one does."""

import contextlib
import itertools
import math
import time
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from troupe import protocol
from troupe.connection import Connection
from troupe.errors import NotConnected, Refused, TroupeError
from troupe.servers import Servers

CHECK_S = 5  # between two checks of a node, while requests are open
DOUBT_S = 0.5  # the same after an error that the node may have caused
HOLD_S = 0.5  # for which new requests wait for such a check, so that they can go elsewhere
ANSWER_S = 1.5  # for the answer to a check
DEADLINE_S = 60  # of a check, for the node
SLOW_LINK_BYTES_PER_S = 50_000  # the answer may wait behind large messages
FIRST_NUMBER = 1 << 62  # above those of the exchange's own requests
OUT_OF_SERVICE = ("joining", "paused", "leaving")  # conditions of a node


class Question(NamedTuple):
    """A control message without an effect. A worker has its own: its key may not ask for Health."""

    message: str
    fields: Callable[[], dict[str, Any]]


HEALTH = Question("Health", dict)


def casts_doubt(error: Exception) -> bool:
    """Whether a node that is out of its cluster may fail a request in this way."""
    if isinstance(error, Refused):
        return bool(error.code == "unavailable")
    outcomes = ("", "stopped", "no_such_actor", "node_lost", "expired")
    return isinstance(error, TroupeError) and error.outcome in outcomes


class Scout:
    """Watches one connection, for as long as its exchange calls `advance`.

    A node that is cut off from its store or its cluster still gives signs of life, and lets
    requests wait. It is given up only for a node that serves: if all nodes wait for the store, a
    move would only lose the answers to open requests. Never blocks. Not thread-safe.
    """

    def __init__(
        self,
        servers: Servers,
        connection: Connection,
        question: Question,
        open_bytes: Callable[[], int],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.reason_to_leave = ""
        self.is_leaving = False  # the node; it still answers the open requests
        self.found_at = math.inf  # since when there is that reason
        self._servers = servers
        self._connection = connection
        self._question = question
        self._open_bytes = open_bytes
        self._clock = clock
        self._numbers = itertools.count(FIRST_NUMBER)
        self._answers: dict[int, tuple[int, bytes] | None] = {}
        self._check: Generator[bool, None, None] | None = None
        # A worker repeats its requests. The first ask of a client may be its only one.
        self._has_doubt = question is HEALTH
        self._checked_at = -math.inf if self._has_doubt else clock()
        self._holds_until = -math.inf
        if not servers.others(connection.server):
            self._checked_at = math.inf

    def note_error(self, error: Exception) -> None:
        self._has_doubt = self._has_doubt or casts_doubt(error)

    def note_record(self, kind: int, content: bytes) -> None:
        """Takes what answers no request of the exchange."""
        if (number := protocol.answered_request(kind, content)) in self._answers:
            self._answers[number] = (kind, content)

    def advance(self) -> None:
        """Read the connection before. A check that is under way may write to it."""
        if self._check and not next(self._check, False):
            self._check = None
        now = self._clock()
        if not self._check and now >= self._checked_at + (DOUBT_S if self._has_doubt else CHECK_S):
            if self._has_doubt and now > self._holds_until + DOUBT_S:  # they must leave some time
                self._holds_until = now + HOLD_S
            self._checked_at, self._has_doubt = now, False
            self._check = self._compare_nodes()
            next(self._check)

    def holds_requests(self) -> bool:
        return self._check is not None and self._clock() < self._holds_until

    def close(self) -> None:
        if self._check:
            self._check.close()

    def _compare_nodes(self) -> Generator[bool, None, None]:
        own = self._connection
        if not (yield from self._serves(own)):
            other = yield from self._find_other()
            # The own node is asked again, because an outage of all nodes may just have ended.
            is_better = other and not (yield from self._serves(own))
            self._checked_at, self._has_doubt = self._clock(), True
            if is_better:
                self._servers.prefer(other)
                self.reason_to_leave = f"the node at {own.server} does not serve its cluster"
                self.found_at = min(self.found_at, self._clock())
                return
        self.reason_to_leave, self.found_at = "", math.inf

    def _find_other(self) -> Generator[bool, None, str]:
        """The address of a node that serves; empty if there is none."""
        untried = self._servers.others(self._connection.server)
        self._servers.pass_endpoint(self._connection)
        while untried:
            try:
                with contextlib.closing(self._servers.only(untried).dial()) as dial:
                    while (other := next(dial)) is None:
                        yield True
            except (NotConnected, OSError, ValueError):  # the last two: a key file is replaced
                break
            with contextlib.closing(other):
                if (yield from self._serves(other)):
                    return other.server
            self._servers.pass_endpoint(other)
            untried.remove(other.server)
        return ""

    def _serves(self, connection: Connection) -> Generator[bool, None, bool]:
        number, asked_at, bytes_before = next(self._numbers), self._clock(), connection.read_bytes
        is_own = connection is self._connection
        ahead = self._open_bytes() if is_own else 0
        self._answers = {number: None}
        message, fields = self._question
        deadline = int((asked_at + DEADLINE_S) * 1e6)
        connection.write([protocol.request(number, protocol.CONTROL, message, fields(), deadline)])
        while True:
            yield True
            for record in [] if is_own else connection.read():
                self.note_record(*record)
            if answer := self._answers[number]:
                break
            transit_s = (ahead + connection.read_bytes - bytes_before) / SLOW_LINK_BYTES_PER_S
            if connection.problem or self._clock() > asked_at + ANSWER_S + transit_s:
                return False
        try:
            conditions = protocol.read_answer(*answer).get("conditions", [])
        except TroupeError as error:
            return is_own and not casts_doubt(error)
        if is_own:
            self.is_leaving = any(one["code"] == "leaving" for one in conditions)
        return all(one["code"] not in OUT_OF_SERVICE for one in conditions)
