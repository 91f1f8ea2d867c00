"""Six incidents of jobs at once, beside healthy work, on two real nodes.

To look at them: TROUPE_BIN=build/dev/bin PYTHONPATH=cluster-tests/stores python3 THIS-FILE
"""

import json
import os
import re
import signal
import sys
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest
from shop import fetch

SLEEPERS_MIN = 30
LONG = 'until test -e mended; do echo "copied block $((n += 1))"; sleep 2; done'
SCRIPTS = {
    "render": 'test $SITE = n1 -o -e mended || { echo "no CUDA device" >&2; exit 1; }; sleep 0.1',
    "mail": 'test -e mended || { echo "smtp: connection refused" >&2; exit 1; }',
    "night": """
        troupe work submit parts Run {} --id $TROUPE_JOB_ID/parts --attempts 1 &&
        troupe work submit report Run {} --id $TROUPE_JOB_ID/report --after $TROUPE_JOB_ID/parts
    """,
    "parts": 'test -e mended || { echo "cover.png is no text" >&2; exit 1; }',
    "report": "true",
    "backup": LONG,
    "thumbs": LONG,
    "encode": 'echo "waiting for the licence server"; exec sleep 1d',
    "train": LONG,
    "ballast": "head -c 13000000 /dev/zero; while sleep 2; do echo alive >&2; done",
    "later": "true",
    "held": "true",
}


class WorkIncidents:
    """Each node gets the `flags` too, such as further pools."""

    def __init__(self, test: StoreTest, *flags: str) -> None:
        own = ["--store", "store", "--http", "127.0.0.1:0", "--gateway", "--memory", "32M", *flags]
        for pool, script in SCRIPTS.items():
            Path(f"{pool}.sh").write_text(script)
            own += ["--pool", f"{pool}=sh {pool}.sh", "--pool-option", f"{pool}.workers=1"]
            own += ["--pool-option", f"{pool}.keys=keys/admin.key"]
        own += ["--pool-option", "render.env=SITE"]
        path = f"{PROGRAMS}:{os.environ['PATH']}"
        first = Node(test, "n1", *own, PATH=path, SITE="n1").ready()
        second = Node(test, "n2", *own, "--seeds", first.address(), PATH=path, SITE="n2").ready()
        self.nodes = [first, second]
        self.http = [node.says(r"serving http://([0-9.:]+)/")[1] for node in self.nodes]
        self.backlog = 0
        self.run("wait", "--for", "nodes=2")

    def run(self, *words: str) -> str:
        done = self.nodes[0].command(*words)
        assert done.returncode in (0, 2), done.stderr
        return done.stdout

    def submit(self, pool: str, jobs: int = 1, **options: object) -> None:
        batch: dict[str, object] = {"pool": pool, "message": "Run", "messages": [{}] * jobs}
        answer = fetch(self.http[0], "/v1/batches?timeout=60s", batch | options)
        assert "detail" not in json.loads(answer), answer

    def stage(self) -> None:
        # Its first run lasts, so the schedule skips the next minute.
        self.run("schedule", "set", "backups", "* * * * *", "backup", "Run", "{}")
        self.nodes[0].command("schedule", "run", "backups")  # refused if the minute came first
        self.submit("encode", id="film")
        self.submit("render", 20, backoff="100ms")
        for _ in range(12):
            self.submit("mail", attempts=1)
        self.run("schedule", "set", "nightly", "0 3 29 2 *", "night", "Run", "{}")
        self.run("schedule", "run", "nightly")
        # These are healthy.
        self.submit("ballast", 2)
        self.submit("train", id="model")
        self.submit("later", delay="1d")
        self.submit("later", after=["model"])
        self.run("work", "pause", "held")
        self.submit("held")
        # With the ballast and large messages, few jobs fill the memory, so that batches sleep.
        while self._evictions() < SLEEPERS_MIN:
            assert self.backlog < 2_000, "no batch sleeps"
            for _ in range(20):
                self.submit("thumbs", messages=[{"picture": "x" * 60_000}])
                self.backlog += 1

    def _evictions(self) -> int:
        metrics = "".join(fetch(address, "/metrics") for address in self.http)
        return sum(map(int, re.findall(r"\ntroupe_evictions_total (\d+)", metrics)))

    def repair(self) -> None:
        Path("mended").touch()
        self.run("work", "cancel", "film/0")
        for pool in "mail", "parts":
            self.run("work", "retry", "--failed", "--receiver", pool)
        self.submit("render", 10)  # one of them is a probe


if __name__ == "__main__":
    owner = StoreTest()
    owner.setUp()
    try:
        incidents = WorkIncidents(owner, *sys.argv[1:])
        incidents.stage()
        print(f"http://{incidents.http[0]}/ {incidents.nodes[0].address()}", flush=True)
        signal.pause()
    finally:
        owner.doCleanups()
