"""The steps of docs/full-disk.md, on a disk that jobs have filled."""

import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from nodes import PROGRAMS, Node, StoreTest, eventually

PAGE = (Path(__file__).resolve().parents[2] / "docs/full-disk.md").read_text()
MOVE, CANCEL, SHRINK = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
PLACES = {"STORE": "disk/store", "ROOMY_STORE": "roomy", "DATA": "data", "PREFIX": "flood-"}


def manual(block, **variables):
    env = {**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}", **PLACES, **variables}
    env["TROUPE_TIMEOUT"] = "60s"
    subprocess.run(["bash", "-euo", "pipefail", "-c", block], env=env, check=True)


class FullDisk(StoreTest):
    def setUp(self):
        super().setUp()
        Path("disk").mkdir()
        subprocess.run("mount -t tmpfs -o size=24m none disk".split(), check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", "disk"], check=True)
        subprocess.run("fallocate -l 20M disk/reserve".split(), check=True)
        self.node = self.start("disk/store")
        self.assertEqual(self.node.add("kept", 7), 7)
        self.node.command("work", "pause", "mail").check_returncode()
        self.submit("kept", "{}").check_returncode()
        Path("jobs").write_text(f'{{"text": "{"x" * 50_000}"}}\n' * 10)
        for number in range(100):
            self.submit(f"flood-{number}", "--each-line", "@jobs", "--retention", "1s", seconds=3)
            if "disk is full" in self.node.log() or "No space left" in self.node.log():
                return
        self.fail("the disk does not fill")

    def start(self, store):
        return Node(self, "n1", "--store", store, "--data", "data", "--pool", "mail=true").ready()

    def submit(self, name, *words, **limit):
        return self.node.command("work", "submit", "mail", "Run", "--id", name, *words, **limit)

    def cancel_and_await_the_expiry(self):
        manual(CANCEL, TROUPE_SERVER=self.node.address())

        def has_only_the_kept_batch():
            listed = self.node.command("state", "ls", "system/batch/", "-o", "name")
            return listed.stdout.split() == ["system/batch/kept"]

        eventually(has_only_the_kept_batch, "the expiry")

    def check_that_nothing_else_is_lost(self):
        self.assertEqual(self.node.add("kept", 1), 8)
        self.node.command("work", "resume", "mail").check_returncode()
        self.node.command("work", "wait", "kept").check_returncode()

    def test_is_left_by_a_move(self):
        self.node.kill()
        manual(MOVE)
        self.node = self.start("roomy")
        self.cancel_and_await_the_expiry()
        self.node.stop()
        manual(SHRINK)
        self.assertGreater(shutil.disk_usage("disk").free, 3_000_000)
        self.node = self.start("disk/store")
        self.check_that_nothing_else_is_lost()

    def test_is_left_by_deleting_a_reserve(self):
        Path("disk/reserve").unlink()
        self.assertEqual(self.node.add("other", 1), 1)
        self.cancel_and_await_the_expiry()
        self.check_that_nothing_else_is_lost()


if __name__ == "__main__":
    if "HAS_OWN_MOUNTS" not in os.environ:
        if subprocess.call(["unshare", "--mount", "true"]) != 0:
            sys.exit(77)
        os.environ["HAS_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv])
    unittest.main()
