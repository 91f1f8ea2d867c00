"""Measures backlogs, large pools, large values and slow links. Jobs sleep, so that a few cores can
stand for thousands. Needs PostgreSQL, and for `link` root and iproute2."""

import argparse
import asyncio
import contextlib
import resource
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from unittest import mock

from backlog_rig import Batch, Bystander, Memory, Rig, in_background, note, rig, slow_loopback
from chart import draw
from processes import cpu_of, require, sql
from report import report
from works import Row

# isort: split
import troupe  # backlog_rig has put it on the path
from troupe.work_plan import WorkPlan

BOUND_MIB = 256
WORKERS = 64
OWN_TRIES_SECONDS = 100  # so long each sender tries its receiver by itself
FIRST = 100  # a weight with which the first node keeps its batches when others join

flags = argparse.ArgumentParser("troupe-bench backlog", add_help=False)
flags.add_argument("--scale", type=float, default=1, metavar="F", help="F times as much work")
flags.add_argument("--bound", type=int, default=BOUND_MIB, metavar="MIB", help="of memory [256]")
flags.add_argument("--pause", type=int, metavar="S", help="when deliveries can end [30 + 900 F]")
options = flags.parse_known_args()[0]


def scaled(count: int, least: int = 1) -> int:
    return max(least, round(count * float(options.scale)))


def share_of_a_core(cluster: Rig) -> float:
    """In percent. It first lets the node settle: after a start, senders wake until it is full."""
    time.sleep(scaled(30, 3))
    pids = [node.process.pid for node in cluster.nodes]
    used, began = cpu_of(pids), time.monotonic()
    time.sleep(scaled(60, 3))
    share = 100 * (cpu_of(pids) - used) / (time.monotonic() - began)
    note(f"{share:.2f} % of a core while the work waits")
    return share


def hold_backlog(
    title: str,
    fill: Callable[[Rig], None],
    drain: Callable[[Rig], None],
    share_bound: float | None,
) -> Iterator[Row]:
    """One node takes a backlog, holds it, is killed, holds it again, and works it off."""
    with rig() as cluster:
        cluster.add("senders", "wallets", memory=f"{options.bound}M", weight=FIRST)
        memory = Memory(cluster.nodes)
        others = Bystander(cluster.addresses[0], pause=0.5, timeout=5, actors=10**9)
        with in_background(memory.sample):
            with in_background(others.ask_on):
                began = time.monotonic()
                fill(cluster)
                filling = time.monotonic() - began
                note(f"{title} are stored after {filling:.0f} s; peak {memory.counted:.0f} MiB")
                before = share_of_a_core(cluster)
            require(cluster.total("replies") == 0, "the work has ended; give a longer --pause")
            cluster.kill_and_restart()
            with in_background(others.ask_on):
                after = share_of_a_core(cluster)
                note(f"they have been killed and restarted; peak {memory.counted:.0f} MiB")
                began = time.monotonic()
                drain(cluster)
                draining = time.monotonic() - began
    yield Row(f"{title}: peak MiB that count", memory.counted, options.bound)
    yield Row("  with mapped files (VmHWM)", memory.resident, None)
    yield Row("  % of a core while they wait", before, share_bound)
    yield Row("  the same after kill -9", after, share_bound)
    yield Row("  failed asks to other actors", others.failures, 0)
    yield Row("  seconds of the longest of them", others.longest, None)
    yield Row("  seconds to store all", filling, None)
    yield Row("  seconds until all have ended", draining, None)


def batches() -> Iterator[Row]:
    waiting = [Batch(f"b{number}", 2000) for number in range(scaled(2000))]
    jobs = sum(batch.jobs for batch in waiting)
    runs = []

    def fill(cluster: Rig) -> None:
        client = cluster.client()
        for batch in waiting:
            client.ask(f"submit {batch}")

    def drain(cluster: Rig) -> None:
        workers = cluster.add(WORKERS, memory=f"{options.bound}M")
        # A reader wakes its batch, so none comes before the batches have woken by themselves.
        cluster.reach("runs", jobs)
        client = cluster.client()
        for batch in waiting:
            client.ask(f"read {batch}")
        runs.append(workers.ask("")["runs"])

    yield from hold_backlog(f"{len(waiting):,} batches", fill, drain, None)
    yield Row("  repeated jobs", runs[0] - jobs, None)


def senders(waits_for: str) -> Iterator[Row]:
    """Each has a job without workers, or a delivery whose receiver throws a long RetryAfter."""
    count = scaled(1_000_000)
    pause_end = time.monotonic() + (options.pause or 30 + scaled(900))
    repeats = []

    def fill(cluster: Rig) -> None:
        jobs = int(waits_for == "job")
        answer = cluster.client().ask(f"begin {count} {jobs} 0 0 {int(pause_end * 1e6)}")
        repeats.append(answer["repeats"])

    def drain(cluster: Rig) -> None:
        if waits_for == "delivery":
            require(time.monotonic() < pause_end, "the pause has ended; give a longer --pause")
            time.sleep(pause_end - time.monotonic())
        else:
            cluster.add(WORKERS, memory=f"{options.bound}M")
        cluster.reach("replies", count)
        time.sleep(1)
        require(cluster.total("replies") == count, "a sender has got two replies")

    yield from hold_backlog(f"{count:,} senders ({waits_for})", fill, drain, 2)
    yield Row("  asks to senders that were told not_run", repeats[0], None)


def away() -> Iterator[Row]:
    """Each sender has a receiver of its own, and the only node that can host those has died."""
    count = scaled(100_000)
    with rig() as cluster:
        cluster.add("senders", memory=f"{options.bound}M")
        cluster.add("wallets")
        cluster.nodes.pop().kill()
        cluster.client().ask(f"begin {count} 0 0 0 0")
        time.sleep(OWN_TRIES_SECONDS)
        share = share_of_a_core(cluster)
        began = time.monotonic()
        cluster.add("wallets")
        cluster.reach("replies", count)
        draining = time.monotonic() - began
    yield Row(f"{count:,} senders whose receivers are away: % of a core", share, 2)
    yield Row("  seconds until all have ended", draining, None)


def pauses(length_us: int) -> Iterator[Row]:
    good = scaled(500_000)
    rates = []
    for batch in Batch("alone", good, length_us), Batch("mixed", 2 * good, length_us, half_pause=1):
        with rig() as cluster:
            cluster.add(WORKERS)
            began = time.monotonic()
            cluster.run(batch)
            rates.append(good / (time.monotonic() - began))
            cluster.reach("runs", batch.jobs)
            require(cluster.total("runs") == batch.jobs, "a job has run twice")
    alone, mixed = rates
    title = f"{good:,} jobs of {length_us // 1000} ms beside as many that pause: rate ÷ alone"
    yield Row(title, mixed / alone, None, True)
    yield Row("  jobs a second, alone", alone, None)


def busy(nodes: int, workers: int, size: int) -> Iterator[Row]:
    workers = scaled(workers // nodes) * nodes
    with rig(on_postgres=True, round_trip_ms=2) as cluster:
        for _ in range(nodes):
            cluster.add(workers // nodes)
        cluster.run(Batch("warm", 64))
        batch = Batch("long", workers * scaled(6, 2), 5_000_000, size, attempts=3)
        middle = cluster.run(batch)
        require(cluster.total("runs") == 64 + batch.jobs, "a job has run twice")
    share = 100 * middle["busy_us"] / middle["length_us"] / workers
    yield Row(f"jobs of 5 s and {size:,} bytes: % busy of {workers:,} workers", share, None, True)


def bodies(is_stored_first: bool) -> Iterator[Row]:
    """The batch, the client's server and the workers are three nodes."""
    with rig(on_postgres=True, round_trip_ms=2) as cluster:
        cluster.add(weight=FIRST)
        cluster.add()
        batch = Batch("large", scaled(10_000), 1_000_000, 100_000, attempts=3)
        if not is_stored_first:
            cluster.add(500)
        client, began = cluster.client(1), time.monotonic()
        client.ask(f"submit {batch}")
        submitting = time.monotonic() - began
        if is_stored_first:
            cluster.add(500)
        middle = client.ask(f"read {batch}")
        require(cluster.holder("system/batch/large") == "n0", "the batch lies on another node")
        require(cluster.total("runs") == batch.jobs, "a job has run twice")
    rate = middle["begun"] / middle["length_us"] * 1e6
    when = "after their submit" if is_stored_first else "during their submit"
    yield Row(f"jobs of 100 KB and 1 s that begin each second, {when}", rate, None, True)
    yield Row("  jobs that are submitted each second", batch.jobs / submitting, None)


def link() -> Iterator[Row]:
    jobs, size = scaled(24), 10 << 20
    with slow_loopback("100mbit") as sent, rig() as cluster:
        cluster.add("senders")
        cluster.add(jobs)
        before = sent()
        cluster.client().ask(f"begin 1 {jobs} 2000000 {size} 0")
        cluster.reach("replies", jobs)
        time.sleep(2)  # a second copy would still be on its way
        ratio, runs = (sent() - before) / (jobs * size), cluster.total("runs")
    yield Row(f"{jobs} results of 10 MiB at 100 Mbit/s: bytes sent ÷ theirs", ratio, 1.2)
    yield Row("  repeated jobs", runs - jobs, 0)


def expiry() -> Iterator[Row]:
    batch = Batch("results", scaled(1000), reply_bytes=1_000_000, retention_s=scaled(12, 4))
    with rig(on_postgres=True) as cluster:
        cluster.add("senders", 8)

        def stored_bytes() -> int:
            script = "SELECT coalesce(sum(length(value)), 0) FROM troupe.troupe_entry"
            return int(sql(cluster.database, script))

        cluster.client().ask(f"submit {batch}")
        cluster.reach("runs", batch.jobs)
        with troupe.Client(cluster.addresses[0]) as client:
            results = client.batch(batch.id)
            while not (progress := results.progress()).is_over:
                time.sleep(0.1)
        expires = time.monotonic() + batch.retention_s
        require(progress.replied == batch.jobs, "a job has failed")
        require(stored_bytes() >= batch.jobs * batch.reply_bytes, "the results are not stored")
        time.sleep(max(0, expires - 2 - time.monotonic()))
        other = Bystander(cluster.addresses[0], pause=0.02, timeout=60, actors=1)
        with in_background(other.ask_on):
            while stored_bytes() >= batch.reply_bytes:
                require(time.monotonic() < expires + 600, "the results are not deleted")
                time.sleep(1)
            deleting = time.monotonic() - expires
            time.sleep(1)
    require(other.asks > 0 and other.failures == 0, "a save has failed")
    yield Row(f"longest save in seconds while {batch.jobs:,} MB expire", other.longest, None)
    yield Row("  seconds until they are deleted", deleting, None)


async def count_requests(address: str, workers: int, requests: mock.Mock) -> float:
    """Each worker has a connection of its own, as a process has."""
    jobs = 30

    async def double(message: dict[str, int]) -> int:
        return 2 * message["number"]

    async with contextlib.AsyncExitStack() as stack:
        for _ in range(workers):
            worker = await stack.enter_async_context(troupe.AsyncClient(address))
            stack.callback(asyncio.create_task(worker.work("doublers", Double=double)).cancel)
            await asyncio.sleep(0.004)
        await asyncio.sleep(3)
        before = requests.call_count
        require(before >= workers, "the workers do not ask for work")
        client = await stack.enter_async_context(troupe.AsyncClient(address))
        for number in range(jobs):
            batch = await client.submit("doublers", "Double", {"number": number}, attempts=3)
            require([done.reply async for done in batch] == [2 * number], "a result is wrong")
            await asyncio.sleep(0.15)
        made: int = requests.call_count - before
    return made / jobs


def python() -> Iterator[Row]:
    workers = scaled(256)
    counted = mock.patch.object(WorkPlan, "request", autospec=True, side_effect=WorkPlan.request)
    with rig() as cluster, counted as requests:
        cluster.add()
        each = asyncio.run(count_requests(cluster.addresses[0], workers, requests))
    yield Row(f"requests for one job with {workers} idle Python workers", each, 3)


def producer() -> Iterator[Row]:
    with rig(round_trip_ms=20) as cluster:
        cluster.add("producer")
        cluster.add("consumer")
        with troupe.Client(cluster.addresses[0]) as client:
            for items in 10, scaled(200_000):  # the first ones find the consumer
                began = time.monotonic()
                arrived = client.ask("producer", "Produce", {"items": items}, timeout=300)
                round_trips = (time.monotonic() - began) / 0.020
                require(arrived == items, "items are lost, or out of order")
    yield Row("messages of one producer in a round trip of 20 ms", items / round_trips, None, True)


WORKS: dict[str, Callable[[], Iterator[Row]]] = {
    "batches": batches,
    "senders job": partial(senders, "job"),
    "senders delivery": partial(senders, "delivery"),
    "away": away,
    "pauses sleeping": partial(pauses, 10_000),
    "pauses empty": partial(pauses, 0),
    "busy many": partial(busy, 8, 8000, 0),
    "busy large": partial(busy, 4, 512, 60_000),
    "bodies stored": partial(bodies, True),
    "bodies arriving": partial(bodies, False),
    "link": link,
    "expiry": expiry,
    "python": python,
    "producer": producer,
}

files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))  # for 256 connections
sys.exit(report("backlog", WORKS, 1, draw, flags))
