"""Requests by HTTP: their answers, their limits, and the loss of nodes."""

import contextlib
import os
import re
import socket
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from doors import PATIENT, Door, own_headers
from nodes import StoreTest, becomes, eventually

CLIENT = Path(__file__).resolve().parents[2] / "clients/python"


class GatewayTest(StoreTest):
    def assert_problem(self, answer, status, detail, outcome="not_run"):
        self.assertEqual(answer.status, status, answer.text)
        self.assertEqual(answer.headers["Content-Type"], "application/problem+json")
        self.assertEqual(answer.value["outcome"], outcome)
        self.assertIn(detail, answer.value["detail"])
        self.assertLess(len(answer.text), 3000)

    def test_json_comes_back_the_same(self):
        door = Door(self, "n1")
        label = {"Label": {"text": "a"}}
        note = {"text": "<é\n\0>", "shape": label, "only": label}
        sent = {**note, "large": str(2**64 - 1), "when": "2026-12-03T07:25:35-05:00"}
        self.assertEqual(
            door.ask("desk/Ada%20L%2Fx/Note", sent).value,
            {**note, "large": 2**64 - 1, "when": "2026-12-03T12:25:35Z", "rates": {}, "inner": []},
        )
        self.assertEqual(door.why("desk/Ada L/x")["where"]["state"], "running")
        self.assertEqual(door.fetch("/v1/send/desk/a/Increment" + PATIENT, {}).status, 202)
        self.assertEqual(door.ask("desk/a/Increment").status, 204)
        state = door.ask("system/control/ReadState", {"name": "desk/a"})
        self.assertEqual(state.value["fields"], {"step": 2})

    def test_each_failure_has_its_status(self):
        door = Door(self, "n1")
        for path, body, *wanted in [
            ("desk/a/Note", {"txet": ""}, 400, "did you mean 'text'"),
            ("desk/a/Note", {"shape": {}}, 400, "one field of Circle|Label"),
            ("desk/a/Note", b"{", 400, "not JSON"),
            ("desk/a/Note", [], 400, "an object"),
            ("desk/%zz/Note", {}, 400, "hex digits"),
            ("desk/a/Not", {}, 404, "did you mean 'Note'"),
            ("dusk/a/Note", {}, 404, "no actor 'dusk/a'"),
            ("desk", {}, 404, "NAME/MESSAGE"),
            ("system/control/AskNames", {}, 403, "role member"),
            ("system/control/Statu", {}, 404, "did you mean 'Status'"),
            ("desk/a/Step", {"to": 5}, 422, "the next step is 1", "refusal"),
            ("desk/a/Increment", {"crash": "a bug"}, 500, "a bug", "may_have_run"),
        ]:
            with self.subTest(path=path, body=body):
                self.assert_problem(door.ask(path, body), *wanted)
        self.assert_problem(door.fetch("/v1/ask/desk/a/Note"), 405, "POST")
        self.assert_problem(door.fetch("/v1/ask/desk/a/Note?timeot=1s", {}), 400, "timeout=2s")
        door.ask("narrow/a/Note")
        door.fetch("/v1/send/narrow/a/Step" + PATIENT, {"takes": "1h"})
        late = door.fetch("/v1/ask/narrow/a/Note?timeout=200ms", {})
        self.assert_problem(late, 504, "deadline", "may_have_run")
        for _ in range(5):
            full = door.fetch("/v1/send/narrow/a/Note" + PATIENT, {})
        self.assert_problem(full, 429, "mailbox_full")
        self.assertEqual(full.headers["Retry-After"], "1")

    def test_each_limit_is_named(self):
        door = Door(self, "n1")
        for body, *wanted in [
            ({"text": "x" * 20_000_000}, 413, "1048576 bytes"),
            (b"[" * 500_000, 400, "16 nested levels"),
            (b'{"large": ' + b"1" * 1_000_000 + b"}", 400, "number"),
            ({"x" * 1_000_000: 1}, 400, "no such field"),
        ]:
            self.assert_problem(door.ask("desk/a/Note", body), *wanted)
        self.assert_problem(door.ask("desk/a/Note", Cookie="x" * 20_000), 431, "16384 bytes")
        many = {f"X{number}": "y" * 20 for number in range(2000)}
        self.assert_problem(door.ask("desk/a/Note", **many), 431, "16384 bytes")
        self.assert_problem(door.ask(f"desk/{'x' * 300}/Note"), 400, "255 bytes")
        chunks = (b"10000\r\n" + b" " * 65_536 + b"\r\n") * 17
        endless = door.ask("desk/a/Note", chunks, Transfer_Encoding="chunked")
        self.assert_problem(endless, 413, "1048576 bytes")
        rates = {str(number): 0.5 for number in range(50_000)}
        self.assertEqual(door.ask("desk/a/Note", {"rates": rates}).value["rates"], rates)

    def test_a_compressed_body_is_refused(self):
        door = Door(self, "n1", program="trouped")
        path, chunks = "counter/a/Get", b"2\r\n{}\r\n0\r\n\r\n"
        self.assert_problem(door.ask(path, {}, Content_Encoding="gzip"), 415, "Content-Encoding")
        answer = door.ask(path, chunks, Transfer_Encoding="gzip, chunked")
        self.assert_problem(answer, 400, "Transfer-Encoding")
        answer = door.ask(path, chunks, Transfer_Encoding="Chunked", Content_Encoding="identity")
        self.assertEqual(answer.status, 200)

    def test_one_connection_takes_requests_in_any_form(self):
        connection = Door(self, "n1").connect()
        head = f"POST /v1/ask/desk/a/Step{PATIENT} HTTP/1.1\r\n{own_headers()}".encode()
        head += b"content-type: Application/JSON; charset=utf-8\r\n"
        connection.sendall(head + b"Expect: 100-continue\r\nContent-Length: 8\r\n\r\n")
        self.assertEqual(connection.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
        chunked = b'Transfer-Encoding: chunked\r\n\r\n5\r\n{"to"\r\n3\r\n:2}\r\n0\r\n\r\n'
        probe = b"HEAD /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"
        connection.sendall(b'{"to":1}' + head + chunked + probe)
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile() as answers:
            self.assertRegex(answers.read(), r"(?s)\n\n1\n.*\n\n2\nHTTP/1.1 200 .*Length: 3\n\n$")

    def test_an_old_client_gets_no_continue_and_head_gets_no_body(self):
        door = Door(self, "n1")
        old = "POST /v1/ask/desk/a/Note HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 2"
        for head, wanted in [
            (old, r"\A\Z"),
            ("HEAD /openapi.json HTTP/1.1", r"(?s)^HTTP/1.1 200 .*Length: \d+\n\n\Z"),
            ("HEAD /v1/topics/room HTTP/1.1", r"(?s)^HTTP/1.1 200 .*charset=utf-8.*chunked\n\n\Z"),
        ]:
            connection = door.connect()
            connection.sendall(f"{head}\r\n{own_headers()}\r\n".encode())
            connection.shutdown(socket.SHUT_WR)
            with connection.makefile() as answer:
                self.assertRegex(answer.read(), wanted)

    def begin_ask(self, door, path, body):
        """In chunks, and without waiting for the answer."""
        connection = door.connect()
        head = f"POST /v1/ask/{path}?timeout=1h HTTP/1.1\r\n{own_headers()}"
        head += "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
        connection.sendall(f"{head}{len(body):x}\r\n{body}\r\n0\r\n\r\n".encode())
        return connection

    def test_small_requests_in_chunks_take_little_room(self):
        door = Door(self, "n1")
        for _ in range(300):
            self.begin_ask(door, "desk/a/Step", '{"takes": "1h"}').close()
        with self.begin_ask(door, "desk/b/Note", "{}").makefile() as answer:
            self.assertIn(" 200 ", answer.readline())
        door.kill()  # a drain would wait for the steps

    def test_clients_that_have_gone_lose_their_place(self):
        door = Door(self, "n1", parent=["prlimit", "--nofile=512"])
        clients = []
        while len(clients) < 512 // 4 - 32 or door.fetch("/").status != 429:
            clients.append(self.begin_ask(door, "desk/a/Step", '{"takes": "1h"}'))
        for client in clients:
            client.close()

        def has_dropped_an_ask():
            # The last place may have been that of an earlier page, and so be free again.
            self.begin_ask(door, "desk/a/Step", '{"takes": "1h"}').close()
            return 'status="504"' in door.fetch("/metrics").text

        eventually(has_dropped_an_ask, "the end of an ask")
        eventually(lambda: door.ask("desk/b/Note").status == 200, "a free place")
        door.kill()

    def test_all_threads_share_the_limits_and_leave_room_for_probes(self):
        door = Door(self, "n1", parent=["prlimit", "--nofile=256"])
        statuses = [door.open("/v1/topics/room").status for _ in range(33)]
        self.assertEqual(statuses, [200] * 32 + [429])
        silent = [door.connect() for _ in range(300)]
        self.assertEqual(door.fetch("/livez").status, 200)
        for connection in silent[:-32]:
            self.assertEqual(connection.recv(1), b"")

    def test_each_thread_but_the_first_has_a_name_of_its_own(self):
        door = Door(self, "n1")
        door.ask("desk/a/Note", {"text": "x" * 40_000})
        wanted = {"http-0", "http-1", "http-2", "json", "worker-0", "cluster", "transport", "names"}
        wanted |= {"store-commit", "store-reader", "log-sync", "death-watch", "desk"}
        process = Path(f"/proc/{door.process.pid}")

        def names():
            return [path.read_text().strip() for path in process.glob("task/*/comm")]

        eventually(lambda: wanted <= set(names()), f"all names among {names()}")
        self.assertEqual((process / "comm").read_text(), "desk\n")
        if "TROUPE_SANITIZED" not in os.environ:  # a sanitizer starts a thread too
            eventually(lambda: len(names()) == len(set(names())), f"no name twice in {names()}")

    def test_no_child_would_inherit_a_socket(self):
        door = Door(self, "n1")
        door.open("/v1/topics/room")
        for link in Path(f"/proc/{door.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if int(link.name) > 2 and link.readlink().name.startswith("socket:"):
                    info = (link.parents[1] / "fdinfo" / link.name).read_text()
                    self.assertTrue(int(re.findall(r"flags:\s*(\d+)", info)[0], 8) & os.O_CLOEXEC)

    def test_an_idempotency_key_is_kept_or_refused(self):
        door = Door(self, "n1")
        for key in ["7", '"7"']:
            self.assertEqual(door.ask("desk/a/Step", {"to": 1}, Idempotency_Key=key).value, 1)
        for message, body, key, detail in [
            ("Increment", {}, "7", "could run twice"),
            ("Step", {}, "", "1 to 255 bytes"),
            ("Step", {}, "0", "other than 0"),
            ("Step", {}, "seven", "an integer"),
            ("Step", {"id": 8}, "7", "differs"),
        ]:
            answer = door.ask(f"desk/a/{message}", body, Idempotency_Key=key)
            self.assert_problem(answer, 400, detail)

    def test_an_idempotency_key_with_another_body_is_refused(self):
        door = Door(self, "n1")
        self.assertEqual(door.ask("desk/a/Step", {"to": 1}, Idempotency_Key="7").value, 1)
        other = door.ask("desk/a/Step", {"to": 2}, Idempotency_Key="7")
        self.assert_problem(other, 422, "another body", "refusal")
        self.assertEqual(door.ask("desk/a/Step", {"id": 7, "to": 1}, Idempotency_Key="7").value, 1)
        self.assertEqual(
            door.ask("desk/a/Step", {"id": 7, "to": 2}).status, 422, "also without the header"
        )

    def test_a_worker_in_python_takes_any_json(self):
        door = Door(self, "n1")
        script = f"import troupe; troupe.Client('{door.address()}')"
        script += ".work('echoes', Say=dict)"
        worker = self.enterContext(subprocess.Popen([sys.executable, "-Bc", script], cwd=CLIENT))
        self.addCleanup(worker.kill)
        becomes(lambda: door.reply("echoes/Say", {"a": [1]}), {"a": [1]}, earlier=[None])
        self.assert_problem(door.ask("echoes/Say", Idempotency_Key="1"), 400, "could run twice")

    def test_python_sends_its_own_times(self):
        script = f"""if True:
            import datetime, troupe
            cluster = troupe.Client("{Door(self, "n1").address()}")
            when = datetime.datetime.fromisoformat("2026-12-03T07:25:35-05:00")
            print(cluster.ask("desk/a", "Note", dict(when=when), 60)["when"])
            takes = datetime.timedelta(milliseconds=2)
            print(cluster.ask("desk/a", "Step", dict(to=1, takes=takes), 60))"""
        printed = subprocess.check_output([sys.executable, "-Bc", script], cwd=CLIENT, text=True)
        self.assertEqual(printed, "2026-12-03T12:25:35Z\n1\n")

    def test_only_names_of_messages_are_published(self):
        door = Door(self, "n1", program="trouped")
        for name in ["missed", "error", "end", "7up", "a-b"]:
            answer = door.fetch(f"/v1/topics/room/{name}{PATIENT}", {})
            self.assert_problem(answer, 400, "cannot be published")
        self.assertIn("then its fields", door.command("pub", "room", '{"text":"hi"}', "{}").stderr)
        self.assertEqual(door.command("pub", "room", "chat::Said_2", "{}").returncode, 0)

    def open_step_on_second_node(self, **headers):
        first = Door(self, "n1")
        second = Door(self, "n2", "--seeds", first.address())
        desk = first.desk_on("n2")
        eventually(lambda: first.why(desk)["state"] == "idle", "the desk to rest")
        pool = self.enterContext(ThreadPoolExecutor())
        step = pool.submit(first.ask, f"{desk}/Step", {"to": 1, "takes": "1s"}, **headers)
        eventually(lambda: step.done() or first.why(desk)["state"] != "idle", "the step to begin")
        return first, second, step

    def test_a_request_with_a_key_outlives_the_actors_node(self):
        _, second, step = self.open_step_on_second_node(Idempotency_Key="1")
        second.kill()
        self.assertEqual(step.result().value, 1)

    def test_a_drain_finishes_open_requests(self):
        first, _, step = self.open_step_on_second_node()
        first.stop()
        self.assertEqual(step.result().value, 1)
        self.assertEqual(first.process.returncode, 0, first.log())

    def test_a_drain_under_load_handles_only_what_it_confirms(self):
        first = Door(self, "n1")
        second = Door(self, "n2", "--seeds", first.address())

        def count_up(desk):
            for count in range(10_000):
                if (desk, count) == ("desk/0", 20):
                    first.process.terminate()
                try:
                    if (answer := first.ask(f"{desk}/Increment")).status != 204:
                        self.assert_problem(answer, 503, "")
                        break
                except ConnectionError:
                    break
            self.assertEqual(second.ask(f"{desk}/Step", {"to": count + 1}).value, count + 1)

        with ThreadPoolExecutor(8) as pool:
            for done in as_completed([pool.submit(count_up, f"desk/{i}") for i in range(8)]):
                done.result()

    def test_openapi_tells_structs_and_variants_apart(self):
        first = Door(self, "n1", program="trouped")
        Door(self, "n2", "--seeds", first.address())
        eventually(lambda: "desk/{key}" in first.fetch("/openapi.json").text, "the other's kinds")
        document = first.fetch("/openapi.json").value

        def resolve(schema):
            return document["components"]["schemas"][schema["$ref"].split("/")[-1]]

        def fields(path):
            content = document["paths"]["/v1/ask/" + path]["post"]["requestBody"]["content"]
            return resolve(content["application/json"]["schema"])["properties"]

        self.assertEqual(list(fields("counter/{key}/Increment")), ["by"])
        self.assertEqual(list(fields("desk/{key}/Increment")), ["crash"])
        shapes = resolve(fields("desk/{key}/Note")["shape"])["oneOf"]
        self.assertEqual([shape["required"] for shape in shapes], [["Circle"], ["Label"]])
        self.assertNotIn("/v1/ask/system/control/AskNames", document["paths"])
        self.assertEqual(first.ask("desk/a/Step", {"to": 1}).value, 1)

    def test_pages_come_only_from_their_folder(self):
        Path("pages").mkdir()
        for name in ["pages/index.html", "pages/.hidden.txt", "pages/a.key", "outside.txt"]:
            Path(name).write_text(name)
        Path("pages/link.txt").symlink_to("../outside.txt")
        door = Door(self, "n1", "--http-pages", "pages")
        for name, kind in [("a.JPEG", "image/jpeg"), ("a.wasm", "application/wasm")]:
            Path("pages", name).touch()
            self.assertEqual(door.fetch(f"/pages/{name}").headers["Content-Type"], kind)
        self.assertEqual(door.fetch("/pages/?lot=1").text, "pages/index.html")
        for name in [".hidden.txt", "a.key", "link.txt", "%2e%2e/outside.txt", "none.html"]:
            self.assertEqual(door.fetch(f"/pages/{name}").status, 404, name)
        self.assertIn("default-src 'self'", door.fetch("/").headers["Content-Security-Policy"])


unittest.main()
