"""troupe-bench ray RAY [TASKS] [--skip-later]: a stored batch of Troupe, and tasks of Ray, in turn.

RAY is a folder with Ray's Python:

    micromamba create -y -p RAY --override-channels -c conda-forge ray-core

A task squares a number, and has three attempts. A client in Python submits all, and then takes all
results. Troupe syncs jobs and results to a folder. It has four workers in C++, or two processes in
Python with 32 async tasks each, or four that block. Ray stores nothing, and gets the number of
workers with which it is fastest. Without --skip-later, a last run of Troupe waits six minutes for
what its batch leaves for later, its expiry included.
"""

import contextlib
import importlib
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import later
from processes import free_port, listens, running, timed, wait_for

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, f"{ROOT}/clients/python")
troupe = importlib.import_module("troupe")

WORKERS = 4
ROUNDS = 3
BLOCKING = """import sys, troupe
troupe.Client(sys.argv[1]).work("python-squares", Square=lambda job: job["number"] ** 2)"""
ASYNC = """import asyncio, sys, troupe
async def square(job): return job["number"] ** 2
cluster = troupe.AsyncClient(sys.argv[1])
asyncio.run(cluster.work("python-squares", Square=square, concurrency=32))"""


def ray_rate(folder: str, workers: int, count: int) -> float:
    line = [f"{folder}/bin/python", f"{ROOT}/bench/peers/ray_tasks.py", str(workers), str(count)]
    return float(subprocess.check_output(line, timeout=600).splitlines()[-1])


def batch_rate(address: str, pool: str, count: int) -> float:
    with troupe.Client(address) as cluster:
        began = time.monotonic()
        jobs = ({"number": number} for number in range(count))
        results = list(cluster.submit(pool, "Square", jobs, attempts=3, retention=120))
        seconds = time.monotonic() - began
    if sorted((done.index, done.reply) for done in results) != [(n, n * n) for n in range(count)]:
        sys.exit("a result of Troupe is wrong")
    return count / seconds


def await_pool(address: str, pool: str) -> None:
    with troupe.Client(address) as cluster:
        for _ in range(600):
            with contextlib.suppress(troupe.TroupeError):
                cluster.ask(pool, "Square", {"number": 1})
                return
            time.sleep(0.05)
    sys.exit(f"the pool {pool} does not answer")


def troupe_rate(scripts: list[str], count: int, counts_later: bool = False) -> float:
    """Each script is a worker. Without any, the node's own pool works."""
    pool = "python-squares" if scripts else "squares"
    port = free_port()
    address = f"tcp://127.0.0.1:{port}"
    with contextlib.ExitStack() as stack:
        store = stack.enter_context(tempfile.TemporaryDirectory())
        flags = ["--listen", address, "--store", store, "--log-level", "error"]
        node = later.NodesOnFolder(store, [stack.enter_context(running("trouped", *flags)).pid])
        wait_for(lambda: listens(port), "trouped")
        for script in scripts:
            stack.enter_context(running(sys.executable, "-c", script, address))
        await_pool(address, pool)
        with timed(node.cpu) as figure:
            batch_rate(address, pool, count // 10)  # to warm up
            rate = batch_rate(address, pool, count)
        if counts_later:
            later.count_and_print(node, figure)
    return rate


def main(ray: str, count: str = "20000") -> None:
    os.environ["PYTHONPATH"] = f"{ROOT}/clients/python"
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
    tasks = int(count)
    choices = {1, 2, WORKERS, len(os.sched_getaffinity(0))}
    best = max(choices, key=lambda workers: ray_rate(ray, workers, tasks // 2))
    rounds = [
        [
            ray_rate(ray, best, tasks),
            troupe_rate([], tasks),
            troupe_rate([ASYNC] * 2, tasks),
            troupe_rate([BLOCKING] * WORKERS, tasks),
        ]
        for _ in range(ROUNDS)
    ]
    rates = [statistics.median(column) for column in zip(*rounds, strict=True)]
    names = [f"Ray (workers: {best})", "C++", "Python", "Python, blocking"]
    for name, rate in zip(names, rates, strict=True):
        print(f"{name:18}{rate:8.0f} tasks/s {rate / rates[0]:6.1f} times", flush=True)
    if "--skip-later" not in sys.argv:
        troupe_rate([], tasks, counts_later=True)


words = [word for word in sys.argv[1:] if word != "--skip-later"]
if len(words) not in (1, 2) or words[0][:1] == "-" or not all(map(str.isdigit, words[1:])):
    sys.exit(__doc__)
main(*words)
