"""What the tests of child processes share."""

import contextlib
import json
import os
import subprocess
from pathlib import Path
from typing import Any

from nodes import Node, StoreTest, eventually

# The first run hangs. After SIGTERM, a process of it stays for the whole grace.
# Each process of a run holds a lock, so a later run sees whether one is left.
SLOW_TO_STOP = """
exec 9>"$1.lock"
flock -n 9 || { echo beside; exit; }
test -e "$1.began" && { echo alone; exit; }
(trap '' TERM; touch "$1.began"; sleep 600) &
wait
"""


class ChildrenTest(StoreTest):
    def submit(
        self, node: Node, pool: str, message: str, jobs: list[Any], *flags: str
    ) -> list[Any]:
        """The results, in the order of the jobs."""
        Path("jobs").write_text("".join(json.dumps(job) + "\n" for job in jobs))
        words = ["work", "submit", pool, message, "--each-line", "@jobs", *flags]
        return self.results(node.command(*words, "--wait"), len(jobs))

    def results(self, done: "subprocess.CompletedProcess[str]", count: int) -> list[Any]:
        results = [json.loads(line) for line in done.stdout.split("\n") if line]
        self.assertEqual(len(results), count, done.stderr)
        return sorted(results, key=lambda result: int(result["index"]))

    def processes(self) -> dict[int, str]:
        """The names of all that runs in the test's folder, apart from the test."""
        found = {}
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (path / "cwd").readlink() == self.folder and int(path.name) != os.getpid():
                    found[int(path.name)] = (path / "comm").read_text().strip()
        return found

    def await_count(self, name: str, count: int) -> None:
        eventually(
            lambda: list(self.processes().values()).count(name) == count, f"{count} of {name}"
        )

    def await_file(self, name: str) -> None:
        eventually(Path(name).exists, name)

    def replies_of(self, node: Node, batch: str) -> list[Any]:
        """Those of a batch with one job, when that has succeeded."""
        eventually(
            lambda: "has succeeded" in node.command("work", "show", f"{batch}/0").stdout, batch
        )
        done = node.command("work", "results", batch)
        return [result["reply"] for result in self.results(done, 1)]

    def await_no_process(self) -> None:
        eventually(lambda: not self.processes(), "the end of all processes")
