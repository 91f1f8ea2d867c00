"""Offers a node with two threads twice what it can do, in asks that save, to 300 actors.

The capacity is what 32 askers get who wait for their answers. `relay` handlers ask another actor,
and `resume` handlers are slow after a co_await, in a reentrant actor. $SATURATION_NODE names
another build of bench-saturation.
"""

import contextlib
import os
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

from processes import free_port, require, wait_for
from report import report
from works import Row

DELAY_MAX = 1.5
FILLED = 8  # seconds until the queue is as long as the asks' timeout


class Handler(NamedTuple):
    ms: int
    computes: bool = False
    work: str = "ask"

    def title(self) -> str:
        return f"{self.work}, {self.ms} ms {'computing' if self.computes else 'asleep'}"


class Rig:
    """Nodes that share a folder, and one that asks."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.nodes: dict[str, subprocess.Popen[str]] = {}
        self.ports: dict[str, int] = {}

    def add(self, name: str, *flags: str) -> None:
        self.ports[name] = free_port()
        program = os.environ.get("SATURATION_NODE", "bench-saturation")
        words = [program, "--name", name, "--listen", f"tcp://127.0.0.1:{self.ports[name]}"]
        words += ["--store", str(self.folder / "store"), "--workers", "2", *flags]
        with (self.folder / name).open("w") as notes:
            self.nodes[name] = self.stack.enter_context(
                subprocess.Popen(
                    [*words, "--log-level", "off"],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE if name == "asker" else notes,
                    text=True,
                )
            )
        self.stack.callback(self.nodes[name].kill)
        if name == "asker":
            require(self.read() == ["awake"], "the actors have not started")

    def read(self) -> list[str]:
        lines = self.nodes["asker"].stdout
        return lines.readline().split() if lines else []

    def offer(self, handler: Handler, rate: float, seconds: int) -> None:
        words = (handler.work, 1000 * handler.ms, int(handler.computes), rate, seconds)
        print(*words, file=self.nodes["asker"].stdin, flush=True)

    def tally(self, seconds: int) -> list[list[int]]:
        """For each second: answered, not_run, and other failures."""
        rows = [[int(word) for word in self.read()] for _ in range(seconds)]
        require(all(rows), "the asker has ended")
        return rows

    def capacity(self, handler: Handler) -> float:
        self.offer(handler._replace(work="ask") if handler.work == "tell" else handler, 0, 6)
        return sum(row[0] for row in self.tally(6)[2:]) / 4

    def troupe(self, node: str, *words: str) -> float:
        """Returns its seconds. One that fails counts as a minute."""
        began = time.monotonic()
        command = ["troupe", "-s", f"127.0.0.1:{self.ports[node]}", *words]
        done = subprocess.run(command, capture_output=True, check=False, timeout=120)
        return time.monotonic() - began if done.returncode == 0 else 60

    def notes(self, event: str) -> dict[tuple[str, str], float]:
        texts = [(self.folder / name).read_text() for name in ("probed", "n0")]
        lines = [line.split() for text in texts for line in text.split("\n")[:-1]]
        return {(what, number): float(at) for kind, what, number, at in lines if kind == event}


def answers(handler: Handler) -> Iterator[Row]:
    with contextlib.ExitStack() as stack:
        rig = Rig(stack)
        rig.add("n1")
        rig.add("asker")
        capacity = rig.capacity(handler)
        rig.offer(handler, 2 * capacity, FILLED + 15)
        rows = rig.tally(FILLED + 15)[FILLED:]
    answered, not_run, others = (sum(column) for column in zip(*rows, strict=True))
    if handler.work == "tell":
        share = answered / (answered + not_run + others)
        yield Row(f"{handler.title()}: share of the asks answered", share, None, True)
    else:
        title = f"{handler.title()}: answers ÷ {capacity:.0f}/s"
        yield Row(title, answered / 15 / capacity, 0.9, True)


def relief(handler: Handler) -> Iterator[Row]:
    with contextlib.ExitStack() as stack:
        rig = Rig(stack)
        rig.add("n1")
        rig.add("asker")
        rig.offer(handler, 2 * rig.capacity(handler), FILLED + 35)
        rig.tally(FILLED)
        for name in ("n2", "n3", "n4"):
            rig.add(name)
        failed = [second for second, row in enumerate(rig.tally(35), 1) if any(row[1:])]
    yield Row(f"{handler.title()}: last failed ask after 1→4, s", max(failed, default=0), 20)


def commands(rig: Rig, http: int) -> dict[str, float]:
    run = partial(rig.troupe, "n0")
    times = {words: run(*words.split()) for words in ("status", "why echo", "work ls")}
    times["top"] = run("top", "--once")
    began = time.monotonic()
    for path in ("metrics", "readyz"):
        with urllib.request.urlopen(f"http://127.0.0.1:{http}/{path}") as page:
            page.read()
    times["metrics and /readyz"] = time.monotonic() - began

    def hang(*flags: str) -> float:
        since = time.monotonic()
        run("work", "submit", "mill", "Hang", "{}", "--attempts", "1", *flags)
        wait_for(lambda: rig.notes("began").get(("hang", "0"), 0) > since, "a job")
        return rig.notes("began")["hang", "0"]

    def ended(what: str, since: float) -> float:
        wait_for(lambda: rig.notes("ended").get((what, "0"), 0) > since, what)
        return rig.notes("ended")[what, "0"] - since

    times["time limit"] = ended("hang", hang("--attempt-timeout", "1s")) - 1
    hang("--id", "hung")
    began = time.monotonic()
    run("work", "cancel", "--batch", "hung")
    times["cancel"] = ended("hang", began)
    run("schedule", "set", "yearly", "0 0 1 1 *", "mill", "Mark", '{"what": "schedule"}')
    began = time.monotonic()
    run("schedule", "run", "yearly")
    times["schedule"] = ended("schedule", began)
    began = time.monotonic()
    rig.nodes["probed"].kill()
    return times | {"failover": ended("failover", began)}


def delays(handler: Handler) -> Iterator[Row]:
    with contextlib.ExitStack() as stack:
        rig, http = Rig(stack), free_port()
        rig.add("probed")
        rig.troupe("probed", "wait", "--for", "ready")
        rig.troupe("probed", "start", "spare")
        rig.add("n0", "--http", f"127.0.0.1:{http}")
        rig.troupe("n0", "wait", "--for", "ready")
        rig.add("asker")
        for name in ("flooded", "idle"):
            rig.troupe("n0", "start", name)
        rig.offer(handler, 2 * rig.capacity(handler), 600)
        rig.tally(FILLED + 15)
        threading.Thread(target=lambda: all(iter(rig.read, [])), daemon=True).start()
        now = time.monotonic()
        ended, worst = rig.notes("ended"), dict[str, float]()
        for (what, number), at in rig.notes("began").items():
            worst[what] = max(worst.get(what, 0), ended.get((what, number), now) - at)
        worst |= commands(rig, http)
    for what, delay in worst.items():
        yield Row(f"{handler.title()}: {what.replace('_', ' ')}, s", delay, DELAY_MAX)


ASLEEP = [Handler(ms) for ms in (1, 50)]
ALL = [*ASLEEP, *(handler._replace(computes=True) for handler in ASLEEP)]
WORKS: dict[str, Callable[[], Iterator[Row]]] = {
    f"{name} {handler.work}{handler.ms}{'c' if handler.computes else ''}": partial(work, handler)
    for name, work, handlers in (
        ("answers", answers, [*ALL, Handler(50, work="relay"), Handler(50, work="resume")]),
        ("tells", answers, [Handler(ms, work="tell") for ms in (1, 50)]),
        ("relief", relief, [*ASLEEP, Handler(50, work="resume")]),
        ("delays", delays, [*ALL, Handler(50, work="tell")]),
    )
    for handler in handlers
}

sys.exit(report("saturation", WORKS, 1, lambda _: ""))
