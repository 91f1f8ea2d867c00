"""The choice of a node."""

from __future__ import annotations

import copy
import os
import re
import time
from collections.abc import Generator, Sequence

from troupe.arguments import addresses_of
from troupe.connection import Connection
from troupe.errors import NotConnected
from troupe.keys import Keys

CONNECT_S = 3  # for each server
HEAD_START_S = 0.3  # of a server, before the next one is tried as well
DIAL_STEP_S = 0.002


def is_host_name(address: str) -> bool:
    return bool(re.fullmatch(r"tcp://(?![\d.]+:)[^:]+:\d+", address))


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
        addresses: Sequence[str | list[str]],
        cluster: str,
        keys: str | None,
        use_environment: bool = False,
    ) -> None:
        if use_environment:
            addresses = addresses_of(addresses) or addresses_of_environment()
            cluster = cluster or os.environ.get("TROUPE_CLUSTER", "")
            keys = keys or os.environ.get("TROUPE_KEYS")
        self._addresses = list(dict.fromkeys(addresses_of(addresses))) or ["tcp://127.0.0.1:7400"]
        self._cluster = cluster
        self._keys = Keys(keys) if keys else None
        self._prefers_ipv6 = False  # for host names: the last one has answered that way

    def copy(self) -> Servers:
        """With an order of its own."""
        other = copy.copy(self)
        other._addresses = list(self._addresses)
        return other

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

    def dial(self) -> Generator[Connection | None, None, None]:
        """Yields None while the caller should wait DIAL_STEP_S, then the first welcome connection.

        Closing the generator closes all others. Raises NotConnected.
        """
        untried = self._ways()
        tried: list[Connection] = []
        last_try = 0.0
        try:
            while True:
                waited = time.monotonic() - last_try
                for connection in tried:
                    connection.read()
                    if connection.is_welcome and not connection.problem:
                        tried.remove(connection)
                        self.prefer(connection.server)
                        if is_host_name(connection.server):
                            self._prefers_ipv6 = connection.uses_ipv6
                        yield connection
                        return
                have_failed = all(one.problem for one in tried)
                # A node that has refused would refuse in the other family too.
                refused = [(one.server, one.keys) for one in tried if one.problem]
                untried = [way for way in untried if way[:2] not in refused]
                if untried and (have_failed or waited > HEAD_START_S):
                    address, keys, uses_ipv6 = untried.pop(0)
                    tried.append(Connection(address, self._cluster, keys, uses_ipv6))
                    self._try_last(tried[-1].server)  # in case that the caller gives up
                    last_try = time.monotonic()
                elif have_failed or waited > CONNECT_S:
                    problems = [f"{one.server}: {one.problem or 'no answer'}" for one in tried]
                    raise NotConnected("; ".join(dict.fromkeys(problems)))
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

    def _ways(self) -> list[tuple[str, list[bytes] | None, bool]]:
        """The address, the keys and the use of IPv6 for each try, in their order.

        ZeroMQ connects to only one address of a host name, and looking the name up here would
        block. So a name gets a try in each family: `localhost` may have both, and its node one.
        """
        pairs: list[list[bytes] | None] = [*self._keys.pairs()] if self._keys else [None]
        first = [
            (address, self._prefers_ipv6 if is_host_name(address) else address.count(":") > 2)
            for address in self._addresses
        ]
        second = [(address, not ipv6) for address, ipv6 in first if is_host_name(address)]
        return [(address, keys, ipv6) for address, ipv6 in first + second for keys in pairs]

    def _try_last(self, address: str) -> None:
        # Not in place: other threads would find the list empty meanwhile.
        self._addresses = sorted(self._addresses, key=address.__eq__)
