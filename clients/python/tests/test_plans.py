"""Batches that start later, replies in order, schedules, and what a job can do with its context."""

import asyncio
import dataclasses
import io
import json
import os
import pickle
import queue
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta, timezone
from unittest.mock import Mock, patch

import troupe
from test_batches import WithNode, numbers
from test_client import BIN, Node, own_address
from test_worker import LONG_S, eventually
from troupe import checkpoints, protocol, work_plan
from troupe.job_encoder import VALUE_BYTES_MAX

HOUR = timedelta(hours=1)


def quicken(test):
    for module in (work_plan, troupe.worker, troupe.async_worker):
        test.enterContext(patch.object(module, "SIGN_S", 0.05))
    test.enterContext(patch.object(troupe.place_steps, "HANDOVER_S", 0.05))
    test.enterContext(patch("sys.stderr", io.StringIO()))


class Blocking:
    """Lets a test call an AsyncClient, and its batches, as it calls a Client."""

    def __init__(self, run, target):
        self._run, self._target = run, target

    def __getattr__(self, name):
        member = getattr(self._target, name)
        return (lambda *a, **k: self._result(member(*a, **k))) if callable(member) else member

    def _result(self, value):
        if hasattr(value, "__anext__"):
            return self._items(value)
        value = self._run(value)
        return Blocking(self._run, value) if isinstance(value, troupe.AsyncBatch) else value

    def _items(self, source):
        async def step():
            return await anext(source, self)

        return iter(lambda: self._run(step()), self)


class Promises:
    """What both clients promise of `self.client`."""

    def test_a_delayed_batch_is_scheduled_and_its_repetition_adds_nothing(self):
        when = datetime.now(timezone(timedelta(hours=9))) + HOUR
        for name, option in (("delay", HOUR), ("delay", 3600), ("start_at", when)):
            batch = self.client.submit("squares", "Square", numbers(90), id=name, **{name: option})
            progress, job = batch.progress(), batch.job(89)
            self.assertEqual((progress.size, progress.replied, progress.failure), (90, 0, ""))
            self.assertEqual((progress.start.state, job.state), ("scheduled", "scheduled"))
            self.assertLess(abs(job.next_time - when), timedelta(seconds=LONG_S))
            self.assertIn('"scheduled"', json.dumps(dataclasses.asdict(progress)))
        self.assertEqual(datetime.fromisoformat(progress.start.time), when)
        soon = self.client.submit("squares", "Square", {"number": 3}, delay=0.01, running_max=1)
        self.assertEqual(soon.reply(), 9)
        self.assertEqual(soon.progress().start.running_max, 1)

    def test_a_batch_waits_for_others_and_a_failure_holds_it(self):
        errors = [OSError("no disk")]
        self.work(Step=lambda _: 1 // (not errors))
        first = self.cluster.submit(self.name, "Step", {}, attempts=1)
        other = self.client.submit("squares", "Square", {"number": 2})
        second = self.client.submit("squares", "Square", {"number": 3}, after=[first, other.id])
        held = (troupe.AwaitedBatch(first.id, "failed"),)
        eventually(lambda: second.progress().start.awaited == held)
        self.assertEqual(second.job(0).state, "blocked")
        errors.clear()
        first.retry()
        self.assertEqual(second.reply(), 9)
        with self.assertRaisesRegex(troupe.Refused, "never"):
            self.client.submit("squares", "Square", {}, after="never")

    def test_a_job_that_has_not_begun_in_time_ends(self):
        self.work(Other=print)
        batch = self.client.submit(self.name, "Missing", {}, start_within=0.05)
        with self.assertRaises(troupe.JobFailed) as failed:
            batch.reply()
        self.assertEqual(failed.exception.result.reason, "not_started")

    def test_gives_the_replies_in_order_and_raises_at_a_failure(self):
        # Their size makes several pages.
        self.work(Echo=lambda job: [job["number"], bytes(300_000)], concurrency=3)
        batch = self.client.submit(self.name, "Echo", numbers(20))
        self.assertEqual([number for number, _ in batch.replies()], list(range(20)))
        self.assertEqual([number for number, _ in batch.replies(18)], [18, 19])
        self.assertEqual((batch.reply(7)[0], batch.position), (7, 0))
        for index in (20, 21):
            self.assertRaises(troupe.Refused, batch.reply, index)
        self.assertEqual(list(self.client.submit("squares", "Square", []).replies()), [])

        jobs = [{"number": number} for number in (2, 2**40, 3)]
        batch = self.client.submit("squares", "Square", jobs)
        replies = batch.replies()
        self.assertEqual(next(replies), 4)
        with self.assertRaisesRegex(troupe.JobFailed, f"{batch.id}/1.*64 bits") as failed:
            next(replies)
        self.assertEqual(pickle.loads(pickle.dumps(failed.exception)).result.index, 1)
        self.assertEqual(batch.reply(2), 9)

    def test_one_reply_does_not_wait_for_the_other_jobs(self):
        self.work(Step=lambda job: 1 // job["number"])
        batch = self.client.submit(self.name, "Step", numbers(2))
        self.addCleanup(batch.cancel)
        self.assertEqual(batch.reply(1), 1)

    def test_a_submit_tells_that_its_id_was_over(self):
        for was_over in (False, True):
            batch = self.client.submit("squares", "Square", numbers(50), id=self.name)
            self.assertEqual((list(batch.replies())[7], batch.was_over), (49, was_over))

    def test_an_error_of_the_jobs_names_the_batch(self):
        def jobs(count, error):
            yield from numbers(count)
            raise error

        for error in (KeyError("cents"), troupe.NotRun("of another client"), SystemExit(3)):
            text = str(error)
            with self.assertLogs("troupe") as logged, self.assertRaises(type(error)):
                self.client.submit("squares", "Square", jobs(50, error))
            self.assertEqual(str(error), text)
            self.assertIn(error.batch_id, error.__notes__[0])
            self.assertIn(error.batch_id, logged.output[0])
            self.assertFalse(self.cluster.batch(error.batch_id).progress().is_closed)
        with self.assertRaises(KeyError) as early:
            self.client.submit("squares", "Square", jobs(3, KeyError()))
        self.assertFalse(hasattr(early.exception, "batch_id"), "nothing was stored")

    def test_cancels_by_prefix(self):
        for name in ("film/a", "film/b", "filmed"):
            batch = self.client.submit("squares", "Square", {}, id=name, delay=HOUR)
        self.assertCountEqual(self.client.cancel_batches("film/"), ["film/a", "film/b"])
        self.assertTrue(self.client.batch("film/b").progress().is_cancelled)
        self.assertFalse(batch.progress().is_cancelled)
        self.assertRaises(ValueError, self.client.cancel_batches, "")

    def test_sets_runs_pauses_and_removes_a_schedule(self):
        words = ("year/end", "0 3 L 12 *", "squares", "Square")
        for _ in range(2):
            status = self.client.set_schedule(*words, numbers(3), zone="Asia/Tokyo", attempts=2)
        self.assertEqual((status.pool, status.size, status.runs), ("squares", 3, ()))
        self.assertEqual(f"{status.next_time:%m-%d %H}", "12-30 18")
        self.assertTrue(self.client.pause_schedule("year/end").is_paused)
        (run,) = self.client.run_schedule("year/end").runs
        self.assertEqual(list(self.client.batch(run.batch).replies()), [0, 1, 4])
        eventually(lambda: self.client.schedule("year/end").runs[0].outcome == "succeeded")
        self.assertEqual(self.client.resume_schedule("year/end").next_time, status.next_time)
        self.assertEqual([one.name for one in self.client.schedules("year/")], ["year/end"])
        self.assertEqual(list(self.client.schedules("other")), [])
        self.client.remove_schedule("year/end")
        self.assertRaises(troupe.Refused, self.client.schedule, "year/end")
        for *wrong, error in (
            ("a", "every day", "squares", "Square", {}, troupe.Refused),
            ("a", None, "squares", "Square", {}, TypeError),
            ("", *words[1:], {}, ValueError),
            (*words, {"numbr": 1}, troupe.Mistyped),
            (*words, iter(dict, None), ValueError),
        ):
            self.assertRaises(error, self.client.set_schedule, *wrong)


class BlockingTest(Promises, WithNode):
    def setUp(self):
        super().setUp()
        quicken(self)
        self.client = self.cluster

    def test_explains_a_bad_plan_and_stores_nothing(self):
        for options, error, text in (
            ({"delay": -1}, ValueError, "negative"),
            ({"delay": "1h"}, TypeError, "seconds"),
            ({"delay": True}, TypeError, "seconds"),
            ({"start_within": True}, TypeError, "seconds"),
            ({"start_within": 0}, ValueError, "None for no limit"),
            ({"running_max": True}, TypeError, "whole number"),
            ({"delay": 1e12}, ValueError, "10 years"),
            ({"start_at": datetime(2030, 1, 1)}, TypeError, "time zone"),
            ({"start_at": 1e9}, TypeError, "datetime"),
            ({"start_at": datetime(9999, 1, 1, tzinfo=UTC)}, ValueError, "10 years"),
            ({"start_at": datetime.now(UTC), "delay": 1}, ValueError, "not both"),
            ({"running_max": 1.5}, ValueError, "whole number"),
            ({"after": 7}, TypeError, "id of a batch"),
            ({"after": ""}, ValueError, "id of a batch"),
        ):
            with self.subTest(options), self.assertRaisesRegex(error, text):
                self.client.submit("squares", "Square", {}, id=self.name, **options)
        self.assertRaises(troupe.Refused, self.client.batch, self.name)

    def test_a_schedule_takes_no_text_for_a_flag_and_no_deadline_of_0(self):
        schedule = (self.name, "@daily", "squares", "Square", {})
        with self.assertRaisesRegex(TypeError, "True or False"):
            self.client.set_schedule(*schedule, overlap="no")
        with self.assertRaisesRegex(ValueError, "None for no limit"):
            self.client.set_schedule(*schedule, start_within=0)

    def test_the_largest_message_leaves_room_for_a_plan(self):
        before = self.client.submit("squares", "Square", {}, id="x" * 200, delay=HOUR)
        job = {"text": "x" * (VALUE_BYTES_MAX - 11)}
        for _ in range(2):
            batch = self.client.submit("echo", "Say", job, id=self.name, after=[before] * 20)
        self.assertEqual((batch.progress().size, batch.progress().start.state), (1, "blocked"))

    def test_a_thread_that_waits_delays_no_other(self):
        has_begun, may_end = threading.Event(), threading.Event()
        self.work(Wait=lambda _: has_begun.set() or may_end.wait(LONG_S))
        with ThreadPoolExecutor(4) as threads:
            slow = threads.submit(self.client.ask, self.name, "Wait", timeout=LONG_S)
            has_begun.wait(LONG_S)

            def square(number):
                return self.client.submit("squares", "Square", {"number": number}).reply()

            self.assertEqual(list(threads.map(square, range(6))), [0, 1, 4, 9, 16, 25])
            self.client.close()
            self.assertFalse(slow.done())
            may_end.set()
            self.assertTrue(slow.result())

    def test_a_command_sends_the_id_of_its_job_with_its_waits(self):
        with patch.dict(os.environ, TROUPE_JOB_ID="night/7"):
            client = self.enterContext(troupe.Client(self.address))
        batch = client.submit("squares", "Square", {})
        with patch.object(protocol, "request", wraps=protocol.request) as request:
            batch.reply()
            list(batch)
        self.assertEqual({call.args[3]["job"] for call in request.call_args_list}, {"night/7"})


class AsyncTest(Promises, WithNode):
    def setUp(self):
        super().setUp()
        quicken(self)
        runner = self.enterContext(asyncio.Runner())
        self.client = Blocking(runner.run, troupe.AsyncClient(self.address))
        self.addCleanup(self.client.close)


class JobTest(WithNode):
    def setUp(self):
        super().setUp()
        quicken(self)

    def test_a_job_fans_out_and_its_next_attempt_adds_nothing(self):
        def split(_, job):
            with job.client as cluster:
                parts = cluster.submit("squares", "Square", numbers(4), id=f"{job.id}/parts")
                return [sum(parts.replies()) // (job.attempt - 1), parts.was_over]

        async def split_async(_, job):
            async with job.client as cluster:
                parts = await cluster.submit("squares", "Square", numbers(4), id=f"{job.id}/parts")
                total = sum([reply async for reply in parts.replies()])
                return [total // (job.attempt - 1), parts.was_over]

        for kind, handlers in enumerate(
            ({"Split": split}, {"Split": split_async}, {"Split": split, "Other": split_async})
        ):
            self.name += str(kind)
            self.work(**handlers)
            batch = self.cluster.submit(self.name, "Split", {}, backoff=0.001, attempts=2)
            self.assertEqual(batch.reply(), [14, True])

    def test_a_stop_ends_the_waits_of_its_client_and_its_submits(self):
        seen = queue.Queue()

        def wait(_, job):
            later = job.client.submit("squares", "Square", {}, delay=HOUR)
            seen.put("waits")
            for call in (later.reply, lambda: job.client.submit("squares", "Square", {}, id="no")):
                try:
                    call()
                except troupe.TroupeError as error:
                    seen.put(str(error))
            seen.put(later.cancel().is_cancelled)

        self.work(Wait=wait)
        batch = self.cluster.submit(self.name, "Wait", {})
        self.assertEqual(seen.get(timeout=LONG_S), "waits")
        batch.cancel()
        for _ in range(2):
            self.assertIn("asked to stop", seen.get(timeout=LONG_S))
        self.assertIs(seen.get(timeout=LONG_S), True, "it can still clean up")
        self.assertRaises(troupe.Refused, self.cluster.batch, "no")

    def test_why_names_a_pool_whose_jobs_all_wait_for_it(self):
        self.work(Outer=lambda _, job: job.client.submit(self.name, "Inner", {}).reply(), Inner=len)
        batch = self.cluster.submit(self.name, "Outer", {})
        self.addCleanup(batch.cancel)
        why = ("system/control", "Why", {"name": self.name}, LONG_S)
        eventually(lambda: self.cluster.ask(*why)["state"] == "deadlock")

    def test_the_next_attempt_goes_on_from_the_checkpoint(self):
        def count(_, job):
            job.checkpoint([*(job.last_checkpoint or []), job.attempt])
            if len(job.last_checkpoint) == 2:
                raise troupe.RetryAfter(0)
            return 1 // (len(job.last_checkpoint) == 4) and job.last_checkpoint

        self.work(Count=count)
        batch = self.cluster.submit(self.name, "Count", {}, attempts=2, backoff=0.001)
        self.assertRaises(troupe.JobFailed, batch.reply)
        batch.retry()
        self.assertEqual(batch.reply(), [1, 2, 2, 1])

    def test_a_checkpoint_does_not_wait_for_the_next_sign(self):
        may_end = threading.Event()

        def save(_, job):
            job.checkpoint(bytes(1000))
            may_end.wait(LONG_S)

        for module in (troupe.worker, troupe.async_worker):
            self.enterContext(patch.object(module, "SIGN_S", 10 * LONG_S))
        for handlers in ({}, {"Other": asyncio.sleep}):
            self.name += "x"
            self.work(Save=save, **handlers)
            self.addCleanup(may_end.set)
            batch = self.cluster.submit(self.name, "Save", {})
            eventually(lambda batch=batch: batch.job(0).checkpoint_bytes == 1003)


class JobKeysTest(unittest.TestCase):
    def test_a_job_has_only_the_rights_of_its_worker_or_of_the_named_key(self):
        quicken(self)
        folder = self.enterContext(tempfile.TemporaryDirectory())
        keys = f"{folder}/keys"
        for words in ("init", "add worker work split*", "add shop operate squares:Square"):
            line = [f"{BIN}/troupe", "--keys", keys, "keys", *words.split()]
            subprocess.run(line, check=True, capture_output=True)
        address = own_address().replace("17400", "17442")
        self.addCleanup(Node(folder, address, keys).kill)
        threads = self.enterContext(ThreadPoolExecutor(2))

        def split(_, job):
            return job.client.submit("squares", "Square", {"number": 3}, delay=0.001).reply()

        for name, options in (("split", {}), ("split2", {"client_keys": f"{keys}/shop.key"})):
            worker = troupe.Client(address, keys=f"{keys}/worker.key")
            threads.submit(worker.work, name, Split=split, **options)
            self.addCleanup(worker.finish_work)
        with troupe.Client(address, keys=keys) as admin:
            options = {"attempts": 1, "wait_for_worker": LONG_S}
            with self.assertRaisesRegex(troupe.JobFailed, "role work.*client_keys"):
                admin.submit("split", "Split", {}, **options).reply()
            self.assertEqual(admin.submit("split2", "Split", {}, **options).reply(), 9)
        with troupe.Client(address, keys=f"{keys}/shop.key") as shop:
            shop.set_schedule("own", "0 3 1 1 *", "squares", "Square", {})
            self.assertTrue(shop.pause_schedule("own").is_paused)
            with self.assertRaisesRegex(troupe.NotRun, "limited to"):
                shop.set_schedule("other", "0 3 1 1 *", "echo", "Say", {})


class CheckpointsTest(unittest.TestCase):
    def test_is_sent_again_after_a_lost_request_and_then_ever_more_seldom(self):
        kept = checkpoints.Checkpoints()
        kept.on_news = Mock()
        self.assertEqual(kept.for_sign(0), {})
        kept.put(b"a")
        kept.put(b"b")
        self.assertEqual(kept.on_news.call_count, 1)
        self.assertEqual([kept.for_sign(0), kept.for_sign(0)], [{"checkpoint": b"b"}] * 2)
        sent = []
        for second in range(40):
            kept.note_answer()
            sent += [second] * bool(kept.for_sign(second))
        self.assertEqual(sent, [2, 6, 14, 30])

    def test_a_context_refuses_a_large_value_and_ignores_one_after_the_stop(self):
        job = troupe.JobContext()
        job.checkpoint(bytes(checkpoints.BYTES_MAX - 3))
        self.assertRaisesRegex(ValueError, "65536", job.checkpoint, bytes(checkpoints.BYTES_MAX))
        job.checkpoint((1, 2))
        job.request_stop()
        job.checkpoint("late")
        self.assertEqual(job.last_checkpoint, [1, 2])
        self.assertRaisesRegex(troupe.NotConnected, "assign", lambda: job.client)
        job.client = "a fake"
        self.assertEqual(job.client, "a fake")
