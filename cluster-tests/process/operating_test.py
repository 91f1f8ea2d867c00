"""The operator's commands against real nodes. The argument is the folder of the programs."""

import json
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest.mock import patch

BIN = sys.argv.pop(1)
ODD_KEYS = [b"\xff", b"\xc2\x9b2J", b"\xe2\x82", b"\xed\xa0\x80", "é€😀".encode()]


class Operating(unittest.TestCase):
    def setUp(self) -> None:
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(patch.dict(os.environ, TROUPE_KEYS=f"{self.store}/keys"))
        subprocess.run([f"{BIN}/troupe", "keys", "init", "-q"], check=True)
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

    def test_outlives_a_command_with_more_ids_than_it_has_time_for(self) -> None:
        lines = Path(self.store, "lines")
        lines.write_text("7\n" * 10_000)
        self.troupe("work", "pause", "squares")
        work = [f"{BIN}/troupe", "-q", "-s", self.server, "work"]
        with lines.open() as jobs:
            submit = ["submit", "squares", "Square", "--each-line", "--id", "b", "--timeout", "60s"]
            subprocess.run(work + submit, stdin=jobs, capture_output=True, check=True)
        ids = [f"b/{index}" for index in range(10_000)]
        subprocess.run([*work, "cancel", "--timeout", "2s", *ids], capture_output=True, check=False)
        self.assertIn("b/9999", self.troupe("work", "ls", "b/9999").stdout)
        self.troupe("wait", "--for", "nodes=2")

    def test_lines_may_end_in_cr_but_must_end(self) -> None:
        lines = Path(self.store, "lines")
        lines.write_bytes(b'{"key": 7, "by": 1}\r{"key": 7.0, "by": 3.0}\r')
        each = ["--each-line", "--name-from", "key"]
        self.troupe("ask", "counter/", "Increment", f"@{lines}", *each)
        self.assertEqual(self.troupe("ask", "counter/7", "Get").stdout, "4\n")
        endless = self.troupe("ask", "counter/", "Increment", "@/dev/zero", *each, code=65)
        self.assertIn("at most 16 MiB", endless.stderr)


class Starting(unittest.TestCase):
    """What a program does before it is a member."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.parent: list[str] = []

    def run_program(self, code: int, program: str, *words: str) -> str:
        def limit_memory() -> None:
            resource.setrlimit(resource.RLIMIT_AS, (2**31, 2**31))

        ran = subprocess.run(
            [*self.parent, Path(BIN, program).resolve(), *words],
            capture_output=True,
            text=True,
            check=False,
            cwd=self.folder,
            timeout=120,
            preexec_fn=limit_memory,
        )
        self.assertEqual(ran.returncode, code, ran.stderr)
        return ran.stderr

    def start(self, name: str, *flags: str) -> Path:
        """Returns the log."""
        log = self.folder / f"{name}.log"
        words = [f"{BIN}/trouped", "--name", name, "--store", f"{self.folder}/store", "--insecure"]
        line = [*self.parent, *words, "--workers", "1", *flags]
        node = self.enterContext(subprocess.Popen(line, stderr=self.enterContext(log.open("w"))))
        self.addCleanup(node.kill)
        return log

    def enter_own_network(self) -> None:
        """Later programs run on a host whose interface eth0 has no address."""
        script = "ip link set lo up && ip link add eth0 type veth peer name eth1 && "
        script += "ip link set eth0 up && ip link set eth1 up && echo made && exec cat"
        line = ["unshare", "--net", "sh", "-c", script]
        host = subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.enterContext(host)
        if not host.stdout or not host.stdout.readline():
            self.skipTest("no network namespace can be made")
        self.parent = ["nsenter", "-n", "-t", str(host.pid)]

    def change_address(self, *words: str) -> bool:
        return subprocess.call([*self.parent, "ip", "address", *words, "dev", "eth0"]) == 0

    def test_a_taken_port_ends_a_node_with_keys(self) -> None:
        self.run_program(0, "troupe", "keys", "init", "--keys", "keys")
        with socket.create_server(("127.0.0.1", 0)) as taken:
            listen = f"tcp://127.0.0.1:{taken.getsockname()[1]}"
            for _ in range(5):
                self.run_program(69, "trouped", "--keys=keys", "--workers=2", "--listen", listen)

    def test_only_a_wrong_setting_ends_with_78(self) -> None:
        node = ["trouped", "--insecure", "--workers=1"]
        self.run_program(78, *node, "--data=/dev/null/data")
        self.run_program(78, *node, "--store=/dev/null/store")
        self.enter_own_network()
        self.run_program(75, *node, "--listen=tcp://192.0.2.7:7400")
        self.run_program(75, *node, "--listen=tcp://m1.invalid:7400")
        self.run_program(75, *node, "--http=192.0.2.7:8400")
        fill = 'mount -t tmpfs -o size=64k none /mnt; cat /dev/zero >/mnt/full; exec "$@"'
        self.parent += ["unshare", "--mount", "sh", "-c", fill, "sh"]
        self.run_program(75, *node, "--data=/mnt/data")
        self.run_program(75, *node, "--store=/mnt/store")

    def test_nodes_meet_by_ipv6_alone(self) -> None:
        self.enter_own_network()
        if not self.change_address("add", "fd00::1/64", "nodad"):
            self.skipTest("there is no IPv6")
        log = self.start("n1", "--memory", "1G")
        self.start("n2", "--listen", "tcp://[::]:7402", "--seeds", "tcp://[fd00::1]:7400")
        self.run_program(0, "troupe", "-s", "[fd00::1]", "wait", "--for=nodes=2", "--timeout=1m30s")
        self.assertIn("is up at tcp://[fd00::1]:7402", log.read_text())
        self.assertIn("the bound of memory is 1024 MiB", log.read_text())

    def test_a_node_joins_with_its_new_address(self) -> None:
        self.enter_own_network()
        self.change_address("add", "10.9.0.1/24")
        log = self.start("n1")
        self.run_program(0, "troupe", "wait", "--for=ready", "--timeout=90s")
        self.change_address("del", "10.9.0.1/24")
        self.change_address("add", "10.9.0.2/24")
        self.start("n2", "--listen", "tcp://*:7402", "--seeds", "tcp://10.9.0.2:7400")
        with log.open() as lines:
            said, end = "", time.monotonic() + 90
            while "to tcp://10.9.0.2:7400" not in said and time.monotonic() < end:
                said += lines.read()
                time.sleep(0.05)
        self.assertIn("its address changed from tcp://10.9.0.1:7400 to tcp://10.9.0.2:7400", said)
        self.run_program(0, "troupe", "wait", "--for=ready", "--for=nodes=2", "--timeout=90s")

    def test_no_mistyped_url_shows_its_password(self) -> None:
        url = "postgresql://ada@127.0.0.1:1/shop"
        wrong = [url + sign + "password=s3cret" for sign in ["&", ";", " ", "#", "/", "%3F"]]
        wrong += [url + "?sslmode=require%26Password%3Ds3cret", url + "?password=a&scret=s3cret"]
        for store in wrong:
            said = self.run_program(78, "trouped", "--workers=1", "--store", store)
            said += self.run_program(64, "troupe", "store", "check", "--store", store)
            self.assertNotRegex(said, "s3?cret")
        said = self.run_program(64, "troupe", "store", "check", "--store", url + "?pgbouncer=true")
        self.assertIn("'pgbouncer'", said)

    def test_endless_files_are_refused_with_their_limit(self) -> None:
        said = self.run_program(65, "troupe", "store", "import", "--store", "new", "/dev/zero")
        self.assertIn("at most 128 MiB", said)
        (self.folder / "allow").symlink_to("/dev/zero")
        self.assertIn("16 MiB", self.run_program(78, "troupe", "keys", "ls", "--keys", "."))

    def test_keys_init_hides_only_the_secrets_from_git(self) -> None:
        (self.folder / ".gitignore").write_text("build")
        for _ in range(2):
            self.run_program(0, "troupe", "keys", "init", "--keys", ".")
        lines = (self.folder / ".gitignore").read_text().splitlines()
        secrets = ["/*.key", "/*.key.new", "/rotation.secret*"]
        self.assertEqual(lines[:1] + lines[2:], ["build", *secrets])

    def test_run_says_what_it_needs(self) -> None:
        said = self.run_program(64, "troupe", "run", "trouped", "--demo")
        self.assertIn("needs -- PROGRAM", said)


unittest.main()
