"""Three processes of bench-app. The first one also makes the load."""

import contextlib
import json
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TextIO

from processes import (
    Figure,
    cpu_of,
    free_port,
    postgres,
    postgres_pid,
    require,
    timed,
    vacuum,
    wait_for,
)

Answer = dict[str, float]


@dataclass
class Load:
    """See load.hpp. It ends after `count` operations or after `seconds`."""

    work: str
    keys: int = 0
    first: int = 0
    count: int = 10**12
    askers: int = 256
    seconds: float = 600

    def __str__(self) -> str:
        sizes = f"{self.first} {self.keys} {self.count} {self.askers}"
        return f"run {self.work} {sizes} {int(self.seconds * 1000)}"


class Node:
    def __init__(self, *flags: str, parent: Sequence[str] = (), log: TextIO | None = None) -> None:
        self.flags = flags
        pipe = subprocess.PIPE
        line = [*parent, "bench-app", *flags]
        self.process = subprocess.Popen(line, stdin=pipe, stdout=pipe, stderr=log, text=True)

    def tell(self, command: object) -> None:
        print(command, file=self.process.stdin, flush=True)

    def answer(self) -> Answer:
        line = self.process.stdout.readline() if self.process.stdout else ""
        require(line.endswith("\n"), "a node has ended")
        answer: Answer = json.loads(line)
        require(answer["lost"] == 0, "messages were lost")
        return answer

    def ask(self, command: object) -> Answer:
        self.tell(command)
        return self.answer()

    def resident_bytes(self) -> int:
        """Without what the allocator can give back."""
        self.ask("heap")
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.partition("RssAnon:")[2].split()[0]) * 1024

    def kill(self) -> None:
        self.process.kill()
        self.process.communicate()


class Cluster:
    def __init__(self, folder: str, store: str) -> None:
        self.store = store
        self.database = [postgres_pid(store)] if store.startswith("postgresql:") else []
        addresses = [f"tcp://127.0.0.1:{free_port()}" for _ in range(3)]
        common = ["--seeds", ",".join(addresses), "--store", store, "--log-level", "error"]
        self.nodes = [
            Node("--name", f"n{i}", "--listen", address, "--data", f"{folder}/n{i}", *common)
            for i, address in enumerate(addresses)
        ]

    def cpu(self) -> float:
        """The seconds that its nodes and its database have used."""
        return cpu_of([*self.database, *(node.process.pid for node in self.nodes)])

    def vacuum(self) -> None:
        if self.database:
            vacuum(self.store)

    def total(self, what: str, command: str = "count") -> float:
        return sum(node.ask(command)[what] for node in self.nodes)

    def reach(self, what: str, count: float, pause: float = 0.02) -> None:
        wait_for(lambda: self.total(what) == count, f"{count} {what}", pause)

    def run(self, load: Load) -> Answer:
        answer = self.nodes[0].ask(load)
        require(answer["failed"] == 0, f"{answer['failed']} operations of '{load}' have failed")
        return answer

    def measure(self, load: Load, arrivals: int = 0) -> Figure:
        """With `arrivals`, the work is over when so many have followed from each operation."""
        before = self.total("arrived")
        with timed(self.cpu) as figure:
            answer = self.run(load)
            figure.count, figure.p99_ms = answer["done"] * max(arrivals, 1), answer["p99"]
            if arrivals:
                self.reach("arrived", before + figure.count)
        return figure


@contextlib.contextmanager
def three_nodes(store: str = "folder") -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        place = f"{folder}/store" if store == "folder" else stack.enter_context(postgres())
        cluster = Cluster(folder, place)
        try:
            require(cluster.total("joined", "join 3") == 3, "the nodes do not find each other")
            yield cluster
        finally:
            for node in cluster.nodes:
                node.kill()
