"""Three places for nodes behind nginx, and the five ways to them."""

from pathlib import Path

from command_way import CommandWay
from cpp_way import CppWay
from http_way import HttpWay
from nginx import reserve_port, start_balancer
from nodes import Node, StoreTest
from python_ways import AsyncioWay, PythonWay
from way import PATIENT_SECONDS, Way

PLACES = range(3)


class Shop:
    """A place keeps its ports. Each node that starts there has a new name, and these flags."""

    def __init__(self, test: StoreTest, *flags: str) -> None:
        self._test = test
        self._flags = [*flags, f"--drain-timeout={PATIENT_SECONDS}s", "--spin=off"]
        self.addresses = [f"tcp://127.0.0.1:{reserve_port(test)}" for _ in PLACES]
        self._http_ports = [reserve_port(test) for _ in PLACES]
        self._proxy_port = start_balancer(test, self._http_ports)
        self._started: dict[str, Node] = {}

    def start(self, place: int | None, **variables: str) -> Node:
        """Returns when the node is ready. No client knows a node without a place."""
        name = f"n{len(self._started)}"
        seeds = [node.address() for node in self._started.values() if node.process.poll() is None]
        own = ["--log-format=text", *(["--seeds", ",".join(seeds)] if seeds else [])]
        if place is not None:
            own += ["--listen", self.addresses[place]]
            own += ["--http", f"127.0.0.1:{self._http_ports[place]}", "--gateway"]
        node = Node(self._test, name, *own, *self._flags, program="till-node", **variables)
        self._started[name] = node
        return node.ready()

    def ways(self, servers: str = "") -> list[Way]:
        """New clients. By default they know all places, as a user may write them."""
        servers = servers or ", ".join(self.addresses).replace("tcp://", "")
        return [
            CommandWay(servers),
            HttpWay(self._proxy_port),
            PythonWay(self._test, servers),
            AsyncioWay(self._test, servers),
            CppWay(self._test, servers),
        ]

    def logs(self) -> str:
        """The ends of the logs of nginx and the latest nodes."""
        logs = {name: node.log() for name, node in list(self._started.items())[-4:]}
        lines = Path("nginx.log").read_text().splitlines(keepends=True)
        logs["nginx"] = "".join(line for line in lines if "Connection refused" not in line)
        return "".join(f"\n--- {name}\n{log[-2500:]}" for name, log in logs.items())
