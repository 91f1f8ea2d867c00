"""The command line submits, follows and steers batches."""

import json
import os
import re
import signal
import subprocess
import unittest
from pathlib import Path
from typing import Any

from nodes import PROGRAMS, Node, StoreTest, eventually
from shop import Shop, free_address

SQUARES = ("work", "submit", "squares", "Square", "--each-line")
STAGES = """set -eu
: "$TROUPE_SERVER"  # without it, troupe would ask the default port
case $1 in
  split)
    parts=$TROUPE_JOB_ID/parts join=$TROUPE_JOB_ID/join
    seq "$2" | troupe work submit part Run --each-line --id "$parts" --attempts 1 --running-max 2
    echo "$parts" | troupe work submit join Run --each-line --id "$join" --after "$parts";;
  part) [ "$2" != 3 ] || [ -e mended ]; echo "part $2";;
  join) troupe work results --raw "$2";;
esac
"""
CRAWL = """: "${TROUPE_SERVER:?}"
trap '' TERM
touch began
until [ -e go ]; do sleep 0.1; done
if troupe -q work submit squares Square '{"number": 1}' >&2
then echo taken; else echo refused; fi >>submits
"""


def numbers(first: int, end: int) -> str:
    return "".join(f'{{"number": {number}}}\n' for number in range(first, end))


def parsed(lines: str) -> list[Any]:
    return [json.loads(line) for line in lines.splitlines()]


class Batches(StoreTest):
    def start(self, node: Node, *words: str) -> "subprocess.Popen[str]":
        pipe = subprocess.PIPE
        command = [str(PROGRAMS / "troupe"), "-s", node.address(), *words]
        process = self.enterContext(
            subprocess.Popen(
                command,
                stdin=pipe,
                stdout=pipe,
                stderr=pipe,
                text=True,
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
            )
        )
        self.addCleanup(process.kill)
        return process

    def batches(self, node: Node) -> dict[str, Any]:
        listed = json.loads(node.command("work", "ls", "-o", "json").stdout)["batches"]
        return {batch["id"]: batch for batch in listed or []}

    def test_a_file_is_checked_first_and_a_repeat_adds_no_job(self) -> None:
        node = Node(self, "n1").ready()
        Path("lines").write_text(numbers(0, 10_001) + '\n{"number": "x"}\n')
        bad = node.command(*SQUARES, "@lines")
        self.assertEqual((bad.returncode, self.batches(node)), (65, {}))
        self.assertRegex(bad.stderr, r"(?s)line 10003: /number.*nothing was submitted")
        Path("lines").write_text(numbers(0, 50))
        self.assertEqual(node.command(*SQUARES, "@lines", "--id", "a", "-o", "name").stdout, "a\n")
        done = node.command(*SQUARES, "@lines", "--id", "a", "--wait")
        results = parsed(done.stdout)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(
            sorted((one["index"], one["reply"]) for one in results), [(n, n * n) for n in range(50)]
        )
        last = node.command("work", "wait", "a", "--from=48")
        self.assertEqual(parsed(last.stdout), results[48:])
        self.assertEqual(node.command(*SQUARES, numbers(1, 51), "--id", "a").returncode, 1)
        self.assertEqual(node.command("work", "wait", "b").returncode, 68)
        self.assertRegex(node.command("work", "ls").stdout, r"a +squares +Square +done +50/50")
        self.assertIn("50/50", node.command("work", "ls", "--batch", "a").stdout)
        self.assertNotIn("50/50", node.command("work", "ls", "--batch", "b").stdout)
        for verb in ("show", "cancel", "retry"):
            self.assertIn("--batch=a", node.command("work", verb, "a").stderr)

    def test_waiting_says_what_holds_up_the_jobs(self) -> None:
        node = Node(self, "n1").ready()
        words = ["late", "Go", "{}", "--allow-unhosted", "--wait"]
        waiting = self.start(node, "work", "submit", *words)
        assert waiting.stderr
        self.assertIn("has 1 job", waiting.stderr.readline())
        self.assertIn("no node hosts this name", waiting.stderr.readline())

    def test_a_wrong_pool_or_message_submits_nothing(self) -> None:
        node = Shop(self, count=1).nodes[0]
        Path("lines").write_text("{}\n{}\n")
        for words, code, text in [
            (["printr", "Mail", "{}"], 68, r"did you mean 'printer'.*--allow-unhosted"),
            (["printer", "Mial", "{}"], 68, r"(?s)takes Mail\n.*did you mean 'Mail'"),
            (["printer", "Mail"], 64, r"needs a payload, or --each-line"),
            (["printer", "Mail", "@lines"], 65, r"add --each-line"),
            (["printer", "Mail", "--each-line", "lines"], 65, r"write @lines"),
            (["stock/1", "Reserve", "{}"], 65, r"not idempotent"),
            (["later", "Go", "[1]", "--allow-unhosted"], 65, r"no JSON object"),
            (["printer", "Mail", "{}", "--retention", "0s"], 64, r"from 1 s"),
            (["printer", "Mail", "{}", "--id", ""], 64, r"empty"),
        ]:
            done = node.command("work", "submit", *words)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertRegex(done.stderr, text)
        self.assertEqual(self.batches(node), {})

    def test_failures_are_results_and_an_interrupt_says_how_to_go_on(self) -> None:
        node = Shop(self, count=1).nodes[0]
        lines = '{"waits": false}\n{"waits": true}'
        words = ["printer", "Mail", lines, "--each-line", "--attempts=1", "--id=a b", "--wait"]
        waiting = self.start(node, "work", "submit", *words)
        assert waiting.stdout
        failure = json.loads(waiting.stdout.readline())
        self.assertEqual((failure["index"], failure["reason"]), (0, "attempts_used"))
        self.assertIn("no paper", failure["why"])
        waiting.send_signal(signal.SIGINT)
        self.assertIn("troupe work wait --from 1 'a b'", waiting.communicate()[1])
        self.assertEqual(waiting.returncode, -signal.SIGINT)
        self.assertIn("cancelled 1 job", node.command("work", "cancel", "--batch=a b").stdout)
        rest = node.command("work", "wait", "--from", "1", "a b")
        self.assertEqual(rest.returncode, 2)
        self.assertEqual([one["reason"] for one in parsed(rest.stdout)], ["cancelled"])
        self.assertIn("retried 2 jobs", node.command("work", "retry", "--batch=a b").stdout)
        self.assertIn("working", node.command("work", "show", "--batch=a b").stdout)

    def test_a_failed_job_tells_its_story_after_a_restart_and_runs_again(self) -> None:
        Path("paint").write_text('echo "opening $1" >&2; test -e "$1"')
        flags = ["--store", "store", "--pool", "painters=sh paint {file}"]
        node = Node(self, "n1", *flags).ready()
        words = ["painters", "Run", "--each-line", "paint\nfont", "--id=night", "--attempts=2"]
        done = node.command("work", "submit", *words, "--backoff=10ms", "--wait")
        self.assertIn("troupe work show night/1", done.stderr)
        self.assertIn("--attempt-timeout", done.stderr)
        node.kill()
        node = Node(self, "n2", *flags).ready()
        self.assertRegex(node.command("work", "ls").stdout, r"1 +2 +painters +Run +n1:2 .* night/1")
        failed = node.command("work", "ls", "--failed", "--node=n1", "--since=1h", "-o", "name")
        self.assertEqual(failed.stdout, "night/1\n")
        self.assertEqual(node.command("work", "ls", "--failed", "--node=n2").stdout, "")
        self.assertRegex(
            node.command("work", "show", "night/1").stdout,
            r'(?s)has failed.*"font".*1 .* n1 .* failed .*2 .* n1 .*\| opening font',
        )
        self.assertIn('"font"', node.command("work", "show", "--batch=night").stdout)
        Path("font").touch()
        self.assertIn(": 1 job", node.command("work", "retry", "night/1").stdout)
        self.assertEqual(node.command("work", "wait", "night").returncode, 0)
        self.assertRegex(node.command("work", "show", "night/1").stdout, r"(?s)retried.*n2")

    def test_a_paused_pool_or_batch_begins_no_job(self) -> None:
        node = Node(self, "n1").ready()
        self.assertIn("paused the pool", node.command("work", "pause", "squares").stdout)
        node.command(*SQUARES, numbers(0, 2), "--id=a").check_returncode()
        node.command("work", "pause", "--batch=a").check_returncode()
        node.command("work", "limit", "squares", "--running=1").check_returncode()
        self.assertIn("squares was paused", node.command("status").stdout)
        node.command("work", "resume", "squares").check_returncode()
        self.assertRegex(node.command("work", "ls").stdout, r"(?s)at most 1 job.*paused +0/2")
        self.assertIn(": 1 job", node.command("work", "cancel", "a/0").stdout)
        node.command("work", "resume", "--batch=a").check_returncode()
        results = parsed(node.command("work", "wait", "a").stdout)
        self.assertEqual({one["id"]: one.get("reply") for one in results}, {"a/0": None, "a/1": 1})
        self.assertIn("of its program", node.command("work", "limit", "squares", "--reset").stdout)

    def test_a_shell_script_splits_fans_out_and_joins(self) -> None:
        Path("stage").write_text(STAGES)
        pools = ["split=sh stage split {count}", "part=sh stage part {number}"]
        pools += ["join=sh stage join {parts}"]
        flags = [word for pool in pools for word in ("--pool", pool)]
        flags += [f"--pool-option={pool}.keys=keys/admin.key" for pool in ("split", "join")]
        node = Node(self, "n1", *flags, PATH=f"{PROGRAMS}:{os.environ['PATH']}").ready()
        split = ["work", "submit", "split", "Run", '{"count": "4"}', "--id=film", "--attempts=1"]
        done = node.command(*split, "--wait")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("had already finished", node.command(*split).stdout)
        eventually(
            lambda: re.search(r"join .* blocked .* film/0/parts \(failed\)", self.table(node)),
            "the join behind the failed part",
        )
        shown = node.command("work", "show", "film/0/join/0").stdout
        self.assertRegex(shown, r"(?s)is blocked.*retry --batch=film/0/parts")
        failed = node.command("work", "results", "film/0/parts", "--from=1", "--limit=2")
        replies = [one.get("reply") for one in parsed(failed.stdout)]
        self.assertEqual((failed.returncode, replies), (2, ["part 2\n", None]))
        Path("mended").touch()
        node.command("work", "retry", "--batch=film/0/parts").check_returncode()
        film = node.command("work", "results", "film/0/join", "--raw")
        self.assertEqual(film.stdout, "part 1\npart 2\npart 3\npart 4\n", film.stderr)

    def test_a_join_goes_on_behind_an_accepted_stage(self) -> None:
        node = Node(self, "n1", "--pool", "half=expr 4 / {n}").ready()
        submit = ["work", "submit", "half", "Run", "--each-line", "--attempts=1"]
        node.command(*submit, "1\n0\n2\n", "--id=parts", "--wait")
        node.command(*submit, "1\n", "--id=join", "--after=parts").check_returncode()
        self.assertIn("has not started", node.command("work", "accept", "--batch=join").stderr)
        self.assertIn("2 of 3 replies", node.command("work", "accept", "--batch=parts").stdout)
        node.command("work", "wait", "join").check_returncode()
        self.assertRegex(self.table(node), r"parts .* accepted")
        parts = node.command("work", "results", "parts", "--raw")
        self.assertEqual((parts.returncode, parts.stdout), (0, "4\n2\n"))
        self.assertIn("accepted 1 job without a reply", parts.stderr)

    def test_a_cancel_of_matching_jobs_spares_the_others_and_ends_their_submits(self) -> None:
        node = Node(self, "n1", "--pool", "nap=sleep {s}").ready()
        node.command(
            "work", "submit", "nap", "Run", "--each-line", "600\n" * 3, "--id=a", "--running-max=1"
        )
        eventually(lambda: "is running" in node.command("work", "show", "a/0").stdout, "a run")
        cancel = ["work", "cancel", "--waiting"]
        self.assertIn("Leave it out", node.command(*cancel, "--only-matching").stderr)
        done = node.command(*cancel, "--batch=a")
        self.assertIn("cancelled 2 of 2", done.stdout, done.stderr)
        cancel += ["-o", "json"]
        eventually(
            lambda: not json.loads(node.command(*cancel, "--dry-run").stdout)["matched"],
            "that the running job alone is no match",
        )
        self.assertEqual(json.loads(node.command(*cancel).stdout)["changed"], 0)
        for job, is_refused in [("a/2", True), ("a/0", False)]:
            done = subprocess.run(
                [PROGRAMS / "troupe", "-s", node.address(), *SQUARES, numbers(0, 1)],
                env={"TROUPE_JOB_ID": job, "TROUPE_KEYS": "keys"},
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertEqual(
                (done.returncode != 0, "was cancelled" in done.stderr), (is_refused,) * 2
            )
        node.command("work", "cancel", "a/0").check_returncode()

    def test_a_run_that_is_stopping_delays_no_cancel_and_cannot_submit_after_a_retry(self) -> None:
        Path("crawl").write_text(CRAWL)
        flags = ["--pool", "crawl=sh crawl", "--pool-option", "crawl.grace=10m"]
        flags += ["--pool-option", "crawl.keys=keys/admin.key"]
        node = Node(self, "n1", *flags, PATH=f"{PROGRAMS}:{os.environ['PATH']}").ready()
        node.command("work", "submit", "crawl", "Run", "{}", "--id=a/1").check_returncode()
        eventually(Path("began").exists, "the first run")
        node.command("work", "cancel", "--prefix=a/").check_returncode()
        node.command("work", "retry", "--batch=a/1").check_returncode()
        Path("go").touch()
        node.command("work", "wait", "a/1").check_returncode()
        self.assertEqual(Path("submits").read_text(), "refused\ntaken\n")

    def table(self, node: Node) -> str:
        return node.command("work", "ls").stdout

    def test_a_scheduled_batch_is_not_failing_and_ends_with_its_prefix(self) -> None:
        node = Node(self, "n1").ready()
        for name, when in [("a/1", "--delay=1h"), ("a/2", "--start-at=2033-01-04 03:00")]:
            done = node.command(*SQUARES, numbers(0, 2), "--id", name, when)
            self.assertIn("has 2 jobs for squares, and is scheduled for", done.stdout)
        self.assertRegex(self.table(node), r"a/2 .* scheduled .* 2033-01-04T03:00:00Z, in ")
        self.assertRegex(self.table(node), r"SCHEDULED\nsquares +job +0 +0 +0 +0 +\S+ +4\n")
        self.assertIn("the batch a/1 for squares is scheduled", node.command("top").stdout)
        missing = node.command(*SQUARES, "{}", "--after", "a/3")
        self.assertEqual(missing.returncode, 68, missing.stderr)
        done = node.command("work", "cancel", "--prefix", "a/")
        self.assertIn("cancelled 4 jobs of 2 batches", done.stdout)

    def test_a_submit_behind_a_cancelled_batch_fails(self) -> None:
        node = Node(self, "n1").ready()
        node.command(*SQUARES, numbers(0, 2), "--id=a", "--delay=1h").check_returncode()
        node.command("work", "cancel", "--batch=a").check_returncode()
        for _ in ("at first", "and again"):
            done = node.command(*SQUARES, numbers(0, 2), "--id=b", "--after=a")
            self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
            self.assertIn("b was cancelled", done.stdout)
        done = node.command(*SQUARES, numbers(0, 2), "--id=c", "--after=a", "--wait")
        self.assertEqual(done.returncode, 2, done.stderr)

    def test_a_schedule_is_set_and_its_failed_run_stands_out(self) -> None:
        node = Node(self, "n1", "--pool", "exists=test -e {file}").ready()
        words = ["exists", "Run", '{"file": "none"}', "--attempts=1", "--zone=Europe/Berlin"]
        for verb in ("created", "kept"):
            done = node.command("schedule", "set", "nightly", "0 3 L * *", *words)
            self.assertIn(f"{verb} the schedule nightly", done.stdout, done.stderr)
        self.assertEqual(node.command("schedule", "set", "b", "0 25 * * *", *words).returncode, 64)
        batch = node.command("schedule", "run", "nightly", "-o", "name").stdout.strip()
        self.assertEqual(node.command("work", "wait", batch).returncode, 2)
        eventually(lambda: "nightly: last run FAILED" in self.table(node), "the failed run")
        self.assertIn(f"retry --batch={batch}", node.command("schedule", "show", "nightly").stdout)
        shown = json.loads(node.command("schedule", "show", "nightly", "-o", "json").stdout)
        self.assertEqual(shown["messages"], [{"file": "none"}])
        node.command("schedule", "pause", "nightly").check_returncode()
        self.assertRegex(node.command("schedule", "ls").stdout, r"nightly .* paused +failed")
        self.assertIn("runs next at", node.command("schedule", "resume", "nightly").stdout)
        self.assertIn("did you mean 'nightly'", node.command("schedule", "rm", "nigthly").stderr)
        node.command("schedule", "rm", "nightly").check_returncode()
        self.assertEqual(node.command("schedule", "show", "nightly").returncode, 68)

    def test_a_bad_line_of_a_pipe_says_how_many_jobs_are_stored(self) -> None:
        node = Node(self, "n1").ready()
        words = ["later", "Go", "--each-line", "--allow-unhosted", "--id=a"]
        submitting = self.start(node, "work", "submit", *words)
        errors = submitting.communicate("{}\n" * 20_001 + "[1]\n")[1]
        self.assertEqual(submitting.returncode, 65, errors)
        stored = json.loads(node.command("work", "show", "--batch=a", "-o", "json").stdout)["size"]
        self.assertRegex(errors.replace(",", ""), f"batch a has {stored} jobs? so far")

    def test_a_pipe_is_submitted_and_followed_across_a_restart(self) -> None:
        flags = ["--store", "store", "--listen", f"tcp://{free_address()}"]
        node = Node(self, "n1", *flags).ready()
        submitting = self.start(node, *SQUARES, "--id", "piped")
        assert submitting.stdin
        print(numbers(0, 20), file=submitting.stdin, flush=True)
        eventually(lambda: self.batches(node), "the first part")
        waiting = self.start(node, "work", "wait", "piped")
        assert waiting.stdout
        assert submitting.stderr
        first = waiting.stdout.readline()
        node.kill()
        print(numbers(20, 40), file=submitting.stdin, flush=True)
        self.assertIn("trying again", submitting.stderr.readline())
        Node(self, "n1", *flags)
        self.assertIn("has 40 jobs", submitting.communicate()[0])
        results = parsed(first + waiting.stdout.read())
        self.assertEqual(sorted(one["reply"] for one in results), [n * n for n in range(40)])
        self.assertEqual(waiting.wait(), 0)


if __name__ == "__main__":
    unittest.main()
