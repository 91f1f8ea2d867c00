"""The nodes, links and observers of `troupe-bench backlog`. backlog.cpp has the actors."""

import contextlib
import ctypes
import itertools
import json
import os
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import astuple, dataclass
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))

import troupe
from cluster import Answer, Node
from processes import free_port, listens, output, postgres, require, running, wait_for

CLONE_NEWNET = 0x40000000
STALL_SECONDS = 120


@dataclass
class Batch:
    """backlog.cpp reads the fields in this order."""

    id: str
    jobs: int
    length_us: int = 0
    bytes: int = 0
    reply_bytes: int = 0
    half_pause: int = 0
    attempts: int = 0
    retention_s: int = 86_400

    def __str__(self) -> str:
        return " ".join(map(str, astuple(self)))


def note(text: str) -> None:
    """A work takes minutes, and a failed one has no rows. So it says how far it has come."""
    print(f"  {time.strftime('%T')} {text}", file=sys.stderr, flush=True)


class Rig:
    """A round trip lies between the nodes and before the database, but not before a client."""

    def __init__(self, stack: contextlib.ExitStack, on_postgres: bool, round_trip_ms: int) -> None:
        self.stack, self.round_trip_ms = stack, round_trip_ms
        self.folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.store = f"{self.folder}/store"
        if on_postgres:
            self.database = stack.enter_context(postgres())
            port = self.delayed(urlsplit(self.database).port or 0)
            self.store = f"postgresql://postgres@127.0.0.1:{port}/postgres"
        self.nodes: list[Node] = []
        self.addresses: list[str] = []
        self.seed = ""

    def delayed(self, port: int) -> int:
        if not self.round_trip_ms:
            return port
        front = free_port()
        words = map(str, [front, port, 1000 * self.round_trip_ms])
        self.stack.enter_context(running("bench-app", "backlog", "proxy", *words))
        wait_for(lambda: listens(front), "the proxy")
        return front

    def start(self, *words: str) -> Node:
        node = Node(*words, parent=["env", f"TMPDIR={self.folder}"])
        self.stack.callback(node.process.wait)
        self.stack.callback(node.process.kill)
        return node

    def add(self, *hosted: object, memory: str = "off", weight: int = 1) -> Node:
        """Returns when all nodes see each other. See run_node() for what a node can host."""
        port = free_port()
        advertised = f"tcp://127.0.0.1:{self.delayed(port)}"
        self.seed = self.seed or advertised
        self.addresses.append(f"tcp://127.0.0.1:{port}")
        flags = {
            "name": f"n{len(self.nodes)}",
            "listen": self.addresses[-1],
            "advertise": advertised,
            "seeds": self.seed,
            "store": self.store,
            "workers": 2,
            "log-level": "error",
            "troupe-memory": memory,
            "troupe-weight": weight,
        }
        words = [f"--{name}={value}" for name, value in flags.items()]
        self.nodes.append(self.start("backlog", "node", *map(str, hosted), *words))
        self.join()
        return self.nodes[-1]

    def join(self) -> None:
        for node in self.nodes:
            require(node.ask(len(self.nodes))["joined"] == 1, "the nodes do not find each other")

    def kill_and_restart(self) -> None:
        self.nodes[0].kill()
        self.nodes[0] = self.start(*self.nodes[0].flags)
        self.join()

    def client(self, node: int = 0) -> Node:
        return self.start("backlog", "client", self.addresses[node].removeprefix("tcp://"))

    def run(self, batch: Batch, node: int = 0) -> Answer:
        client = self.client(node)
        client.ask(f"submit {batch}")
        return client.ask(f"read {batch}")

    def holder(self, name: str) -> str:
        where = output("troupe", "where", name, "-o", "json", "--server", self.addresses[0])
        return str(json.loads(where)["node"])

    def total(self, what: str) -> int:
        return int(sum(node.ask("")[what] for node in self.nodes))

    def reach(self, what: str, count: int) -> None:
        """Asks no actor, so it wakes none. Fails if the work stalls."""
        reached, moved, noted = 0, time.monotonic(), time.monotonic()
        while (total := self.total(what)) < count:
            now = time.monotonic()
            if total > reached:
                reached, moved = total, now
            require(now < moved + STALL_SECONDS, f"the {what} stall at {total:,} of {count:,}")
            if now > noted + 30:
                noted = now
                note(f"{total:,} of {count:,} {what}")
            time.sleep(0.1)


@contextlib.contextmanager
def rig(on_postgres: bool = False, round_trip_ms: int = 0) -> Iterator[Rig]:
    with contextlib.ExitStack() as stack:
        yield Rig(stack, on_postgres, round_trip_ms)


@contextlib.contextmanager
def slow_loopback(rate: str) -> Iterator[Callable[[], int]]:
    """Meanwhile this thread and its new processes have a network of their own. Needs root.

    Gives a function that returns the bytes that the network has carried.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    with Path("/proc/thread-self/ns/net").open("rb") as before:
        is_own = libc.unshare(CLONE_NEWNET) == 0
        require(is_own, f"no network namespace: {os.strerror(ctypes.get_errno())}; run it as root")
        try:
            output(*"ip link set lo mtu 1500 up".split())
            output(*f"tc qdisc add dev lo root tbf rate {rate} burst 128kb latency 20ms".split())
            yield lambda: json.loads(output(*"tc -s -j qdisc show dev lo".split()))[0]["bytes"]
        finally:
            require(libc.setns(before.fileno(), CLONE_NEWNET) == 0, "the network does not return")


@contextlib.contextmanager
def in_background(run: Callable[[threading.Event], None]) -> Iterator[None]:
    """`run` returns when its event is set."""
    end = threading.Event()
    thread = threading.Thread(target=run, args=[end])
    thread.start()
    try:
        yield
    finally:
        end.set()
        thread.join()


class Memory:
    """The peaks of any node in MiB: of what counts for its bound, and with mapped files."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.counted = self.resident = 0.0

    def sample(self, end: threading.Event) -> None:
        while not end.wait(0.02):
            for node in self.nodes:
                with contextlib.suppress(OSError, KeyError):  # it has just been killed
                    lines = Path(f"/proc/{node.process.pid}/status").read_text().splitlines()
                    sizes = [line.split() for line in lines if line.endswith(" kB")]
                    mib = {name: int(size) / 1024 for name, size, _ in sizes}
                    self.counted = max(self.counted, mib["RssAnon:"] + mib["RssShmem:"])
                    self.resident = max(self.resident, mib["VmHWM:"])


class Bystander:
    """Changes stored actors that have nothing to do with the work, one after the other."""

    def __init__(self, address: str, pause: float, timeout: float, actors: int) -> None:
        self.address, self.pause, self.timeout = address, pause, timeout
        self.names = (f"counter/{number % actors}" for number in itertools.count())
        self.asks = self.failures = 0
        self.longest = 0.0

    def ask_on(self, end: threading.Event) -> None:
        with troupe.Client(self.address) as cluster:
            while not end.wait(self.pause):
                began = time.monotonic()
                try:
                    cluster.ask(next(self.names), "Charge", timeout=self.timeout)
                except troupe.TroupeError as error:
                    self.failures += 1
                    if self.failures <= 3:
                        note(f"an ask to another actor has failed: {error}")
                self.asks += 1
                self.longest = max(self.longest, time.monotonic() - began)
