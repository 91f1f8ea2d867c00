"""ray_tasks.py WORKERS COUNT: Ray's side of bench/batches.py. It prints the tasks a second."""

import importlib
import os
import sys
import tempfile
import time
from pathlib import Path


def square(number: int) -> int:
    return number * number


def keep_to_this_machine(home: str) -> None:
    """Ray reads these settings when it is imported."""
    os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
    os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # on Linux too, this means loopback
    os.environ["RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO"] = "0"  # or it prints a tip
    # Without this file Ray asks the metadata services of clouds, even if it sends no reports.
    os.environ["HOME"] = home
    Path(home, "ray_bootstrap_config.yaml").write_text("{}\n")


def rate_of(workers: int, count: int, folder: str) -> float:
    keep_to_this_machine(folder)
    ray = importlib.import_module("ray")  # only the benchmark installs it
    ray.init(
        "local", num_cpus=workers, include_dashboard=False, _temp_dir=folder, log_to_driver=False
    )
    try:
        task = ray.remote(max_retries=2)(square)
        ray.get([task.remote(number) for number in range(max(count // 10, 200))])
        began = time.monotonic()
        results = ray.get([task.remote(number) for number in range(count)])
        seconds = time.monotonic() - began
    finally:
        ray.shutdown()
    if results != [square(number) for number in range(count)]:
        sys.exit("a result of Ray is wrong")
    return count / seconds


with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temporary:
    print(rate_of(int(sys.argv[1]), int(sys.argv[2]), temporary))
