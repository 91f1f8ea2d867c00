"""Three places for nodes behind nginx, and the five ways to them."""

import signal
from collections.abc import Callable
from pathlib import Path

from command_way import CommandWay
from cpp_way import CppWay
from http_way import DashboardWay, HttpWay
from nginx import reserve_port, start_balancer
from nodes import WAIT_SECONDS, Node, StoreTest, keys
from python_ways import AsyncioWay, PythonWay
from way import PATIENT_SECONDS, Failed, Way

PLACES = range(3)


class Shop:
    """A place keeps its ports. Each node that starts there has a new name, and these flags.

    Unless it `has_defaults`, a drain and the client in C++ get much time.
    """

    def __init__(self, test: StoreTest, *flags: str, has_defaults: bool = False) -> None:
        self._test = test
        self._has_defaults = has_defaults
        self._flags = [*flags, "--spin=off"]
        self._flags += [] if has_defaults else [f"--drain-timeout={PATIENT_SECONDS}s"]
        self.addresses = [f"tcp://127.0.0.1:{reserve_port(test)}" for _ in PLACES]
        self._http_ports = [reserve_port(test) for _ in PLACES]
        self._proxy_port = start_balancer(test, self._http_ports)
        self._started: dict[str, Node] = {}
        self._ended: list[Node] = []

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

    def kill(self, node: Node) -> None:
        self.check_nodes()
        self._ended.append(node)
        node.kill()

    def drain(self, node: Node) -> None:
        self.check_nodes()
        self._ended.append(node)
        node.process.terminate()

    def await_exit(self, node: Node) -> None:
        """Raises Failed if its drain was cut off, as by a timeout or the loss of its lease."""
        code = node.process.wait(WAIT_SECONDS)
        if code == 2:
            raise Failed("a drain was cut off", node.log()[-2500:], is_unanswered=True)
        assert code == 0, f"a node has ended with {code}{self.logs()}"

    def check_nodes(self) -> None:
        """No node has crashed, or ended by itself."""
        for name, node in self._started.items():
            code = node.process.poll()
            is_meant = node in self._ended and code in (0, 2, -signal.SIGKILL)
            assert code is None or is_meant, f"{name} has ended with {code}\n{node.log()[-2500:]}"

    def ways(self, servers: str = "") -> list[Way]:
        """New clients. By default they know all places, as a user may write them."""
        servers = servers or ", ".join(self.addresses).replace("tcp://", "")
        return [
            CommandWay(servers),
            HttpWay(self._proxy_port),
            PythonWay(self._test, servers),
            AsyncioWay(self._test, servers),
            CppWay(self._test, servers, self._has_defaults),
        ]

    def ways_with_keys(self, key_of: Callable[[str], str]) -> list[Way]:
        """The five ways and the dashboard, to place 0. `key_of` names a way's key in "keys"."""
        server = self.addresses[0]

        def file(way: type[Way]) -> str:
            return f"keys/{key_of(way.name)}.key"

        return [
            CommandWay(server, file(CommandWay)),
            HttpWay(self._proxy_port, keys("token", key_of(HttpWay.name))),
            DashboardWay(self._proxy_port, keys("token", key_of(DashboardWay.name))),
            PythonWay(self._test, server, file(PythonWay)),
            AsyncioWay(self._test, server, file(AsyncioWay)),
            CppWay(self._test, server, self._has_defaults, file(CppWay)),
        ]

    def logs(self) -> str:
        """The ends of the logs of nginx and the latest nodes."""
        logs = {name: node.log() for name, node in list(self._started.items())[-4:]}
        lines = Path("nginx.log").read_text().splitlines(keepends=True)
        logs["nginx"] = "".join(line for line in lines if "Connection refused" not in line)
        return "".join(f"\n--- {name}\n{log[-2500:]}" for name, log in logs.items())
