"""Batches by HTTP: submitting, reading, steering, large values, and who may."""

import itertools
import json
import re
import subprocess
import sys
import unittest
from pathlib import Path
from urllib.parse import quote

from doors import PATIENT, Door, next_event, own_headers
from nodes import StoreTest, eventually, keys

CLIENT = Path(__file__).resolve().parents[2] / "clients/python"
MANUAL = CLIENT.parents[1] / "docs/gateway.md"
BATCHES = "/v1/batches" + PATIENT
SCHEDULES = "/v1/schedules" + PATIENT
# A job of Wait ends once its file exists.
WORKER = """import os, sys, troupe
def wait(fields, job):
    while not os.path.exists(fields["file"]) and not job.wait(0.02):
        pass
    return job.key
client = troupe.Client(sys.argv[1])
client.work("python", Wait=wait, Odd=lambda _: {1: 2}, Quiet=lambda _: None,
                                Deep=lambda _: [[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]],
                                Large=lambda _: "x" * 12_000_000, Show=repr)"""


def squares(numbers, **options):
    messages = [{"number": number} for number in numbers]
    return {"pool": "squares", "message": "Square", "messages": messages, **options}


def read_all(door, path, limit=0, **headers):
    results, page = [], {"next": 0, "is_over": False}
    while not page["is_over"]:
        query = f"{PATIENT}&wait=true&from={page['next']}&limit={limit}"
        page = door.fetch(f"{path}/results{query}", **headers).value
        results += page["results"]
    return results


def results_in(stream):
    events = list(iter(lambda: next_event(stream), None))
    assert events[-1][0] == "end" and events[-1][1]["is_over"], events[-1]
    return [data for kind, data in events if kind == "result"]


class BatchesTest(StoreTest):
    def door(self, *flags, name="n1"):
        return Door(self, name, *flags, program="trouped")

    def submit(self, door, batch, **headers):
        answer = door.fetch(BATCHES, batch, **headers)
        self.assertEqual(answer.status, 202, answer.text)
        return answer.headers["Location"]

    def start_worker(self, door):
        line = [sys.executable, "-Bc", WORKER, door.address()]
        self.addCleanup(self.enterContext(subprocess.Popen(line, cwd=CLIENT)).kill)
        eventually(lambda: door.ask("python/Quiet").status == 200, "the worker")

    def waiting(self, *names, **options):
        messages = [{"file": str(self.folder / name)} for name in names]
        return {"pool": "python", "message": "Wait", "messages": messages, **options}

    def test_stalled_readers_stay_within_the_budget_and_hold_up_nobody(self):
        door = self.door("--memory", "256M")
        self.start_worker(door)
        path = self.submit(door, {"pool": "python", "message": "Large", "messages": [{}]})
        small = self.submit(door, squares([3]))
        self.assertEqual(len(read_all(door, path)[0]["reply"]), 12_000_000)
        idle = door.open(self.submit(door, self.waiting("never")) + "/events")
        self.assertEqual(next_event(idle)[0], "status")

        def answers(*figures):
            text = door.fetch("/metrics").text
            pattern = r'troupe_transit_%s{use="answers"} (\S+)'
            return sum(float(re.search(pattern % figure, text)[1]) for figure in figures)

        eventually(lambda: answers("used_bytes") == 0, "that a reader who waits holds nothing")
        stalled = [door.connect() for _ in range(8)]
        for reader in stalled:
            reader.sendall(f"GET {path}/results HTTP/1.1\r\n{own_headers()}\r\n".encode())
        eventually(lambda: answers("waiting") > 0, "readers that wait for room")
        self.assertEqual(read_all(door, small)[0]["reply"], 9)
        self.assertLess(answers("used_bytes"), 50e6)
        for reader in stalled:
            reader.close()
        eventually(lambda: answers("used_bytes", "waiting") == 0, "an empty budget", pause=0.5)

    def test_results_come_in_pages_and_as_events_as_openapi_says(self):
        door = self.door()
        path = self.submit(door, squares([*range(20), 2**40], attempts=3, backoff="10ms"))
        results = read_all(door, path, limit=7)
        self.assertEqual([done["position"] for done in results], list(range(21)))
        *good, bad = sorted(results, key=lambda done: done["index"])
        self.assertEqual([done["reply"] for done in good], [number**2 for number in range(20)])
        self.assertEqual((bad["reason"], bad["code"]), ("refused", "refused"))
        self.assertEqual(results_in(door.open(f"{path}/events")), results)
        later = door.open(f"{path}/events?from=2", Last_Event_ID="17")
        self.assertEqual(results_in(later), results[18:])
        self.assertIn("\nid: 20\nevent: result\n", door.fetch(f"{path}/events?from=20").text)
        status = door.fetch(path).value
        self.assertEqual([status[key] for key in ("replied", "failed", "is_over")], [20, 1, True])

        schemas = door.fetch("/openapi.json").value["components"]["schemas"]
        self.assertEqual(list(schemas["troupe.BatchStatus"]["properties"]), list(status))
        self.assertEqual(
            set(schemas["troupe.BatchResult"]["properties"]),
            {*bad, "reply", "reply_base64", "warning"},
        )
        jobs = [one["properties"] for one in schemas["troupe.BatchJobs"]["oneOf"]]
        (square,) = [one for one in jobs if one["pool"] == {"const": "squares"}]
        self.assertEqual(square["messages"]["items"], {"$ref": "#/components/schemas/Square"})
        self.assertNotIn({"const": "Increment"}, [one["message"] for one in jobs])

    def test_jobs_for_an_unhosted_pool_wait_and_keep_their_floats(self):
        door = self.door()
        batch = {"pool": "python", "message": "Show", "messages": [{"x": 2}, {"x": 2.0}]}
        schedule = {"name": "a", "cron": "0 3 29 2 *"}
        for target, more in [(BATCHES, {"id": "a"}), (SCHEDULES, schedule)]:
            self.assertIn("allow_unhosted", door.fetch(target, batch | more).value["detail"])
            answer = door.fetch(target, batch | more | {"allow_unhosted": True, "timeout": "1500"})
            self.assertIn("expected duration with a unit", answer.value["detail"])
            self.assertLess(door.fetch(target, batch | more | {"allow_unhosted": True}).status, 300)
        self.assertEqual(door.fetch(BATCHES, squares(["x"], allow_unhosted=True)).status, 400)
        self.start_worker(door)
        run = door.fetch(f"/v1/schedules/a/run{PATIENT}", {}).value["status"]["runs"][0]
        for name in ("a", quote(run["batch"], safe="")):
            results = read_all(door, f"/v1/batches/{name}")
            replies = {done["index"]: done["reply"] for done in results}
            self.assertEqual(replies, {0: "{'x': 2}", 1: "{'x': 2.0}"})

    def test_an_id_makes_parts_repeatable(self):
        door = self.door()
        name = "a/b c\r\nX: y"
        for _ in range(2):
            first = door.fetch(BATCHES, squares(range(3), id=name, is_last=False)).value
            path = self.submit(door, squares(range(3, 5), id=name, after=first["next"]))
        self.assertEqual(path, "/v1/batches/a%2Fb%20c%0D%0AX%3A%20y")
        self.assertEqual(sorted(done["reply"] for done in read_all(door, path)), [0, 1, 4, 9, 16])
        for key in ("7", '"7"'):
            self.assertEqual(self.submit(door, squares([1]), Idempotency_Key=key), "/v1/batches/7")
        other = door.fetch(BATCHES, squares([2]), Idempotency_Key="7")
        self.assertEqual((other.status, other.value["code"]), (422, "already_exists"))
        self.assertNotEqual(*(self.submit(door, squares([1])) for _ in range(2)))

        ids, page = [], {"next": ""}
        while not ids or page["next"]:
            after = "".join(f"%{byte:02x}" for byte in page["next"].encode())
            page = door.fetch(f"{BATCHES}&limit=3&after={after}").value
            ids += [batch["id"] for batch in page["batches"]]
        self.assertEqual((ids[:2], len(ids)), (["7", name], 4))
        self.assertEqual(len(door.fetch(f"{BATCHES}&prefix=a/b+").value["batches"]), 1)

    def test_bad_requests_are_explained_and_store_nothing(self):
        door = self.door()
        for batch, status, detail in [
            ({}, 400, "a batch needs"),
            ([], 400, "a batch needs"),
            (squares([1, "x"]), 400, "messages[1]: /number: expected int"),
            (squares([], messages=[1]), 400, "messages[0]: it must be an object"),
            (squares([1], atempts=3), 400, "did you mean 'attempts'"),
            (squares([1], priority=128), 400, "127"),
            (squares([1], retention="0s"), 400, "from 1 s"),
            (squares([1], id=""), 400, "1 to 242 bytes"),
            (squares([1], after="1-2"), 400, "needs the id"),
            (squares([1], id="b", after="parts"), 400, "give `after` a list"),
            (squares([1], after=["none"]), 404, "none"),
            (squares([1], after=[7]), 400, "after[0]"),
            (squares([1], after=["a"] * 10_001), 413, "at most 10000 ids"),
            (squares([1], delay="soon"), 400, "delay"),
            (squares([1], delay="-1s"), 400, "delay"),
            (squares([1], delay="1s", start_at="2033-01-04T03:00:00Z"), 400, "delay"),
            (squares([1], running_max=-1), 400, "running_max"),
            (squares([1], key="k" * 2000), 400, "1024 bytes"),
            (squares([1], pool="sqares"), 404, "sqares"),
            (squares([1], message="Sqare"), 404, "did you mean 'Square'"),
            (squares([], pool="counter/a", message="Increment"), 400, "idempotent"),
            (squares([], pool="system/batch/a", message="ShowBatch"), 400, "system/"),
            (b"[" + b"0," * 2**20 + b"0]", 413, "in parts"),
        ]:
            answer = door.fetch(BATCHES, batch)
            self.assertEqual(answer.status, status, answer.text)
            self.assertIn(detail, answer.value["detail"])
        self.assertEqual(door.fetch(BATCHES).value["batches"], [])
        path = self.submit(door, squares([1]))
        for target, status, headers in [
            ("/v1/batches/none", 404, {}),
            ("/v1/batches/none/events", 404, {}),
            (f"{path}/nothing", 404, {}),
            (f"{path}/cancel", 405, {}),
            (f"{path}/results?form=1", 400, {}),
            (f"{path}/results?from=-1", 400, {}),
            (f"{path}/events?from=9", 400, {}),
            (f"{path}/events", 400, {"Last_Event_ID": "x"}),
        ]:
            self.assertEqual(door.fetch(target, **headers).status, status, target)
        for target in (BATCHES, f"{path}/cancel", f"{path}/retry", "/v1/pools/squares/pause"):
            self.assertEqual(door.fetch(target, {}, Origin="null").status, 403)
            self.assertEqual(door.fetch(target, {}, Content_Type="text/plain").status, 415)

    def test_large_bodies_are_cut_into_parts_or_refused_at_once(self):
        door = self.door()
        texts = [letter * 600_000 for letter in "abc"]
        batch = {"pool": "echo", "message": "Say", "messages": [{"text": one} for one in texts]}
        results = results_in(door.open(self.submit(door, batch) + "/events"))
        self.assertTrue(
            {done["index"]: done["reply"] for done in results} == dict(enumerate(texts))
        )

        def announce(size, connection=None):
            connection = connection or door.connect()
            head = f"POST /v1/batches HTTP/1.1\r\n{own_headers()}Expect: 100-continue\r\n"
            head += f"Content-Type: application/json\r\nContent-Length: {size}\r\n\r\n"
            connection.sendall(head.encode())
            return connection.recv(4096).decode()

        self.assertRegex(announce(24 * 2**20 + 1), "(?s)^HTTP/1.1 413 .*path or URL")
        uploads = [door.connect() for _ in range(6)]
        self.assertEqual([announce(24 * 2**20, one)[9:12] for one in uploads], ["100"] * 6)
        for one in uploads[:5]:  # only bytes that have come count
            one.sendall(b" " * (24 * 2**20 - 1))
        eventually(lambda: announce(24 * 2**20)[9:12] == "429", "the gateway to be full")
        self.assertEqual(door.ask("echo/Say", {"text": texts[0]}).status, 200)

    def test_a_worker_in_python_is_cancelled_and_retried(self):
        door = self.door()
        self.start_worker(door)
        path = self.submit(door, self.waiting("go", "go", key="k"))
        stream = door.open(f"{path}/events")
        self.assertTrue(door.fetch(f"{path}/cancel{PATIENT}", {}).value["is_cancelled"])
        self.assertEqual([done["reason"] for done in results_in(stream)], ["cancelled"] * 2)
        Path("go").touch()
        self.assertEqual(door.fetch(f"{path}/retry{PATIENT}", b"").value["failed"], 0)
        self.assertEqual([done["reply"] for done in read_all(door, path)], ["k"] * 2)
        for message, field, value in [
            ("Deep", "reason", "undecodable"),
            ("Odd", "reply", {"1": 2}),
            ("Quiet", "reply", None),
        ]:
            (done,) = read_all(door, self.submit(door, self.waiting("go", message=message)))
            self.assertEqual(done[field], value)

    def test_one_job_tells_its_attempts_and_is_steered_alone(self):
        script = 'test -e "$0" || (echo "no font" >&2; exit 3)'
        door = self.door("--pool", f"render=sh -c '{script}' {{file}}")
        batch = {"pool": "render", "message": "Run", "id": "a/b", "attempts": 2, "backoff": "1ms"}
        path = self.submit(door, batch | {"messages": [{"file": "/"}, {"file": "font"}]})
        self.assertEqual({done["id"] for done in read_all(door, path)}, {"a/b/0", "a/b/1"})
        job = door.fetch(f"{path}/jobs/1").value
        self.assertEqual([job[key] for key in ("id", "state", "attempt")], ["a/b/1", "failed", 2])
        self.assertEqual((job["input"], job["reply"]), ({"file": "font"}, None))
        for attempt in job["attempts"]:
            self.assertEqual((attempt["node"], attempt["output"].strip()), ("n1", "no font"))
        (group,) = door.fetch(path).value["failures"]
        self.assertEqual((group["job"], group["nodes"]), ("a/b/1", [{"node": "n1", "count": 2}]))
        schemas = door.fetch("/openapi.json").value["components"]["schemas"]
        for name, value in [("Status", job), ("Attempt", attempt), ("Failures", group)]:
            self.assertEqual(schemas[f"troupe.Job{name}"]["required"], list(value))

        Path("font").touch()
        self.assertFalse(door.fetch(f"{path}/jobs/0/retry", {}).value["is_changed"])
        retried = door.fetch(f"{path}/jobs/1/retry", {}).value
        self.assertEqual(retried, {"id": "a/b/1", "is_changed": True, "state_before": "failed"})
        eventually(lambda: door.fetch(f"{path}/jobs/1").value["reply"] == "", "the retry")
        for target, body, status in [
            ("jobs/2", None, 404),
            ("jobs/one", None, 400),
            ("jobs/0/cancel", None, 405),
            ("jobs/0/cancel", {"force": True}, 400),
            ("pause", [], 400),
        ]:
            self.assertEqual(door.fetch(f"{path}/{target}", body).status, status, target)

    def test_a_pool_tells_its_counts_and_has_its_failed_jobs_steered(self):
        door = self.door("--pool", "render=sh -c 'exit $0' {code}")
        self.start_worker(door)
        self.submit(door, self.waiting("never"))
        batch = {"pool": "render", "message": "Run", "id": "a", "attempts": 1}
        path = self.submit(door, batch | {"messages": [{"code": "73"}, {"code": "74"}]})
        read_all(door, path)

        def pool(name):
            return door.fetch(f"/v1/pools/{name}{PATIENT}").value

        eventually(lambda: pool("render")["failed"] == 2, "the failed jobs")
        eventually(lambda: pool("python")["busy_workers"] == 1, "the busy worker")
        failed = door.fetch(f"/v1/failed-jobs{PATIENT}&pool=render&failure=74").value
        self.assertEqual([job["id"] for job in failed["jobs"]], ["a/1"])
        schemas = door.fetch("/openapi.json").value["components"]["schemas"]
        values = {"PoolCounts": pool("render"), "PoolList": door.fetch("/v1/pools").value}
        for name, value in (values | {"FailedJobs": failed}).items():
            self.assertEqual(set(value), set(schemas[f"troupe.{name}"]["properties"]))
        for target, body, status in [
            ("pools/rendr", None, 404),
            ("pools", {}, 405),
            ("failed-jobs?since=noon", None, 400),
            ("pools/render/retry", {"error": "73"}, 400),
            ("pools/render/retry", {"after": "x"}, 400),
            ("pools/render/accept", {"failure": "73"}, 400),
        ]:
            self.assertEqual(door.fetch(f"/v1/{target}", body).status, status, target)
        some = {"failure": "73", "since": "2020-01-01T00:00:00Z"}
        for verb, body, changed in [("retry", some, 1), ("accept", {}, 2)]:
            target = f"/v1/pools/render/{verb}{PATIENT}"
            while (step := door.fetch(target, body).value)["next"]:
                body["after"] = step["next"]
            self.assertEqual((step["total"], step["changed"]), (2, changed))
            read_all(door, path)
        eventually(lambda: pool("render")["failed"] == 0, "the accepted jobs")

    def test_jobs_wait_while_their_pool_or_batch_is_paused(self):
        door = self.door()

        def steer(order, body):
            return door.fetch(f"/v1/pools/squares/{order}{PATIENT}", body)

        self.assertTrue(steer("pause", {}).value["is_paused"])
        path = self.submit(door, squares([2, 3]))
        self.assertTrue(door.fetch(f"{path}/pause", {}).value["is_paused"])
        self.assertTrue(door.fetch(f"{path}/jobs/0/cancel", {}).value["is_changed"])
        self.assertEqual(door.fetch(f"{path}/jobs/1").value["state"], "paused")
        rule = steer("limit", {"running_jobs_max": 3, "jobs_per_second": 2.5}).value
        self.assertEqual([rule["running_jobs_max"], rule["jobs_per_second"]], [3, 2.5])
        self.assertIsNone(steer("limit", {"reset": True}).value["running_jobs_max"])
        for body in ({}, {"running": 3}, {"running_jobs_max": -1}, {"jobs_per_second": -1}, []):
            self.assertEqual(steer("limit", body).status, 400, body)
        self.assertEqual(steer("resume", {"running_jobs_max": 1}).status, 400)
        self.assertFalse(steer("resume", b"").value["is_paused"])
        self.assertFalse(door.fetch(f"{path}/resume", {}).value["is_paused"])
        results = {done["index"]: done.get("reply") for done in read_all(door, path)}
        self.assertEqual(results, {0: None, 1: 9})
        self.assertTrue(door.fetch(f"{path}/accept", {}).value["is_accepted"])
        self.assertEqual(door.fetch("/v1/pools/sqares/pause", {}).status, 404)
        first = self.submit(door, squares([1], id="first", delay="1h"))
        door.fetch(f"{first}/cancel{PATIENT}", {})
        self.assertEqual(door.fetch("/v1/batches", squares([1], after=["first"])).status, 422)
        self.assertFalse(door.fetch("/v1/pools/sqares/resume", {}).value["is_known"])

    def test_events_go_on_behind_their_last_id_after_a_kill(self):
        door = self.door()
        first = door.fetch(BATCHES, squares(range(3), id="a", is_last=False)).value
        stream = door.open("/v1/batches/a/events")
        while (event := next_event(stream))[0] != "result":
            pass
        door.kill()
        door = self.door()
        stream = door.open("/v1/batches/a/events" + PATIENT, Last_Event_ID="0")
        self.submit(door, squares(range(3, 6), id="a", after=first["next"]))
        results = [event[1], *results_in(stream)]
        self.assertEqual(sorted(done["index"] for done in results), list(range(6)))

    def test_a_resumed_stream_notices_another_batch_under_its_id(self):
        door = self.door()
        path = self.submit(door, squares(range(3), id="a", retention="2s"))
        ids = re.findall(r"^id: (\d+)$", door.fetch(f"{path}/events").text, re.MULTILINE)
        self.assertEqual(ids[::2], ["0", "1", "2"])
        first = ids[1]
        for rest in (
            door.open(f"{path}/events", Last_Event_ID=first),
            door.open(f"{path}/events?from={int(first) + 1}"),
        ):
            self.assertEqual([done["position"] for done in results_in(rest)], [1, 2])
        eventually(lambda: door.fetch(path).status == 404, "the end of the batch")
        read_all(door, self.submit(door, squares(range(5), id="a")))
        answer = door.fetch(f"{path}/events", Last_Event_ID=first)
        self.assertEqual(answer.status, 404)
        self.assertIn("another one has its id", answer.value["detail"])

    def test_a_submit_says_that_its_id_has_finished(self):
        door = self.door()
        self.assertFalse(door.fetch(BATCHES, squares([1], id="a")).value["was_over"])
        read_all(door, "/v1/batches/a")
        self.assertTrue(door.fetch(BATCHES, squares([1], id="a")).value["was_over"])

    def test_an_error_after_the_first_part_names_the_batch(self):
        door = self.door()

        def texts(letters):
            messages = [{"text": letter * 600_000} for letter in letters]
            return {"pool": "echo", "message": "Say", "id": "a", "messages": messages}

        self.submit(door, texts("ab"))
        answer = door.fetch(BATCHES, texts("ac"))
        self.assertEqual((answer.status, answer.headers["Location"]), (422, "/v1/batches/a"))
        self.assertIn("the batch a may be incomplete", answer.value["detail"])

    def test_a_batch_waits_for_its_time_and_for_other_batches(self):
        door = self.door("--pool", "exists=test -e {file}")
        batch = {"pool": "exists", "message": "Run", "id": "parts", "attempts": 1}
        parts = self.submit(door, batch | {"messages": [{"file": "go"}]})
        # It takes two parts, of which only the first has the plan.
        texts = [{"text": letter * 600_000} for letter in "ab"]
        batch = {"pool": "echo", "message": "Say", "after": ["parts"], "running_max": 1}
        join = self.submit(door, batch | {"messages": texts})
        later = self.submit(door, squares([2], id="later", delay="1h", start_within="1m"))
        self.submit(door, squares([2], id="later", delay="1h", start_within="1m"))
        self.assertEqual(door.fetch(BATCHES, squares([2], start_within="0s")).status, 400)
        dated = self.submit(door, squares([2], start_at="2033-01-04T03:00:00+01:00"))

        self.assertIsNone(door.fetch(parts).value["start"])
        status = door.fetch(later).value
        self.assertEqual((status["start"]["state"], status["failure"]), ("scheduled", ""))
        self.assertEqual(door.fetch(dated).value["start"]["time"], "2033-01-04T02:00:00Z")
        failed = [{"id": "parts", "state": "failed"}]
        eventually(lambda: door.fetch(join).value["start"]["awaited"] == failed, "the failure")
        schemas = door.fetch("/openapi.json").value["components"]["schemas"]
        self.assertEqual(schemas["troupe.BatchStart"]["required"], list(status["start"]))
        for path, state in [(later, "scheduled"), (join, "blocked")]:
            self.assertEqual(door.fetch(f"{path}/jobs/0").value["state"], state)
            self.assertIn(state, schemas["troupe.JobState"]["enum"])
        totals = door.ask("system/control/ListWork", {"with_totals": True}).value["receivers"]
        sums = [sum(one[key] for one in totals) for key in ("scheduled", "blocked", "failing")]
        self.assertEqual(sums, [2, 2, 0])

        Path("go").touch()
        door.fetch(f"{parts}/retry", {})
        self.assertEqual(len(read_all(door, join)), 2)
        start = door.fetch(join).value["start"]
        self.assertEqual((start["state"], start["running_max"]), ("started", 1))
        door.fetch("/v1/pools/squares/pause", {})
        (done,) = read_all(door, self.submit(door, squares([1], start_within="50ms")))
        self.assertEqual(done["reason"], "not_started")

    def test_replies_come_in_the_order_of_their_messages(self):
        door = self.door()
        numbers = [*range(9), 2**40, 10]
        first = door.fetch(BATCHES, squares(numbers, id="a", is_last=False)).value
        path = f"/v1/batches/a/replies{PATIENT}"
        eventually(lambda: len(door.fetch(path).value["results"]) == 11, "the replies so far")
        page = door.fetch(f"{path}&wait=true&job=join%2F0").value
        self.assertEqual((page["results"], page["next"], page["is_over"]), ([], 0, False))
        self.submit(door, squares([], id="a", after=first["next"]))
        results = []
        while not page["is_over"]:
            page = door.fetch(f"{path}&wait=true&limit=4&from={page['next']}").value
            results += page["results"]
        self.assertEqual([done["index"] for done in results], list(range(11)))
        self.assertEqual((results[9]["reason"], results[10]["reply"]), ("refused", 100))
        self.assertEqual(door.fetch(f"{path}&from=3&limit=1").value["results"], [results[3]])
        self.assertEqual(door.fetch(f"{path}&from=12").status, 400)
        asked = door.ask("system/batch/a/ReadBatchInOrder", {"from": 2, "limit": 2}).value
        self.assertEqual([done["index"] for done in asked["results"]], [2, 3])

    def test_a_cancel_takes_a_prefix_and_no_unknown_field(self):
        door = self.door()
        for name in ("crawl/1", "crawl/2", "cancel"):
            self.submit(door, squares([1], id=name, delay="1h"))
        target = "/v1/batches/cancel" + PATIENT
        for body in ({}, [], {"prefix": ""}, {"prefix": "crawl/", "dryrun": True}):
            self.assertEqual(door.fetch(target, body).status, 400, body)
        for verb in ("cancel", "retry"):
            answer = door.fetch(f"/v1/batches/cancel/{verb}", {"dry_run": True})
            self.assertEqual(answer.status, 400, verb)
        self.submit(door, squares([1], id="first", delay="1h"))
        self.submit(door, squares([1], id="join", after=["first"]))
        stages = door.fetch(target, {"prefix": "first", "dry_run": True}).value["later_stages"]
        self.assertEqual([(one["id"], one["cause"]) for one in stages], [("join", "first")])
        for dry_run in (True, False):
            self.assertFalse(door.fetch("/v1/batches/crawl%2F1").value["is_cancelled"])
            done = door.fetch(target, {"prefix": "crawl/", "dry_run": dry_run}).value
            self.assertEqual((sorted(done["batches"]), done["jobs"]), (["crawl/1", "crawl/2"], 2))
        self.assertTrue(door.fetch("/v1/batches/crawl%2F1").value["is_cancelled"])
        self.assertFalse(door.fetch("/v1/batches/cancel").value["is_cancelled"])

    def test_an_order_without_fields_refuses_any_other_body(self):
        door = self.door()
        path = self.submit(door, squares([1], id="b", delay="1h"))
        bodies = [{"tasks": [2]}, {"jobs": []}, {"dryRun": 1}, {"reason": "x"}, {"id": "b"}]
        bodies += [{"jobs": None}, [0], [], b"2", b"null", b"x", b"{dry_run: true}", b"tasks=2"]
        others = [f"{path}/{verb}" for verb in ("pause", "resume", "accept")]
        others += [f"{path}/jobs/0/{verb}" for verb in ("cancel", "retry")]
        others += [f"/v1/pools/squares/{verb}" for verb in ("pause", "resume")]
        for body in ({}, b""):
            for verb, cancels in [("cancel", True), ("retry", False)]:
                for target, refused in itertools.product([f"{path}/{verb}", *others], bodies):
                    self.assertEqual(door.fetch(target, refused).status, 400, (target, refused))
                self.assertNotEqual(door.fetch(path + PATIENT).value["is_cancelled"], cancels)
                answer = door.fetch(f"{path}/{verb}{PATIENT}", body)
                if answer.status != 200:
                    why = door.command("why", "system/batch/b", seconds=10)
                    self.fail(f"{verb} {body!r}: {answer.text}{why.stdout}{why.stderr}{door.log()}")
                self.assertEqual(answer.value.get("is_cancelled"), cancels, answer.text)

    def test_a_schedule_is_set_run_paused_and_removed(self):
        door = self.door()
        nightly = squares([2, 3], name="a/b", cron="0 3 L * *", zone="Europe/Berlin", attempts=3)
        nightly["free_stops"] = True
        answer = door.fetch(SCHEDULES, nightly)
        path = answer.headers["Location"]
        self.assertEqual((path, answer.value["is_new"]), ("/v1/schedules/a%2Fb", True))
        self.assertFalse(door.fetch(SCHEDULES, nightly).value["is_changed"])
        shown = door.fetch(path).value
        self.assertEqual({key: shown[key] for key in nightly}, nightly)
        self.assertIsNone(shown["start_within"])
        again = door.fetch(SCHEDULES, nightly | {"start_within": None})
        self.assertFalse(again.value["is_changed"])
        for unescaped in ("/v1/schedules/a/b", "/v1/batches/a/b"):
            self.assertIn("%2F", door.fetch(unescaped).value["detail"])
        (run,) = door.fetch(f"{path}/run", {}).value["status"]["runs"]
        results = read_all(door, "/v1/batches/" + quote(run["batch"], safe=""))
        self.assertEqual(sorted(done["reply"] for done in results), [4, 9])

        def outcomes():
            (listed,) = door.fetch(f"{SCHEDULES}&prefix=a/").value["schedules"]
            return [one["outcome"] for one in listed["runs"]]

        eventually(lambda: outcomes() == ["succeeded"], "the end of the run")
        schemas = door.fetch("/openapi.json").value["components"]["schemas"]
        self.assertEqual(list(schemas["troupe.ScheduleStatus"]["properties"]), list(shown))
        self.assertEqual(schemas["troupe.ScheduleRun"]["required"], list(run))
        self.assertIsNone(door.fetch(f"{path}/pause", {}).value["status"]["next_time"])
        self.assertFalse(door.fetch(f"{path}/resume", b"").value["status"]["is_paused"])
        for verb in ("run", "pause", "resume", "remove"):
            self.assertEqual(door.fetch(f"{path}/{verb}", {"dry_run": True}).status, 400)
        self.assertEqual(door.fetch(f"{path}/remove", {}).status, 200)
        self.assertEqual(door.fetch(path).status, 404)
        self.assertEqual(door.fetch(f"{path}/run", {}).status, 404)

    def test_each_route_honours_an_idempotency_key_or_refuses_it_as_the_manual_says(self):
        door = self.door()
        table = MANUAL.read_text().split("| a POST to | with a key |")[1].split("\n\n")[0]
        is_refused = {}
        for routes, effect in (row.split("|")[1:3] for row in table.splitlines()[2:]):
            for route in re.findall("`(.+?)`", routes):
                is_refused["/v1/" + re.sub("[A-Z]+", "7", route)] = effect.startswith(" gets 400")
        seen = {}
        for path, item in door.fetch("/openapi.json").value["paths"].items():
            if re.match("/v1/(ask|send)/[^{]", path):
                continue
            path = re.sub("{.+?}", "7", path)
            if "get" in item:
                self.assertNotEqual(door.open(path + PATIENT, Idempotency_Key="k").status, 400)
            if "post" in item:
                answer = door.fetch(path + PATIENT, {}, Idempotency_Key="k")
                seen[path] = answer.status == 400 and "Idempotency-Key" in answer.text
        self.assertEqual(seen, is_refused)

    def test_a_schedule_runs_once_for_each_idempotency_key(self):
        door = self.door()
        door.fetch(SCHEDULES, squares([2], name="a", cron="0 3 29 2 *", overlap=True))

        def run(key):
            return door.fetch(f"/v1/schedules/a/run{PATIENT}", {}, Idempotency_Key=key)

        first = run("k").value
        self.assertEqual(run('"k"').value, first)
        self.assertEqual(run("").status, 400)
        door.kill()
        door = self.door()
        self.assertEqual(run("k").value, first)
        self.assertEqual(len(run("other").value["status"]["runs"]), 2)

    def test_a_filter_that_cannot_apply_is_refused(self):
        door = self.door()
        for target in ("failed-jobs?pool=a&pool=b", "batches?pool=a", "pools?failure=a"):
            self.assertEqual(door.fetch(f"/v1/{target}").status, 400, target)
        for target in ("pools/squares/retry?failure=a", "batches/cancel?dry_run=true"):
            self.assertEqual(door.fetch(f"/v1/{target}", {}).status, 400, target)
        connection = door.connect()
        body = '{"failure": "a"}'
        head = f"GET /v1/failed-jobs HTTP/1.1\r\n{own_headers()}Content-Length: {len(body)}\r\n"
        connection.sendall(f"{head}\r\n{body}".encode())
        with connection.makefile() as answer:
            self.assertIn(" 400 ", answer.readline())

    def test_options_that_are_not_given_reach_the_node_so(self):
        door = self.door()
        for given, wanted in [
            ({}, [None, True, False]),
            ({"attempts": None, "retention": None}, [None, True, False]),
            ({"attempts": 0, "retention": "7d"}, [0, False, True]),
        ]:
            schedule = squares([2], name="a", cron="0 3 29 2 *", **given)
            shown = door.fetch(SCHEDULES, schedule).value["status"]
            stored = door.ask("system/schedule/a/ShowSchedule").value["options"]
            flags = [stored["has_default_attempts"], stored["has_own_retention"]]
            self.assertEqual([shown["attempts"], *flags], wanted)

    def test_a_bad_schedule_is_explained_and_not_stored(self):
        door = self.door()
        large = {"pool": "echo", "message": "Say", "messages": [{"text": "x" * 600_000}]}
        for change, status, detail in [
            ({"cron": ""}, 400, "a schedule needs"),
            ({"messages": []}, 400, "a schedule needs"),
            ({"cron": "61 * * * *"}, 400, "61"),
            ({"cron": "0 3 * * mon/2"}, 400, "write 1-6/2"),
            ({"zone": "Mars/Olympus"}, 400, "Mars/Olympus"),
            ({"zone": "europe/berlin"}, 400, "letter case"),
            ({"zone": "Europe/berlin"}, 400, "letter case"),
            ({"start_within": "0s"}, 400, "leave it out"),
            ({"priority": 128}, 400, "priority"),
            ({"name": "a/"}, 400, "1 to 200 bytes"),
            ({"overlaps": True}, 400, "did you mean 'overlap'"),
            ({"delay": "1h"}, 400, "delay"),
            ({"messages": [{"number": "x"}]}, 400, "messages[0]: /number"),
            ({"pool": "sqares"}, 404, "sqares"),
            ({"pool": "counter/a", "message": "Increment"}, 400, "idempotent"),
            (large, 413, "submits the others"),
        ]:
            answer = door.fetch(SCHEDULES, squares([1], name="a", cron="0 3 * * *") | change)
            self.assertEqual(answer.status, status, answer.text)
            self.assertIn(detail, answer.value["detail"])
        self.assertEqual(door.fetch(SCHEDULES).value["schedules"], [])

    def test_events_end_when_their_batch_expires(self):
        door = self.door()
        stream = door.open(
            self.submit(door, squares([], is_last=False, retention="2s")) + "/events"
        )
        kind, problem = list(iter(lambda: next_event(stream), None))[-1]
        self.assertEqual((kind, problem["status"]), ("error", 404))

    def test_a_limited_key_can_do_the_same_in_the_shell_as_by_http(self):
        for name, *rights in [("own", "operate", "p:Run"), ("other", "operate", "q:Run")]:
            keys("add", name, *rights)
        keys("add", "eye", "observe")
        tokens = {name: "Bearer " + keys("token", name) for name in ("eye", "other", "own")}
        door = self.door("--pool", "p=echo {word}", "--pool", "q=true")

        def shell(name, line):
            return door.command("--keys", f"keys/{name}.key", *line.split())

        def shown(job, name="own"):
            return json.loads(shell(name, f"work show {job} -o json").stdout)

        jobs = {"pool": "p", "message": "Run", "messages": [{"word": "secret"}]}
        words = 'p Run {"word":"secret"}'
        later, nightly = {"id": "later", "delay": "1h"}, {"name": "s", "cron": "@yearly"}
        orders = ("pause", "resume", "cancel", "retry")
        for line, path, body in [
            (f"work submit {words} --id b --wait", "batches", jobs | {"id": "b"}),
            (f"work submit {words} --id later --delay 1h", "batches", jobs | later),
            (f"work submit {words} --id c --delay 1h", "batches", jobs | later | {"id": "c"}),
            ("work ls", "batches", None),
            ("work show --batch b", "batches/b", None),
            ("work wait b", "batches/b/results", None),
            ("work results b", "batches/b/replies", None),
            *((f"work {verb} --batch c", f"batches/c/{verb}", {}) for verb in orders),
            *((f"work {verb} b/0", f"batches/b/jobs/0/{verb}", {}) for verb in orders[2:]),
            *((f"work {verb} p", f"pools/p/{verb}", {}) for verb in orders[:2]),
            ("work ls --behind-failure", "pools", None),
            ("work ls --failed", "failed-jobs", None),
            ("work retry --failed --to p", "pools/p/retry", {}),
            ("work accept --failed --to p", "pools/p/accept", {}),
            ("work limit p --reset", "pools/p/limit", {"running_jobs_max": 9}),
            ("work cancel --prefix b", "batches/cancel", {"prefix": "b"}),
            (f"schedule set s @yearly {words}", "schedules", jobs | nightly | {"overlap": True}),
            (f"schedule set t @yearly {words}", "schedules", jobs | nightly | {"name": "t"}),
            ("schedule ls", "schedules", None),
            ("schedule show s", "schedules/s", None),
            *((f"schedule {verb} s", f"schedules/s/{verb}", {}) for verb in ("run", *orders[:2])),
            ("schedule rm t", "schedules/s/remove", {}),
        ]:
            for name, token in tokens.items():
                done = shell(name, line)
                status = door.fetch(f"/v1/{path}{PATIENT}", body, Authorization=token).status
                code = {200: 0, 202: 0, 403: 77}[status]
                self.assertEqual(done.returncode, code, f"{line} as {name}: {done.stderr}")
        for name, token in tokens.items():
            for batch in ("b", "later"):  # one has a reply, and the other a message
                answer = door.fetch(f"/v1/batches/{batch}/jobs/0{PATIENT}", Authorization=token)
                seen = ["secret" in text for text in (answer.text, str(shown(f"{batch}/0", name)))]
                self.assertEqual(seen, [name == "own"] * 2, f"{batch} as {name}")

        shell("other", "work submit q Run {} --id foreign --delay 1h").check_returncode()
        self.assertEqual(shell("own", "work cancel later/0 foreign/0").returncode, 77)
        self.assertIn("would cancel 1 of 1", shell("own", "work cancel later/0 --dry-run").stdout)
        self.assertIn("matches", shell("own", "work cancel later/0 --running").stderr)
        self.assertIn("cancelled 1 of 2", shell("own", "work cancel later/0 b/0 later/0").stdout)
        eventually(lambda: shown("later/0")["state"] == "cancelled", "the cancel")
        self.assertIn("retried 1 of 1", shell("own", "work retry later/0").stdout)
        self.assertEqual(shown("later/0")["state"], "scheduled")

    def test_keys_have_the_rights_of_an_ask_to_the_pool(self):
        rights = {"all": ["operate"], "shop": ["operate", "squares:Square"], "eye": ["observe"]}
        rights["wide"] = ["operate", "*:CancelBatch", "*:ReadBatch", "system/*:*"]
        for name, words in rights.items():
            keys("add", name, *words)
        tokens = {name: "Bearer " + keys("token", name) for name in rights} | {"none": ""}
        door = self.door()
        for pool, message, allowed in [("squares", "Square", "all shop"), ("echo", "Say", "all")]:
            batch = {"pool": pool, "message": message, "messages": [{}], "id": pool}
            path = self.submit(door, batch, Authorization=tokens["all"])
            nightly = {"name": pool, "cron": "0 3 1 1 *", "overlap": True}
            nightly |= {"pool": pool, "message": message, "messages": [{}]}
            for target, body in [
                ("/v1/batches", batch),
                *((f"{path}/{what}", None) for what in ("results", "replies", "events", "jobs/0")),
                *((f"{path}/{what}", {}) for what in ("cancel", "retry", "pause", "resume")),
                *((f"{path}/jobs/0/{what}", {}) for what in ("cancel", "retry")),
                (f"/v1/ask/system/batch/{pool}/CancelBatch", {"to": pool, "message": message}),
                ("/v1/batches", batch | {"id": f"{pool}-later", "delay": "1h"}),
                ("/v1/schedules", nightly),
                *((f"/v1/schedules/{pool}/{what}", {}) for what in ("run", "pause", "resume")),
                (f"/v1/ask/system/schedule/{pool}/ReadSchedule", {"to": pool, "message": message}),
            ]:
                for name, token in tokens.items():
                    wanted = [200, 202] if name in allowed.split() else [403 if token else 401]
                    status = door.open(target + PATIENT, body, Authorization=token).status
                    self.assertIn(status, wanted, f"{target} as {name}")
        for name, status in [("all", 200), ("shop", 403), ("eye", 403), ("none", 401)]:
            answer = door.fetch("/v1/pools/squares/resume", {}, Authorization=tokens[name])
            self.assertEqual(answer.status, status, name)
            answer = door.fetch("/v1/batches/cancel", {"prefix": "x"}, Authorization=tokens[name])
            self.assertEqual(answer.status, status, name)
        self.assertEqual(door.fetch(SCHEDULES, Authorization=tokens["eye"]).status, 200)
        for pool, is_hidden, status in [("squares", False, 200), ("echo", True, 403)]:
            path, shop = f"/v1/schedules/{pool}", {"Authorization": tokens["shop"]}
            self.assertEqual(door.fetch(path, **shop).value["messages"] is None, is_hidden)
            self.assertEqual(door.fetch(path, Authorization=tokens["eye"]).status, 403)
            self.assertEqual(door.fetch(f"{path}/remove", {}, **shop).status, status)
        taken = door.fetch(SCHEDULES, squares([1], name="echo", cron="0 3 * * *"), **shop)
        self.assertEqual((taken.status, taken.value["code"]), (422, "already_exists"))
        for name, to, status in [("all", "", 200), ("shop", "", 403), ("shop", "squares", 422)]:
            body = {"to": to, "message": to and "Square"}
            answer = door.ask("system/batch/echo/RetryBatch", body, Authorization=tokens[name])
            self.assertEqual(answer.status, status, answer.text)
        self.assertEqual(
            door.ask("system/batch/echo/LookAtBatch", Authorization=tokens["all"]).status, 403
        )
        for name in ("eye", "none"):
            answer = door.fetch(BATCHES, b" " * (2**20 + 1), Authorization=tokens[name])
            self.assertEqual(answer.status, 413)


unittest.main()
