"""The choice of a node."""

from __future__ import annotations

import copy
import time
from collections.abc import Generator, Sequence

from troupe.arguments import addresses_of
from troupe.connection import Connection
from troupe.errors import NotConnected
from troupe.keys import Keys

CONNECT_S = 3  # for each server
HEAD_START_S = 0.3  # of a server, before the next one is tried as well
DIAL_STEP_S = 0.002


class Servers:
    """The addresses of a client, the most promising first."""

    def __init__(
        self, addresses: Sequence[str | list[str]], cluster: str, keys: str | None
    ) -> None:
        self._addresses = list(dict.fromkeys(addresses_of(addresses))) or ["tcp://127.0.0.1:7400"]
        self._cluster = cluster
        self._keys = Keys(keys) if keys else None

    def copy(self) -> Servers:
        """For another thread."""
        other = copy.copy(self)
        other._addresses = list(self._addresses)
        return other

    def dial(self) -> Generator[Connection | None, None, None]:
        """Yields None while the caller should wait DIAL_STEP_S, then the first welcome connection.

        Closing the generator closes all others. Raises NotConnected.
        """
        pairs: list[list[bytes] | None] = [*self._keys.pairs()] if self._keys else [None]
        untried = [(address, keys) for address in self._addresses for keys in pairs]
        tried: list[Connection] = []
        last_try = 0.0
        try:
            while True:
                waited = time.monotonic() - last_try
                for connection in tried:
                    connection.read()
                    if connection.is_welcome and not connection.problem:
                        tried.remove(connection)
                        self._addresses.sort(key=connection.server.__ne__)
                        yield connection
                        return
                have_failed = all(one.problem for one in tried)
                if untried and (have_failed or waited > HEAD_START_S):
                    address, keys = untried.pop(0)
                    tried.append(Connection(address, self._cluster, keys))
                    self._try_last(tried[-1].server)  # in case that the caller gives up
                    last_try = time.monotonic()
                elif have_failed or waited > CONNECT_S:
                    raise NotConnected(
                        "; ".join(f"{one.server}: {one.problem or 'no answer'}" for one in tried)
                    )
                yield None
        finally:
            for connection in tried:
                connection.close()

    def reason_to_leave(self, connection: Connection, has_open_requests: bool) -> str:
        """Why the connection must be given up; empty if it stays.

        With only one address, open requests wait for a silent node as long as they may.
        """
        reason = connection.problem
        if connection.is_silent() and (len(self._addresses) > 1 or not has_open_requests):
            reason = reason or f"the node at {connection.server} gives no sign of life"
        if reason:
            self._try_last(connection.server)
        return reason

    def pass_over(self, connection: Connection | None) -> int:
        """The next dial prefers the other servers. Returns the number of all."""
        if connection:
            self._try_last(connection.server)
        return len(self._addresses)

    def _try_last(self, address: str) -> None:
        self._addresses.sort(key=address.__eq__)
