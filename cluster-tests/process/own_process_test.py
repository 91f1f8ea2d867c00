"""A job in a worker with .own_process costs only its own attempt."""

import json
import os
import re
import resource
import shutil
import signal
import unittest
import urllib.request
from pathlib import Path

from children import SLOW_TO_STOP, ChildrenTest
from nodes import PROGRAMS, Node, eventually, keys

REASONS = {
    "segfault": "SIGSEGV",
    "spin": "time limit of 1s, so its process got SIGTERM",
    "abort": "SIGABRT: a last word",
    "eat": "more than its 32 MiB of memory",
    "fork": "time limit of 1s, so its process got SIGTERM",
}


class OwnProcess(ChildrenTest):
    def start(self, name="n1", *flags, program="isolated-node"):
        return Node(
            self, name, "--http", "127.0.0.1:0", "--store", "store", *flags, program=program
        ).ready()

    def do(self, node, what, *flags, text="", pool="lone"):
        """The reply, or why there is none."""
        flags = flags or ("--attempts", "1")
        result = self.submit(node, pool, "Do", [{"what": what, "text": text}], *flags)[0]
        return result["reply"] if "reply" in result else f"{result['reason']}: {result['why']}"

    def metric(self, node, series):
        address = node.says(r"serving http://([0-9.:]+)/")[1]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{address}/metrics") as answer:
            return float(re.search(re.escape(series) + r" (\S+)", answer.read().decode())[1])

    def replaced(self, node, cause, pool="lone"):
        return self.metric(node, f'troupe_workers_replaced_total{{kind="{pool}",cause="{cause}"}}')

    def test_bad_jobs_cost_only_themselves_and_no_process_is_left(self):
        nodes = [self.start()]
        nodes += [self.start(n, "--seeds", nodes[0].address()) for n in ("n2", "n3")]
        nodes[0].command("wait", "--for", "nodes=3").check_returncode()
        kinds = [*REASONS, "segfault", "abort", "segfault", "abort", "eat"]  # the quick ones
        jobs = [
            {"what": kinds[n // 10 % len(kinds)] if n % 10 == 9 else "echo", "text": str(n)}
            for n in range(2_000)
        ]
        results = self.submit(
            nodes[0], "daredevils", "Do", jobs, "--attempts", "1", "--attempt-timeout", "1s"
        )
        for job, result in zip(jobs, results, strict=True):
            if job["what"] == "echo":
                self.assertEqual(result.get("reply"), job["text"], result)
            elif job["what"] != "eat" or result["reason"] != "timed_out":  # on a busy machine
                self.assertIn(REASONS[job["what"]], result["why"])
        for node in nodes:
            self.assertIsNone(node.process.poll())
            self.assertNotIn("jobs_stuck", node.log())
            self.assertGreater(self.replaced(node, "crash", "daredevils"), 0)
        self.await_count("troupe-worker", 24)

        Path("jobs").write_text('{"what": "fork"}\n' * 24)
        nodes[0].command("work", "submit", "daredevils", "Do", "--each-line", "@jobs")
        self.await_count("troupe-worker", 48)
        nodes[2].kill()
        self.await_count("troupe-worker", 32)
        for node in nodes:
            node.kill()
        self.await_no_process()

    def test_the_handler_works_as_in_a_thread(self):
        node = self.start()
        pid = self.do(node, "pid")
        self.assertNotEqual(int(pid), node.process.pid)
        large = "x" * 3_000_000
        self.assertEqual(self.do(node, "echo", text=large), large)
        self.assertRegex(self.do(node, "throw", text="no font"), "^attempts_used: .*no font")
        self.assertEqual(self.do(node, "refuse", text="no picture"), "refused: no picture")
        self.assertEqual(self.do(node, "later", text="was-here"), "was-here")
        self.assertRegex(self.do(node, "find"), r"find\(\) does not work .* use a troupe::Client")
        self.assertEqual(node.command("ask", "lone", "Nap", "{}").stdout, "7\n")
        self.assertIn("cannot reply with a Stream", node.command("ask", "lone", "Count").stderr)
        self.do(node, "log", text="hello")
        self.do(node, "log", text="again")
        line = json.loads(node.says(r'.*"hello".*')[0])
        self.assertEqual((line["node"], line["actor"], line["handler"]), ("n1", "Daredevil", "Do"))
        self.assertEqual(self.metric(node, 'stunts_total{kind="lone"}'), 4)
        self.assertEqual(self.do(node, "pid"), pid)
        self.assertEqual(Path(f"/proc/{pid}/oom_score_adj").read_text(), "1000\n")
        sockets = [
            file.name
            for file in Path(f"/proc/{pid}/fd").iterdir()
            if str(file.readlink()).startswith("socket:")
        ]
        self.assertEqual(sockets, ["3"])
        self.assertEqual(self.do(node, "context", "--attempts", "2", "--id", "film"), "2 film")
        self.assertIn("process exited with 0", self.do(node, "exit"))
        self.do(node, "pid")
        node.stop()
        self.assertEqual(node.process.returncode, 0, node.log())
        self.assertIn("a daredevil retires", node.log())
        self.await_no_process()

    def test_a_cancel_sets_the_stop_token_and_progress_is_seen(self):
        node = self.start()
        node.command("work", "submit", "lone", "Do", '{"what": "obey"}', "--id", "a")
        eventually(lambda: "3/7" in node.command("work", "ls").stdout, "the progress")
        node.command("work", "cancel", "--batch", "a").check_returncode()
        node.says("the token was set")
        node.says("is replaced: the worker's process was ended by SIGTERM")
        self.assertEqual(self.do(node, "echo", text="next"), "next")
        self.assertEqual(self.replaced(node, "stop"), 1)
        node.command("ask", "lone", "Do", '{"what": "obey"}', "--timeout", "500ms")
        self.assertEqual(self.do(node, "echo", text="after an ask"), "after an ask")

    def test_no_run_begins_beside_the_program_of_a_stopped_one(self):
        Path("slow.sh").write_text(SLOW_TO_STOP)
        node = self.start()
        Node(
            self, "n2", "--store", "store", "--seeds", node.address(), program="isolated-node"
        ).ready()
        pools = "daredevils", "threads"
        for pool in pools:
            job = json.dumps({"what": "program", "text": f"sh slow.sh {pool}"})
            node.command("work", "submit", pool, "Do", job, "--id", pool)
            self.await_file(f"{pool}.began")
            for order in "cancel", "retry":
                node.command("work", order, "--batch", pool).check_returncode()
        for pool in pools:
            self.assertEqual(self.replies_of(node, pool), ["0 alone\n"], pool)

    def test_the_node_learns_of_a_program_that_is_cut_off_or_cannot_start(self):
        node = self.start()
        worker = int(self.do(node, "pid"))
        limits = resource.prlimit(worker, resource.RLIMIT_NOFILE)
        resource.prlimit(worker, resource.RLIMIT_NOFILE, (8, limits[1]))
        job, flags = {"what": "program", "text": "sleep 600 &"}, ["--id", "b", "--attempts", "1"]
        node.command("work", "submit", "lone", "Do", json.dumps(job), *flags)
        node.says("sh could not start: .*Too many open files. Such jobs wait")
        resource.prlimit(worker, resource.RLIMIT_NOFILE, limits)
        self.assertEqual(self.submit(node, "lone", "Do", [job], *flags)[0]["reply"], "137 ")

    @unittest.skipIf(os.getuid() != 0 or "TROUPE_SANITIZED" in os.environ, "needs root, and /proc")
    def test_no_keeper_or_worker_of_a_privileged_program_becomes_a_node(self):
        # Two group ids put a program into the same secure mode as setcap does.
        parent = ["setpriv", "--rgid", "47413", "--keep-groups"]
        node = Node(self, "n1", program="isolated-node", parent=parent).ready()
        node.command("work", "submit", "lone", "Do", '{"what": "pid"}').check_returncode()
        node.says("cannot be a worker with .own_process")
        job = '{"what": "program", "text": "sleep 600 & wait"}'
        node.command("work", "submit", "threads", "Do", job).check_returncode()
        self.await_count("sleep", 1)
        self.await_count("troupe-keeper", 1)
        node.kill()
        self.await_no_process()

    def test_a_worker_that_is_used_up_or_killed_while_idle_costs_no_attempt(self):
        node = self.start()
        pids = [r["reply"] for r in self.submit(node, "brief", "Do", [{"what": "pid"}] * 5)]
        self.assertEqual(sorted(pids.count(pid) for pid in set(pids)), [1, 2, 2])
        self.assertEqual(self.replaced(node, "jobs", "brief"), 2)
        os.kill(int(self.do(node, "pid")), signal.SIGKILL)
        self.assertEqual(self.do(node, "echo", text="alive"), "alive")
        while self.replaced(node, "memory") == 0:
            self.submit(node, "lone", "Do", [{"what": "leak"}] * 20)

    def test_jobs_wait_for_a_worker_that_cannot_start(self):
        node = self.start()
        for cause, reason in ("no-host", "has not hosted that pool"), ("no-start", "the licence"):
            Path(cause).touch()
            pool = "lone" if cause == "no-host" else "brief"
            job = '{"what": "echo", "text": "late"}'
            node.command("work", "submit", pool, "Do", job, "--id", cause, "--attempts", "1")
            node.says(f"'{pool}' crashed: .*{reason}")
            Path(cause).unlink()
            self.assertEqual(
                self.results(node.command("work", "wait", cause), 1)[0]["reply"], "late"
            )

    def test_new_workers_come_from_the_files_that_the_node_has_loaded(self):
        for name in "trouped", "isolated-plugin.so":
            shutil.copy(PROGRAMS / name, name)
        Path("node.toml").write_text('load = ["isolated-plugin.so"]')
        node = self.start("n1", "--config", "node.toml", program=str(self.folder / "trouped"))
        self.assertEqual(self.do(node, "echo", text="before"), "before")
        for name in "trouped", "isolated-plugin.so", "node.toml":
            Path("new").write_text("another release")
            Path("new").replace(name)
        self.assertIn("SIGSEGV", self.do(node, "segfault"))
        self.assertEqual(self.do(node, "program", text="echo after"), "0 after\n")

    def test_the_next_attempt_gets_the_checkpoint_made_just_before_a_crash(self):
        node = self.start()
        flags = ("--attempts", "3", "--backoff", "1ms")
        for ending in "segfault", "throw", "grow":
            self.assertEqual(self.do(node, "resume", *flags, text=ending), "2000", ending)
        self.assertEqual(self.replaced(node, "memory"), 2)

    def test_a_job_of_a_plugin_submits_with_the_key_that_its_node_shows(self):
        shutil.copytree("keys", "admin")
        Path("keys/cluster.pub").unlink()  # only clients need it
        plugin = str(PROGRAMS / "isolated-plugin.so")
        node = self.start("n1", "--load", plugin, program="trouped")

        def submit(batch):
            for pool in "lone", "threads":
                flags = ("--keys", "admin", "--attempts", "3", "--id", f"{batch}-{pool}")
                reply = self.do(node, "submit", *flags, text="shared", pool=pool)
                self.assertEqual(reply, f"{batch}-{pool}/0")

        submit("first")
        shutil.copy("admin/cluster.pub", "keys")
        keys("add", "n1", "member")
        keys("revoke", "cluster")
        node.says("the keys have changed")
        submit("second")

    def test_run_program_obeys_its_job_and_ends_with_its_node(self):
        node = self.start()
        stubborn = "trap '' TERM; sleep 600 & wait"
        self.assertIn("give the actor .own_thread", self.do(node, "program", pool="shared"))
        for pool in "threads", "lone":
            self.assertEqual(self.do(node, "program", text="echo a; exit 3", pool=pool), "3 a\n")
            limit = ("--attempts", "1", "--attempt-timeout", "300ms")
            self.assertIn("timed_out", self.do(node, "program", *limit, text=stubborn, pool=pool))
        self.await_count("sleep", 0)
        self.assertNotIn("jobs_stuck", node.log())
        for pool in "threads", "lone":
            job = json.dumps({"what": "program", "text": stubborn})
            node.command("work", "submit", pool, "Do", job).check_returncode()
        self.await_count("sleep", 2)
        node.kill()
        self.await_no_process()


if __name__ == "__main__":
    unittest.main()
