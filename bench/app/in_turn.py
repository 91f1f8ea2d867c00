"""Compares the speed of this build with that of another one, such as the last release.

Both run each work in turn. A ratio is this build's time for the same work ÷ the other's, and may
be 1.05 at most. Work that a store does minutes later is not counted.
"""

import argparse
import ctypes
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from processes import require

RATIO_MAX = 1.05
PR_SET_CHILD_SUBREAPER = 36
NUMBER = r"\d[\d,]*(?:\.\d+)?(?:e[-+]\d+)?"


class Work(NamedTuple):
    """`command` is a script of this folder or a work of bench-nodes.

    Each of `figures` finds one in the output: # stands for a time, and @ for a rate or a share.
    An empty pattern means the processor time of the command and of all that it starts.
    """

    command: str
    figures: dict[str, str]


WORKS = [
    Work("batches growth {store} {jobs} --skip-later", {"a batch on three nodes": ""}),
    Work("durable jobs {store} {jobs} --skip-later", {"deliver() on one node": ""}),
    Work("durable renew {store} {tenth} --skip-later", {"saves and reminders": ""}),
    Work("steering throwing {store} {tenth} --skip-later", {"jobs of which some throw": ""}),
    Work(
        "client {store} {tenth}",
        {"a client's asks": " 1 open: client +@", "a client's 64 asks": "64 open: client +@"},
    ),
    Work("app.py --only asks --rounds 1", {"asks to 1,000 names": "# µs"}),
    Work(
        "isolation.py --scale 0.2 --rounds 1",
        {
            "jobs in own processes": "own_process +@",
            "jobs on own threads": "own_thread +@",
            "a pool of commands": "pool of true +@",
            "a crashed worker is back": "back after #",
        },
    ),
    Work("plans.py --only chain --scale 0.2", {"a chain of batches": ": # s"}),
]
LONG_WORKS = [
    Work("batches busy {store} 5000 --skip-later", {"busy workers": "busy @"}),
    Work("durable late {store} {jobs} --skip-later", {"late reminders": "late #"}),
    Work(
        "steering commands {store} {jobs} --skip-later",
        {"work ls": "listing #", "work cancel": "cancelling #"},
    ),
    Work(
        "door.py {jobs} --skip-later",
        {"asks by HTTP": "HTTP +@", "asks by asyncio": "asyncio +@", "asks by lines": "line +@"},
    ),
    Work("jobs.py {tenth} --skip-later", {"jobs in Python": "Python +@"}),
    Work(
        "app.py --only transfers --rounds 1 --skip-later",
        {"transfers on PostgreSQL": "# µs", "transfers on a folder": r"Redis.*\n.*/s +# µs"},
    ),
    Work("app.py --only neighbours --rounds 1", {"saves beside large ones": "@/s"}),
    Work("app.py --only topics --rounds 1", {"topics": "# µs"}),
    Work("load.py --only form", {"48 nodes form a cluster": "seconds +#"}),
    Work("load.py --only kill", {"an answer after kill -9": "of work +#"}),
    Work("backlog.py --only sleeping --scale 0.1", {"jobs beside pausing ones": "÷ alone +@"}),
    Work("backlog.py --only many", {"8,000 workers": "workers +@"}),
    Work("backlog.py --only arriving", {"large jobs": "submit +@"}),
    Work("backlog.py --only expiry", {"a save during an expiry": "expire +#"}),
    Work("backlog.py --only producer", {"a producer on a slow link": "ms +@"}),
]


def times_of(work: Work, jobs: int, path: str) -> dict[str, float]:
    """Runs the work with the programs that `path` finds."""
    before = os.times()
    with tempfile.TemporaryDirectory() as store:
        sizes = {"store": store, "jobs": jobs, "tenth": max(jobs // 10, 1)}
        first, *words = (word.format(**sizes) for word in work.command.split())
        script = [sys.executable, "-B", str(Path(__file__).with_name(first))]
        command = [*(script if first.endswith(".py") else ["bench-nodes", first]), *words]
        try:
            text = subprocess.check_output(command, env=os.environ | {"PATH": path}, text=True)
        finally:
            await_children()
    times = dict.fromkeys(work.figures, sum(os.times()[2:4]) - sum(before[2:4]))
    for name, pattern in work.figures.items():
        if pattern:
            found = re.findall(re.sub("[#@]", lambda _: f"({NUMBER})", pattern), text)
            require(bool(found), f"its output lacks '{name}':\n{text}")
            figure = max(float(found[0].replace(",", "")), 1e-9)
            times[name] = 1 / figure if "@" in pattern else figure
    return times


def await_children() -> None:
    """A work's nodes end after it, as children of this process. Erlang's epmd never ends."""
    children = Path(f"/proc/self/task/{os.getpid()}/children")
    for pid in children.read_text().split():
        if Path(f"/proc/{pid}/comm").read_text() != "epmd\n":
            os.waitpid(int(pid), 0)


def compare(work: Work, options: argparse.Namespace) -> Iterator[tuple[str, list[float]]]:
    ours, other = paths = [os.environ["PATH"], f"{options.other.resolve()}:{os.environ['PATH']}"]
    rounds = []
    for _ in range(options.rounds):
        rounds.append({path: times_of(work, options.jobs, path) for path in paths})
        paths.reverse()  # each goes first in turn
    for name in work.figures:
        yield name, [times[ours][name] / times[other][name] for times in rounds]


def compare_messages(options: argparse.Namespace) -> Iterator[tuple[str, list[float]]]:
    """The works of `local` and `remote`."""
    ratios: dict[str, list[float]] = {}
    with tempfile.NamedTemporaryFile() as file:
        command = ["troupe-bench", "all", "--other", options.other, "--only", options.only]
        command += ["--rounds", "1", "--scale", str(options.jobs / 100_000), "--json", file.name]
        for _ in range(options.rounds):
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
            for record in json.loads(Path(file.name).read_text()):
                require(bool(record["ratio"]), f"'{record['work']}' has no figure")
                ratios.setdefault(record["work"], []).append(1 / record["ratio"])
    yield from ratios.items()


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("troupe-bench in-turn", description=__doc__)
    parser.add_argument("other", type=Path, help="the programs of a build with -DTROUPE_BENCH=ON")
    parser.add_argument("jobs", type=int, nargs="?", default=100_000, help="the size of the works")
    parser.add_argument("rounds", type=int, nargs="?", default=7)
    parser.add_argument("--only", default="", metavar="REGEX", help="works whose name has it")
    parser.add_argument("--long", action="store_true", help="also works that take minutes a round")
    options = parser.parse_args()
    if min(options.jobs, options.rounds) < 1:
        parser.error("jobs and rounds must be at least 1")
    try:
        re.compile(options.only)
    except re.error as error:
        parser.error(f"--only is no regular expression: {error}")
    # PATH would find this build's program in place of a missing one.
    for name in "troupe trouped bench-nodes bench-app bench-isolation".split():
        if not (options.other / name).exists():
            parser.exit(69, f"there is no {options.other / name}: build with -DTROUPE_BENCH=ON\n")
    return options


def main() -> int:
    options = read_options()
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    comparisons = {"local and remote": compare_messages(options)} | {
        work.command: compare(work, options)
        for work in WORKS + (LONG_WORKS if options.long else [])
        if any(re.search(options.only, name) for name in work.figures)
    }
    verdicts = []
    for command, comparison in comparisons.items():
        try:
            for name, ratios in comparison:
                median = statistics.median(ratios)
                verdicts.append(median <= RATIO_MAX)
                line = f"{name:40}{median:5.2f}  ({min(ratios):.2f} to {max(ratios):.2f})"
                print(line + ("" if verdicts[-1] else "  MISSED"), flush=True)
        except (OSError, RuntimeError, subprocess.SubprocessError) as error:
            print(f"{command}: no figure: {error}", file=sys.stderr)
            verdicts.append(False)
    if not verdicts:
        sys.exit("--only fits no work")
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
