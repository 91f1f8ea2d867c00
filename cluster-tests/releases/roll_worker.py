"""roll_worker.py NAME SERVER…: the worker in Python of roll.test.py.

It runs with today's package and with the last release's, so it uses only what both have.
"""

import os
import sys
import sysconfig
from pathlib import Path

import troupe


def note(message, word):
    with open(message["journal"], "a", encoding="utf-8") as journal:
        journal.write(f"{word}\n")


def perform(message, job):
    """`how` says how the job ends. Some jobs end well only once the file `gate` exists.

    Each run adds its attempt to the file `journal`, whose name is also the reply.
    """
    how, is_held = message["how"], not Path(message["gate"]).exists()
    note(message, job.attempt)
    if how == "broken" or (how == "flaky" and job.attempt == 1) or (how == "throws" and is_held):
        raise RuntimeError(f"the job is {how}")
    if how == "refuses":
        raise troupe.Refused("not_found", "no such file")
    if how == "postpones" and is_held:
        raise troupe.RetryAfter(0.1)
    if how == "hangs" and is_held:
        job.wait()
        note(message, "stopped")
    return message["journal"]


# The package of 0.6.0 dies if two failing handlers make the first such call at once.
sysconfig.get_path("stdlib")
client = troupe.Client(*sys.argv[2:], keys=os.environ.get("TROUPE_KEYS"))
client.work(sys.argv[1], Perform=perform, concurrency=8)
