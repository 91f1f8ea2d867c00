"""What later work costs, with a folder as the store.

`chain`: 1,000 batches of one job, each after the one before, ÷ as many that a client submits and
awaits in turn. All of the chain are submitted before the first may begin, and that time counts.
`waiting`: the processor time of a node with 100,000 delayed batches, and a join behind 1,000
batches that wait for workers. Then the same after kill -9.
`drain`: the time that a job of 60 s with a checkpoint each second loses when its node drains.
"""

import argparse
import asyncio
import contextlib
import importlib
import os
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from processes import cpu_of, free_port, listens, output, require, running, wait_for

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))
troupe = importlib.import_module("troupe")

SUBMITTERS, ROUNDS = 200, 5
SQUARE = {"number": 3}

parser = argparse.ArgumentParser(
    "troupe-bench plans", None, __doc__, formatter_class=argparse.RawTextHelpFormatter
)
parser.add_argument("--only", choices=["chain", "waiting", "drain"])
parser.add_argument("--scale", type=float, default=1, help="of all counts and times")
options = parser.parse_args()


def scaled(count: int) -> int:
    return max(round(count * float(options.scale)), 3)


def report(title: str, figure: float, bound: float) -> None:
    print(f"{title:60}{figure:6.2f} (at most {bound})" + ("  MISSED" if figure > bound else ""))


@contextlib.contextmanager
def node(store: str, name: str = "n1", *flags: str) -> Iterator[tuple[str, int]]:
    """Its address and its process."""
    port = free_port()
    address = f"tcp://127.0.0.1:{port}"
    settings = ["--name", name, "--listen", address, "--store", store, "--log-level", "error"]
    with running("bench-isolation", *settings, *flags) as process:
        wait_for(lambda: listens(port), name)
        output("troupe", "-s", address, "wait", "--for", "ready")
        yield address, process.pid


def seconds_in_turn(cluster: Any, name: str) -> float:
    began = time.monotonic()
    for number in range(scaled(1_000)):
        batch = cluster.submit("threads", "Square", SQUARE, id=f"{name}/{number}")
        require([one.reply for one in batch] == [9], "a result is wrong")
    return time.monotonic() - began


def seconds_as_chain(cluster: Any, name: str) -> float:
    began = time.monotonic()
    cluster.pause_pool("threads")
    last = cluster.submit("threads", "Square", SQUARE, id=f"{name}/0")
    for number in range(1, scaled(1_000)):
        last = cluster.submit("threads", "Square", SQUARE, id=f"{name}/{number}", after=[last.id])
    cluster.resume_pool("threads")
    require([one.reply for one in last] == [9], "a result is wrong")
    return time.monotonic() - began


def chain() -> None:
    with tempfile.TemporaryDirectory() as store, node(store) as (address, _):
        with troupe.Client(address) as cluster:
            rounds = [
                (seconds_as_chain(cluster, f"chain-{at}"), seconds_in_turn(cluster, f"turn-{at}"))
                for at in range(ROUNDS)
            ]
    chained, in_turn = (statistics.median(one[at] for one in rounds) for at in (0, 1))
    print(f"a chain ÷ in turn: {chained:.2f} s ÷ {in_turn:.2f} s = {chained / in_turn:.2f}")


async def fill(address: str) -> None:
    async with troupe.AsyncClient(address) as cluster:

        async def some(first: int) -> None:
            for number in range(first, scaled(100_000), SUBMITTERS):
                await cluster.submit("threads", "Square", SQUARE, id=f"later/{number}", delay=86400)

        await asyncio.gather(*(some(first) for first in range(SUBMITTERS)))
        await cluster.pause_pool("threads")
        parts = [f"part/{number}" for number in range(scaled(1_000))]
        for part in parts:
            await cluster.submit("threads", "Square", SQUARE, id=part)
        await cluster.submit("threads", "Square", SQUARE, id="join", after=parts)


def share_of_a_core(pid: int) -> float:
    time.sleep(scaled(10))
    used, began = cpu_of([pid]), time.monotonic()
    time.sleep(scaled(60))
    return 100 * (cpu_of([pid]) - used) / (time.monotonic() - began)


def waiting() -> None:
    with tempfile.TemporaryDirectory() as store:
        with node(store) as (address, pid):
            asyncio.run(fill(address))
            report("% of a core while they wait", share_of_a_core(pid), 2)
            resident = Path(f"/proc/{pid}/status").read_text().split("VmRSS:")[1].split()[0]
            print(f"the node holds {int(resident) / 1024:.0f} MiB")
            os.kill(pid, signal.SIGKILL)
        with node(store) as (address, pid), troupe.Client(address) as cluster:
            report("the same after kill -9", share_of_a_core(pid), 2)
            cluster.resume_pool("threads")
            require([one.reply for one in cluster.batch("join")] == [9], "the join has failed")
            require(cluster.batch("later/0").progress().replied == 0, "a job has begun early")


def drain() -> None:
    seconds = scaled(60)
    with tempfile.TemporaryDirectory() as store, node(store) as (first, first_pid):
        with node(store, "n2", "--seeds", first) as (second, second_pid):
            with troupe.Client(f"{first},{second}") as cluster:
                began = time.monotonic()
                batch = cluster.submit("counters", "Count", {"seconds": seconds})
                time.sleep(seconds / 4 + 0.5)
                os.kill(first_pid if batch.job(0).node == "n1" else second_pid, signal.SIGTERM)
                attempts = [one.reply for one in batch]
                lost = time.monotonic() - began - seconds
    require(attempts == [2], "the drain has not ended the job's first attempt")
    report(f"seconds that a job of {seconds} s loses to a drain", lost, 3)


for work in chain, waiting, drain:
    if options.only in (None, work.__name__):
        work()
