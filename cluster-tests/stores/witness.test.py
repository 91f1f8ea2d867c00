"""`troupe run` as the parent of nodes that cannot see each other's processes."""

import os
import signal
import subprocess
import unittest
from pathlib import Path

from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually
from servers import Server

RUN = [str(PROGRAMS / "troupe"), "run", "--"]


def shell(script, *before, **options):
    return subprocess.Popen([*before, *RUN, "sh", "-c", script], text=True, **options)


class Parent(StoreTest):
    def test_passes_on_input_arguments_and_the_exit_code(self):
        line = [*RUN, "sh", "-c", 'cat; echo "$@"; exit 7', "sh", "--help", "[a,b]", "--"]
        done = subprocess.run(line, input="in\n", capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout), (7, "in\n--help [a,b] --\n"))
        self.assertEqual(shell("kill -9 $$").wait(), 137)

    def test_passes_on_signals(self):
        for name in ("TERM", "INT", "HUP", "USR1"):
            script = f"trap 'exit 3' {name}; echo; while :; do sleep 0.02; done"
            with shell(script, "env", "--default-signal", stdout=subprocess.PIPE) as witness:
                witness.stdout.readline()
                witness.send_signal(signal.Signals["SIG" + name])
                self.assertEqual(witness.wait(WAIT_SECONDS), 3)

    def test_says_why_a_program_does_not_run(self):
        Path("text").write_text("")
        for words, code in ((["./none"], 127), (["./text"], 126), ([], 64)):
            done = subprocess.run([*RUN, *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, code)
            self.assertIn("program", done.stderr)

    @unittest.skipUnless(os.geteuid() == 0, "a namespace of processes needs root")
    def test_reaps_orphans_as_process_1(self):
        script = "[ $PPID = 1 ] && (true & echo $! >pid) && "
        script += "while [ -e /proc/$(cat pid) ]; do sleep 0.02; done"
        with shell(script, "unshare", "--pid", "--kill-child", "--mount-proc") as witness:
            self.addCleanup(witness.kill)
            self.assertEqual(witness.wait(WAIT_SECONDS), 0)


class StopSignals(StoreTest):
    def start(self):
        """A node with its witness in a process group of their own, and the node's process."""
        node = Node(self, "n1", parent=["setsid", *RUN, "setpriv", "--pdeathsig", "KILL"]).ready()
        witness = node.process.pid
        return node, int(Path(f"/proc/{witness}/task/{witness}/children").read_text())

    def test_one_signal_to_the_witness_and_its_node_counts_once(self):
        for _ in range(10):
            node, _ = self.start()
            os.killpg(node.process.pid, signal.SIGTERM)
            self.assertEqual(node.process.wait(WAIT_SECONDS), 0, node.log())

    def test_a_second_signal_through_the_witness_ends_the_node_at_once(self):
        node, pid = self.start()
        os.kill(pid, signal.SIGSTOP)  # so that it gets both before it can leave
        eventually(lambda: "(stopped)" in Path(f"/proc/{pid}/status").read_text(), "its stop")
        node.process.send_signal(signal.SIGTERM)
        node.process.send_signal(signal.SIGINT)
        both = f"ShdPnd:\t{1 << (signal.SIGTERM - 1) | 1 << (signal.SIGINT - 1):016x}"
        eventually(lambda: both in Path(f"/proc/{pid}/status").read_text(), "both signals")
        os.kill(pid, signal.SIGCONT)
        self.assertIn(node.process.wait(WAIT_SECONDS), (128 + signal.SIGTERM, 128 + signal.SIGINT))


class Reports(StoreTest):
    """The lease is a minute, so only a report moves a name within the timeout of an ask."""

    def start(self, name, *flags, parent=RUN):
        Path(name).mkdir(exist_ok=True)
        flags += ("--store", self.database.url(), "--lease", "1m")
        parent = [*parent, "setpriv", "--pdeathsig", "KILL"]
        return Node(self, name, *flags, parent=parent, TMPDIR=str(self.folder / name)).ready()

    def start_two(self, *flags, **options):
        """Also returns a counter that runs on the second one, and that node's process."""
        self.database = Server(self)
        first = self.start("n1", *flags, **options)
        second = self.start("n2", "--seeds", first.address(), *flags, **options)
        self.assertEqual(first.command("wait", "--for", "nodes=2").returncode, 0)

        def find_key():
            key = os.urandom(4).hex()
            self.assertEqual(first.add(key, 5), 5)
            return " n2" in first.command("where", f"counter/{key}").stdout and key

        key = eventually(find_key, "a counter on n2")
        witness = second.process.pid
        return first, second, key, int(Path(f"/proc/{witness}/task/{witness}/children").read_text())

    def test_a_kill_ends_the_life_before_its_lease(self):
        first, second, key, pid = self.start_two()
        os.kill(pid, signal.SIGKILL)
        self.assertEqual(first.command("ask", f"counter/{key}", "Get", seconds=20).stdout, "5\n")
        self.assertEqual(second.process.wait(), 137)
        self.assertIn("the cluster knows it", second.log())

    def test_a_node_that_leaves_is_not_reported(self):
        first, second, key, _ = self.start_two()
        second.stop()
        self.assertEqual((second.process.returncode, first.get(key)), (0, 5))
        self.assertNotIn("witness", first.log())

    def test_the_end_of_a_script_is_no_proof_about_its_child(self):
        script = [*RUN, "setpriv", "--pdeathsig", "KILL", "sh", "-c", '"$@"; exit', "sh"]
        first, second, _, pid = self.start_two(parent=script)
        second.says("start it with exec")
        os.kill(pid, signal.SIGKILL)
        self.assertEqual(second.process.wait(), 137)
        self.assertNotIn("witness", first.log())


unittest.main()
