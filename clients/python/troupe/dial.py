"""One round of dialing over all servers."""

import math
import time
from collections.abc import Callable, Sequence

from troupe.connection import Connection
from troupe.endpoint_dial import EndpointDial
from troupe.errors import NotConnected
from troupe.lookups import Lookup, look_up

HEAD_START_S = 0.3  # of an address, before the next one is tried as well


class Dial:
    """`next` gives None while the caller should wait, then the first welcome connection.

    It raises NotConnected once all have rejected the client, or `seconds` after the last address
    got its turn. `close` ends all other connections. Never blocks. Not thread-safe.
    """

    def __init__(
        self,
        servers: Sequence[str],
        ways_to: Callable[[str, list[str]], list[EndpointDial]],
        on_welcome: Callable[[Connection], None],
        seconds: float,
    ) -> None:
        self._ways_to = ways_to
        self._on_welcome = on_welcome
        self._seconds = seconds
        self._lookups: dict[str, Lookup] = {server: look_up(server) for server in servers}
        self._servers = list(servers)  # that have not had their turn
        self._resolving: list[str] = []
        self._untried: list[tuple[str, EndpointDial]] = []
        self._tried: list[tuple[str, EndpointDial]] = []
        self._turn_at = -math.inf

    def __next__(self) -> Connection | None:
        waited = time.monotonic() - self._turn_at
        for _, way in self._tried:
            if connection := way.advance():
                self._on_welcome(connection)
                return connection
        is_resolving = any(self._lookups[one].endpoints != [] for one in self._resolving)
        have_failed = not is_resolving and all(way.problem for _, way in self._tried)
        if (self._servers or self._untried) and (have_failed or waited > HEAD_START_S):
            self._turn_at = time.monotonic()
            if self._servers:
                self._resolving.append(self._servers.pop(0))
            else:
                self._begin(*self._untried.pop(0))
        elif not self._servers and not self._untried:
            ended = {server for server, way in self._tried if way.is_over}
            if waited > self._seconds or (have_failed and ended == self._lookups.keys()):
                raise NotConnected(self.problems())
        self._take_lookups()
        return None

    def close(self) -> None:
        for _, way in self._tried:
            way.close()

    def may_pass(self) -> bool:
        """False if each server has rejected the client, as for its key."""
        return {server for server, way in self._tried if not way.may_pass} != self._lookups.keys()

    def problems(self) -> str:
        texts = [f"{server}: {self._lookups[server].problem}" for server in self._resolving]
        for server, way in self._tried:
            place = "" if way.endpoint == server else f" at {way.endpoint.removeprefix('tcp://')}"
            texts.append(f"{server}: {way.problem or 'no answer'}{place}")
        return "; ".join(dict.fromkeys(texts))

    def _take_lookups(self) -> None:
        for server in list(self._resolving):
            if endpoints := self._lookups[server].endpoints:
                self._resolving.remove(server)
                first, *others = self._ways_to(server, endpoints)
                self._untried += [(server, way) for way in others]
                self._begin(server, first)

    def _begin(self, server: str, way: EndpointDial) -> None:
        self._turn_at = time.monotonic()
        self._tried.append((server, way))
        way.begin()
