"""Offers nodes more than they can do, starts many of them, and kills one."""

import os
import signal
import statistics
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from chart import draw_curves
from cluster import Load
from machines import Machines, machines, names
from processes import require, sql
from report import report
from works import Row

SLOW_STORE = """
CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN PERFORM pg_sleep(0.004); RETURN NEW; END';
CREATE TRIGGER slow BEFORE UPDATE ON troupe.troupe_state FOR EACH ROW EXECUTE FUNCTION slow()"""
PAGE_BYTES = 50_000
BOUND_MB = 64
curves: dict[str, list[tuple[float, float]]] = {}


def overload(title: str, kind: str, count: int) -> Iterator[Row]:
    """The capacity is what askers get who wait for their answers."""
    is_stored = kind == "account"
    work, timeout = ("deposit account", 2) if is_stored else ("nap nap", 1)
    with machines(1) as cluster:
        cluster.guest.ask(Load(work, count=count, askers=32))
        if is_stored:
            sql(cluster.store, SLOW_STORE)
        began = time.monotonic()
        done = cluster.guest.ask(Load(work, count, askers=100 if is_stored else 16, seconds=4))
        capacity = done["done"] / (time.monotonic() - began)
        curves[title] = []
        for factor in (0.5, 1, 1.2, 2, 5, 10):
            cluster.offer(kind, range(count), factor * capacity, 8, 3, timeout)
            time.sleep(8)
            if factor == 10:
                cluster.offer(kind, range(count), capacity / 2, 4, 2, timeout)
            tally = cluster.tally()
            curves[title].append((factor, tally["rate"] / capacity))
            if factor in (2, 10):
                what = f"{title}, {factor} times {capacity:.0f}/s"
                yield Row(f"{what}: answers ÷ capacity", tally["rate"] / capacity, 0.8, True)
                told = tally["not_run"] / failures(tally)
                yield Row("  failed asks that are told not_run", told, 0.95, True)
        time.sleep(4)
        tally = cluster.tally()
        yield Row("  failed asks from 2 s after the load falls", failures(tally), 0)


def failures(tally: dict[str, float]) -> float:
    require(tally["answered"] > 0, "no ask was answered")
    return tally["not_run"] + tally["may_have_run"]


def scan() -> Iterator[Row]:
    pages = 10 * 3 * (BOUND_MB << 20) // PAGE_BYTES
    with machines(3, "--troupe-memory", f"{BOUND_MB}M") as cluster:
        loads = [Load(f"{verb} page", count=pages, askers=64) for verb in ("write", "check")]
        wrong = sum(pages - cluster.guest.ask(load)["done"] for load in loads)
        pids = [int(cluster.nodes[name].ask("pid")["pid"]) for name in names(3)]
        statuses = [Path(f"/proc/{pid}/status").read_text() for pid in pids]
    peak = max(int(status.partition("VmHWM:")[2].split()[0]) for status in statuses) / 1024
    yield Row("a scan of ten times the bound: failed or wrong", wrong, 0)
    yield Row("  highest memory ÷ bound", peak / BOUND_MB, 1.25)


def hot() -> Iterator[Row]:
    with machines(4) as cluster:
        holders = cluster.holders()
        first = next(iter(holders.values()))
        keys = [key for key, pid in holders.items() if pid == first][:8]
        cluster.offer("nap", keys, 8 * 90, 360, 60, 1)
        time.sleep(360)
        tally = cluster.tally()
        most = max(Counter(pid for key, pid in cluster.holders().items() if key in keys).values())
    yield Row("8 hot actors: the most on one of 4 nodes", most, 2)
    yield Row("  seconds until the last move, of 360", tally["last_move"], 60)


def form() -> Iterator[Row]:
    with machines(0) as cluster:
        began = time.monotonic()
        cluster.add(*names(47))
        yield Row("48 nodes form: seconds", time.monotonic() - began, None)
        time.sleep(5)
        yield Row("  suspicions", cluster.suspicions(), 0)


def settle(cluster: Machines) -> dict[int, int]:
    """Slots move ten seconds after the last change of the members, and many nodes take turns."""
    time.sleep(15 + 2 * max(len(cluster.nodes) - 10, 0))
    before: dict[int, int] = {}
    holders = cluster.holders()
    while holders != before:
        time.sleep(3)
        before, holders = holders, cluster.holders()
    return holders


def roll() -> Iterator[Row]:
    """64 idle nodes take most of a core, and a restart 2 s of one. Hence the pauses."""
    with machines(0) as cluster:
        for first in range(0, 63, 21):
            cluster.add(*names(63)[first : first + 21])
            time.sleep(4)
        cluster.holders()
        cluster.guest.ask(Load("deposit account", count=500, askers=1))
        cluster.offer("account", range(500), 20, 3600, 0, 5)
        for name in names(63):
            cluster.end(name, signal.SIGTERM)
            cluster.add(name)
            time.sleep(3)
        yield Row("64 nodes restart in turn: failed asks", failures(cluster.tally()), 0)
        cluster.offer("account", range(500), 20, 3600, 0, 5)
        slots = Counter(settle(cluster).values())
        yield Row("  failed asks while the slots move back", failures(cluster.tally()), 0)
        for failure in cluster.failed_asks():
            print(f"     {failure}")
        fewest = min(slots.values()) if len(slots) == 63 else 0
        yield Row("  most slots less fewest", max(slots.values()) - fewest, 1)


def commits() -> Iterator[Row]:
    """Each node commits once a second to renew its lease. Those commits are taken off."""
    with machines(22) as cluster:
        cluster.holders()
        before = settle(cluster)
        cluster.add("late")
        time.sleep(7)
        number = "SELECT last_number FROM troupe.troupe_log"
        first, began = int(sql(cluster.store, number)), time.monotonic()
        time.sleep(36)
        made = int(sql(cluster.store, number)) - first - 24 * (time.monotonic() - began)
        moved = sum(pid != before[key] for key, pid in cluster.holders().items())
    require(moved > 0, "no slot has moved")
    yield Row(f"24 nodes: commits for each of {moved} moved slots", max(made, 0) / moved, 3)


def kill() -> Iterator[Row]:
    times = []
    with machines(3) as cluster:
        for name in names(3) * 3:
            pid = int(cluster.nodes[name].ask("pid")["pid"])
            key = next(key for key, holder in settle(cluster).items() if holder == pid)
            began = time.monotonic()
            os.kill(pid, signal.SIGKILL)
            done = cluster.guest.ask(Load("nap nap", first=key, count=1, askers=1))["done"]
            times.append(time.monotonic() - began)
            require(done == 1, "an ask has failed")
            cluster.nodes.pop(name).process.communicate()
            cluster.add(name)
    median_ms = 1000 * statistics.median(times)
    yield Row("ms from kill -9 to an answer, with 10 of work", median_ms, None)


WORKS: dict[str, Callable[[], Iterator[Row]]] = {
    "overload one": partial(overload, "one actor", "nap", 1),
    "overload many": partial(overload, "many actors", "nap", 500),
    "overload store": partial(overload, "a slow store", "account", 4000),
    "scan": scan,
    "hot": hot,
    "form": form,
    "roll": roll,
    "commits": commits,
    "kill": kill,
}

sys.exit(report("load", WORKS, 1, lambda _: draw_curves(curves)))
