"""The operator's commands against real nodes. The argument is the folder of the programs."""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest

BIN = sys.argv.pop(1)
ODD_KEYS = [b"\xff", b"\xc2\x9b2J", b"\xe2\x82", b"\xed\xa0\x80", "é€😀".encode()]


class Operating(unittest.TestCase):
    def setUp(self) -> None:
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        _, self.server = self.start("n1")
        self.troupe("wait", "--for", "ready")
        self.second, _ = self.start("n2", "--seeds", self.server, "--label", "version=2.1")
        self.troupe("wait", "--for", "nodes=2")

    def start(self, name: str, *flags: str) -> tuple[int, str]:
        command = [f"{BIN}/trouped", "--name", name, "--store", self.store, *flags]
        command += ["--listen", "tcp://127.0.0.1:0", "--log-format", "text"]
        node = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(node.kill)
        for line in node.stderr or []:
            if found := re.search(r"other nodes connect to (\S+)", line):
                return node.pid, found[1]
        self.fail(f"{name} did not start")

    def troupe(self, *words: str | bytes, code: int = 0) -> subprocess.CompletedProcess[str]:
        command = [f"{BIN}/troupe", "-s", self.server, "--timeout", "60s", *words]
        ran = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran

    def test_ls_takes_a_prefix_and_escapes_names(self) -> None:
        self.assertIn("sleeping", self.troupe("ls", "counter/", code=68).stderr)
        for key in ODD_KEYS:
            self.troupe("ask", b"counter/" + key, "Get")
        shown = [r"\xc2\x9b2J", "é€😀", r"\xe2\x82", r"\xed\xa0\x80", r"\xff"]
        names = self.troupe("ls", "counter/", "-o", "name").stdout.split()
        self.assertEqual(names, ["counter/" + key for key in shown])
        for output in ["table", "json", "jsonl", "yaml"]:
            self.assertNotIn("\x9b", self.troupe("ls", "-o", output).stdout)
        first = self.troupe("ls", "coun", "--limit", "2", "-o", "json")
        names = [row["name"] for row in json.loads(first.stdout)]
        self.assertEqual(names, ["counter/\x9b2J", "counter/é€😀"])
        self.assertIn("first 2 of 5", first.stderr)

    def test_ls_names_a_silent_node(self) -> None:
        os.kill(self.second, signal.SIGSTOP)
        self.assertIn("n2 did not answer", self.troupe("ls", "-q", code=2).stderr)

    def test_node_ls_shows_versions(self) -> None:
        titles, first, second = map(str.split, self.troupe("node", "ls").stdout.splitlines())
        self.assertEqual(titles[-2:], ["TROUPE", "BUILD"])
        self.assertIn(first[-2], self.troupe("version").stdout)
        self.assertRegex(first[-1], "^[0-9a-f]{8}$")
        self.assertEqual(second[-1], "2.1/" + first[-1])


unittest.main()
