"""The choice of a node."""

from __future__ import annotations

import copy
import os
import re
from collections.abc import Collection, Sequence
from functools import partial

from troupe.arguments import addresses_of, timeout_of_environment
from troupe.connection import Connection
from troupe.dial import Dial
from troupe.endpoint_dial import EndpointDial
from troupe.keys import Keys
from troupe.lookups import is_host_name

CONNECT_S = 3  # for each server
DIAL_STEP_S = 0.002


def addresses_of_environment() -> list[str]:
    text = os.environ.get("TROUPE_SERVER", "").strip()
    addresses = addresses_of([part for part in text.split(",") if part.strip()])
    for address in addresses:
        if not re.fullmatch(r"tcp://[^\s/]+:\d{1,5}|(?!tcp:)\w+://\S+", address):
            raise ValueError(f"TROUPE_SERVER is {text!r}; write it as a:7400,b:7400")
    return addresses


class Servers:
    """The addresses of a client, the most promising first. Thread-safe."""

    def __init__(
        self,
        addresses: Sequence[str | Collection[str]],
        cluster: str,
        keys: str | os.PathLike[str] | None,
    ) -> None:
        known = addresses_of(addresses) or addresses_of_environment() or ["tcp://127.0.0.1:7400"]
        self._addresses = list(dict.fromkeys(known))
        self._cluster = cluster or os.environ.get("TROUPE_CLUSTER", "")
        keys = keys or os.environ.get("TROUPE_KEYS")
        self._keys = Keys(os.fspath(keys)) if keys else None
        self._endpoints: dict[str, list[str]] = {}  # of each server, the most promising first
        self.timeout = timeout_of_environment()  # of a call that gives none

    def copy(self) -> Servers:
        """With an order of its own."""
        return self.only(self._addresses)

    def with_keys(self, keys: str) -> Servers:
        other = self.copy()
        other._keys = Keys(keys)
        return other

    def only(self, addresses: Sequence[str]) -> Servers:
        other = copy.copy(self)
        other._addresses = list(addresses)
        return other

    def others(self, address: str) -> list[str]:
        """Where another node may be. A lone host name may be that of a load balancer."""
        others = [one for one in self._addresses if one != address]
        return others or ([address] if is_host_name(address) else [])

    def prefer(self, address: str) -> None:
        self._addresses = sorted(self._addresses, key=address.__ne__)

    def has_keys(self) -> bool:
        return self._keys is not None

    def dial(self) -> Dial:
        """Wait DIAL_STEP_S between its steps."""
        pairs: list[list[bytes] | None] = [*self._keys.pairs()] if self._keys else [None]
        addresses = self._addresses
        self._try_last(addresses[0])  # in case that the caller gives up
        return Dial(addresses, partial(self._ways_to, pairs), self._note_welcome, CONNECT_S)

    def reason_to_leave(self, connection: Connection, has_open_requests: bool) -> str:
        """Why the connection must be given up; empty if it stays.

        With only one address, open requests wait for a silent node as long as they may.
        """
        reason = connection.problem
        if connection.is_silent() and (len(self._addresses) > 1 or not has_open_requests):
            reason = reason or f"the node at {connection.server} gives no sign of life"
        if reason:
            self.pass_over(connection)
        return reason

    def pass_over(self, connection: Connection | None) -> int:
        """The next dial prefers the other servers. Returns the number of all."""
        if connection:
            self._try_last(connection.server)
            self.pass_endpoint(connection)
        return len(self._addresses)

    def pass_endpoint(self, connection: Connection) -> None:
        """The next dial prefers the other addresses of the connection's host name."""
        self._rank_last(connection.server, connection.endpoint)

    def _ways_to(
        self, pairs: list[list[bytes] | None], server: str, endpoints: list[str]
    ) -> list[EndpointDial]:
        known = [one for one in self._endpoints.get(server, ()) if one in endpoints]
        ranked = self._endpoints[server] = list(dict.fromkeys(known + endpoints))
        self._try_last(server)  # both in case that the caller gives up
        self._rank_last(server, ranked[0])
        return [
            EndpointDial(endpoint, partial(Connection, server, self._cluster, keys, endpoint))
            for endpoint in ranked
            for keys in pairs
        ]

    def _note_welcome(self, connection: Connection) -> None:
        server = connection.server
        self.prefer(server)
        self._endpoints[server] = sorted(self._endpoints[server], key=connection.endpoint.__ne__)

    def _rank_last(self, server: str, endpoint: str) -> None:
        self._endpoints[server] = sorted(self._endpoints[server], key=endpoint.__eq__)

    def _try_last(self, address: str) -> None:
        # Not in place: other threads would find the list empty meanwhile.
        self._addresses = sorted(self._addresses, key=address.__eq__)
