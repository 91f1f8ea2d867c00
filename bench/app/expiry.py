"""Measures the processor time of a single job's expiry ÷ that of its life. Needs PostgreSQL.

The goal is at most 0.3. Node and database count, with its vacuum, less what they take when idle.
"""

import argparse
import json
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial

from chart import draw
from one_queue import EMPTY, QueueNode
from processes import Figure, require, timed, vacuum, wait_for
from report import report
from works import Row

GOAL = 0.3
CALM_JOBS_A_SECOND = 50
IDLE_SECONDS = 5

flags = argparse.ArgumentParser("troupe-bench expiry", add_help=False)
flags.add_argument("--seconds", type=int, default=3, metavar="N", help="of submitting")
flags.add_argument("--program", default="trouped", metavar="FILE", help="the node to measure")
options = flags.parse_known_args()[0]


def submit_jobs(node: QueueNode, is_saturated: bool, retention: int) -> int:
    """Returns their number, when all have their results."""
    before, count = node.metric('work_ended_total.*"replied"'), 0
    step = 500 if is_saturated else 1
    began = time.monotonic()
    while time.monotonic() < began + options.seconds:
        node.submit(step, EMPTY | {"retention": f"{retention}s"})
        count += step
        if not is_saturated:
            time.sleep(max(0, began + count / CALM_JOBS_A_SECOND - time.monotonic()))
    wait_for(lambda: node.metric('work_ended_total.*"replied"') >= before + count, "the jobs", 0.2)
    return count


def await_deletion(node: QueueNode, seconds: float) -> None:
    def is_empty() -> bool:
        page = json.loads(node.get("/v1/batches"))
        return not page["batches"] and not page["next"]

    time.sleep(seconds)
    wait_for(is_empty, "the expiry", 1)


def tidy(node: QueueNode) -> None:
    if node.database:
        vacuum(node.store)


def expiry(store: str, is_saturated: bool) -> Iterator[Row]:
    retention = options.seconds + 6
    with QueueNode(store, "1G", options.program) as node:
        node.submit(1000, EMPTY | {"retention": "1s"})  # so that the slots have their holder
        await_deletion(node, 3)
        tidy(node)
        with timed(node.cpu) as life:
            life.count = submit_jobs(node, is_saturated, retention)
            tidy(node)
        require(life.seconds < retention, "jobs have expired before the last ones ended")
        with timed(node.cpu) as end:
            await_deletion(node, retention + 2)
            tidy(node)
        with timed(node.cpu) as idle:
            time.sleep(IDLE_SECONDS)
        with timed(node.cpu) as empty_vacuum:
            tidy(node)
    first, last = (
        max(0, each.cpu - empty_vacuum.cpu - idle.cpu / idle.seconds * each.seconds)
        for each in (life, end)
    )
    figure = Figure(life.count, life.seconds, first)
    figure.add_later(last)
    load = "saturated" if is_saturated else f"{CALM_JOBS_A_SECOND} jobs a second"
    yield Row(f"{store}, {load}: expiry ÷ life", last / first, GOAL, figures=[figure])


WORKS: dict[str, Callable[[], Iterator[Row]]] = {
    f"{load} {store} {load}_{store}": partial(expiry, store, load == "saturated")
    for store in ("folder", "postgres")
    for load in ("calm", "saturated")
}

if __name__ == "__main__":
    sys.exit(report("expiry", WORKS, 1, draw, flags))
