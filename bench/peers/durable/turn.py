"""One system's turn in a round: it starts, does the works, and is killed. Results are checked."""

import os
import signal
import subprocess
import time
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

from processes import Figure, require, running, timed, wait_for
from systems import DAY_SECONDS, System

Values = dict[str, float]
Measured = list[tuple[str, str, Values]]  # each with its work and its system


@dataclass
class Tally:
    """A store has all that was answered, and perhaps the requests that wrk has left open."""

    least: int = 0
    most: int = 0

    def add(self, answered: int, unanswered_max: int) -> None:
        self.least += answered
        self.most += answered + unanswered_max

    def check(self, found: int, what: str) -> None:
        expected = f"{self.least} to {self.most}"
        require(self.least <= found <= self.most, f"{what}: {found} stored, {expected} expected")


def values_of(figure: Figure) -> Values:
    return {"rate": figure.rate(), "cpu_us": figure.cpu_us()}


def measure(system: System, load: str, seconds: int, tally: Tally) -> Figure:
    """A transfer counts when its deposit is handled, and a job when it is done."""
    before = 0 if load == "add" else system.progress(load)
    cpu, began = system.cpu(), time.monotonic()
    result = system.wrk(load, seconds)
    tally.add(result["count"], system.connections)
    if load == "add":
        return Figure(result["count"], result["seconds"], system.cpu() - cpu)
    counts: list[int] = []

    def look() -> int:
        counts.append(system.progress(load) - before)
        return counts[-1]

    wait_for(lambda: look() >= result["count"], f"the end of '{load}'")
    figure = Figure(counts[-1], time.monotonic() - began, system.cpu() - cpu)
    # wrk has left requests open, whose work must not count for the next load.
    time.sleep(0.2)
    wait_for(lambda: look() == counts[-2], "rest", 0.2)
    require(counts[-1] <= result["count"] + system.connections, f"'{load}' has done work twice")
    return figure


def check_syncs(system: System, load: str, tally: Tally) -> None:
    """With one connection, each answer needs a sync of its own."""
    report = system.folder / "syncs"
    pids = []
    for pid in system.pids():
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        pids += [f"-p{each}" for each in (pid, *children)]
    line = ["strace", "-qfc", "-e", "trace=fsync,fdatasync", "-o", str(report), *pids]
    with subprocess.Popen(line, stderr=subprocess.DEVNULL) as tracer:
        try:
            time.sleep(0.3)
            answers = system.wrk(load, seconds=1, connections=1)["count"]
        finally:
            tracer.send_signal(signal.SIGTERM)
    tally.add(answers, 1)
    rows = [row.split() for row in report.read_text().splitlines() if row.endswith("sync")]
    syncs = sum(int(row[3]) for row in rows)
    require(syncs >= 0.98 * answers > 0, f"strace has seen {syncs} syncs for {answers} answers")


def restart(system: System) -> float:
    """Kills it under load. Returns the seconds from the new start to a stored change."""
    with running(*system.wrk_line("add", 5)):
        end = time.monotonic() + 0.5
        last = 0
        while time.monotonic() < end:
            last = system.ask("/counter/probe/Add", by=1)
        system.kill()
    began = time.monotonic()
    system.start()
    # A read comes first, because a change that fails may still have been made.
    system.await_answer(lambda: system.ask("/counter/probe/Get"), "an answer after the kill")
    require(system.ask("/counter/probe/Add", by=1) == last + 1, "an answered change is lost")
    return time.monotonic() - began


@dataclass
class Turn:
    system: System
    seconds: int
    warm_up_seconds: int
    checks_syncs: bool

    def run(self, works: Collection[str]) -> dict[str, Values]:
        steps = {
            "counters": self.counters,
            "transfers": self.transfers,
            "jobs": self.single_jobs,
            "batches": self.batches,
            "actor-jobs": self.actor_jobs,
            "restart": lambda: {"seconds": restart(self.system)},
        }
        with self.system:
            return {work: step() for work, step in steps.items() if work in works}

    def warm_and_measure(self, load: str, tally: Tally) -> Values:
        measure(self.system, load, self.warm_up_seconds, tally)
        return values_of(measure(self.system, load, self.seconds, tally))

    def check_syncs_once(self, load: str, tally: Tally) -> None:
        # Only root may trace a process that is not its child on every system.
        if self.checks_syncs and os.getuid() == 0:
            check_syncs(self.system, load, tally)
        self.checks_syncs = False

    def counters(self) -> Values:
        tally = Tally()
        if self.system.has_awake_objects:
            tally.add(self.system.wrk("fill")["count"], 0)
        values = self.warm_and_measure("add", tally)
        self.check_syncs_once("add", tally)
        tally.check(self.system.sums("counter")[0], "counters")
        return values

    def transfers(self) -> Values:
        tally = Tally()
        if self.system.has_awake_objects:
            self.system.sums("account")
        values = self.warm_and_measure("transfer", tally)
        paid, got = self.system.sums("account")
        tally.check(paid, "payments")
        require(paid == got, f"{paid} cents were paid, and {got} have arrived")
        return values

    def single_jobs(self) -> Values:
        """Their results are deleted afterwards. That lowers the rate as it adds processor time."""
        system, load, tally = self.system, self.system.job_load, Tally()
        system.vacuum_used_tables()
        system.retention = self.warm_up_seconds + self.seconds * 3 // 2 + 4  # outlasts the checks
        began = time.monotonic()
        values = self.warm_and_measure(load, tally)
        ended = time.monotonic()
        system.check_results(load)
        if system.deletes_results:
            with timed(system.cpu) as deleting:
                system.delete_results(began, ended)
                system.vacuum()
            with timed(system.cpu) as empty_vacuum:
                system.vacuum()
            later = max(0, deleting.cpu - empty_vacuum.cpu) / tally.least * 1e6
            values["deleting_us"] = later
            values["net_rate"] = values["rate"] * values["cpu_us"] / (values["cpu_us"] + later)
        system.retention = DAY_SECONDS
        self.check_syncs_once(load, Tally())
        return values

    def actor_jobs(self) -> Values:
        values = self.warm_and_measure("job", Tally())
        self.check_syncs_once("job", Tally())
        return values

    def batches(self) -> Values:
        """The submitter's processor time counts, because BullMQ's shares the worker's process."""
        self.system.submit_batches(self.warm_up_seconds)
        with timed() as figure:
            figure.count = self.system.submit_batches(self.seconds)
        self.system.check_results("batches")
        return values_of(figure)
