"""troupe-bench celery [JOBS] [--skip-later]: stored jobs of Troupe on a folder, and of Celery.

They take turns. Both have four workers, and sync each job and each result to the same disk.
Without --skip-later, a last run of Troupe waits six minutes for what its jobs leave for later.
"""

import contextlib
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

from processes import free_port, listens, running, wait_for

ROOT = Path(__file__).resolve().parents[2]
WORKERS = 4
ROUNDS = 3
WORKER = """import sys, troupe
troupe.Client(sys.argv[1]).work("doublers", Double=lambda job: 2 * job["number"])"""


def celery_rate(count: int) -> float:
    port = free_port()
    os.environ["BENCH_REDIS"] = f"redis://127.0.0.1:{port}"
    settings = ["--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always"]
    settings += ["--save", ""]
    worker = ["-m", "celery", "-q", "-A", "celery_jobs", "worker", "-c", str(WORKERS)]
    with (
        tempfile.TemporaryDirectory() as folder,
        running("redis-server", "--port", str(port), "--dir", folder, *settings),
    ):
        wait_for(lambda: listens(port), "Redis")
        with running(sys.executable, *worker, "--without-mingle", "--without-gossip"):
            client = [sys.executable, "-m", "celery_jobs", str(count)]
            return float(subprocess.check_output(client, timeout=600))


def troupe_rates(work: str, count: int) -> list[float]:
    """Without a limit of attempts, and with one."""
    with contextlib.ExitStack() as stack:
        store = stack.enter_context(tempfile.TemporaryDirectory())
        line = ["bench-nodes", "durable", work, store, str(count), "--skip-later"]
        node = stack.enter_context(running(*line))
        assert node.stdout
        address = node.stdout.readline().partition(" ")[0] if work == "python-jobs" else ""
        for _ in range(WORKERS if address else 0):
            worker = stack.enter_context(running(sys.executable, "-c", WORKER, address))
            stack.callback(worker.kill)  # or it would wait for the node, which ends first
        lines = node.stdout.readlines()
        if node.wait() != 0:
            sys.exit("troupe-bench durable has failed")
    return [float(line.split()[1]) for line in lines]


def main(count: str = "5000") -> None:
    os.environ["PYTHONPATH"] = f"{ROOT}/clients/python:{ROOT}/bench/peers"
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
    os.environ["PYTHONWARNINGS"] = "ignore"
    rounds = [
        [
            celery_rate(int(count)),
            *troupe_rates("jobs", int(count)),
            *troupe_rates("python-jobs", int(count)),
        ]
        for _ in range(ROUNDS)
    ]
    rates = [statistics.median(column) for column in zip(*rounds, strict=True)]
    names = ["Celery", "C++", "  with .attempts", "Python", "  with .attempts"]
    for name, rate in zip(names, rates, strict=True):
        print(f"{name:18}{rate:8.0f} jobs/s {rate / rates[0]:6.1f} times", flush=True)
    if "--skip-later" not in sys.argv:
        with tempfile.TemporaryDirectory() as store:
            line = ["bench-nodes", "durable", "jobs", store, count]
            print(subprocess.check_output(line, text=True).splitlines()[-1])


numbers = [word for word in sys.argv[1:] if word != "--skip-later"]
if len(numbers) > 1 or not all(map(str.isdigit, numbers)):
    sys.exit(__doc__)
main(*numbers)
