"""Looks for what grows: names come and go, with jobs, reminders and a fault each minute.

The first node makes the load and never ends, so that its leaks add up.
"""

import argparse
import contextlib
import os
import signal
import statistics
import sys
import time
from pathlib import Path

from cluster import Cluster, Load, Node, three_nodes
from processes import sql, wait_for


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


def soak(cluster: Cluster, minutes: int, rate: int) -> list[dict[str, float]]:
    samples = []
    placed = 0.0
    began = time.monotonic()
    for second in range(minutes * 60):
        time.sleep(max(0, began + second - time.monotonic()))
        first = second * rate
        cluster.nodes[0].ask(Load("read session", first=first, count=rate, askers=rate))
        cluster.nodes[0].tell(Load("order order", first=first, count=rate, askers=rate))
        if second % 60 == 10:
            disturb(cluster, second // 60)
        placed += cluster.nodes[0].answer()["done"]
        if second % 10 == 9:
            samples.append(sample(cluster))
        if second % 60 == 59:
            print(f"minute {second // 60 + 1}:", *(f"{v:.1f} {k}," for k, v in samples[-1].items()),
                  f"{placed:.0f} orders", flush=True)
    paid = Load("read account", count=100)
    wait_for(lambda: placed <= cluster.run(paid)["sum"] <= minutes * 60 * rate, "each payment")
    return samples


def main() -> int:
    parser = argparse.ArgumentParser("troupe-bench soak", description=__doc__)
    parser.add_argument("--minutes", type=int, choices=range(1, 10**5), metavar="N", default=45)
    parser.add_argument("--rate", type=int, default=50, help="new orders and sessions a second")
    parser.add_argument("--store", choices=["folder", "postgresql"], default="folder")
    options = parser.parse_args()
    with three_nodes(options.store) as cluster:
        samples = soak(cluster, options.minutes, options.rate)
    third = len(samples) // 3
    changes = []
    for what in samples[0]:
        second = statistics.mean(each[what] for each in samples[third:-third])
        last = statistics.mean(each[what] for each in samples[-third:])
        changes.append(last / second - 1)
        print(f"{what}: {second:.1f}, then {last:.1f}: {changes[-1]:+.1%} (gate: 10 %)")
    return 0 if all(abs(change) <= 0.1 for change in changes) else 1


sys.exit(main())
