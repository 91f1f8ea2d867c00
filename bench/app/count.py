"""Counts the instructions, messages and commits of one operation, beside those of another build.

Each cell shows this build, the other one, and their ratio. The ratio of the instructions may be
1.02 at most. The kernel, clients and PostgreSQL are not counted. Needs valgrind.
"""

import argparse
import contextlib
import itertools
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPException
from pathlib import Path

from callgrind import CountedNode, Counter, Counts
from cluster import Load
from processes import output, require, wait_for

RATIO_MAX = 1.02
POOL = "backlog node 4"  # hosts four workers of the pool `sleepers`
TWO_POOLS = f"{POOL} producer", f"{POOL} consumer"
EMPTY_JOB = {"pool": "sleepers", "message": "Sleep", "messages": [{}], "attempts": 3}
OWN_ACTORS = 10  # at most: those of the node and of its pool
TOPICS = 100
TOPIC_RETAINS_SECONDS = 10


@contextlib.contextmanager
def awaiting(node: CountedNode, what: str, count: int) -> Iterator[None]:
    """Ends when the node's counter `what` has grown by `count`. Reading it sends no message."""
    goal = node.ask("")[what] + count
    yield
    wait_for(lambda: node.ask("")[what] >= goal, f"{count} {what}", 0.25)


def load(node: CountedNode, work: str, count: int, keys: int = 1) -> None:
    """With one asker, because timing would decide how several share frames and commits."""
    answer = node.ask(Load(work, keys, count=count, askers=1))
    require(answer["failed"] == 0, f"{answer['failed']} operations have failed")


def program(command: str, counter: Counter, count: int) -> Counts:
    return counter.count_program(command, count)


def awaits(counter: Counter, count: int) -> Counts:
    """Earlier releases lack this program, so it is compiled here with each build's library."""
    build, made = counter.programs.parent, counter.folder / "bench-awaits"
    cache = dict(re.findall(r"(?m)^(\w+):\w+=(.*)$", (build / "CMakeCache.txt").read_text()))
    source = Path(__file__).with_name("awaits.cpp")
    line = [cache["CMAKE_CXX_COMPILER"], "-std=c++20", "-O3", source]
    line += [f"-I{cache['troupe_SOURCE_DIR']}", f"-I{build}/include", "-o", made]
    line += [build / name / f"libtroupe_{name}.a" for name in ("actors", "base")]
    output(*line, "-lspdlog", "-lfmt", "-lcctz")
    return counter.count_program(str(made), count)


def remote_flood(counter: Counter, count: int) -> Counts:
    node = counter.start(*TWO_POOLS)
    return counter.count_nodes(lambda n: node.post("/v1/ask/producer/Produce", {"items": n}), count)


def remote_ask(counter: Counter, count: int) -> Counts:
    node = counter.start("guest", "")
    return counter.count_nodes(partial(load, node, "ask plain"), count)


def topic(counter: Counter, count: int) -> Counts:
    counter.stop()  # time has its real speed only in a new cluster
    node = counter.start("")
    node.ask(f"subscribe t {TOPICS}")
    time.sleep(TOPIC_RETAINS_SECONDS)  # a new topic keeps its messages for late subscribers

    def publish(messages: int) -> None:
        with awaiting(node, "arrived", messages):
            load(node, "publish t", messages // 1000, TOPICS)  # each step publishes 1,000

    return counter.count_nodes(publish, count)


def stored_ask(counter: Counter, count: int) -> Counts:
    node = counter.start("")
    return counter.count_nodes(partial(load, node, "deposit account"), count)


def large_state(counter: Counter, count: int) -> Counts:
    """One number changes in 900 KB of fields."""
    node = counter.start("")
    return counter.count_nodes(partial(load, node, "deposit document"), count)


def waking(counter: Counter, count: int) -> Counts:
    """An ask reads a stored actor that sleeps. It sleeps again afterwards."""
    counter.stop()  # no other actor may be awake
    node = counter.start("")

    def visit(work: str, actors: int) -> None:
        load(node, work, actors, keys=0)
        wait_for(lambda: node.ask("")["awake"] == 0, "their sleep", 1)

    visit("deposit session", count)
    return counter.count_nodes(partial(visit, "read session"), count)


def http_ask(counter: Counter, count: int) -> Counts:
    node = counter.start("")
    return counter.count_nodes(lambda n: node.post("/v1/ask/plain/0/Next", *[{}] * n), count)


def delivery(counter: Counter, count: int) -> Counts:
    """A transfer: an ask with `once`, whose handler delivers to another stored actor."""
    node = counter.start("")

    def transfer(transfers: int) -> None:
        with awaiting(node, "arrived", transfers):
            load(node, "pay-next account", transfers)

    return counter.count_nodes(transfer, count)


def batch_job(roles: tuple[str, ...], counter: Counter, count: int) -> Counts:
    counter.start(*roles)
    client = counter.client()

    def run(jobs: int) -> None:
        for command in ("submit", "read"):
            client.ask(f"{command} b{jobs} {jobs} 0 0 0 0 0 86400")  # see Batch in backlog.cpp

    return counter.count_nodes(run, count)


def slot_of_name(name: str) -> int:
    """As in base/name_hash.cpp, which never changes."""
    z = fnv_basis = 0x811C9DC5
    for byte in name.encode():
        z = (z ^ byte) * 0x01000193 % 2**32
    z = z << 32 ^ fnv_basis
    for shift, factor in (30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB):
        z = (z ^ z >> shift) * factor % 2**64
    return (z ^ z >> 31) % 256


def submit_singly(node: CountedNode, jobs: int) -> None:
    """All in one slot. With random ids, most of so few jobs would pay for the claim of a slot."""
    ids = (f"j{jobs}-{number}" for number in itertools.count())
    chosen = (each for each in ids if slot_of_name(f"system/batch/{each}") == 0)
    node.post("/v1/batches", *(EMPTY_JOB | {"id": each} for each in itertools.islice(chosen, jobs)))


def run_single_jobs(node: CountedNode, jobs: int) -> None:
    with awaiting(node, "runs", jobs):
        submit_singly(node, jobs)


def single_job(counter: Counter, count: int) -> Counts:
    return counter.count_nodes(partial(run_single_jobs, counter.start(POOL)), count)


def run_sleeping_jobs(node: CountedNode, jobs: int) -> None:
    with awaiting(node, "runs", jobs):
        node.post("/v1/pools/sleepers/pause", {})
        submit_singly(node, jobs)
        wait_for(lambda: node.metrics("actors")[0] <= OWN_ACTORS + jobs / 10, "their sleep", 3)
        node.post("/v1/pools/sleepers/resume", {})


def sleeping_job(counter: Counter, count: int) -> Counts:
    """Single jobs wait for a paused pool, on a node that has no room for their senders."""
    # The bound includes valgrind's own memory, so a first node shows how much that is.
    probe = counter.start(f"{POOL} --troupe-memory=1G")
    run_single_jobs(probe, 5)
    bound = probe.resident_bytes() * 100 // 92  # actors sleep from 90 % of it on
    node = counter.start(f"{POOL} --troupe-memory={bound >> 10}K")
    return counter.count_nodes(partial(run_sleeping_jobs, node), count)


# Each has its number of operations. Neighbours with the same nodes share them.
BENCHMARKS: dict[str, tuple[Callable[[Counter, int], Counts], int]] = {
    "local-flood": (partial(program, "troupe-bench one flood-window"), 40_000),
    "local-ask": (partial(program, "troupe-bench one ask-1"), 4000),
    "await": (awaits, 400_000),
    "spawn": (partial(program, "troupe-bench one spawn"), 8000),
    "send-to-name": (partial(program, "bench-nodes names by-name"), 120_000),
    "remote-ask": (remote_ask, 600),
    "topic": (topic, 4000),
    "stored-ask": (stored_ask, 300),
    "http-ask": (http_ask, 500),
    "delivery": (delivery, 300),
    "large-state": (large_state, 12),
    "waking": (waking, 300),
    "remote-flood": (remote_flood, 8000),
    "batch-job-2-nodes": (partial(batch_job, TWO_POOLS), 400),
    "batch-job": (partial(batch_job, (POOL,)), 600),
    "single-job": (single_job, 100),
    "sleeping-job": (sleeping_job, 100),
}


def measure(name: str, options: argparse.Namespace, side: str, counter: Counter) -> Counts:
    benchmark, count = BENCHMARKS[name]
    counts = benchmark(counter, count * options.scale)
    if options.profiles:
        options.profiles.mkdir(parents=True, exist_ok=True)
        counter.move_profiles(options.profiles / f"{name}.{side}")
    return counts


def cell(digits: int, ours: float | None, other: float | None = None) -> str:
    figures = ["-" if each is None else f"{each:,.{digits}f}" for each in (ours, other)]
    ratio = f"{ours / other:.2f}" if ours is not None and other and round(other, digits) else "-"
    return f"{figures[0]:>12}{figures[1]:>10}{ratio:>6}"


def compare(name: str, options: argparse.Namespace, counters: list[Counter]) -> bool:
    """Prints one row. Returns whether it is within the bound."""
    try:
        with ThreadPoolExecutor() as threads:  # both at once, so that both meet the same load
            sides = list(threads.map(partial(measure, name, options), ("this", "other"), counters))
    except (OSError, RuntimeError, HTTPException, subprocess.SubprocessError) as error:
        print(f"{name}: no figure: {error}", file=sys.stderr)
        for counter in counters:
            counter.stop()  # or the rest of this work would count for the next benchmark
        return False
    holds = sides[0].instructions <= RATIO_MAX * sides[-1].instructions
    cells = "".join(map(cell, (0, 2, 3), *sides))
    print(f"{name:18}{cells}{'' if holds else '  MISSED'}", flush=True)
    return holds


def read_options() -> argparse.Namespace:
    names = f"The benchmarks: {', '.join(BENCHMARKS)}."
    parser = argparse.ArgumentParser("troupe-bench count", description=__doc__, epilog=names)
    add = parser.add_argument
    ours = Path(shutil.which("bench-app") or "build/release/bin/bench-app").parent
    add("other", type=Path, nargs="?", help="the programs of a build with -DTROUPE_BENCH=ON")
    add("--programs", type=Path, default=ours, metavar="FOLDER", help="in place of this build")
    add("--only", default="", metavar="REGEX", help="benchmarks whose name has it")
    add("--scale", type=int, default=1, metavar="N", help="N times as many operations")
    add("--postgres", action="store_true", help="store in PostgreSQL, not in a folder")
    add("--profiles", type=Path, metavar="FOLDER", help="keep the files for callgrind_annotate")
    options = parser.parse_args()
    try:
        options.names = list(filter(re.compile(options.only).search, BENCHMARKS))
    except re.error as error:
        parser.error(f"--only is no regular expression: {error}")
    if not options.names:
        parser.error(f"--only fits no benchmark. {names}")
    if options.scale < 1:
        parser.error("--scale must be at least 1")
    if not shutil.which("valgrind"):
        parser.exit(69, "there is no valgrind: `./bootstrap bench count` installs it\n")
    return options


def main() -> int:
    options = read_options()
    print(f"{'':18}" + "".join(f"{title:>12}{'other':>10}{'ratio':>6}" for title in Counts._fields))
    cores = itertools.cycle(os.sched_getaffinity(0))
    with contextlib.ExitStack() as stack:
        counters = [
            stack.enter_context(Counter(programs.resolve(), next(cores), options.postgres))
            for programs in (options.programs, options.other)
            if programs
        ]
        verdicts = [compare(name, options, counters) for name in options.names]
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
