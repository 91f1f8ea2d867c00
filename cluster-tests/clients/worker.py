"""A worker in Python. Its arguments are the servers, and then its pools."""

import io
import sys
import threading
from typing import Any

import troupe

stumbled: set[float] = set()


def attempt(message: dict[str, Any]) -> str | None:
    if message["how"] == "fail":
        raise OSError("the disk is full")
    if message["how"] == "stumble" and message["x"] not in stumbled:
        stumbled.add(message["x"])
        raise OSError("the disk is full for now")
    if message["how"] == "large":
        return "x" * 2_700_000  # more than a page of results
    if message["how"] == "refuse":
        raise troupe.Refused("out_of_stock", "no tea is left")
    return repr(message["x"]) if message["how"] == "show" else None


def work(pool: str) -> None:
    troupe.Client(sys.argv[1], patience=120, keys="keys").work(
        pool, Try=attempt, TakeStock=lambda _: {"prices": {7: 1.5}, "x": 2.0}, blame=False
    )


sys.stderr = io.StringIO()  # its failures are meant
threads = [threading.Thread(target=work, args=[pool]) for pool in sys.argv[2:]]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
