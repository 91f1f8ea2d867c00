"""Compares how two builds form and keep a cluster. Both run each work in turn.

A ratio is this build's figure ÷ the other's, and may be 1.1 at most. Each node has its own
temporary folder, so on PostgreSQL none sees another die.
"""

import argparse
import contextlib
import itertools
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from processes import free_port, output, postgres, sql, wait_for

RATIO_MAX = 1.1
CLUSTERS = itertools.count()


class Nodes(contextlib.ExitStack):
    """The nodes of one new cluster. Without a database they share a folder."""

    def __init__(self, programs: Path, database: str) -> None:
        super().__init__()
        self.programs = programs
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.store = database or str(self.folder / "store")
        self.cluster = f"c{next(CLUSTERS)}"
        self.first = f"tcp://127.0.0.1:{free_port()}"
        self.running: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        name = f"n{len(self.running)}"
        place = ["--listen", "tcp://127.0.0.1:0", "--seeds"] if self.running else ["--listen"]
        words = [str(self.programs / "trouped"), "--name", name, *place, self.first]
        words += ["--workers", "1", "--store", self.store, "--cluster", self.cluster]
        variables = {**os.environ, "TMPDIR": tempfile.mkdtemp(dir=self.folder)}
        with (self.folder / name).open("w") as log:
            node = self.enter_context(subprocess.Popen(words, stderr=log, env=variables))
        self.callback(node.kill)
        self.running.append(node)

    def form(self, count: int) -> float:
        """The seconds until all nodes are ready, and each knows all others."""
        began = time.monotonic()
        for _ in range(count):
            self.start()
        waiting = [self.folder / f"n{number}" for number in range(count)]

        def has_formed() -> bool:
            while waiting and "ready: " in (log := waiting[-1].read_text()):
                if log.count(" is up at ") < count - 1:
                    break
                waiting.pop()
            return not waiting

        wait_for(has_formed, "the cluster", pause=count / 2000)
        return time.monotonic() - began

    def command(self, *words: str) -> str:
        return output(self.programs / "troupe", "-s", self.first, "--timeout", "60s", *words)


def restart(nodes: Nodes) -> float:
    nodes.form(1)
    killed = nodes.running.pop()
    killed.kill()
    killed.wait()
    return nodes.form(1)


def failover(nodes: Nodes) -> float:
    nodes.form(3)

    def runs_on_last(name: str) -> bool:
        nodes.command("ask", name, "Get")
        return "n2" in nodes.command("where", name)

    name = next(filter(runs_on_last, (f"counter/{key}" for key in range(256))))
    began = time.monotonic()
    nodes.running[2].kill()
    nodes.command("ask", name, "Get")
    return time.monotonic() - began


def idle_commits(nodes: Nodes) -> float:
    nodes.form(1)
    time.sleep(2)
    query = "SELECT pg_snapshot_xmax(pg_current_snapshot())"
    before = int(sql(nodes.store, query))
    time.sleep(20)
    return (int(sql(nodes.store, query)) - before) / 20


# The label, whether it uses PostgreSQL, the rounds, and the work.
WORKS: list[tuple[str, bool, int, Callable[[Nodes], float]]] = [
    ("s for a lone node's first start, folder", False, 21, lambda nodes: nodes.form(1)),
    ("s for its start after kill -9, folder", False, 21, restart),
    ("s for a lone node's first start, PostgreSQL", True, 21, lambda nodes: nodes.form(1)),
    ("s for its start after kill -9, PostgreSQL", True, 21, restart),
    ("s for the failover after kill -9, folder", False, 15, failover),
    ("s for the failover after kill -9, PostgreSQL", True, 3, failover),
    ("s until 48 nodes have formed, PostgreSQL", True, 3, lambda nodes: nodes.form(48)),
    ("commits a second of an idle node, PostgreSQL", True, 1, idle_commits),
]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("this", type=Path, help="the folder with trouped and troupe")
    parser.add_argument("other", type=Path, help="the same of the other build")
    parser.add_argument("--only", default="", help="the works whose label has this text")
    arguments = parser.parse_args()
    worst = 0.0
    with postgres("-N", "300") as database:
        for label, has_database, rounds, work in WORKS:
            if arguments.only not in label:
                continue
            figures = []
            for programs in [arguments.this, arguments.other] * rounds:
                with Nodes(programs, database if has_database else "") as nodes:
                    figures.append(work(nodes))
            this, other = statistics.median(figures[::2]), statistics.median(figures[1::2])
            print(f"{this / other:5.2f} = {this:.4f} ÷ {other:.4f} {label}", flush=True)
            worst = max(worst, this / other)
    return int(worst > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
