"""Workers with a process of their own, and a pool of commands, in turn with their peers.

`process`: a stored batch of empty jobs with three attempts, on four workers of one node. Ray stores
nothing, and gets the number of workers with which it is fastest.
`commands`: a stored batch with the default options, on four workers that run `true`. xargs and GNU
parallel also run four at a time.
`crash`: the time from an ask that crashes the only worker to the reply to the next one.

Troupe's time is that of `troupe work submit --each-line --wait`, with a folder as the store.
"""

import argparse
import contextlib
import importlib
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from processes import free_port, listens, output, require, running, wait_for

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, f"{ROOT}/clients/python")
troupe = importlib.import_module("troupe")

WORKERS = 4
CRASHES = 50
Contenders = dict[str, Callable[[], float]]


@contextlib.contextmanager
def node(program: str, *flags: str) -> Iterator[str]:
    port = free_port()
    address = f"tcp://127.0.0.1:{port}"
    with (
        tempfile.TemporaryDirectory() as store,
        running(program, "--listen", address, "--store", store, "--log-level", "error", *flags),
    ):
        wait_for(lambda: listens(port), program)
        output("troupe", "-s", address, "wait", "--for", "ready")
        yield address


def timed_lines(count: int, *words: object) -> tuple[float, str]:
    """Gives the command a line for each number. Returns the lines a second, and its output."""
    lines = "".join(f"{number}\n" for number in range(count))
    began = time.monotonic()
    done = subprocess.run(
        [str(word) for word in words], input=lines, capture_output=True, text=True, check=False
    )
    require(done.returncode == 0, f"{words[0]} has failed: {done.stderr}")
    return count / (time.monotonic() - began), done.stdout


def batch_rate(address: str, pool: str, message: str, count: int, *flags: str) -> float:
    submit = ["troupe", "-s", address, "work", "submit", pool, message, "--each-line", "--wait"]
    timed_lines(max(count // 10, 1), *submit, *flags)  # to warm up
    rate, results = timed_lines(count, *submit, *flags)
    replies = {one["index"]: one["reply"] for one in map(json.loads, results.splitlines())}
    expected = {number: number**2 if message == "Square" else "" for number in range(count)}
    require(replies == expected, "a result of Troupe is wrong")
    return rate


def pool_rate(pool: str, count: int) -> float:
    with node("bench-isolation") as address:
        return batch_rate(address, pool, "Square", count, "--attempts", "3")


def ray_rate(folder: str, workers: int, count: int) -> float:
    script = ROOT / "bench/peers/ray_tasks.py"
    return float(output(f"{folder}/bin/python", script, workers, count).splitlines()[-1])


def command_rate(program: str, count: int) -> float:
    flags = ["--pool", f"true={program} {{number}}", "--pool-option", f"true.workers={WORKERS}"]
    with node("trouped", *flags) as address:
        return batch_rate(address, "true", "Run", count)


def parallel_rate(program: str, count: int) -> float:
    with tempfile.TemporaryDirectory() as folder:
        words = ["env", f"PARALLEL_HOME={folder}", "parallel", "--joblog", f"{folder}/log"]
        return timed_lines(count, *words, "-j", WORKERS, program)[0]


def compare(contenders: Contenders, rounds: int) -> None:
    """The first contender is Troupe's. Each ratio is the median of those of the rounds."""
    rates = [{name: run() for name, run in contenders.items()} for _ in range(rounds)]
    own = next(iter(contenders))
    for name in contenders:
        line = f"{name:24}{statistics.median(one[name] for one in rates):8.0f} jobs/s"
        if name != own:
            ratio = statistics.median(one[own] / one[name] for one in rates)
            line += f"   {own} ÷ this: {ratio:.2f}"
        print(line, flush=True)


def compare_process(ray: str, jobs: int, rounds: int) -> None:
    contenders: Contenders = {
        ".own_process": lambda: pool_rate("processes", jobs),
        ".own_thread": lambda: pool_rate("threads", jobs),
    }
    if ray:
        choices = {1, 2, WORKERS, len(os.sched_getaffinity(0))}
        best = max(choices, key=lambda workers: ray_rate(ray, workers, max(jobs // 20, 1)))
        contenders["Ray"] = lambda: ray_rate(ray, best, max(jobs // 4, 1))
    else:
        print("Ray is left out; give --ray", file=sys.stderr)
    compare(contenders, rounds)


def compare_commands(jobs: int, rounds: int) -> None:
    program = shutil.which("true") or "true"  # a path, so that no shell runs its own
    contenders: Contenders = {
        "a pool of true": lambda: command_rate(program, jobs),
        "xargs -P": lambda: timed_lines(jobs, "xargs", "-n", 1, "-P", WORKERS, program)[0],
    }
    if shutil.which("parallel"):
        contenders["parallel --joblog"] = lambda: parallel_rate(program, max(jobs // 4, 1))
    else:
        print("GNU parallel is left out; install Debian's package parallel", file=sys.stderr)
    compare(contenders, rounds)


def time_crashes() -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    times = []
    with node("bench-isolation") as address, troupe.Client(address) as cluster:
        cluster.ask("lone", "Square", {"number": 1})
        for _ in range(CRASHES):
            began = time.monotonic()
            reason = ""
            try:
                cluster.ask("lone", "Crash")
            except troupe.TroupeError as error:
                reason = str(error)
            require("SIGSEGV" in reason, "the worker did not crash")
            require(cluster.ask("lone", "Square", {"number": 3}) == 9, "a reply is wrong")
            times.append((time.monotonic() - began) * 1e3)
    median = statistics.median(times)
    print(f"a crashed worker is back after {median:.1f} ms, at worst {max(times):.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(
        "troupe-bench isolation", None, __doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument(
        "--ray", default="", help="a folder with Ray's Python, as for `troupe-bench ray`"
    )
    parser.add_argument("--only", choices=["process", "commands", "crash"])
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=3)
    parser.add_argument("--scale", type=float, default=1, help="of 40,000 jobs and 8,000 commands")
    options = parser.parse_args()
    if options.only in (None, "process"):
        compare_process(options.ray, max(int(40_000 * options.scale), 1), options.rounds)
    if options.only in (None, "commands"):
        compare_commands(max(int(8_000 * options.scale), 1), options.rounds)
    if options.only in (None, "crash"):
        time_crashes()


main()
