"""Counts the instructions of Troupe's programs with valgrind, which needs no hardware counters."""

import contextlib
import json
import os
import re
import shutil
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple

from cluster import Node
from processes import free_port, output, postgres, require, wait_for

SETTLE_SECONDS = 1.5  # for the commits and acknowledgements that follow a reply


class Counts(NamedTuple):
    """Of one operation. A program without metrics has no messages and no commits to show."""

    instructions: float
    messages: float | None = None
    commits: float | None = None


def instructions_in(profile: Path) -> int:
    return int(profile.read_bytes().rpartition(b"\ntotals:")[2])


class CountedNode(Node):
    """A node of bench-app under callgrind."""

    def __init__(self, parent: list[str], profile: Path, *flags: str) -> None:
        port = free_port()
        super().__init__(*flags, f"--http=127.0.0.1:{port}", parent=parent)
        self.port, self.profile = port, profile

    def connect(self) -> contextlib.closing[HTTPConnection]:
        return contextlib.closing(HTTPConnection("127.0.0.1", self.port, timeout=300))

    def post(self, path: str, *bodies: object) -> None:
        """One request for each body, in turn, on one connection."""
        headers = {"Content-Type": "application/json"}
        with self.connect() as link:
            for body in bodies:
                link.request("POST", f"{path}?timeout=60s", json.dumps(body).encode(), headers)
                response = link.getresponse()
                text = response.read().decode()
                require(response.status < 300, f"POST {path} has failed: {text}")

    def is_ready(self) -> bool:
        with self.connect() as link:
            link.request("GET", "/readyz")
            return link.getresponse().status == 200

    def metrics(self, *names: str) -> list[float]:
        with self.connect() as link:
            link.request("GET", "/metrics")
            text = link.getresponse().read().decode()
        values = dict(re.findall(r"(?m)^troupe_(\w+) (\S+)$", text))
        return [float(values[name]) for name in names]

    def take_instructions(self) -> int:
        """Those since the last call. Afterwards `profile` shows where they were spent."""
        prefix = f"--vgdb-prefix={self.profile.parent}/vgdb"
        line = ["vgdb", prefix, f"--pid={self.process.pid}", "dump"]
        subprocess.run(line, check=True, capture_output=True, timeout=120)
        (dump,) = self.profile.parent.glob(f"{self.profile.name}.*")
        return instructions_in(dump.replace(self.profile))


class Counter(contextlib.ExitStack):
    """Runs the programs of one build, with one cluster at a time."""

    def __init__(self, programs: Path, core: int, on_postgres: bool) -> None:
        super().__init__()
        self.programs, self.core, self.on_postgres = programs, core, on_postgres
        # In memory, because the speed of a disk would decide how many changes share a commit.
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.cluster = self.enter_context(contextlib.ExitStack())
        self.nodes: list[CountedNode] = []
        self.roles: tuple[str, ...] = ()
        self.address = ""
        self.clock, self.library = self.folder / "clock", self.folder / "slow_clock.so"
        source = Path(__file__).with_name("slow_clock.cpp")
        output("c++", "-O2", "-U_FORTIFY_SOURCE", "-shared", "-fPIC", source, "-o", self.library)

    def slow_down(self) -> None:
        """Until stop(), time passes slowly for all processes. See slow_clock.cpp."""
        if not any(self.clock.read_bytes()):
            with self.clock.open("r+b") as file:
                file.write(struct.pack("qq", time.time_ns(), time.monotonic_ns()))

    def environment(self) -> list[str]:
        folders = f"PATH={self.programs}:{os.environ['PATH']}", f"TMPDIR={self.folder}"
        return ["env", *folders, f"LD_PRELOAD={self.library}", f"SLOW_CLOCK={self.clock}"]

    def valgrind(self, program: str, profile: Path) -> list[str]:
        """The words to put before `program`."""
        # PATH would find another build's program in place of a missing one.
        require((self.programs / program).exists(), f"there is no {self.programs / program}")
        return [
            *self.environment(),
            *["taskset", "-c", str(self.core)],  # on one core, no thread of Troupe spins
            *["valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={profile}"],
            "--fair-sched=yes",  # threads take turns by their instructions, not by the clock
            # Leaves out the answers to /metrics, each of which costs as much as several jobs.
            *["--toggle-collect=troupe::node::metrics_text*", "--collect-atstart=yes"],
            f"--vgdb-prefix={self.folder}/vgdb",
        ]

    def count_program(self, command: str, operations: int) -> Counts:
        """The difference between a short run and a long one leaves the start and the end out."""
        words, profile = command.split(), self.folder / "n0"
        self.stop()
        self.slow_down()
        totals = []
        for size in (operations // 4, operations // 4 + operations):
            line = [*self.valgrind(words[0], profile), *words, str(size)]
            ended = subprocess.run(line, check=False, capture_output=True, text=True, timeout=300)
            require(ended.returncode == 0, f"'{command}' has failed: {ended.stderr}")
            totals.append(instructions_in(profile))
        return Counts((totals[1] - totals[0]) / operations)

    def stop(self) -> None:
        self.cluster.close()
        self.nodes, self.roles = [], ()
        self.clock.write_bytes(bytes(16))

    def start(self, *roles: str) -> CountedNode:
        """Each role has the arguments of bench-app for one node. Returns the first node.

        A running cluster with the same roles stays, because valgrind takes seconds for each start.
        """
        if roles == self.roles:
            return self.nodes[0]
        self.stop()
        store = tempfile.mkdtemp(dir=self.folder)
        if self.on_postgres:
            store = self.cluster.enter_context(postgres())
        addresses = [f"tcp://127.0.0.1:{free_port()}" for _ in roles]
        common = [f"--store={store}", f"--seeds={addresses[0]}", "--log-level=off"]
        # A node under valgrind is slow, and must lose neither its names nor its slots for that.
        common += ["--troupe-lease=60s", "--troupe-rebalance=slots"]
        for i, role in enumerate(roles):
            profile = self.folder / f"n{i}"
            flags = [*role.split(), f"--name=n{i}", f"--listen={addresses[i]}", f"--seed={i + 1}"]
            node = CountedNode(self.valgrind("bench-app", profile), profile, *flags, *common)
            self.cluster.callback(node.process.wait)
            self.cluster.callback(node.process.kill)
            self.nodes.append(node)
        for role, node in zip(roles, self.nodes, strict=True):
            join = len(roles) if role.startswith("backlog") else f"join {len(roles)}"
            require(node.ask(join)["joined"] == 1, "the nodes do not find each other")
            wait_for(node.is_ready, "a node's start", 0.25)
        self.address, self.roles = addresses[0], roles
        return self.nodes[0]

    def client(self) -> Node:
        """A client of the first node. Its instructions do not count."""
        server = self.address.removeprefix("tcp://")
        client = Node("backlog", "client", server, parent=self.environment())
        self.cluster.callback(client.kill)
        return client

    def count_nodes(self, run: Callable[[int], object], operations: int) -> Counts:
        """Sums over all nodes. `run` makes so many operations, and returns when they have ended."""
        self.slow_down()
        run(max(operations // 4, 1))  # wakes the actors, and fills the caches
        time.sleep(SETTLE_SECONDS)
        before = self.messages_and_commits()
        self.take_instructions()
        run(operations)
        time.sleep(SETTLE_SECONDS)
        instructions = self.take_instructions()
        after = self.messages_and_commits()
        totals = [instructions, after[0] - before[0], after[1] - before[1]]
        return Counts(*(total / operations for total in totals))

    def take_instructions(self) -> int:
        return sum(node.take_instructions() for node in self.nodes)

    def messages_and_commits(self) -> list[float]:
        names = "messages_sent_total", "store_commit_seconds_count"
        return [sum(each) for each in zip(*(n.metrics(*names) for n in self.nodes), strict=True)]

    def move_profiles(self, prefix: Path) -> None:
        for profile in self.folder.glob("n[0-9]"):
            shutil.move(profile, f"{prefix}.{profile.name}")
