"""Celery's side of bench/jobs.py: the task, and as a program its client, which prints the rate."""

import importlib
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

# Only the benchmark installs these packages, and they have no types.
celery = importlib.import_module("celery")
redis = importlib.import_module("redis")

URL = os.environ["BENCH_REDIS"]
app = celery.Celery("celery_jobs", broker=f"{URL}/0", backend=f"{URL}/1")
app.conf.task_acks_late = True  # as in Troupe, a job outlives its worker
app.conf.worker_prefetch_multiplier = 64


def twice(number: int) -> int:
    return 2 * number


double = app.task(name="double", lazy=False)(twice)


def rate_of(count: int) -> float:
    """Jobs a second, from the first submission until all results are stored."""
    stored = redis.Redis.from_url(f"{URL}/1")
    wanted = stored.dbsize() + count
    began = time.monotonic()
    with ThreadPoolExecutor(8) as threads:
        ids = list(threads.map(lambda number: double.delay(number).id, range(count)))
    while stored.dbsize() < wanted:
        time.sleep(0.01)
    seconds = time.monotonic() - began
    if any(app.backend.get_result(each) != 2 * number for number, each in enumerate(ids)):
        sys.exit("a result of Celery is wrong")
    return count / seconds


if __name__ == "__main__":
    rate_of(200)
    print(rate_of(int(sys.argv[1])))
