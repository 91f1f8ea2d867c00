"""What people type, and what scripts feed to the command line and read from it."""

import json
import os
import subprocess
import unittest
from pathlib import Path

import yaml
from doors import Door
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, keys


def lines_of(payloads):
    Path("lines").write_text("".join(json.dumps(payload) + "\n" for payload in payloads))
    return ["@lines", "--each-line"]


class ScriptsTest(StoreTest):
    def start(self, door, *words, stdin=subprocess.PIPE):
        line = [PROGRAMS / "troupe", "-s", door.address(), "--timeout", f"{WAIT_SECONDS}s", *words]
        process = subprocess.Popen(line, stdin=stdin, stdout=subprocess.PIPE, text=True)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def test_lines_keep_their_order_also_at_a_small_mailbox(self):
        door = Door(self, "n1")
        for verb, name, count in [
            ("ask", "desk/a", 3000),
            ("send", "desk/b", 3000),
            ("ask", "narrow/a", 60),
            ("send", "narrow/b", 60),
        ]:
            takes = "2ms" if name.startswith("narrow") else "0s"
            steps = lines_of({"to": number + 1, "takes": takes} for number in range(count))
            self.assertEqual(door.command(verb, name, "Step", *steps).stderr, "")
            last = door.command("ask", name, "Step", *lines_of([{"to": count + 1}]))
            self.assertEqual(last.stdout, f"{count + 1}\n", last.stderr)

    def test_lines_for_many_names_outlive_a_node(self):
        door = Door(self, "n1")
        second = Door(self, "n2", "--seeds", door.address())
        steps = [{"key": key, "id": to, "to": to} for to in range(1, 301) for key in range(20)]
        asking = self.start(door, "ask", "desk/", "Step", *lines_of(steps), "--name-from", "key")
        replies = [asking.stdout.readline() for _ in range(1000)]
        second.kill()
        self.assertEqual([*map(int, [*replies, *asking.stdout])], [step["to"] for step in steps])
        self.assertEqual(asking.wait(), 0)

    def test_a_line_is_answered_before_the_next_one_is_whole(self):
        asking = self.start(Door(self, "n1"), "ask", "desk/a", "Step", "--each-line")
        asking.stdin.write('\ufeff{"to":')
        for number in range(1, 5):
            print(f'{number}}}\r\n\n{{"to":', end="", file=asking.stdin, flush=True)
            self.assertEqual(asking.stdout.readline(), f"{number}\n")
        self.assertEqual(asking.communicate("5}")[0], "5\n")

    def test_bad_lines_are_named_and_passed(self):
        door = Door(self, "n1")
        lines = lines_of([{"text": "x" * 17_000_000}, {}, {"text": "a"}])
        done = door.command("ask", "desk/*", "Note", *lines, "--name-from", "text")
        self.assertEqual((done.returncode, json.loads(done.stdout)["text"]), (2, "a"))
        self.assertRegex(done.stderr, r"(?s)line 1: .*16 MiB.*line 2: the field 'text'")
        folder = os.open(".", os.O_RDONLY)
        self.addCleanup(os.close, folder)
        asking = self.start(door, "ask", "desk/a", "Note", "--each-line", stdin=folder)
        self.assertEqual(asking.wait(), 66)

    def test_errors_of_lines_say_what_to_mend(self):
        door = Door(self, "n1")
        ask = ["ask", "desk/", "Note", "@lines", "--each-line", "--name-from", "text"]
        Path("lines").write_text('{"text": "a"}\n{}\n{"text": ""}\nx\n{"text": "a", "b": 1}\n')
        errors = door.command(*ask).stderr
        self.assertRegex(errors, r"(?s)2: .*is missing.*3: .*is empty.*4: .*at column 1.*line 5")
        self.assertNotIn("nothing was sent", errors)
        for encoding in ["utf-16-le", "utf-16-be", "cp1250"]:
            Path("lines").write_text('{"text": "é"}\n', encoding)
            named = door.command(*ask, "--input-encoding", encoding.replace("6-", "6"))
            self.assertEqual(json.loads(named.stdout)["text"], "é")
            for words in ask, ["ask", "desk/a", "Note", "@lines"]:
                done = door.command(*words)
                self.assertEqual((done.returncode, done.stderr.count("error:")), (65, 1))
                self.assertRegex(done.stderr, r"(?s)line 1.* not text in UTF-8.*--input-encoding")
        Path("lines").write_text('{"text": "é"}\n', "utf-16")
        for words in ask, ["ask", "desk/a", "Note", "@lines"]:
            self.assertEqual(json.loads(door.command(*words).stdout)["text"], "é")

    def test_a_limited_key_is_listed_as_such(self):
        self.assertNotIn("PATTERNS", keys("ls"))
        keys("add", "shop", "operate", "lot/*:Listen")
        self.assertIn("lot/*:Listen", keys("ls"))

    def test_ask_prints_a_stream_and_its_end(self):
        door = Door(self, "n1")
        endless = self.start(door, "ask", "desk/a", "Draw", '{"count": 1000000000}')
        self.assertEqual(json.loads(endless.stdout.readline()), {"radius": 0})
        endless.kill()
        for count, refusal in [(0, ""), (1000, ""), (3, "no ink")]:
            draw = json.dumps({"count": count, "refusal": refusal})
            done = door.command("ask", "desk/a", "Draw", draw, seconds=25)
            radii = [json.loads(line)["radius"] for line in done.stdout.splitlines()]
            self.assertEqual((radii, done.returncode), (list(range(count)), bool(refusal)))
            self.assertIn(refusal, done.stderr)

    def test_yaml_and_the_log_can_be_read_back(self):
        door = Door(self, "n1")
        note = {"text": "a\x85b\x7f \u2028 \uffff", "rates": {"no": 1e-5, "k" * 2000: 1e22}}
        printed = door.command("ask", "desk/a", "Note", *lines_of([note, note]), "-o", "yaml")
        read = [{key: one[key] for key in note} for one in yaml.safe_load_all(printed.stdout)]
        self.assertEqual(read, [note, note])
        door.ask("desk/caf%E9/Increment", {"crash": "\x9b2J"})
        door.says(r"caf\\\\xe9")
        door.stop()
        for line in door.log().splitlines():
            self.assertNotIn("\x9b", json.loads(line)["message"])

    def test_each_command_takes_any_name_of_a_file_and_warns_of_an_empty_input(self):
        door = Door(self, "n1", "--pool", "p=cat {file}", program="trouped")
        names = [b"file", b"a\nb", b"caf\xe9", b"{}"]
        for number, name in enumerate(names):
            Path(os.fsdecode(name)).write_text(str(number))
        Path("names").write_bytes(b"\0".join(names))
        Path("empty").touch()
        given = ["p", "Run", "--each-line", "--input-format", "nul", "@names"]
        self.assertEqual(door.command("ask", *given).stdout.split(), list("0123"))
        self.assertEqual(door.command("send", *given).returncode, 0)
        door.command("schedule", "set", "s", "@yearly", *given, "--attempts=1").check_returncode()
        for words in (["work", "submit", *given, "--attempts=1"], ["schedule", "run", "s"]):
            batch = door.command(*words, "-o", "name").stdout.strip()
            replies = door.command("work", "results", "--raw", batch).stdout
            self.assertEqual(replies.split(), list("0123"))
        for words in (["ask"], ["send"], ["work", "submit"]):
            empty = [*words, "p", "Run", "--each-line", "@empty"]
            done = door.command(*empty)
            self.assertEqual(done.returncode, 0)
            self.assertIn("warning: the input is empty", done.stderr)
            self.assertEqual(door.command(*empty, "--input-field", "file").returncode, 64)

    def test_files_may_have_comments_and_commas(self):
        door = Door(self, "n1")
        Path("seeds").write_text(f"\ufeff{door.address()}  # rack 1\r\n")
        Path("toml").write_text('[labels]\nsite = "Portland, Oregon"\n')
        second = Door(self, "n2", "--seeds", f"file://{self.folder}/seeds", "--config", "toml")
        self.assertIn("site=Portland, Oregon", second.command("node", "ls", "-o", "wide").stdout)
        Path("toml").write_text("[" + "node." * 100_000 + "x]")
        self.assertIn("nested too deeply", Node(self, "n3", "--config", "toml").refusal())

    def test_a_stored_name_without_a_host_is_to_be_tried_again(self):
        door = Door(self, "n1")
        self.assertEqual(door.command("ask", "desk/a", "Increment", "{}").returncode, 0)
        door.kill()
        other = Door(self, "n1", program="trouped")
        self.assertEqual(other.command("ask", "desk/a", "Note", "{}", seconds=1).returncode, 75)
        self.assertEqual(other.ask("desk/a/Step", Idempotency_Key="1").status, 503)


unittest.main()
