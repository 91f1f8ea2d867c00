"""Measures the counts of a backlog of single jobs, and what they cost. Needs PostgreSQL."""

import argparse
import contextlib
import json
import re
import selectors
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from http.client import HTTPConnection
from pathlib import Path

from backlog_rig import note
from chart import draw
from processes import (
    Figure,
    cpu_of,
    free_port,
    output,
    postgres,
    postgres_pid,
    require,
    timed,
    vacuum,
    wait_for,
)
from report import report
from works import Row, by_cpu

SUBMITTERS = 64
FEW_JOBS = 1000
ENDLESS = {"pool": "render", "message": "Run", "messages": [{}]}
EMPTY = {"pool": "squares", "message": "Square", "messages": [{"number": 3}], "attempts": 3}

flags = argparse.ArgumentParser("troupe-bench queue", add_help=False)
flags.add_argument("--jobs", type=int, default=1_000_000, metavar="N", help="of `counts`")
flags.add_argument("--cost-jobs", type=int, default=20_000, metavar="N", help="of the other works")
flags.add_argument("--other", type=Path, metavar="FOLDER", help="with trouped of the last release")
options = flags.parse_known_args()[0]


class QueueNode(contextlib.ExitStack):
    """One node on a new store. The one worker of its pool `render` never ends a job."""

    def __init__(self, store: str, memory: str, program: str = "trouped") -> None:
        super().__init__()
        folder = self.enter_context(tempfile.TemporaryDirectory())
        self.store = self.enter_context(postgres()) if store == "postgres" else f"{folder}/store"
        self.database = [postgres_pid(self.store)] if store == "postgres" else []
        self.address, self.http = f"tcp://127.0.0.1:{free_port()}", ("127.0.0.1", free_port())
        self.line = [program, "--name=n1", f"--listen={self.address}", f"--store={self.store}"]
        self.line += [f"--http=127.0.0.1:{self.http[1]}", f"--memory={memory}", "--log-level=error"]
        self.line += ["--pool=render=sleep 1d", "--pool-option=render.workers=1"]
        self.start()

    def start(self) -> None:
        self.process = self.enter_context(subprocess.Popen(self.line))
        self.callback(self.process.kill)
        self.troupe("wait", "--for", "nodes=1", "-q")

    def troupe(self, *words: str) -> str:
        return output("troupe", "--server", self.address, *words)

    def cpu(self) -> float:
        return cpu_of([self.process.pid, *self.database])

    def get(self, path: str) -> str:
        with contextlib.closing(HTTPConnection(*self.http, timeout=60)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    def metric(self, pattern: str) -> float:
        return sum(map(float, re.findall(rf"(?m)^troupe_{pattern}.* (\S+)$", self.get("/metrics"))))

    def submit(self, jobs: int, batch: object) -> None:
        """Each job is a batch. A submit that the node sheds is repeated."""
        body = json.dumps(batch)
        request = (
            "POST /v1/batches?timeout=60s HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}"
        ).encode()
        with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
            for _ in range(sent := min(jobs, SUBMITTERS)):
                link = stack.enter_context(socket.create_connection(self.http, 90))
                selector.register(link, selectors.EVENT_READ, link)
                link.sendall(request)
            while selector.get_map():
                for key, _ in selector.select():
                    answer = b""
                    while not answer.rstrip().endswith(b"}"):
                        answer += (part := key.data.recv(65_536))
                        require(part != b"", "the node has closed a connection")
                    if not answer.startswith(b"HTTP/1.1 20"):
                        require(b'"not_run"' in answer, f"a submit has failed: {answer!r}")
                        time.sleep(0.01)
                    elif (sent := sent + 1) > jobs:
                        selector.unregister(key.data)
                        continue
                    key.data.sendall(request)

    def seconds_of_ls(self) -> float:
        times = []
        for _ in range(9):
            with timed() as figure:
                self.troupe("work", "ls", "-q")
            times.append(figure.seconds)
            time.sleep(0.3)
        return statistics.median(times)

    def error_percent(self, waiting: int) -> float:
        """Of the worst view."""
        views = [
            self.metric('work_waiting{receiver="render"'),
            json.loads(self.get("/v1/pools/render"))["waiting"],
            *re.findall(r"(?m)^render +job +(\d+)", self.troupe("work", "ls")),
            *re.findall(r"(\d+) waiting", self.troupe("why", "render"))[:1],
        ]
        note(f"{waiting} jobs wait; the metric, HTTP, `work ls` and `why` count {views}")
        require(len(views) == 4, "a view has no count")
        return max(100 * abs(float(count) - waiting) / waiting for count in views)


def counts(store: str) -> Iterator[Row]:
    with QueueNode(store, "256M") as node:
        node.submit(FEW_JOBS, ENDLESS)
        among_few = node.seconds_of_ls()
        node.submit(options.jobs - FEW_JOBS, ENDLESS)
        note(f"{options.jobs:,} jobs are stored")
        if node.database:
            vacuum(node.store)
        time.sleep(10)
        with timed(node.cpu) as counting:
            for _ in range(12):  # a node does not count again while nothing changes
                node.submit(1, EMPTY | {"delay": "24h"})
                node.get("/metrics")
                time.sleep(5)
        before = node.error_percent(options.jobs - 1)
        among_many = node.seconds_of_ls()
        note(f"`work ls` takes {among_few:.3f} s among few, and {among_many:.3f} s now")
        node.process.kill()
        node.process.wait()
        killed = time.monotonic()
        node.start()
        time.sleep(max(0, killed + 60 - time.monotonic()))
        after = node.error_percent(options.jobs - 1)
    yield Row(f"{store}: % by which the worst count errs", before, 1)
    yield Row("  a minute after kill -9", after, 1)
    yield Row(f"  time of `work ls` ÷ that with {FEW_JOBS:,} jobs", among_many / among_few, 2)
    yield Row("  % of a core, for node and database", 100 * counting.cpu / counting.seconds, 5)


def life_of_jobs(store: str, sleeps: bool, program: str) -> Figure:
    with QueueNode(store, "32M" if sleeps else "256M", program) as node, timed(node.cpu) as figure:
        figure.count = jobs = options.cost_jobs
        if sleeps:
            node.troupe("work", "pause", "squares", "-q")
        node.submit(jobs, EMPTY)
        if sleeps:
            require(node.metric("actors\\b") < jobs / 4, "too few jobs sleep; give more of them")
            node.troupe("work", "resume", "squares", "-q")
        wait_for(lambda: node.metric('work_ended_total.*"replied"') >= jobs, "the jobs", 0.25)
        if node.database:
            vacuum(node.store)
    return figure


def cost(store: str, sleeps: bool) -> Iterator[Row]:
    require(options.other is not None, "give --other")
    PROGRAMS.reverse()  # each goes first in turn
    figures = {program: life_of_jobs(store, sleeps, program) for program in PROGRAMS}
    title = f"{store}: a job that {'sleeps first' if sleeps else 'runs at once'} ÷ the other"
    yield by_cpu(title, 1.25 if sleeps else 1.03, figures.pop("trouped"), *figures.values())


PROGRAMS = ["trouped", f"{options.other}/trouped"]
WORKS: dict[str, Callable[[], Iterator[Row]]] = {}
for name in ("folder", "postgres"):
    WORKS[f"counts counts_{name}"] = partial(counts, name)
    WORKS[f"at_once at_once_{name}"] = partial(cost, name, False)
    WORKS[f"sleeping sleeping_{name}"] = partial(cost, name, True)

if __name__ == "__main__":
    sys.exit(report("queue", WORKS, 1, draw, flags))
