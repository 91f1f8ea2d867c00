"""Batches and the scan of states, with real nodes."""

import asyncio
import dataclasses
import hashlib
import io
import itertools
import json
import math
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from unittest.mock import Mock, patch

import troupe
from both_ways import runner_with
from test_client import BIN, Node, own_address
from test_wire_forms import Array
from test_worker import LONG_S, eventually
from troupe import job_encoder, protocol, states, steps, submission
from troupe.blocking_exchange import BlockingExchange

VECTORS = Path(__file__).parents[3] / "docs/repeat-vectors.txt"


def numbers(count):
    return ({"number": number} for number in range(count))


class WithNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.address = own_address().replace("17400", "17440")
        cls.node = Node(cls.folder, cls.address)
        cls.addClassCleanup(lambda: cls.node.kill())

    def setUp(self):
        self.name = self._testMethodName
        self.cluster = self.enterContext(troupe.Client(self.address))
        self.enterContext(patch.object(submission, "PART_MESSAGES", 40))

    def work(self, **handlers):
        worker = troupe.Client(self.address)
        ended = self.enterContext(ThreadPoolExecutor(1)).submit(worker.work, self.name, **handlers)
        self.addCleanup(ended.result, LONG_S)
        self.addCleanup(worker.finish_work)

        def is_there():
            names = self.cluster.ask("system/control", "List", timeout=LONG_S)["names"]
            return self.name in [row["name"] for row in names]

        eventually(is_there)

    def assert_squares(self, results, count):
        self.assertEqual([done.position for done in results], list(range(count)))
        replies = {done.index: done.reply for done in results}
        self.assertEqual(replies, {number: number**2 for number in range(count)})


@dataclasses.dataclass
class Square:
    number: object


class ValuesAndFailuresTest(WithNode):
    def setUp(self):
        super().setUp()
        self.enterContext(patch("sys.stderr", io.StringIO()))
        self.enterContext(patch.object(troupe.place_steps, "HANDOVER_S", 0.05))

    def test_takes_dataclasses_and_numbers_of_numpy_as_jobs(self):
        for jobs in (Square(Array(3)), [Square(3)], [{"number": Array(3)}]):
            (done,) = self.cluster.submit("squares", "Square", jobs)
            self.assertEqual(done.reply, 9)

    def test_a_dataclass_is_a_list_of_jobs_only_if_it_yields_jobs(self):
        def made(name="Given", fields=None, **methods):
            fields = fields or {"number": 3}
            return dataclasses.make_dataclass(name, fields, namespace=methods)(**fields)

        def inputs():
            two, one = [{"number": 0}, {"number": 1}], [{"number": 3}]
            once = iter(two)
            yield made(__iter__=lambda _: once), two
            yield made(__iter__=lambda _: map(Square, range(2))), two
            yield made(__getitem__=lambda _, at: two[at]), two
            yield made(__iter__=lambda _: iter(())), []
            yield made("Get", __iter__=lambda _: iter(())), one
            yield made(__iter__=lambda own: iter(vars(own).items())), one
            yield made(__getitem__=lambda own, name: getattr(own, name)), one
            unpacks = {"__iter__": lambda own: iter(vars(own).values())}
            yield made(**unpacks), one
            yield made(fields={"a": {}, "b": 1}, **unpacks), [{"a": {}, "b": 1}]
            yield made(fields={"a": Square(3)}, **unpacks), [{"a": one[0]}]

        def check(batch_id, wanted):
            results = sorted(self.cluster.batch(batch_id), key=lambda done: done.index)
            self.assertEqual([done.reply for done in results], wanted)

        async def submit_all():
            async with troupe.AsyncClient(self.address) as cluster:
                for given, wanted in inputs():
                    check((await cluster.submit(self.name, "Get", given)).id, wanted)

        self.work(Get=lambda job: job)
        for given, wanted in inputs():
            check(self.cluster.submit(self.name, "Get", given).id, wanted)
        asyncio.run(submit_all())
        with self.assertRaises(KeyError):
            self.cluster.submit(self.name, "Get", made(__iter__=lambda _: {}["lost"]))

    def test_each_reply_gives_a_result_after_one_run(self):
        circle = []
        circle.append(circle)
        good = [{("to", "be"): Decimal("1.5"), 404: date(2026, 1, 2)}]
        bad = [object(), circle, 2**64, "\udcff", (n for n in ())]
        runs = []
        self.work(Get=lambda job: runs.append(job["at"]) or (good + bad)[job["at"]])
        batch = self.cluster.submit(self.name, "Get", ({"at": at} for at in range(6)))
        first, *others = sorted(batch, key=lambda done: done.index)
        self.assertEqual(first.reply, {("to", "be"): "1.5", 404: "2026-01-02"})
        for done in others:
            self.assertEqual(done.reason, "too_large")
            self.assertIn("the reply cannot travel", done.why)
        self.assertEqual(sorted(runs), list(range(6)))

    def test_a_loop_outlives_a_reply_that_it_cannot_read(self):
        self.enterContext(patch.object(protocol, "body", lambda reply: reply))
        self.work(Get=lambda job: job["bytes"])
        jobs = [{"bytes": b"\xd4\xff\x00"}, {"bytes": b"\x07"}]
        results = {done.index: done for done in self.cluster.submit(self.name, "Get", jobs)}
        self.assertEqual((results[0].reason, results[1].reply), ("reply_dropped", 7))

    def test_a_failure_names_its_place_also_with_a_long_text(self):
        def parse(job):
            return json.loads("{") if job["is_json"] else {}["x" * 5000]

        self.work(Parse=parse)
        place = f"{__file__}:{parse.__code__.co_firstlineno + 1} in parse)"
        for is_json, start in ((True, "JSONDecodeError: "), (False, "KeyError: ")):
            (done,) = self.cluster.submit(self.name, "Parse", {"is_json": is_json}, attempts=1)
            self.assertIn(start, done.why)
            self.assertIn(("called from " if is_json else "(at ") + place, done.why)

    def test_names_a_missing_function(self):
        self.work(Resize=print)
        batch = self.cluster.submit(self.name, "Rezise", {})
        eventually(lambda: batch.progress().failure.endswith("has a function for Rezise"))
        with self.assertRaisesRegex(troupe.Refused, "no function for this message: Rezise"):
            self.cluster.ask(self.name, "Rezise")
        self.assertNotIn("Rezise", batch.cancel().failure)

    def test_waits_for_a_first_worker_on_request(self):
        with self.assertRaisesRegex(troupe.NotRun, "no worker came within 0.01 s"):
            self.cluster.submit(self.name, "Get", {}, wait_for_worker=0.01)

        async def submit():
            async with troupe.AsyncClient(self.address) as cluster:
                batch = await cluster.submit(self.name, "Get", {}, wait_for_worker=True)
                return [done.reply async for done in batch]

        self.enterContext(patch.object(steps, "QUIET_S", 0))
        with self.assertLogs("troupe") as logged, ThreadPoolExecutor(1) as submitter:
            replies = submitter.submit(asyncio.run, submit())
            eventually(lambda: logged.output or replies.done())
            self.work(Get=lambda _: 7)
            self.assertEqual(replies.result(LONG_S), [7])

    def test_takes_missing_arguments_from_the_environment(self):
        with patch.dict(os.environ, TROUPE_SERVER=self.address.removeprefix("tcp://")):
            with troupe.Client(patience=LONG_S) as cluster:
                self.assertEqual(cluster.ask("echo", "Say", {"text": "a"}, LONG_S), "a")
            self.assertEqual(troupe.AsyncClient()._servers._addresses, [self.address])
        with patch.dict(os.environ, TROUPE_SERVER="a:b"):
            troupe.Client(self.address, patience=LONG_S).close()
            self.assertRaisesRegex(ValueError, "TROUPE_SERVER", troupe.AsyncClient)
        with patch.dict(os.environ, TROUPE_CLUSTER="staging"):
            with self.assertRaisesRegex(troupe.NotConnected, "cluster"):
                troupe.Client(self.address, patience=LONG_S)
        for wrong in ("soon", "5", "0s", "-1s"):
            with patch.dict(os.environ, TROUPE_TIMEOUT=wrong):
                self.assertRaisesRegex(ValueError, "TROUPE_TIMEOUT", troupe.AsyncClient)


class JobsTest(WithNode):
    def setUp(self):
        super().setUp()
        self.enterContext(patch.object(troupe.place_steps, "HANDOVER_S", 0.05))

    def test_a_job_tells_its_attempts_and_is_retried_alone(self):
        errors = ["no disk", "no font"]

        def render(fields, job):
            if fields["number"] == 1 and errors:
                raise OSError(errors.pop())
            return job.id

        printed = self.enterContext(patch("sys.stderr", io.StringIO()))
        self.work(Render=render)
        began = datetime.now(UTC) - timedelta(seconds=1)
        batch = self.cluster.submit(
            self.name, "Render", numbers(2), id="a/b", attempts=2, backoff=0.001
        )
        results = {done.id: done.reply for done in batch}
        self.assertEqual(results, {"a/b/0": "a/b/0", "a/b/1": None})
        self.assertIn("Render (job 'a/b/1', attempt 2) has failed:\nTraceback", printed.getvalue())
        job = batch.job(1)
        self.assertEqual((job.state, job.reason), ("failed", "attempts_used"))
        self.assertEqual((job.id, job.input, job.has_ended), ("a/b/1", {"number": 1}, True))
        first, second = job.attempts
        self.assertRegex(first.why + second.why, "no font.*no disk")
        self.assertTrue(began < first.ended <= second.ended < datetime.now(UTC))
        progress = batch.progress()
        self.assertEqual([group.nodes for group in progress.failures], [{first.node: 1}] * 2)
        self.assertIn("no font", json.dumps(dataclasses.asdict(progress)))

        self.assertEqual([batch.retry_job(0), batch.retry_job(1)], [False, True])
        self.assertEqual(list(batch), [troupe.BatchResult(1, 2, "a/b/1")])
        self.assertEqual(batch.job(1).reply, "a/b/1")
        self.assertRaisesRegex(troupe.Refused, "2 jobs", batch.job, 2)
        self.assertRaises(ValueError, batch.job, -1)

    def test_both_clients_pause_and_limit(self):
        async def test(cluster, call):
            self.assertTrue((await call(cluster.pause_pool("squares"))).is_paused)
            batch = await call(cluster.submit("squares", "Square", numbers(3)))
            self.assertTrue((await call(batch.pause())).is_paused)
            self.assertTrue(await call(batch.cancel_job(0)))
            self.assertEqual((await call(batch.job(2))).state, "paused")
            self.assertFalse(await call(batch.retry_job(2)))
            rule = await call(cluster.limit_pool("squares", running_jobs_max=2, jobs_per_second=90))
            self.assertEqual((rule.running_jobs_max, rule.jobs_per_second), (2, 90))
            await call(cluster.limit_pool("squares", reset=True))
            rule = await call(cluster.resume_pool("squares"))
            self.assertEqual(rule, troupe.PoolRule("squares", None, None, None, True, ()))
            self.assertFalse((await call(batch.resume())).is_paused)
            replies = {done.index: done.reply for done in self.cluster.batch(batch.id)}
            self.assertEqual(replies, {0: None, 1: 1, 2: 4})

        async def main():
            await test(self.cluster, lambda value: asyncio.sleep(0, value))
            async with troupe.AsyncClient(self.address) as cluster:
                await test(cluster, lambda call: call)

        asyncio.run(main())
        self.assertRaises(TypeError, self.cluster.limit_pool, "squares")
        for wrong in ({"running_jobs_max": 1.5}, {"jobs_per_second": math.nan}):
            self.assertRaises(ValueError, self.cluster.limit_pool, "squares", **wrong)


class DevClusterTest(unittest.TestCase):
    def start_dev(self):
        """Runs `troupe dev` until the test ends, and returns the address of its first node."""
        self.enterContext(patch.dict(os.environ))
        del os.environ["TROUPE_KEYS"]  # the first cluster of a new user has none
        # Away from 7400, from other tests, and from the ports that the system hands out.
        for port in range(25000 + os.getpid() % 100 * 4, 26000, 100):
            words = [f"{BIN}/troupe", "dev", "--port", str(port)]
            dev = self.enterContext(subprocess.Popen(words, stdout=subprocess.PIPE, text=True))
            self.addCleanup(dev.send_signal, signal.SIGINT)
            for line in dev.stdout:
                if first := re.match(r" +n1 +(tcp://\S+)", line):
                    return first[1]
            self.assertEqual(dev.wait(), 78, "only a port that is in use is worth another try")
        self.fail("troupe dev has found no free ports")

    def test_the_batch_in_five_lines_prints_all_squares(self):
        lines = """import troupe
cluster = troupe.Client("tcp://127.0.0.1:7400")
jobs = ({"number": n} for n in range(1000))
for done in cluster.submit("squares", "Square", jobs, attempts=3):
    print(done.index, done.reply)"""
        words = [sys.executable, "-c", lines.replace("tcp://127.0.0.1:7400", self.start_dev())]
        printed = subprocess.check_output(words, text=True, timeout=LONG_S)
        self.assertCountEqual(printed.splitlines(), [f"{n} {n * n}" for n in range(1000)])


class BatchTest(WithNode):
    def test_another_client_goes_on_from_a_position(self):
        batch = self.cluster.submit("squares", "Square", numbers(100), attempts=3)
        first = list(itertools.islice(batch, 30))
        with troupe.Client(self.address) as other:
            self.assert_squares(first + list(other.batch(batch.id, batch.position)), 100)
        self.assertEqual(batch.progress(), troupe.BatchProgress(100, 100, 0, 0, True, False, ""))
        with self.assertRaisesRegex(troupe.Refused, "no batch 'never'"):
            self.cluster.batch("never")

    def test_takes_one_job_or_none(self):
        self.assertEqual(list(self.cluster.submit("squares", "Square", [])), [])
        (done,) = self.cluster.submit("squares", "Square", {"number": 2**40})
        self.assertEqual((done.ok, done.reason, done.code), (False, "refused", "refused"))
        self.assertIn("64 bits", done.why)

    def test_a_broken_submission_is_repeated_by_its_id(self):
        broken = itertools.chain(numbers(90), [{"number": "x"}])
        with self.assertRaisesRegex(troupe.Mistyped, r"message 90: .* has the first \d+ messages"):
            self.cluster.submit("squares", "Square", broken, id=self.name)
        self.assertFalse(self.cluster.batch(self.name).progress().is_closed)
        for _ in range(2):
            batch = self.cluster.submit("squares", "Square", numbers(100), id=self.name)
            self.assert_squares(list(batch), 100)
        with self.assertRaisesRegex(troupe.Refused, "other messages"):
            self.cluster.submit("squares", "Square", {"number": 5}, id=self.name)
        with self.assertRaisesRegex(troupe.Refused, "attempts 0, not 5; key '.*', not 'k'"):
            options = {"id": self.name, "attempts": 5, "key": "k"}
            self.cluster.submit("squares", "Square", numbers(100), **options)

    def test_sends_parts_ahead_and_sends_them_again_if_the_batch_has_forgotten_a_label(self):
        self.work(Square=lambda m: m["number"] ** 2)
        start, afters = BlockingExchange.start, []

        def start_and_spoil(exchange, ask, *terms):
            afters.append(ask.fields["after"])
            if len(afters) == 12:
                ask.fields["after"] = "@forgotten"
            return start(exchange, ask, *terms)

        self.enterContext(patch.object(BlockingExchange, "start", start_and_spoil))
        with patch.object(submission, "PART_S", LONG_S):
            self.assert_squares(list(self.cluster.submit(self.name, "Square", numbers(1000))), 1000)
        self.assertEqual(len(afters), 24, "all but the first part")
        self.assertEqual(sum(not after.startswith("@") for after in afters), 2)

    def test_the_order_of_fields_does_not_count_but_that_of_lists_does(self):
        self.work(Echo=lambda fields: fields)
        for job in (
            {"a": 1, "b": 2, "c": [{"x": 1, "y": 2}, 3]},
            {"c": [{"y": 2, "x": 1}, 3], "b": 2, "a": 1},
        ):
            self.assertEqual(next(self.cluster.submit(self.name, "Echo", job, id="o")).reply, job)
        for change in ({"a": 2, "b": 1}, {"c": [3, {"x": 1, "y": 2}]}, {"d": None}):
            with self.assertRaisesRegex(troupe.Refused, "other messages"):
                self.cluster.submit(self.name, "Echo", job | change, id="o")

    def test_a_loop_logs_why_no_result_comes(self):
        self.work(Fail=lambda _: 1 // 0)
        self.enterContext(patch("sys.stderr", io.StringIO()))
        self.enterContext(patch.object(steps, "QUIET_S", 0))
        with self.assertRaises(TypeError):
            self.cluster.submit("squares", "Square", [*numbers(41), None], id="open")
        failing = self.cluster.submit(self.name, "Fail", {})
        eventually(lambda: "job 0 is repeated" in failing.progress().failure)
        for batch, why in ((self.cluster.batch("open"), "it is open"), (failing, "by zero")):
            with self.assertLogs("troupe") as logged, ThreadPoolExecutor(1) as reader:
                reader.submit(list, batch)
                try:
                    eventually(lambda: logged.output)
                finally:
                    batch.cancel()
            self.assertIn(why, logged.output[0])

    def test_explains_bad_input_and_stores_nothing(self):
        for *arguments, options, error, text in (
            ("sqares", "Square", [], {}, troupe.NotRun, "start its workers"),
            ("squares", "Sqare", [], {}, troupe.Mistyped, "did you mean 'Square'"),
            ("squares", "Cube", [], {}, troupe.Mistyped, "it has Square$"),
            ("squares", "Square", {"numbr": 1}, {}, troupe.Mistyped, "did you mean 'number'"),
            ("counter/a", "Increment", [], {}, troupe.Mistyped, "not idempotent"),
            ("squares", "Square", [1, 2], {}, TypeError, "a dictionary"),
            ("echo", "Say", {"text": "x" * 2**24}, {}, ValueError, "path or URL"),
            ("squares", "Square", [], {"priority": 128}, ValueError, "-128 to 127"),
            ("squares", "Square", [], {"timeout": -1}, ValueError, "negative"),
            ("squares", "Square", [], {"retention": 0}, troupe.Refused, "from 1 s"),
            ("squares", "Square", [], {"id": "x" * 243}, ValueError, "242 bytes"),
        ):
            with self.subTest(text), self.assertRaisesRegex(error, text):
                self.cluster.submit(*arguments, **{"id": self.name, **options})
        self.assertRaises(troupe.Refused, self.cluster.batch, self.name)

    def test_cancels_and_retries(self):
        is_mended = threading.Event()

        def step(fields, job):
            if fields["number"] == 0 and not is_mended.is_set():
                job.wait(LONG_S)
            return [job.key, fields["number"]]

        self.work(Step=step)
        batch = self.cluster.submit(self.name, "Step", numbers(5), key="k")
        eventually(lambda: batch.progress().running)
        self.assertTrue(batch.cancel().is_cancelled)
        eventually(lambda: batch.progress().is_over)
        self.assertEqual(next(batch).reason, "cancelled")
        is_mended.set()
        batch.retry()
        self.assertEqual(sorted(done.reply for done in batch), [["k", n] for n in range(5)])

    def test_workers_take_and_answer_the_largest_values(self):
        self.work(Echo=lambda fields: fields, Grow=lambda _: bytes(2**24))
        job = {"data": os.urandom(job_encoder.VALUE_BYTES_MAX - 11)}
        (done,) = self.cluster.submit(self.name, "Echo", job, key="k" * 1024, attempts=1)
        self.assertEqual((done.reason, done.why), ("", ""))
        self.assertEqual(*(hashlib.sha256(one["data"]).digest() for one in (job, done.reply)))
        with patch("traceback.print_exc"):
            (done,) = self.cluster.submit(self.name, "Grow", {})
        self.assertEqual(done.reason, "too_large")

    def test_outlives_kills_of_the_cluster_while_it_submits_and_reads(self):
        may_finish = threading.Event()

        def square(fields):
            if fields["number"] >= 150:
                may_finish.wait(LONG_S)
            return fields["number"] ** 2

        def kill_and_start_later():
            self.node.kill()
            return starts.submit(
                lambda: setattr(type(self), "node", Node(self.folder, self.address))
            )

        def jobs():
            yield from numbers(100)
            started = kill_and_start_later()
            yield from itertools.islice(numbers(200), 100, None)
            started.result()

        self.work(Square=square)
        self.addCleanup(may_finish.set)
        with ThreadPoolExecutor(1) as starts:
            batch = self.cluster.submit(self.name, "Square", jobs())
            results = [next(batch)]
            kill_and_start_later()
            may_finish.set()
            results += batch
        self.assert_squares(results, 200)

    def test_scans_states_in_pages_and_wakes_nobody(self):
        for number in range(7):
            self.cluster.ask(f"counter/scan{number}", "Increment", {"by": number + 1}, LONG_S)
        self.cluster.ask("system/control", "Stop", {"name": "counter/scan0"}, LONG_S)
        with patch.object(states, "PAGE_STATES", 3):
            found = list(self.cluster.states("counter/scan*"))
        wanted = [troupe.StoredState(f"counter/scan{n}", {"count": n + 1}) for n in range(7)]
        self.assertEqual(found, wanted)
        where = self.cluster.ask("system/control", "Describe", {"name": "counter/scan0"})["where"]
        self.assertNotEqual(where["state"], "running")
        with self.assertRaisesRegex(ValueError, r"account/\*"):
            next(self.cluster.states("counter"))


class AsyncBatchTest(WithNode):
    def run_with_client(self, test):
        async def main():
            async with troupe.AsyncClient(self.address) as cluster:
                await test(cluster)

        asyncio.run(main())

    def test_has_the_same_calls(self):
        async def jobs():
            for fields in numbers(100):
                yield fields

        async def test(cluster):
            batch = await cluster.submit("squares", "Square", jobs(), id=self.name)
            await cluster.submit("squares", "Square", numbers(100), id=self.name)
            first = [await anext(batch) for _ in range(10)]
            rest = await cluster.batch(self.name, batch.position)
            self.assert_squares(first + [done async for done in rest], 100)
            for order in (batch.progress, batch.cancel, batch.retry):
                self.assertEqual((await order()).replied, 100)
            await cluster.ask("counter/a", "Increment", timeout=LONG_S)
            self.assertEqual([one.name async for one in cluster.states("counter/*")], ["counter/a"])

        self.run_with_client(test)

    def test_a_wait_ends_by_cancelling_and_closing_and_loses_nothing(self):
        may_end = threading.Event()
        self.work(Wait=lambda _: may_end.wait(LONG_S))
        self.addCleanup(may_end.set)

        async def test(cluster):
            batch = await cluster.submit(self.name, "Wait", {})
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(anext(batch), 0.05)
            waiting = asyncio.ensure_future(anext(batch))
            await asyncio.sleep(0)
            await cluster.close()
            with self.assertRaisesRegex(troupe.TroupeError, "closed"):
                await waiting
            may_end.set()
            self.assertEqual([done.reply async for done in batch], [True])

        self.run_with_client(test)


class KeysTest(unittest.TestCase):
    def test_the_patterns_of_a_key_hold_for_batches(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        keys = f"{folder}/keys"
        for words in (["init"], ["add", "shop", "operate", "squares:Square"]):
            line = [f"{BIN}/troupe", "--keys", keys, "keys", *words]
            subprocess.run(line, check=True, capture_output=True)
        address = own_address().replace("17400", "17441")
        self.addCleanup(Node(folder, address, keys).kill)
        with troupe.Client(address, keys=keys) as admin:
            admin.submit("echo", "Say", {"text": "secret"}, id="other")
        with troupe.Client(address, keys=f"{keys}/shop.key") as shop:
            shop.submit("squares", "Square", {"number": 3}, id="own")
            self.assertEqual([done.reply for done in shop.batch("own")], [9])
            with self.assertRaisesRegex(troupe.NotRun, "limited to"):
                next(shop.batch("other"))
            self.assertEqual(shop.batch("own").job(0).reply, 9)
            self.assertRaisesRegex(troupe.NotRun, "limited to", shop.batch("other").job, 0)
            self.assertRaisesRegex(troupe.NotRun, "limited to", shop.pause_pool, "squares")


def error_of(kind, outcome, code):
    """What the client raises for a failure with these words."""
    if kind == "unsent":
        return troupe.NotConnected(code)
    number = ("not_run", "may_have_run", "refusal").index(kind) + 1
    fields = {"outcome": protocol.OUTCOMES.index(outcome), "code": protocol.CODES.index(code)}
    return protocol.failure({"kind": number, **fields})


class RepeatingTest(unittest.TestCase):
    def outcome(self, answers, **options):
        """The reply or the error, and how often the client went to the next of two servers."""
        left = []

        def ask(*_):
            if isinstance(answer := answers.pop(0), Exception):
                raise answer
            return answer

        def next_server():
            left.append(True)
            return 2

        with patch.object(steps, "RETRY_S", 0):
            call = steps.repeated(steps.Ask("system/batch/a", "ShowBatch", {}), **options)
            try:
                return runner_with(ask=ask, next_server=next_server).run(call), len(left)
            except troupe.TroupeError as error:
                return f"{type(error).__name__}: {error}", len(left)

    def test_tries_each_server_before_it_says_that_no_node_has_a_store(self):
        old = troupe.NotRun("no such actor")
        old.outcome = "no_such_actor"
        self.assertEqual(self.outcome([old, "reply"]), ("reply", 1))
        self.assertIn("--store", self.outcome([old, old, "reply"])[0])

    def test_repeats_only_what_is_safe_and_while_it_has_patience(self):
        lost, away = troupe.MayHaveRun("lost"), troupe.NotConnected("away")
        self.assertEqual(self.outcome([lost, away, "reply"])[0], "reply")
        self.assertEqual(self.outcome([away, lost, 1], may_run_twice=False)[0], "MayHaveRun: lost")
        self.assertEqual(self.outcome([away, "reply"], patience=0)[0], "NotConnected: away")

    def test_waits_for_a_batch_that_has_answered_before(self):
        unjoined = error_of("not_run", "no_such_actor", "refused")
        self.assertEqual(self.outcome([unjoined] * 3 + ["reply"], is_served=True), ("reply", 3))

    def test_gives_up_on_a_batch_that_throws_however_long_it_waits_for_the_cluster(self):
        thrown, away = error_of("may_have_run", "stopped", "internal"), troupe.NotConnected("away")
        seconds = itertools.count()  # each look at the clock takes one
        self.enterContext(patch.object(steps, "time", Mock(monotonic=lambda: next(seconds))))
        self.enterContext(patch.object(steps, "log"))
        self.assertEqual(self.outcome([away] * 99 + [thrown, 1], patience=math.inf)[0], 1)
        end = self.outcome([thrown] * 99 + [1], patience=math.inf)[0]
        self.assertEqual(end, "MayHaveRun: stopped")

    def test_repeats_as_the_vectors_say(self):
        lines = [line for line in VECTORS.read_text().splitlines() if line[:1] not in ("", "#")]
        self.assertTrue(lines)
        for line in lines:
            *failure, twice, served, expected = line.split()
            found = steps.repetition_after(
                error_of(*failure), may_run_twice=twice == "yes", is_served=served == "yes"
            )
            self.assertEqual(found.name.lower(), expected, line)
