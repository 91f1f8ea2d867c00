"""Timeouts, interrupts and cancelled waits leave a client usable, and lose no result."""

import asyncio
import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import patch

import troupe
from both_ways import LONG_S, Asyncio, Blocking, interrupted_everywhere

JOBS = [{"number": number} for number in range(3)]
SQUARES = [0, 1, 4]


class Waits:
    program = "trouped"

    def submit(self, jobs=JOBS):
        return self.done(self.client.submit("squares", "Square", jobs))

    @contextlib.contextmanager
    def paused_batch(self):
        self.done(self.client.pause_pool("squares"))
        try:
            yield self.submit()
        finally:
            self.done(self.client.resume_pool("squares"))

    def scan_of_three(self):
        self.enterContext(patch.object(troupe.states, "PAGE_STATES", 2))
        names = [f"counter/scan{key}" for key in range(3)]
        for name in names:
            self.done(self.client.ask(name, "Increment", timeout=LONG_S))
        return self.client.states("counter/scan*"), names

    def test_each_wait_for_a_batch_takes_a_timeout_and_can_go_on(self):
        self.enterContext(patch.object(troupe.steps, "ANSWER_S", 0.01))
        with self.paused_batch() as batch:
            replies, results = batch.replies(timeout=0), batch.results(timeout=0.01)
            self.assertRaises(troupe.TimedOut, self.all_of, replies)
            self.assertRaises(TimeoutError, self.all_of, results)
            for wait in (batch.reply, batch.next):
                with self.assertRaises(troupe.TimedOut):
                    self.done(wait(timeout=0))
        self.assertEqual([self.done(replies.next(LONG_S)) for _ in JOBS], SQUARES)
        self.assertCountEqual([one.reply for one in self.all_of(batch.results(LONG_S))], SQUARES)
        self.assertEqual(self.done(batch.reply(2, timeout=LONG_S)), 4)

    def test_a_subscription_takes_a_timeout_and_can_go_on(self):
        heard = self.done(self.client.subscribe("quiet", LONG_S))
        with self.assertRaises(troupe.TimedOut):
            self.done(heard.next(timeout=0))
        self.done(self.client.publish("quiet", "Line", timeout=LONG_S))
        self.assertEqual(self.done(heard.next(LONG_S)), troupe.Published("Line", {}))

    def test_replies_end_at_a_failed_job_and_can_be_closed_as_generators_can(self):
        batch = self.submit([{"number": 2**40}, *JOBS])
        failing, closed = batch.replies(), batch.replies(1)
        self.assertRaises(troupe.JobFailed, self.all_of, failing)
        self.done(closed.aclose() if isinstance(self, Asyncio) else closed.close())
        self.assertEqual(self.all_of(failing) + self.all_of(closed), [])


class BlockingTest(Waits, Blocking):
    def test_close_ends_the_waits_of_other_threads_only_on_request(self):
        threads = self.enterContext(ThreadPoolExecutor())
        heard = self.client.subscribe("closing", LONG_S)
        first = threads.submit(heard.next, LONG_S)
        self.client.close()
        self.client.publish("closing", "Line", timeout=LONG_S)
        self.assertEqual(first.result().message, "Line")
        with self.paused_batch() as batch:
            began, request = threading.Semaphore(0), troupe.protocol.request
            with patch("troupe.protocol.request", lambda *all: began.release() or request(*all)):
                waits = [threads.submit(one, timeout=LONG_S) for one in (heard.next, batch.reply)]
                began.acquire()
            self.client.close(end_waits=True)
            for wait in (*(one.result for one in waits), batch.next):
                self.assertRaisesRegex(troupe.TroupeError, "the client was closed", wait)
        self.assertEqual(list(self.client.batch(batch.id).replies()), SQUARES)

    def test_an_interrupt_anywhere_in_an_ask_leaves_the_client_usable(self):
        text = "x" * 270_000  # in several frames

        def say():
            self.assertTrue(self.client.ask("echo", "Say", {"text": text}, LONG_S) == text)

        say()
        interrupted_everywhere(say, after_each=say)

    def test_an_interrupt_anywhere_in_a_submit_lets_it_be_repeated(self):
        def submit():
            return self.client.submit("squares", "Square", iter(JOBS), id="interrupted")

        with patch.object(troupe.steps, "log"):
            self.assertEqual(list(interrupted_everywhere(submit).replies()), SQUARES)

    def test_an_interrupt_anywhere_in_a_loop_loses_no_result(self):
        def three_of(items):
            return [interrupted_everywhere(items.__next__) for _ in range(3)]

        batch = self.submit()
        self.assertEqual(three_of(batch.replies()), SQUARES)
        self.assertCountEqual([one.reply for one in three_of(batch)], SQUARES)
        scan, names = self.scan_of_three()
        self.assertEqual([one.name for one in three_of(scan)], names)
        heard = self.client.subscribe("busy", LONG_S)
        for job in JOBS:
            self.client.publish("busy", "Line", job, LONG_S)
        self.assertEqual([one.fields for one in three_of(heard)], JOBS)


class AsyncioTest(Waits, Asyncio):
    async def next_after_cancels(self, items):
        for turns in itertools.count():
            wait = asyncio.ensure_future(anext(items))
            for _ in range(turns):
                await asyncio.sleep(0)
            if turns < 10:
                wait.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                return await wait

    def test_a_cancelled_wait_loses_no_result(self):
        def three_of(items):
            return [self.done(self.next_after_cancels(items)) for _ in range(3)]

        batch = self.submit()
        self.assertEqual(three_of(batch.replies()), SQUARES)
        self.assertCountEqual([one.reply for one in three_of(batch.results())], SQUARES)
        scan, names = self.scan_of_three()
        self.assertEqual([one.name for one in three_of(scan)], names)
        for name in "abc":
            self.done(self.client.set_schedule(name, "0 0 1 1 *", "squares", "Square", {}))
        self.assertEqual([one.name for one in three_of(self.client.schedules())], list("abc"))

    def test_an_interrupt_of_the_loop_leaves_the_client_usable(self):
        def say():
            return self.client.ask("echo", "Say", {"text": "a"}, LONG_S)

        self.done(say())
        first = self.loop.create_task(say())
        with patch.object(troupe.protocol, "batch", side_effect=KeyboardInterrupt):
            self.assertRaises(KeyboardInterrupt, self.done, first)
        self.assertEqual(self.done(say()), "a")
        self.done(asyncio.gather(first, return_exceptions=True))
