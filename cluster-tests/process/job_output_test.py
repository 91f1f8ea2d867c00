"""What a job's process prints can be read while it runs."""

import json
import re
import subprocess
import unittest
import urllib.request
from pathlib import Path

from children import ChildrenTest
from nodes import PROGRAMS, WAIT_SECONDS, Node, authorization, eventually, keys

AWAIT = "await() { until test -e $1; do sleep 0.1; done; }\n"


class JobOutput(ChildrenTest):
    def start(self, script, *flags, name="n1"):
        Path(f"{name}.sh").write_text(AWAIT + script)
        return Node(self, name, "--store", "store", "--pool", f"p=sh {name}.sh", *flags).ready()

    def begin(self, node, *flags, batch="b"):
        node.command("work", "submit", "p", "Run", "{}", "--id", batch, *flags).check_returncode()

    def follow(self, *nodes):
        servers = ",".join(node.address() for node in nodes)
        with Path("out").open("w") as out, Path("notes").open("w") as notes:
            line = [PROGRAMS / "troupe", "-s", servers, "work", "logs", "b/0", "--follow"]
            follower = subprocess.Popen(line, stdout=out, stderr=notes)
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        return follower

    def await_text(self, text, file="out"):
        eventually(lambda: text in Path(file).read_text(), text)

    def test_a_follower_goes_through_attempts_and_the_death_of_its_node(self):
        script = 'a=$TROUPE_JOB_ATTEMPT; echo "begin $a"; await go$a; echo "end $a"; test $a = 3'
        first = self.start(script)
        self.begin(first, "--backoff", "10ms")
        eventually(lambda: "| begin 1" in first.command("work", "show", "b/0").stdout, "the run")
        second = self.start(script, "--seeds", first.address(), name="n2")
        follower = self.follow(first, second)
        self.await_text("begin 1")
        first.kill()
        self.await_text("begin 2")
        Path("go3").touch()
        Path("go2").touch()
        self.assertEqual(follower.wait(WAIT_SECONDS), 0)
        self.assertEqual(Path("out").read_text(), "begin 1\nbegin 2\nend 2\nbegin 3\nend 3\n")
        self.assertRegex(
            Path("notes").read_text(),
            r"(?s)attempt 1 on n1: its last output may be missing.*attempt 3 on n2:\n.*succeeded",
        )

    def test_each_byte_of_a_flood_is_shown_or_counted(self):
        node = self.start("await go; head -c 3000000 /dev/zero | tr '\\0' x >&2")
        self.begin(node)
        follower = self.follow(node)
        self.await_text("printed nothing yet", "notes")
        Path("go").touch()
        self.assertEqual(follower.wait(WAIT_SECONDS), 0)
        gaps = re.findall(r"(\d+) bytes are left out", Path("notes").read_text())
        self.assertEqual(Path("out").read_text().count("x") + sum(map(int, gaps)), 3_000_000)

    def test_http_goes_on_inside_a_character(self):
        script = r"printf '\033[31m1\r2\377 \303'; await go; printf '\251\a'"
        node = self.start(script, "--http", "127.0.0.1:0", "--gateway")
        self.begin(node)
        url = node.says(r"serving (http://[0-9.:]+)/")[1] + "/v1/batches/b/jobs/0/output?after="
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.addheaders = list(authorization().items())
        pages = [{"next": "", "parts": []}]

        def text():
            with opener.open(url + pages[-1]["next"] + "&timeout=60s") as answer:
                pages.append(json.load(answer))
            return "".join(part["text"] for page in pages for part in page["parts"])

        self.assertEqual(eventually(text, "output"), "1\n2\\xff ")
        Path("go").touch()
        eventually(lambda: text() and pages[-1]["is_over"], "the end")
        self.assertEqual(text(), "1\n2\\xff é\\x07")
        with self.assertRaisesRegex(OSError, "400"):
            opener.open(url + "nonsense")
        self.assertEqual(node.command("work", "logs", "b/1").returncode, 68)

    def test_only_a_key_that_may_submit_the_job_reads_its_output(self):
        for key in "looker observe", "own operate p:Run", "other operate q:Run":
            keys("add", *key.split())
        node = self.start("echo private; await go")
        self.begin(node)

        def reads(key, *words):
            return "private" in node.command("--keys", f"keys/{key}.key", *words).stdout

        eventually(lambda: reads("own", "work", "logs", "b/0"), "the output")
        for key, pool in ("own", "p"), ("looker", "p"), ("other", "q"):
            request = json.dumps({"to": pool, "message": "Run", "id": "b/0"})
            for words in (
                ["work", "logs", "b/0"],
                ["work", "show", "b/0"],
                ["ask", "system/control", "ReadOutput", request],
            ):
                self.assertEqual(reads(key, *words), key == "own", (key, words))

    def test_a_program_in_a_worker_process_shows_its_output_but_not_in_the_log(self):
        node = Node(self, "n1", "--store", "store", program="isolated-node").ready()
        job = json.dumps({"what": "program", "text": AWAIT + "echo early; await go; echo late"})
        node.command("work", "submit", "lone", "Do", job, "--id", "b").check_returncode()
        follower = self.follow(node)
        self.await_text("early")
        Path("go").touch()
        self.assertEqual(follower.wait(WAIT_SECONDS), 0)
        self.assertEqual(Path("out").read_text(), "early\nlate\n")
        self.assertNotIn("early", node.log())

    def test_no_two_running_commands_have_the_same_number(self):
        script = "n=$TROUPE_WORKER_NUMBER; touch $n; await 2; flock -n $n sleep 0.02 && echo $n"
        node = self.start(script, "--pool-option", "p.workers=3")
        results = self.submit(node, "p", "Run", [{}] * 20, "--attempts", "1")
        self.assertEqual({result.get("reply") for result in results}, {"0\n", "1\n", "2\n"})


if __name__ == "__main__":
    unittest.main()
