"""Any program is a worker, and a client's fields stay text."""

import csv
import fcntl
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

from children import SLOW_TO_STOP, ChildrenTest
from nodes import PROGRAMS, WAIT_SECONDS, Node, eventually, keys

TEXTS = [
    "a  b",
    'it\'s "so"',
    "two\nlines\r\n",
    "$(touch hit); `touch hit` $HOME *",
    "{to} \\",
    "é",
]
STUBBORN = "stubborn=sh -c 'trap \"\" TERM; sleep 600 & wait'"
SHARING = """
import os, subprocess, sys, time
data = b"x" * (40 << 20)
for _ in range(50):
    subprocess.run(["true"])
for _ in range(3):
    for child in range(6):
        if os.fork() == 0:
            own = b"y" * (int(sys.argv[1]) << 20)
            time.sleep(600 if own else 0.02 * child)
            os._exit(0)
    for _ in range(6):
        os.wait()
"""


class CommandPools(ChildrenTest):
    def start(self, *pools, flags=(), **variables):
        flags = [*flags, *(word for pool in pools for word in ("--pool", pool))]
        return Node(self, "n1", *flags, **variables).ready()

    def run_one(self, node, pool, *flags, **fields):
        return self.submit(node, pool, "Run", [fields], "--attempts", "1", *flags)[0]

    def test_fields_stay_text_and_begin_no_option(self):
        node = self.start("bare=printf [%s] {from} x{to}", "ended=printf -- [%s] {from}")
        with Path("jobs.csv").open("w", newline="", encoding="utf-8") as file:
            csv.writer(file).writerows([("from", "to"), *((text, "-n") for text in TEXTS[:2])])
        done = node.command("work", "submit", "bare", "Run", "--each-line", "@jobs.csv", "--wait")
        replies = [result["reply"] for result in self.results(done, 2)]
        self.assertEqual(replies, [f"[{text}][x-n]" for text in TEXTS[:2]])
        texts = [*TEXTS, "", "--help", "-"]
        results = self.submit(node, "ended", "Run", [{"from": text} for text in texts])
        self.assertEqual([result["reply"] for result in results], [f"[{text}]" for text in texts])
        self.assertFalse(Path("hit").exists())
        for fields, why in (
            ({"from": "--help", "to": ""}, "'from' begins with a dash"),
            ({"from": "a"}, "lacks the field 'to'"),
            ({"from": "a" * 3_000_000, "to": ""}, "too long for the arguments"),
        ):
            result = self.run_one(node, "bare", **fields)
            self.assertEqual(result["reason"], "refused")
            self.assertIn(why, result["why"])

    def test_a_typo_is_caught_at_the_submit(self):
        node = self.start("thumbs=echo {from} {width:int}")
        Path("jobs.csv").write_text("form,width\na.png,640\n")
        for words, why in (
            (["Run", "--each-line", "@jobs.csv"], "did you mean 'from'"),
            (["Run", '{"form": "a.png"}'], "did you mean 'from'"),
            (["Run", '{"from": "a.png", "width": "wide"}'], "expected int"),
            (["Rnu", "{}"], "Run"),
        ):
            done = node.command("work", "submit", "thumbs", *words)
            self.assertIn(done.returncode, (65, 68), done.stderr)
            self.assertIn(why, done.stderr)
        asked = node.command("ask", "thumbs", "Run", '{"from": "a.png", "width": 640}')
        self.assertIn("a.png 640", asked.stdout)

    def test_a_script_reads_the_message_and_gets_no_secret(self):
        Path("node.toml").write_text(
            '[pools.env]\ncommand = "env"\nenv = ["GIVEN", "SET=1,2"]\n'
            '[pools.folder]\ncommand = ["pwd"]\nfolder = "/usr"\nworkers = 1\n'
        )
        secrets = {"PGPASSWORD": "secret", "API_TOKEN": "secret", "TROUPE_OUTPUT": "secret"}
        node = self.start(
            "cat=cat",
            flags=["--config", "node.toml"],
            GIVEN="yes",
            TROUPE_POOL="bytes=printf \\\\377",
            **secrets,
        )
        message = {"rows": [1, 2.5, None], "large": "x" * 1_000_000}
        self.assertEqual(json.loads(self.run_one(node, "cat", **message)["reply"]), message)
        variables = self.run_one(node, "env")["reply"]
        self.assertNotIn("secret", variables)
        self.assertLessEqual({"GIVEN=yes", "SET=1,2"}, set(variables.splitlines()))
        self.assertEqual(self.run_one(node, "folder")["reply"], "/usr\n")
        self.assertEqual(self.run_one(node, "bytes")["reply_base64"], "/w==")

    def test_a_command_finds_its_job_and_its_node_and_only_the_key_of_its_pool(self):
        keys("add", "looker", "observe")
        options = ["own.env=TROUPE_SERVER=other", "keyed.keys=keys/looker.key", "keyed.folder=/"]
        status = f"{PROGRAMS}/troupe status"
        node = self.start(
            "plain=env",
            "own=env",
            f"keyed={status}",
            f"keyless={status}",
            flags=["--cluster", "films", *(f"--pool-option={option}" for option in options)],
        )

        def variables(pool):
            lines = self.run_one(node, pool, "--id", pool)["reply"].splitlines()
            return sorted(line for line in lines if line.startswith("TROUPE_"))

        server = node.address().removeprefix("tcp://")
        self.assertEqual(
            variables("plain"),
            [
                "TROUPE_CLUSTER=films",
                "TROUPE_JOB_ATTEMPT=1",
                "TROUPE_JOB_ID=plain/0",
                f"TROUPE_SERVER={server}",
                "TROUPE_WORKER_NUMBER=0",
            ],
        )
        self.assertEqual(variables("own")[3:-1], ["TROUPE_SERVER=other"])
        self.assertIn("n1", self.run_one(node, "keyed")["reply"])
        self.assertIn("--keys", self.run_one(node, "keyless")["why"])
        missing = Node(self, "n2", "--pool", "a=env", "--pool-option", "a.keys=none.key")
        missing.says("cannot read its key none.key")

    def test_exit_codes_choose_between_failure_refusal_and_later(self):
        script = 'echo why >&2; test -e seen && exit 0; seq 9999; touch "$2"; exit "$1"'
        node = self.start(
            f"exit=sh -c '{script}' sh {{code:int}} {{file}}",
            flags=["--pool-option", "exit.later-delay=1ms"],
        )
        failed = self.run_one(node, "exit", code=1, file="other")
        self.assertEqual(failed["reason"], "attempts_used")
        self.assertIn("sh exited with 1: why", failed["why"])
        node.says("a command of 'exit' has failed: sh exited with 1: why")
        self.assertEqual(self.run_one(node, "exit", code=65, file="other")["reason"], "refused")
        self.assertEqual(self.run_one(node, "exit", code=75, file="seen")["reply"], "")

    def test_a_job_uses_its_attempt_if_its_unsafe_ask_may_have_run(self):
        # A pool without fields does not say that its message is idempotent.
        Path("pay").write_text(
            'test -e "$1" && exit 0; touch "$1"\n'
            f'exec {PROGRAMS}/troupe ask "$1" Run "$2" --timeout 1s 2>/dev/null\n'
        )
        node = self.start(
            "pay=sh pay {to} {json}",
            "unsafe=sleep 600",
            "safe=sleep {seconds}",
            flags=["--pool-option=pay.later-delay=1ms", "--pool-option=pay.keys=keys/admin.key"],
        )
        unsafe = self.run_one(node, "pay", to="unsafe", json="{}")
        self.assertEqual(unsafe["reason"], "attempts_used")
        self.assertIn("sh exited with 74", unsafe["why"])
        safe = self.run_one(node, "pay", to="safe", json='{"seconds": "600"}')
        self.assertEqual(safe["reply"], "")

    def test_a_command_reads_the_message_only_if_it_lacks_some_of_its_fields(self):
        node = self.start(
            "placed=sh -c cat sh {name}",
            "further=sh -c cat sh {name}",
            flags=["--pool-option=further.fields=more"],
        )
        self.assertEqual(self.run_one(node, "placed", name="q")["reply"], "")
        self.assertIn('"more":"m"', self.run_one(node, "further", name="q", more="m")["reply"])

    def test_an_error_quotes_no_standard_output(self):
        node = self.start("tell=sh -c 'echo hidden; exit 1'")
        self.assertNotIn("hidden", self.run_one(node, "tell")["why"])
        self.assertNotIn("hidden", node.command("events").stdout + node.log())

    def test_bytes_are_marked_in_json_and_raw_as_they_were(self):
        Path("town").write_bytes(b"K\xf6ln")
        node = self.start("show=cat {file}")
        result = self.run_one(node, "show", "--id", "b", file="town")
        self.assertEqual((result.get("reply"), result["reply_base64"]), (None, "S/Zsbg=="))
        asked = node.command("ask", "show", "Run", '{"file": "town"}').stdout
        self.assertEqual(json.loads(asked), {"reply_base64": "S/Zsbg=="})
        raw = [PROGRAMS / "troupe", "-s", node.address(), "work", "results", "b", "--raw"]
        self.assertEqual(subprocess.run(raw, capture_output=True, check=True).stdout, b"K\xf6ln")

    def test_the_ledger_balances_while_a_job_runs(self):
        node = self.start("naps=sleep 600")
        node.command("work", "submit", "naps", "Run", "{}").check_returncode()
        self.await_count("sleep", 1)
        ledger = node.command("ledger")
        self.assertEqual(ledger.returncode, 0, ledger.stdout)

    def test_an_interrupted_import_says_which_lines_were_handled(self):
        Path("step").write_text('touch "$1"; case $1 in slow*) exec sleep 600;; esac')
        node = self.start("steps=sh step {name}", flags=["--pool-option", "steps.workers=5"])
        ask = [PROGRAMS / "troupe", "-s", node.address(), "--timeout", "10m", "ask", "steps", "Run"]
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE:
            Path("lines").write_text(f"a\nb\nslow{number}\nc\n")
            line = ["env", "--default-signal", *ask, "--each-line", "@lines", "-q"]
            with subprocess.Popen(line, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as asker:
                self.await_file(f"slow{number}")
                asker.send_signal(number)
                account = asker.communicate()[1].decode()
            self.assertEqual(asker.returncode, -number)
            for part in "handled: lines 1-2", "in doubt: line 3", "not sent: the rest after line 3":
                self.assertIn(part, account)

    def test_an_interrupted_import_ends_as_the_first_process_of_a_container(self):
        container = ["unshare", "--map-root-user", "--pid", "--kill-child"]
        if subprocess.run([*container, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("this system allows no namespace of processes")
        Path("step").write_text('touch "$1"; exec sleep 600')
        Path("lines").write_text("slow\n")
        node = self.start("steps=sh step {name}")
        ask = [PROGRAMS / "troupe", "-s", node.address(), "--timeout", "10m", "ask", "steps", "Run"]
        line = [*container, *ask, "--each-line", "@lines"]
        with subprocess.Popen(line, stderr=subprocess.DEVNULL, start_new_session=True) as asker:
            try:
                self.await_file("slow")
                os.killpg(asker.pid, signal.SIGTERM)
                self.assertEqual(asker.wait(WAIT_SECONDS), 128 + signal.SIGTERM)
            finally:
                asker.kill()

    def test_a_command_that_prints_without_end_is_cut_off(self):
        node = self.start("output=yes", "errors=sh -c 'yes >&2'")
        for pool, limit in (
            ("output", "16 MB on standard output"),
            ("errors", "256 MB on standard error"),
        ):
            result = self.run_one(node, pool)
            self.assertEqual(result["reason"], "refused")
            self.assertIn(limit, result["why"])

    def test_no_process_outlives_its_job_or_its_node(self):
        node = self.start(STUBBORN, flags=["--pool-option", "stubborn.grace=50ms"])
        self.assertEqual(
            self.run_one(node, "stubborn", "--attempt-timeout", "200ms")["reason"], "timed_out"
        )
        self.await_count("sleep", 0)
        # The next command brings a new keeper.
        os.kill(
            next(p for p, name in self.processes().items() if name == "troupe-keeper"),
            signal.SIGKILL,
        )
        self.await_count("troupe-keeper", 0)
        node.command("work", "submit", "stubborn", "Run", "{}").check_returncode()
        self.await_count("sleep", 1)
        node.kill()
        self.await_no_process()

    def test_a_node_that_leaves_stops_the_command_of_an_ask(self):
        node = self.start(
            STUBBORN, flags=["--pool-option", "stubborn.grace=50ms", "--drain-timeout", "200ms"]
        )
        node.command("send", "stubborn", "Run", "{}").check_returncode()
        self.await_count("sleep", 1)
        node.stop()
        self.assertIn("sh was stopped, and was ended by SIGKILL", node.log())
        self.await_no_process()

    def test_a_command_submits_and_reads_while_the_only_node_drains(self):
        Path("job.sh").write_text(
            "set -e; touch began; until test -e go; do sleep 0.05; done\n"
            '"$1" work submit quick Run {} --id next -q >/dev/null\n'
            '"$1" work results before --raw\n'
        )
        pools = [f"parent=sh job.sh {PROGRAMS / 'troupe'}", "quick=echo done"]
        flags = ["--store", "store", "--drain-timeout", "5m"]
        flags += ["--pool-option", "parent.keys=keys/admin.key"]
        node = self.start(*pools, flags=flags)
        self.run_one(node, "quick", "--id", "before")
        node.command(
            "work", "submit", "parent", "Run", "{}", "--id", "parent", "--attempts", "1"
        ).check_returncode()
        self.await_file("began")
        node.process.terminate()
        node.says("leaving the cluster")
        Path("go").touch()
        eventually(lambda: node.process.poll() is not None, "the end of the drain")
        self.assertEqual(node.process.returncode, 0, node.log())
        node = self.start(*pools, flags=flags)
        for batch in "parent", "next":
            self.assertEqual(self.replies_of(node, batch), ["done\n"], batch)

    def test_the_last_node_serves_the_command_of_a_node_that_drains_too(self):
        Path("job.sh").write_text(
            "set -e; touch began; until test -e go; do sleep 0.05; done\n"
            '"$1" work submit quick Run {} --id next -q >/dev/null; touch submitted\n'
        )
        flags = ["--store", "store", "--drain-timeout", "5m", "--pool", "quick=true"]
        flags += ["--pool", f"parent=sh job.sh {PROGRAMS / 'troupe'}"]
        flags += ["--pool-option", "parent.keys=keys/admin.key"]
        first = self.start(flags=flags)
        first.command("work", "submit", "parent", "Run", "{}", "--id", "b").check_returncode()
        self.await_file("began")
        last = Node(self, "n2", *flags, "--seeds", first.address()).ready()
        first.process.terminate()
        last.says(r"n1#\d+ is leaving")
        eventually(lambda: "n2" in last.command("ls", "system/batch/b").stdout, "the batch to move")
        last.command("work", "show", "b/0").check_returncode()
        last.process.terminate()
        last.says("leaving the cluster")
        time.sleep(2)  # longer than it stays for a node without jobs
        Path("go").touch()
        self.await_file("submitted")
        for node in first, last:
            self.assertEqual(node.process.wait(WAIT_SECONDS), 0, node.log())

    def test_a_command_that_fails_in_the_drain_of_the_only_node_is_no_loss(self):
        pool = "bad=sh -c 'touch began; until test -e go; do sleep 0.05; done; exit 3'"
        flags = ["--store", "store", "--drain-timeout", "5m"]
        node = self.start(pool, flags=flags)
        node.command("work", "submit", "bad", "Run", "{}", "--attempts", "1").check_returncode()
        self.await_file("began")
        node.process.terminate()
        node.says("leaving the cluster")
        Path("go").touch()
        self.assertEqual(node.process.wait(WAIT_SECONDS), 0, node.log())

    def test_a_command_that_ignores_the_drain_of_the_only_node_is_not_lost(self):
        flags = ["--store", "store", "--pool-option", "stubborn.grace=1s"]
        flags += ["--drain-timeout", "200ms"]
        node = self.start(STUBBORN, flags=flags)
        node.command(
            "work", "submit", "stubborn", "Run", "{}", "--id", "b", "--attempts", "1"
        ).check_returncode()
        self.await_count("sleep", 1)
        node.stop()
        node = self.start(STUBBORN, flags=flags)
        self.assertIn("ran out of time", node.command("work", "show", "b/0").stdout)

    def test_the_command_of_an_ask_ends_at_its_deadline(self):
        node = self.start("nap=sleep {time}", flags=["--pool-option", "nap.workers=1"])
        node.command("ask", "nap", "Run", '{"time": "0"}').check_returncode()
        asked = node.command("ask", "nap", "Run", '{"time": "600"}', "--timeout", "500ms")
        self.assertNotEqual(asked.returncode, 0)
        self.assertEqual(self.run_one(node, "nap", time="0")["reply"], "")

    def test_a_kill_after_the_exit_fails_the_attempt(self):
        options = ["brief.grace=1ms", "patient.grace=1ms", "patient.wait-for=group"]
        node = self.start(
            "brief=sh -c 'sleep 600 & echo early; exit $1' sh {code:int}",
            "patient=sh -c '(sleep 0.1; echo late) &'",
            flags=[f"--pool-option={option}" for option in options],
        )
        told = "were killed after the grace of 1ms"
        result = self.run_one(node, "brief", "--id", "b", code=0)
        self.assertIn(told, result["why"])
        self.assertIn("wait-for=group", result["why"])
        self.assertNotIn("sleep", self.processes().values())
        self.assertIn(told, node.command("work", "show", "b/0").stdout)
        self.assertIn(told, node.command("work", "results", "b", "--raw").stderr)
        node.says(told)
        self.assertIn(told, self.run_one(node, "brief", code=1)["why"])
        result = self.run_one(node, "patient")
        self.assertEqual((result["reply"], result.get("warning")), ("late\n", None))

    def test_a_command_that_has_exited_in_time_does_not_time_out_behind_its_helper(self):
        options = ["usual.grace=5m", "prompt.grace=5m", "prompt.wait-for=exit"]
        node = self.start(
            *(f"{pool}=sh -c 'sleep 600 & echo 42'" for pool in ("usual", "prompt")),
            flags=[f"--pool-option={option}" for option in options],
        )
        self.submit(node, "usual", "Run", [{}], "--attempt-timeout", "1s", "--attempts", "2")
        node.says("that its time limit had left")
        result = self.run_one(node, "prompt")
        self.assertEqual((result["reply"], result.get("warning")), ("42\n", None))
        self.assertNotIn("sleep", self.processes().values())

    def test_the_output_of_an_expired_batch_is_not_that_of_the_next_with_its_id(self):
        node = self.start("say=echo {word}")
        first = ['{"word": "old"}', "--id", "b", "--retention", "1s"]
        node.command("work", "submit", "say", "Run", *first).check_returncode()
        show = ["work", "show", "--batch", "b"]
        eventually(lambda: "has expired" in node.command(*show).stderr, "its expiry", 0.2)
        self.run_one(node, "say", "--id", "b", word="new")
        self.assertEqual(node.command("work", "logs", "b/0").stdout, "new\n")

    def test_no_run_begins_beside_a_stopped_one_on_any_node(self):
        Path("slow.sh").write_text(SLOW_TO_STOP)
        flags = ["--pool", "slow=sh slow.sh {name}", "--store", "store", "--drain-timeout", "1s"]
        flags += ["--pool-option", "slow.workers=8", "--pool-option", "slow.grace=2s"]
        first = self.start(flags=flags)

        def begin(name, *options):
            job = json.dumps({"name": name})
            first.command(
                "work", "submit", "slow", "Run", job, "--id", name, "--backoff", "1ms", *options
            ).check_returncode()
            self.await_file(f"{name}.began")

        begin("drained")
        second = Node(self, "n2", *flags, "--seeds", first.address()).ready()
        begin("late", "--attempt-timeout", "500ms")
        for name, selection in ("batch", ["--batch", "batch"]), ("job", ["job/0"]):
            begin(name)
            for order in "cancel", "retry":
                first.command("work", order, *selection).check_returncode()
        first.stop()
        for name in "drained", "late", "batch", "job":
            self.assertEqual(self.replies_of(second, name), ["alone\n"], name)

    def test_the_memory_limit_counts_shared_pages_once(self):
        Path("job.py").write_text(SHARING)
        node = self.start(
            f"p={sys.executable} job.py {{mib:int}}", flags=["--pool-option", "p.memory=70M"]
        )
        self.assertIn("reply", self.run_one(node, "p", mib=0))
        self.assertIn("more than its 70 MiB", self.run_one(node, "p", mib=10)["why"])

    def test_a_shortage_of_descriptors_uses_no_attempt(self):
        node = self.start("p=flock -s gate true", flags=["--pool-option", "p.workers=80"])
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (256, 256))
        flags = ["--id", "b", "--attempts", "1"]
        Path("jobs").write_text("{}\n" * 100)
        with Path("gate").open("w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            node.command("work", "submit", "p", "Run", "--each-line", "@jobs", *flags)
            eventually(
                lambda: "process_shortage" in node.command("health", "-o", "json").stdout,
                "the condition",
            )
            node.says("Too many open files")
        results = self.submit(node, "p", "Run", [{}] * 100, *flags)
        self.assertEqual([result for result in results if "reply" not in result], [])

    def test_the_key_of_a_pool_is_judged_by_its_role(self):
        keys("add", "n2", "member")
        keys("add", "looker", "observe")

        def start(key, copy):
            shutil.copy(f"keys/{key}.key", copy)
            return Node(self, "n1", "--pool=p=true", f"--pool-option=p.keys={copy}")

        for key in "n2", "cluster":
            self.assertIn("is the key of a node", start(key, "harmless.key").refusal())
        start("looker", "n1.key").ready()

    def test_a_node_refuses_a_field_that_could_run_as_code_or_be_an_option(self):
        for command, why in ("nice -- wc {f}", "a wrapper"), ("sh -c 'wc {f}'", "run as code"):
            refusal = Node(self, "n1", "--pool", f"risky={command}").refusal()
            self.assertRegex(refusal, f"(?s)risky.*{why}")

    def test_a_node_with_a_wrong_variable_does_not_start(self):
        self.assertIn("a pool is NAME=COMMAND", Node(self, "n1", TROUPE_POOL="renderers").refusal())

    def test_a_node_without_the_program_does_not_start(self):
        refusal = Node(self, "n1", "--pool", "thumbs=convret {from}").refusal()
        self.assertIn("there is no program 'convret'", refusal)

    def test_troupe_dev_has_such_a_pool(self):
        troupe = str(PROGRAMS / "troupe")
        with Path("dev.log").open("w") as log:
            words = [
                troupe,
                "dev",
                "--pool",
                "hello=echo {name}",
                "--pool-option",
                "hello.workers=1",
            ]
            dev = self.enterContext(subprocess.Popen(words, stdout=log, stderr=log))
        self.addCleanup(dev.terminate)
        greeting = eventually(
            lambda: Path("dev.log").read_text().partition("is ready:\n")[2].split(), "the cluster"
        )
        submit = [
            troupe,
            "-s",
            greeting[1],
            "work",
            "submit",
            "hello",
            "Run",
            "--each-line",
            "--wait",
        ]
        done = subprocess.run(submit, input="Ada\n", capture_output=True, text=True, check=False)
        self.assertEqual(self.results(done, 1)[0]["reply"], "Ada\n")


if __name__ == "__main__":
    unittest.main()
