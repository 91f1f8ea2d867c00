"""Nodes of bench-app on PostgreSQL. Each has its own temporary folder, so none sees another die."""

import contextlib
import os
import re
import signal
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster import Answer, Node
from processes import free_port, postgres, require


class Machines:
    """The guest is the seed. It hosts nothing, and makes the load."""

    def __init__(self, folder: Path, store: str, flags: Sequence[str]) -> None:
        self.folder, self.store, self.flags = folder, store, flags
        self.seed = f"tcp://127.0.0.1:{free_port()}"
        self.log = (folder / "log").open("a")
        self.nodes: dict[str, Node] = {}
        self.guest = self.start("guest", self.seed)

    def start(self, name: str, address: str = "tcp://127.0.0.1:0") -> Node:
        (self.folder / name).mkdir(exist_ok=True)
        parent = ["env", f"TMPDIR={self.folder / name}", "troupe", "run", "--"]
        place = ["--name", name, "--listen", address, "--seeds", self.seed, "--store", self.store]
        own = ["guest"] if name == "guest" else self.flags
        self.nodes[name] = Node(*place, "--workers", "2", *own, parent=parent, log=self.log)
        return self.nodes[name]

    def add(self, *names: str) -> None:
        """Starts them at once, and waits until each of them and the guest sees all nodes."""
        for node in [*map(self.start, names), self.guest]:
            require(node.ask(f"join {len(self.nodes)}")["joined"] == 1, "the nodes do not join")

    def end(self, name: str, how: signal.Signals) -> None:
        """The signal goes to the node, not to its witness."""
        node = self.nodes.pop(name)
        os.kill(int(node.ask("pid")["pid"]), how)
        node.process.wait()

    def offer(self, kind: str, keys: Sequence[int], rate: float, *seconds: float) -> None:
        """See offer.hpp. `seconds` are its length, its skipped start, and the timeout."""
        self.guest.ask(" ".join(map(str, ["offer", kind, rate, *seconds, *keys])))

    def tally(self) -> Answer:
        return self.guest.ask("tally")

    def holders(self) -> dict[int, int]:
        """For one key in each slot of nap/*: the process that holds it."""
        slots = self.guest.ask("slots")
        return {int(name[4:]): int(pid) for name, pid in slots.items() if name.startswith("nap/")}

    def failed_asks(self) -> list[str]:
        """The first few of each offer, with their reasons."""
        return re.findall(r"guest: (the ask .*)", (self.folder / "log").read_text())

    def suspicions(self) -> int:
        return len(re.findall(r"#\d+ does not answer", (self.folder / "log").read_text()))


def names(count: int) -> list[str]:
    return [f"n{number}" for number in range(count)]


@contextlib.contextmanager
def machines(count: int, *flags: str) -> Iterator[Machines]:
    with tempfile.TemporaryDirectory() as folder, postgres("-N", "300") as store:
        started = Machines(Path(folder), store, flags)
        try:
            started.add(*names(count))
            yield started
        finally:
            for node in started.nodes.values():
                with contextlib.suppress(OSError):
                    node.process.communicate()  # a node ends with its input
            started.log.close()
