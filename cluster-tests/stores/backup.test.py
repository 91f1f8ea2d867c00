"""Export, import and repair, with the commands of docs/backup.md."""

import base64
import functools
import json
import os
import pty
import random
import re
import shutil
import subprocess
import tarfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import msgpack
import troupe
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually
from servers import Server

SOURCE = Path(__file__).resolve().parents[2]
BLOCKS = re.findall(r"```sh\n(.*?)```", (SOURCE / "docs/backup.md").read_text(), re.DOTALL)
CUTS = int(os.environ.get("TROUPE_ROUNDS", "1"))
ACCOUNTS = [f"account/{number}" for number in range(30)]
HEAD, END = '{"troupe_export":1}', '{"end":true}'


def manual(word, code=0, **variables):
    """Runs the block of the manual that has this word, and returns its errors."""
    block = next(block for block in BLOCKS if word in block)
    path = f"{PROGRAMS}:{os.environ['PATH']}"
    env = {**os.environ, "PATH": path, "TROUPE_TIMEOUT": f"{WAIT_SECONDS}s", **variables}
    line = ["bash", "-euo", "pipefail", "-c", block]
    done = subprocess.run(line, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == code, done
    return done.stderr


def store(verb, place, text="", code=0, flags=()):
    line = [PROGRAMS / "troupe", "store", verb, "--store", place, *flags]
    done = subprocess.run(line, input=text, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == code, done
    return done.stderr if code else done.stdout


def fill(place, rows):
    store("import", place, "\n".join([HEAD, *map(json.dumps, rows), END]))


def rows_of(place):
    return [json.loads(line) for line in store("export", place).split("\n")[1:-2]]


def binary(value):
    return {"$bytes": base64.b64encode(value).decode()}


def client_of(node):
    client = troupe.Client(node.ready().address(), keys="keys")
    client.ask = functools.partial(client.ask, timeout=WAIT_SECONDS)
    client.send = functools.partial(client.send, timeout=WAIT_SECONDS)
    return client


class Bank(StoreTest):
    def bank(self, name, place, *flags):
        return Node(self, name, "--store", place, *flags, program="examples/bank").ready()

    def transfer(self, node, seed, answered, stop):
        """Keeps many deliveries on their way."""
        dice = random.Random(seed)
        with client_of(node) as client:
            while not stop.is_set():
                sender, receiver = dice.sample(range(len(ACCOUNTS)), 2)
                order = {"id": str(dice.random()), "to": str(receiver), "cents": 1 + receiver}
                if dice.random() < 0.9:
                    client.send(ACCOUNTS[sender], "Transfer", order)
                else:
                    balance = client.ask(ACCOUNTS[sender], "Transfer", order)
                    answered.append((sender, order, balance))

    def export_under_load(self, place):
        """Returns for each export the last transfers that were answered before it."""
        nodes = [self.bank("n1", place)]
        nodes += [self.bank(name, place, "--seeds", nodes[0].address()) for name in ("n2", "n3")]
        with client_of(nodes[0]) as client:
            for account in ACCOUNTS:
                client.send(account, "Deposit", {"cents": 10**6})
                client.ask(account, "GetBalance")
        answered, cuts, stop = [], [], threading.Event()

        def has_all_cuts():
            if len(answered) > 20:
                before = answered[-20:]
                manual('"$STORE" backup', STORE=place)
                answered.clear()
                if '"entry":"to/' in Path("backup.jsonl").read_text():
                    Path("backup.jsonl").rename(f"cut{len(cuts)}")
                    cuts.append(before)
            return len(cuts) == CUTS

        with ThreadPoolExecutor() as pool:
            loads = [pool.submit(self.transfer, n, i, answered, stop) for i, n in enumerate(nodes)]
            try:
                eventually(has_all_cuts, "exports with deliveries on their way")
            finally:
                stop.set()
                for load in loads:
                    load.result()
        for node in nodes:
            node.kill()
        return cuts

    def audit(self, place, cluster, answered):
        node = self.bank("n1", place, "--cluster", cluster)

        def has_delivered():
            manual('"$STORE" backup', STORE=place, TROUPE_CLUSTER=cluster)
            return '"entry":"to/' not in Path("backup.jsonl").read_text()

        eventually(has_delivered, "the deliveries, with nobody asking")
        with client_of(node) as client:
            for sender, order, balance in answered:
                self.assertEqual(client.ask(ACCOUNTS[sender], "Transfer", order), balance)
                client.ask(ACCOUNTS[sender], "Transfer", {**order, "id": "new" + order["id"]})
            eventually(has_delivered, "new deliveries")
            cents = sum(client.ask(account, "GetBalance") for account in ACCOUNTS)
        self.assertEqual(cents, len(ACCOUNTS) * 10**6)
        node.kill()

    def move(self, origin, target):
        for number, answered in enumerate(self.export_under_load(origin)):
            Path(f"cut{number}").rename("backup.jsonl")
            manual("last-store", NEW_STORE=target, DATA="d", TROUPE_CLUSTER=f"copy{number}")
            self.audit(target, f"copy{number}", answered)

    def test_has_every_cent_after_a_move_to_postgres(self):
        self.move("s", Server(self).url())

    def test_has_every_cent_after_a_move_to_a_folder(self):
        self.move(Server(self).url(), "s")


class Lines(StoreTest):
    def test_keep_any_bytes_through_both_engines(self):
        odd, first = binary(b"b\0\xff'"), {"epoch": 2**60, "version": 3}
        rows = [
            {"state": "a", **first, "due": "2262-01-31T12:00:00.000000001Z", "fields": None},
            {"entry": "", "of": "a", "value": None},
            {"entry": binary(b"\xff"), "of": "a", "raw": binary(b"\xc1 no MessagePack")},
            {"state": odd, **first, "fields": {"n": 2**64 - 1, "ü\n": [0.1, binary(b"\0")]}},
            *({"entry": f"{i:05}", "of": odd, "value": i} for i in range(2_100)),
            {"state": "c", **first, "raw": binary(b"\x81\xa1x\xd4\x01\x02")},
            *({"state": f"d{i}", **first, "fields": {"x": "x" * 800_000}} for i in range(4)),
        ]
        store("import", "s", "\ufeff" + "\r\n \r\n".join([HEAD, *map(json.dumps, rows), END]))
        url = Server(self).url()
        manual("|", STORE="s", NEW_STORE=url)
        self.assertTrue(rows_of(url) == rows)

    def test_may_have_times_of_any_zone(self):
        fill("s", [{"state": "a", "due": "2030-01-31 17:30:00+05:30", "fields": {}}])
        self.assertEqual(rows_of("s")[0]["due"], "2030-01-31T12:00:00Z")

    def test_are_refused_with_their_number_and_leave_nothing(self):
        state, entry = '{"state":"a","fields":{}}', '{"entry":"k","of":"a","value":1}'
        server = Server(self)
        for place in ("new/s", server.url()):
            for lines, error in [
                ([], "line 1: the file is empty"),
                ([state, END], "line 1: this is no export"),
                (['{"troupe_export":2}'], "line 1: the export has format 2"),
                ([HEAD, state], "line 2: the file is cut off"),
                ([HEAD, "", state[:-3]], "line 3: no JSON"),
                ([HEAD, state, state, END], "line 3: the state of 'a' is given twice"),
                ([HEAD, state, entry, entry, END], "line 4: this entry of 'a' is given twice"),
                ([HEAD, entry, END], "line 2: an entry of 'a' must follow"),
                ([HEAD, '{"state":"a","fields":1}', END], 'line 2: "fields" must be'),
                ([HEAD, '{"state":"a","fields":{},"du":1}', END], 'line 2: "du" does not belong'),
                ([HEAD, state, entry.replace("k", "to/0"), END], "line 3: 'a' has waiting work"),
                ([HEAD, state.replace("{}", '{"$reminder":[5]}'), END], "line 2: 'a' has waiting"),
                ([HEAD + "\r" + state + "\r" + state, END], "line 3: the state of 'a' is given"),
                ([HEAD, state.replace('"a"', f'"{"a" * 256}"'), END], "line 2: the name has 256"),
                ([HEAD, state.replace("{}", f'{{"t":"{"a" * 2**20}"}}'), END], "may take 1 MiB"),
                ([HEAD, '{"record":{}}', END], "line 2: no node"),
                ([HEAD, state, '{"end":true,"states":2}'], "line 3: the export had 2 states"),
                ([HEAD, END, state], "line 3: nothing may follow"),
            ]:
                self.assertIn(error, store("import", place, "\n".join(lines), code=65))
        self.assertFalse(Path("new").exists())
        self.assertEqual(server.sql("SELECT 1 FROM pg_namespace WHERE nspname='troupe'"), "")

    def test_of_a_killed_import_are_no_store(self):
        for place in ("s", Server(self).url()):
            line = [PROGRAMS / "troupe", "store", "import", "--store", place]
            with subprocess.Popen(line, stdin=subprocess.PIPE, text=True) as killed:
                rows = [{"state": f"{i:0100}", "fields": {}} for i in range(3_500)]
                print(HEAD, *map(json.dumps, rows), sep="\n", file=killed.stdin, flush=True)
                killed.kill()
            self.assertIn("there is no store", store("check", place, code=68))
            fill(place, rows[:1])
            self.assertEqual(len(rows_of(place)), 1)
        self.assertEqual([path.name for path in Path("s").iterdir()], ["troupe"])

    def test_can_go_back_to_0_6_and_no_further(self):
        fill("s", [{"state": "a", "fields": {}}])
        own = subprocess.check_output([PROGRAMS / "trouped", "--version"], text=True)
        for release in ("0.6.0", "0.6", re.search(r"\d+\.\d+\.\d+", own)[0]):
            printed = store("check", "s", flags=["--release", release, "-o", "json"])
            self.assertEqual(json.loads(printed)["obstacles"], [])
        for release in ("0.5.0", "0.2", "0.60.0", "9.0.0", "last"):
            error = store("check", "s", code=64, flags=["--release", release])
            self.assertIn("write 0.6.0", error)

    def test_show_their_progress_on_a_terminal(self):
        fill("s", [{"state": name, "fields": {}} for name in "ab"])
        screen, terminal = pty.openpty()
        line = [PROGRAMS / "troupe", "store", "export", "--store", "s", "file"]
        subprocess.run(line, stderr=terminal, stdout=terminal, check=True)
        self.assertIn(b"50%", os.read(screen, 1000))
        self.assertEqual(Path("file").stat().st_mode & 0o777, 0o600)


class Restore(StoreTest):
    def test_keeps_trees_answers_and_deliveries_of_the_last_release(self):
        with tarfile.open(SOURCE / "cluster-tests/releases/887ebdd/folder.tar.gz") as files:
            files.extractall()
        self.assertIn("format 1", store("export", "folder", code=76))
        Node(self, "n1", "--store", "folder").ready().stop()
        url = Server(self).url()
        manual("|", STORE="folder", NEW_STORE=url)
        manual("|", STORE=url, NEW_STORE="back")
        flags = ["--listen", "tcp://127.0.0.1:0", "--store", "back"]
        line = [PROGRAMS / "release-887ebdd-fixture", "check", *flags]
        done = subprocess.run(line, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_keeps_a_batch_with_large_messages_which_goes_on_unasked(self) -> None:
        batch, about = "system/batch/film", {"to": "sums", "message": "Sum"}
        inputs = [random.Random(i).randbytes(1_200_000 if i < 2 else 400) for i in range(300)]
        first = Node(self, "n1", "--store", "s")
        with client_of(first) as client:
            messages = [msgpack.packb({"data": data}) for data in inputs]
            client.ask(batch, "SubmitBatch", {**about, "messages": messages})
        first.kill()
        url = Server(self).url()
        manual("|", STORE="s", NEW_STORE=url)
        manual("|", STORE=url, NEW_STORE="back")
        rows = rows_of("s")
        self.assertTrue(any(row.get("entry", "").startswith("~value/to/") for row in rows))
        stored = [[row for row in each if "record" not in row] for each in (rows, rows_of("back"))]
        self.assertTrue(stored[0] == stored[1])

        second = Node(self, "n1", "--store", "back").ready()
        seen: set[bytes] = set()
        with client_of(second) as worker, ThreadPoolExecutor() as pool:
            pool.submit(worker.work, "sums", Sum=lambda job: seen.add(job["data"]))
            try:
                eventually(lambda: seen == set(inputs), "all jobs of the batch")
            finally:
                worker.finish_work()

    def test_finds_the_store_that_a_node_has_joined(self):
        first = Node(self, "n1", "--data", "d1").ready()
        Node(self, "n2", "--data", "d2", "--seeds", first.address()).add("a", 5)
        first.command("store", "export", "--data", "d2", "file").check_returncode()
        first.command("store", "import", "--data", "d3", "file").check_returncode()
        self.assertEqual(Node(self, "n1", "--data", "d3").get("a"), 5)

    def test_imports_for_another_cluster_only_if_it_is_named(self):
        text = '{"troupe_export":1,"cluster":"shop"}\n' + END
        for place in ("s", Server(self).url()):
            self.assertIn("add --cluster shop", store("import", place, text, code=65))
            for cluster in ("shop", "troupe"):
                store("import", place, text, flags=["--cluster", cluster])

    def test_gives_higher_epochs_and_refuses_a_store_in_use(self):
        for place in ("s", Server(self).url()):
            fill(place, [{"state": "counter/a", "epoch": 2**60, "fields": {"count": 5}}])
            node = Node(self, "n1", "--store", place).ready()
            self.assertIn("nothing was imported", store("import", place, f"{HEAD}\n{END}", code=1))
            self.assertEqual(node.add("a", 1), 6)
            self.assertGreater(rows_of(place)[-1]["epoch"], 2**60)

    def test_saves_what_is_left_of_a_damaged_folder(self):
        node = Node(self, "n1", "--store", "s", "--data", "d")
        self.assertEqual((node.add("a", 0x11223344), node.add("b", 7)), (0x11223344, 7))
        node.command("spawn", "counter", "--name", "hits").check_returncode()
        node.stop()
        manual("store check", STORE="s")
        manual('"$STORE" backup', STORE="s")
        backup = Path("backup.jsonl").read_text()
        file = Path("s/troupe/states/state.1.db")
        file.write_bytes(file.read_bytes().replace(b"\x11\x22\x33\x44", b"\x11\x22\x33\x45"))
        self.assertIn("state.1.db: the state of 'counter/a'", manual("store check", 1, STORE="s"))
        manual('"$STORE" backup', 1, STORE="s")
        self.assertEqual(Path("backup.jsonl").read_text(), backup)
        manual("--skip-damaged", 2, STORE="s")
        shutil.rmtree("s")
        Path("rest.jsonl").rename("backup.jsonl")
        manual("last-store", NEW_STORE="s", DATA="d")
        node = Node(self, "n1", "--store", "s", "--data", "d")
        self.assertEqual((node.get("a"), node.get("b")), (0, 7))
        self.assertEqual(node.command("ask", "hits", "Get").stdout, "0\n")


class States(StoreTest):
    def test_are_set_while_their_actor_does_not_run(self):
        server = Server(self)
        for place in ("s", server.url()):
            first = Node(self, "n1", "--store", place)
            first.add("hits", 5)
            node = Node(self, "n2", "--store", place, "--seeds", first.address()).ready()
            refused = node.command("state", "set", "counter/hits", "{}")
            self.assertIn("stop it first", refused.stderr)
            manual("state set", TROUPE_SERVER=node.address())
            self.assertEqual(node.add("hits", 1), 13)
        node.command("stop", "counter/hits").check_returncode()
        server.sql("UPDATE troupe.troupe_state SET fields='x'")
        self.assertIn("'counter/hits' is damaged", store("check", place, code=1))
        self.assertEqual(node.command("state", "ls", "--where", "count=1").returncode, 2)
        node.command("state", "set", "counter/hits", '{"count":2}').check_returncode()
        self.assertEqual(node.get("hits"), 2)

    def test_are_not_set_if_the_class_lacks_a_field_or_cannot_read_it(self):
        first = Node(self, "n1", "--store", "s")
        first.add("hits", 5)
        node = Node(self, "n2", "--store", "s", "--seeds", first.address(), "--no-demo").ready()
        node.command("stop", "counter/hits").check_returncode()
        for name, fields, why in [
            ("counter/hits", {"cuont": 12}, "cuont"),
            ("counter/hits", {"count": 12, "z": "x"}, "has no field /z"),
            ("counter/hits", {"count": "twelve"}, "would not start"),
            ("counter/new", {"count_": 12}, "count_"),
        ]:
            done = node.command("state", "set", name, json.dumps(fields))
            self.assertEqual(done.returncode, 65, done.stderr)
            self.assertIn(why, done.stderr)
        self.assertEqual((node.get("hits"), node.get("new")), (5, 0))
        node.command("state", "set", "of-no-class", '{"any": 1}').check_returncode()

    def test_are_filtered_by_the_values_of_their_numbers(self):
        node = Node(self, "n1", "--store", "s").ready()
        for key, number in [("float", "20.00"), ("half", "20.5"), ("int", "20")]:
            done = node.command("state", "set", f"sum/{key}", f'{{"n": {number}}}')
            self.assertEqual(done.returncode, 0, done.stderr)
        for number in ("20", "20.0", "20.00", "2e1"):
            for sign, keys in [("=", ["sum/float", "sum/int"]), ("!=", ["sum/half"])]:
                done = node.command("state", "ls", "sum/", "-o", "name", f"--where=n{sign}{number}")
                self.assertEqual(done.stdout.split(), keys)

    def test_are_listed_in_pages_without_waking_anybody(self):
        fields = [{"silent": i % 1100 == 0, "at": {"city": f"c{i}"}} for i in range(2300)]
        rows = [{"state": f"counter/{i:04}", "fields": each} for i, each in enumerate(fields)]
        rows += [{"state": "counter/erased", "fields": None}, {"state": "d", "fields": fields[0]}]
        for place in ("s", Server(self).url()):
            fill(place, rows)
            node = Node(self, "n1", "--store", place).ready()
            for flags, keys, note in [
                ("", range(2300), ""),
                ("--where silent=true", [0, 1100, 2200], ""),
                ("--where silent=true --where at.city!=c0", [1100, 2200], ""),
                ("--limit 2", [0, 1], "the first 2 states"),
                ("--where silnt=true", [], "none of 2300 states has a field 'silnt'"),
                ("--where count>1", [], "is no condition"),
            ]:
                done = node.command("state", "ls", "counter/", "-o", "name", *flags.split())
                self.assertEqual(done.stdout.split(), [f"counter/{key:04}" for key in keys])
                self.assertIn(note, done.stderr)
                self.assertEqual(done.returncode == 0, bool(keys), flags)
            for asked, shown in [("at.city,none", {"at.city": "c7"}), ("*", fields[7])]:
                done = node.command("state", "ls", "counter/0007", "--fields", asked, "-o", "jsonl")
                self.assertEqual(json.loads(done.stdout)["fields"], shown)
            done = node.command("state", "ls", "counter/0007", "--fields", "silent,none")
            self.assertRegex(done.stdout, r"silent +none\ncounter/0007 .* false +-\n")
            self.assertIn("has a field 'none'", done.stderr)
            self.assertEqual(node.command("state", "get", "counter/erased").returncode, 68)
            self.assertNotIn("counter/0", node.command("ls").stdout)
            with client_of(node) as client:
                all_at_once = client.ask("system/control", "States", {"prefix": "counter/"})
            self.assertEqual(len(all_at_once["states"]), 2300)

    def test_show_their_maps_and_lose_nothing_when_they_are_set(self):
        rows = [{"state": "a", "fields": {"$version": 2, "photo": binary(b"jpg")}}]
        for field, keys in (("big", range(2500)), ("full", range(1000)), ("small", ["x/y"])):
            packed = [f"map/{field}/".encode() + msgpack.packb(key) for key in keys]
            rows += [{"entry": binary(key), "of": "a", "value": [1]} for key in packed]
        fill("s", rows)
        node = Node(self, "n1", "--store", "s").ready()
        done = node.command("state", "get", "a")
        shown = json.loads(done.stdout)
        self.assertEqual(shown["big"], {str(key): [1] for key in range(1000)})
        self.assertEqual((shown["full"], shown["small"]), (shown["big"], {"x/y": [1]}))
        self.assertEqual(re.findall(r"'(\w+)' has more", done.stderr), ["big"])
        for field, error in (("big", "would lose"), ("photo", "would become a text")):
            changed = json.dumps({field: shown[field]})
            self.assertIn(error, node.command("state", "set", "a", changed).stderr)
        exact = json.loads(node.command("state", "get", "a", "--exact").stdout)
        del exact["$version"]
        node.command("state", "set", "a", json.dumps(exact)).check_returncode()
        self.assertEqual(json.loads(node.command("state", "get", "a").stdout), shown)


unittest.main()
