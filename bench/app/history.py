"""What the history of jobs costs, on one node with a folder as its store.

`views`: the time of commands among 200,000 finished batches of one job ÷ among 200, after a
restart. The same 20 batches have failed in both, and one is open. The two nodes take turns.
`bytes`: what the store holds for a job that succeeds at once, beyond what OTHER stores for it.

OTHER is the folder with the programs of a build without history. `troupe-bench in-turn OTHER`
compares the processor time.
"""

import argparse
import asyncio
import contextlib
import importlib
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from processes import free_port, listens, output, require, running, wait_for

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))
troupe = importlib.import_module("troupe")

FEW, FAILED, SUBMITTERS, TURNS = 200, 20, 200, 21
RATIO_MAX, BYTES_MAX = 2, 32
# Each command, and a word that it has to print.
VIEWS = {
    "work ls": "stuck",
    "work ls --failed --limit 50": "bad-7/0",
    "work show bad-7/0": "failed",
}


@contextlib.contextmanager
def node(store: str, *flags: str, program: str = "trouped") -> Iterator[tuple[str, int]]:
    """Its address and its process."""
    port = free_port()
    address = f"tcp://127.0.0.1:{port}"
    settings = ["--name", "n1", "--listen", address, "--store", store, "--log-level", "error"]
    with running(program, "--demo", *settings, *flags) as process:
        wait_for(lambda: listens(port), program)
        output("troupe", "-s", address, "wait", "--for", "ready")
        yield address, process.pid


def finish_single_jobs(address: str, count: int) -> None:
    async def some(cluster: Any, first: int) -> None:
        for number in range(first, count, SUBMITTERS):
            batch = await cluster.submit("squares", "Square", {"number": 3}, id=f"done-{number}")
            require([one.reply async for one in batch] == [9], "a result is wrong")

    async def submit() -> None:
        async with troupe.AsyncClient(address) as cluster:
            await asyncio.gather(*(some(cluster, first) for first in range(SUBMITTERS)))

    asyncio.run(submit())


def resident_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("VmRSS:")[1].split()[0]) / 1024


def fill(store: str, count: int) -> None:
    with node(store, "--pool", "bad=false {number}") as (address, pid):
        submit = ["troupe", "-s", address, "work", "submit"]
        for number in range(FAILED):
            failing = ["bad", "Run", '{"number": "1"}', "--attempts", "1", "--wait"]
            done = subprocess.run(
                [*submit, *failing, "--id", f"bad-{number}"], capture_output=True, check=False
            )
            require(done.returncode == 2, f"a batch has not failed: {done.stderr!r}")
        finish_single_jobs(address, count - FAILED)
        output(*submit, "nobody", "Square", "{}", "--id", "stuck", "--allow-unhosted")
        time.sleep(5)
        print(f"after {count:,} batches the node holds {resident_mib(pid):.0f} MiB", flush=True)


def seconds_of(address: str, view: str) -> float:
    began = time.monotonic()
    shown = output("troupe", "-s", address, *view.split())
    require(VIEWS[view] in shown, f"'{view}' has not shown {VIEWS[view]}")
    return time.monotonic() - began


def compare_views(many: int) -> None:
    with contextlib.ExitStack() as stack:
        stores = [stack.enter_context(tempfile.TemporaryDirectory()) for _ in range(2)]
        for store, count in zip(stores, (FEW, many), strict=True):
            fill(store, count)
        addresses = [stack.enter_context(node(store))[0] for store in stores]
        for view in VIEWS:
            turns = [[seconds_of(address, view) for address in addresses] for _ in range(TURNS)]
            among_few, among_many = (statistics.median(one[at] for one in turns) for at in (0, 1))
            ratio = among_many / among_few
            print(
                f"{view:30}{among_many * 1e3:6.1f} ms ÷ {among_few * 1e3:.1f} ms = {ratio:.2f}"
                f" (at most {RATIO_MAX})" + ("  MISSED" if ratio > RATIO_MAX else "")
            )


def stored_bytes(store: str) -> int:
    """Of all columns that have keys or values, without the room that SQLite adds."""
    columns = {"state": ["fields", "packed"], "entry": ["key", "value"], "value": ["key", "value"]}
    total = 0
    for file in Path(store).glob("*/states/state.*.db"):
        with contextlib.closing(sqlite3.connect(file)) as database:
            present = {row[0] for row in database.execute("SELECT name FROM sqlite_master")}
            for table in present & columns.keys():
                sums = " + ".join(f"total(length({name}))" for name in columns[table])
                total += int(database.execute(f"SELECT {sums} FROM {table}").fetchone()[0])
    return total


def bytes_a_job(program: str, jobs: int, is_one_batch: bool) -> float:
    with tempfile.TemporaryDirectory() as store:
        with node(store, program=program) as (address, _):
            if is_one_batch:
                submit = ["work", "submit", "squares", "Square", "--each-line", "--wait", "-q"]
                output("troupe", "-s", address, *submit, text='{"number": 3}\n' * jobs)
            else:
                finish_single_jobs(address, jobs)
        return stored_bytes(store) / jobs


def compare_bytes(other: str, jobs: int) -> None:
    for title, count, is_one_batch in ("in one batch", jobs, True), ("alone", jobs // 50, False):
        own, without = (
            bytes_a_job(program, max(count, 1), is_one_batch)
            for program in ("trouped", f"{other}/trouped")
        )
        print(
            f"a job {title:14}{own:6.1f} B - {without:.1f} B = {own - without:.1f} B"
            f" (at most {BYTES_MAX})" + ("  MISSED" if own - without > BYTES_MAX else "")
        )


def main() -> None:
    parser = argparse.ArgumentParser(
        "troupe-bench history", None, __doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--other", default="", help="without it, `bytes` is left out")
    parser.add_argument("--only", choices=["views", "bytes"])
    parser.add_argument("--scale", type=float, default=1, help="of 200,000 batches, 100,000 jobs")
    options = parser.parse_args()
    if options.only == "bytes" and not options.other:
        parser.error("`bytes` needs --other")
    if options.only in (None, "views"):
        compare_views(max(int(200_000 * options.scale), FEW))
    if options.only in (None, "bytes") and options.other:
        compare_bytes(options.other, int(100_000 * options.scale))


main()
