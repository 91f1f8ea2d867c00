"""A node that runs as a service tells its operator what has gone wrong."""

import json
import os
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from children import ChildrenTest
from nodes import PROGRAMS, WAIT_SECONDS, Node, eventually

WITNESS = [str(PROGRAMS / "troupe"), "run", "--", "setpriv", "--pdeathsig", "KILL"]
JOURNAL = ["sh", "-c", 'JOURNAL_STREAM=$(stat -Lc %d:%i /proc/$$/fd/2) exec "$@"', "sh"]
FAKE_CGROUP = ["unshare", "-rm", "sh", "-c", 'mount -nB cgroup /sys/fs/cgroup && exec "$@"', "sh"]
HINT = "probably for lack of memory"


def run(*words: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        words, capture_output=True, text=True, check=False, env=os.environ | variables, timeout=60
    )


class MemoryKills(ChildrenTest):
    """The test acts as the kernel, with a folder that only its nodes take for their cgroup."""

    def setUp(self) -> None:
        super().setUp()
        Path("cgroup/memory").mkdir(parents=True)
        self.count(3)
        if run(*FAKE_CGROUP, "true").returncode != 0:
            self.skipTest("needs a mount namespace")

    def count(self, kills: int) -> None:
        for file in "memory.events", "memory/memory.oom_control":
            Path("cgroup", file).write_text(f"oom_kill {kills}\n")

    def kill(self, parent: Node, victim: int, kills: int) -> None:
        parent.process.send_signal(signal.SIGSTOP)  # so that it sees both steps together
        os.waitpid(parent.process.pid, os.WUNTRACED)
        self.count(kills)
        os.kill(victim, signal.SIGKILL)
        parent.process.send_signal(signal.SIGCONT)

    def find(self, name: str) -> int:
        return eventually(lambda: {v: k for k, v in self.processes().items()}.get(name), name)

    def test_a_command_names_memory_only_after_a_kill_of_the_kernel(self) -> None:
        pools = ["--pool=a=sleep 600", "--pool=b=sleep 600", "--pool=c=sh -c 'sleep 600; exit'"]
        node = Node(self, "n1", *pools, parent=FAKE_CGROUP).ready()
        for pool, kills, end in (
            ("a", 4, f"SIGKILL, {HINT}"),
            ("b", 4, "SIGKILL[^,]"),
            ("c", 5, f"exited with 137, {HINT}"),
        ):
            node.command("work", "submit", pool, "Run", "{}", "--attempts", "1").check_returncode()
            self.kill(node, self.find("sleep"), kills)
            node.says(f"'{pool}' has failed: .*{end}")

    def test_a_worker_names_memory(self) -> None:
        node = Node(self, "n1", program="isolated-node", parent=FAKE_CGROUP).ready()
        worker = self.submit(node, "lone", "Do", [{"what": "pid", "text": ""}])[0]["reply"]
        self.kill(node, int(worker), 4)
        node.says(f"'lone' is replaced: .*SIGKILL, {HINT}")

    def test_the_witness_names_memory_only_after_a_kill_of_the_kernel(self) -> None:
        for is_new_kill in True, False:
            node = Node(self, "n1", parent=[*JOURNAL, *FAKE_CGROUP, *WITNESS]).ready()
            self.kill(node, self.find("trouped"), 4)
            self.assertEqual(node.process.wait(WAIT_SECONDS), 137)
            self.assertEqual(bool(re.search(f"<4>troupe run: .*{HINT}", node.log())), is_new_kill)


class Journal(ChildrenTest):
    def test_only_the_journal_gets_priorities(self) -> None:
        for parent, prefix in (JOURNAL, "<4>"), ([*JOURNAL, *WITNESS], "<4>"), ([], ""):
            node = Node(self, "n1", "--pool=failing=false", parent=parent, JOURNAL_STREAM="8:1")
            self.assertRegex(node.ready().log(), "(?m)^{.*ready: ")
            node.command("ask", "failing", "Run", "{}")
            node.says(f"(?m)^{prefix}{{.*'failing' has failed")
            node.stop()

    def test_each_line_of_a_failed_start_is_an_error(self) -> None:
        for node in (
            Node(self, "n1", "--keys", "none", parent=JOURNAL),
            Node(self, "n1", "--wrong", parent=JOURNAL),
            Node(self, "n1", program="none", parent=[*JOURNAL, *WITNESS[:3]]),
        ):
            node.process.wait(WAIT_SECONDS)
            self.assertRegex(node.log(), "(?m)^<3>.*\n<3>  why: .*\n<3>  try: .*\n")

    def test_a_warning_of_a_worker_has_one_priority(self) -> None:
        node = Node(self, "n1", program="isolated-node", parent=JOURNAL).ready()
        self.submit(node, "lone", "Do", [{"what": "throw", "text": "oh no"}], "--attempts", "1")
        node.says("(?m)^<[34]>{.*oh no")
        self.assertNotRegex(node.log(), '(?m)^({.*"level":"(warning|error)"|<.><)')


class Settings(ChildrenTest):
    def test_a_key_that_cannot_be_used_gets_its_own_advice(self) -> None:
        troupe = PROGRAMS / "troupe"
        self.assertIn("not a file", Node(self, "n1", "--keys", "keys/cluster.key").refusal())
        user = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []
        client = ["status", "-s", "127.0.0.1:1", "--keys", "keys/cluster.key"]
        for path, mode, advice in (
            ("keys/cluster.key", 0o644, "why: other users .*\n  try: run that chmod"),
            ("keys/cluster.key", 0, "why: .*Permission denied\n  try: .*chown"),
            ("keys", 0, "why: .*Permission denied\n  try: .*chown"),
        ):
            Path(path).chmod(mode)
            self.assertRegex(Node(self, "n1", "--keys", "keys", parent=user).refusal(), advice)
            self.assertRegex(run(*user, troupe, *client).stderr, advice)
            Path(path).chmod(0o700)
        Path("keys/cluster.key").write_text("cut")
        self.assertIn("try: correct that file", Node(self, "n1", "--keys", "keys").refusal())

    def test_the_store_commands_refuse_an_empty_variable(self) -> None:
        for empty in "TROUPE_STORE", "TROUPE_DATA", "TROUPE_CONFIG", "TROUPE_KEYS":
            done = run(PROGRAMS / "troupe", "store", "check", **{empty: ""})
            self.assertEqual(done.returncode, 78)
            self.assertIn(f"{empty} is empty", done.stderr)

    def test_the_store_commands_read_the_file_of_the_nodes(self) -> None:
        def store(*words: str) -> subprocess.CompletedProcess[str]:
            return run(PROGRAMS / "troupe", "store", *words, TROUPE_CONFIG="node.toml")

        for start in "store", "[node]\ndata":
            Path("node.toml").write_text(f"{start} = 'state'\ncluster = 'shop'\n")
            node = Node(self, "n1", TROUPE_CONFIG="node.toml")
            node.add("a", 5)
            node.stop()
            store("export", "backup").check_returncode()
            shutil.rmtree("state")
            store("import", "backup").check_returncode()
            self.assertEqual(store("check", "-o", "name").stdout, "shop\n")
            shutil.rmtree("state")
        store("import", "backup", "--store", "other", "--cluster", "troupe").check_returncode()
        Path("node.toml").write_text("store = 'other'\ncluster = 'shop'")
        store("check", "--cluster", "troupe").check_returncode()
        for text, why in (
            ("cluster = 'shop'", "no store is given"),
            ("store = 1", "must be a string"),
            ("store = ''\ndata = 'other'", "store is empty"),
            ("store = 'a'\nnode.store = 'b'", "twice"),
            ("\nstore", "line 2 is not TOML"),
            ("a." * 100_000 + "a = 1", "dots"),
        ):
            Path("node.toml").write_text(text)
            self.assertIn(why, store("check").stderr)
            store("check", "--store", "other").check_returncode()
        Path("node.toml").unlink()
        self.assertIn("no such file", store("check").stderr)

    def test_status_names_a_pool_whose_commands_differ(self) -> None:
        first = Node(self, "n1", "--pool=same=cat", "--pool=odd=echo a b", "--pool=own=cat").ready()
        seed = "--seeds=" + first.address().removeprefix("tcp://")
        Node(self, "n2", seed, "--pool=odd=echo 'a b'", "--label=version=2 b")
        Node(self, "n3", seed, "--pool=same=cat", "--pool=odd=echo  a b")
        first.command("wait", "--for", "nodes=3").check_returncode()
        self.assertEqual(
            re.findall("the pool .*", first.command("status").stdout),
            ["the pool odd has different commands: one on n1, n3; another on n2"],
        )
        builds = [row["build"] for row in json.loads(first.command("node", "ls", "-ojson").stdout)]
        self.assertEqual(builds, [builds[0], "2 b/" + builds[0], builds[0]])


if __name__ == "__main__":
    unittest.main()
