"""Waits for the work that a run leaves for later, and adds its processor time to the figure."""

import statistics
import subprocess
import time
from dataclasses import dataclass
from typing import Protocol

from processes import Figure, cpu_of, require

# A receiver forgets a sender after at most five quiet minutes, and 30 s more.
FORGETS_AFTER_SECONDS = 335
PATIENCE_SECONDS = 3600
WINDOW_SECONDS = 10


def remembered_senders(store: str) -> int:
    command = ["troupe", "store", "export", "-q", "--store", store]
    return subprocess.check_output(command, timeout=300).count(b'\n{"entry":"from/')


class Cluster(Protocol):
    store: str

    def cpu(self) -> float: ...
    def vacuum(self) -> None: ...


@dataclass
class NodesOnFolder:
    store: str
    pids: list[int]

    def cpu(self) -> float:
        return cpu_of(self.pids)

    def vacuum(self) -> None:
        """The nodes tidy a folder themselves."""


class Run:
    """A run that has just ended. Its cluster must get no more load."""

    def __init__(self, cluster: Cluster, figure: Figure) -> None:
        self.cluster, self.figure = cluster, figure
        self.ended = self.read_at = time.monotonic()
        self.reading = cluster.cpu()
        self.windows: list[tuple[float, float]] = []  # processor time, and length

    def idle_share(self) -> float:
        """Later work comes in bursts, so the median window is an idle one."""
        return statistics.median(cpu / seconds for cpu, seconds in self.windows)

    def end_window(self) -> None:
        now, reading = time.monotonic(), self.cluster.cpu()
        self.windows.append((reading - self.reading, now - self.read_at))
        self.read_at, self.reading = now, reading

    def is_settled(self) -> bool:
        self.end_window()
        cpu, seconds = self.windows[-1]
        is_quiet = cpu / seconds <= 2 * self.idle_share()
        if not is_quiet or self.read_at < self.ended + FORGETS_AFTER_SECONDS:
            return False
        senders = remembered_senders(self.cluster.store)
        self.read_at, self.reading = time.monotonic(), self.cluster.cpu()  # without the export
        return senders == 0

    def add_to_figure(self) -> None:
        idle = self.idle_share()
        self.cluster.vacuum()
        self.end_window()
        self.figure.add_later(max(0, sum(cpu - idle * seconds for cpu, seconds in self.windows)))


def count(runs: list[Run]) -> None:
    """Returns when each cluster is quiet, and its store has no sender any more."""
    end = time.monotonic() + PATIENCE_SECONDS
    waiting = list(runs)
    while waiting:
        require(time.monotonic() < end, "the receivers do not forget their senders")
        time.sleep(WINDOW_SECONDS)
        for run in waiting.copy():
            if run.is_settled():
                run.add_to_figure()
                waiting.remove(run)


def count_and_print(cluster: Cluster, figure: Figure) -> None:
    count([Run(cluster, figure)])
    ratio = figure.cpu / (figure.cpu - figure.later_cpu)
    print(f"With later work, the nodes take {ratio:.2f} times the processor time.")
