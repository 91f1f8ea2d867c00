"""Looks for what grows: names come and go, with jobs, reminders and a fault each minute.

The first node makes the load and never ends, so that its leaks add up. Each store has its own
cluster, and its own process that counts for it.
"""

import argparse
import contextlib
import os
import signal
import statistics
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from cluster import Cluster, Load, Node, three_nodes
from processes import require, sql, used_cpu, wait_for

STORES = ["folder", "postgresql"]
CHANGE_MAX = 0.1


@dataclass
class Third:
    """`cpu` is the processor time of the nodes, also of ended ones, and of the database."""

    cpu: float = 0
    orders: float = 0
    samples: list[dict[str, float]] = field(default_factory=list)


def disturb(cluster: Cluster, minute: int) -> None:
    index = 1 + minute % 2
    node = cluster.nodes[index]
    fault = (signal.SIGSTOP, signal.SIGKILL, signal.SIGTERM)[minute % 3]
    node.process.send_signal(fault)
    if fault == signal.SIGSTOP:
        time.sleep(6)
        node.process.send_signal(signal.SIGCONT)
    else:
        node.process.wait(60)
        node.kill()
        cluster.nodes[index] = Node(*node.flags)


def store_bytes(store: str) -> int:
    if store.startswith("postgresql:"):
        return int(sql(store, "SELECT pg_database_size(current_database())"))
    size = 0
    for path in Path(store).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            size += path.stat().st_size
    return size


def sample(cluster: Cluster) -> dict[str, float]:
    sizes = [node.resident_bytes() / 1e6 for node in cluster.nodes]
    return {
        "MB of the first node": sizes[0],
        "MB of all nodes": sum(sizes),
        "descriptors": sum(len(os.listdir(f"/proc/{n.process.pid}/fd")) for n in cluster.nodes),
        "MB of the store": store_bytes(cluster.store) / 1e6,
    }


def run_third(cluster: Cluster, store: str, seconds: range, rate: int) -> Third:
    third = Third()
    cpu, began = used_cpu(), time.monotonic()
    for passed, second in enumerate(seconds, 1):
        first = second * rate
        cluster.nodes[0].ask(Load("read session", first=first, count=rate, askers=rate))
        cluster.nodes[0].tell(Load("order order", first=first, count=rate, askers=rate))
        if second % 60 == 10:
            disturb(cluster, second // 60)
        third.orders += cluster.nodes[0].answer()["done"]
        if second % 10 == 9:
            third.samples.append(sample(cluster))
        if second % 60 == 59:
            sizes = ", ".join(f"{size:.1f} {what}" for what, size in third.samples[-1].items())
            print(f"{store}, minute {second // 60 + 1}: {sizes}", flush=True)
        time.sleep(max(0, began + passed - time.monotonic()))
    third.cpu = used_cpu() - cpu
    require(third.orders > 0, "no order was placed")
    return third


def soak(store: str, minutes: int, rate: int) -> list[Third]:
    length = minutes * 20
    with three_nodes(store) as cluster:
        parts = [range(number * length, (number + 1) * length) for number in range(3)]
        thirds = [run_third(cluster, store, seconds, rate) for seconds in parts]
        placed = sum(third.orders for third in thirds)
        paid = Load("read account", count=100)
        wait_for(lambda: placed <= cluster.run(paid)["sum"] <= minutes * 60 * rate, "each payment")
    return thirds


def change(what: str, second: float, last: float) -> float:
    print(f"{what}: {second:.1f}, then {last:.1f}: {last / second - 1:+.1%} (at most 10 %)")
    return last / second - 1


def is_steady(store: str, thirds: list[Third]) -> bool:
    costs = (third.cpu / third.orders * 1e6 for third in thirds[1:])
    changes = [change(f"{store}, µs of processor time an order", *costs)]
    for what in thirds[0].samples[0]:
        means = (statistics.mean(each[what] for each in third.samples) for third in thirds[1:])
        changes.append(abs(change(f"{store}, {what}", *means)))
    return max(changes) <= CHANGE_MAX


def main() -> int:
    parser = argparse.ArgumentParser("troupe-bench soak", description=__doc__)
    parser.add_argument(
        "--minutes",
        type=int,
        default=45,
        help="with 27, 36 or 45, the last two thirds have the same faults and the same later work",
    )
    parser.add_argument("--rate", type=int, default=50, help="new orders and sessions a second")
    parser.add_argument("--store", choices=STORES, help="only this one, instead of both at once")
    options = parser.parse_args()
    if min(options.minutes, options.rate) < 1:
        parser.error("--minutes and --rate must be at least 1")
    stores = [options.store] if options.store else STORES
    verdicts = []
    with ProcessPoolExecutor(len(stores)) as pool:
        results = [pool.submit(soak, store, options.minutes, options.rate) for store in stores]
        for store, result in zip(stores, results, strict=True):
            if error := result.exception():
                print(f"{store}: no figure: {type(error).__name__}: {error}", file=sys.stderr)
            verdicts.append(not error and is_steady(store, result.result()))
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
