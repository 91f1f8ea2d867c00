"""Resolves host names in threads.

ZeroMQ would take only one address of a name, and stall all connections while it waits for that.
"""

import os
import re
import socket
import threading


def is_host_name(address: str) -> bool:
    return bool(re.fullmatch(r"tcp://(?![\d.]+:)[^:]+:\d+", address))


def host_and_port(address: str) -> tuple[str, int]:
    """Raises ValueError if the address has no port."""
    host, _, port = address.removeprefix("tcp://").rpartition(":")
    return host.strip("[]"), int(port)


class Lookup:
    """The numeric addresses of one server: None until they are known, and empty after a failure."""

    def __init__(self, address: str) -> None:
        self.endpoints: list[str] | None = None
        self.problem = "the resolver has not answered"
        if not is_host_name(address) or ";" in address:  # ZeroMQ's form with a source address
            self.endpoints = [address]
            return
        try:
            threading.Thread(target=self._resolve, args=[address], daemon=True).start()
        except RuntimeError:  # Python starts no thread while it exits
            self._resolve(address)

    def _resolve(self, address: str) -> None:
        host, port = host_and_port(address)
        rows = []
        try:
            rows = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
        except (OSError, ValueError) as error:
            self.problem = f"the name cannot be resolved: {error}"
        finally:
            hosts = list(dict.fromkeys(str(row[4][0]) for row in rows))
            four = [f"tcp://{one}:{port}" for one in hosts if ":" not in one]
            self.endpoints = four + [f"tcp://[{one}]:{port}" for one in hosts if ":" in one]


under_way: dict[tuple[int, str], Lookup] = {}  # by process too: fork() copies no thread


def look_up(address: str) -> Lookup:
    """Joins a lookup that is under way, so that a silent resolver costs one thread for a name."""
    for key, lookup in under_way.copy().items():
        if lookup.endpoints is not None:
            under_way.pop(key, None)
    key = (os.getpid(), address)
    return under_way.get(key) or under_way.setdefault(key, Lookup(address))
