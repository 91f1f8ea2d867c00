"""The jobs of a source that pauses begin meanwhile."""

import asyncio
import threading
from unittest.mock import patch

import troupe
from both_ways import LONG_S, Asyncio, Blocking
from test_worker import eventually
from troupe.submission import Submission


class Sources:
    program = "trouped"

    def setUp(self):
        super().setUp()
        self.enterContext(patch.object(troupe.submission, "PART_S", 0.01))
        self.enterContext(patch.object(troupe.job_sources, "LOOK_S", 0.01))

    def assert_squares(self, pause):
        jobs = self.jobs(pause)
        batch = self.done(self.client.submit("squares", "Square", jobs, id=self._testMethodName))
        self.assertEqual(self.all_of(batch.replies()), [0, 1, 4])

    def test_stores_each_job_before_the_next_one_comes(self):
        other = self.enterContext(troupe.Client(self.address, patience=LONG_S))

        def sizes():
            return [row.progress.size for row in other.batches(self._testMethodName)]

        self.assert_squares(lambda number: eventually(lambda: sizes() == [number + 1]))

    def test_outlives_an_outage_that_ends_with_the_pause(self):
        failed, send = threading.Event(), Submission._send_alone

        def fail_once(*given):
            if not failed.is_set():
                failed.set()
                raise troupe.NotConnected("no node answered")
            return send(*given)

        with patch.object(Submission, "_send_alone", fail_once):
            self.assert_squares(lambda _: failed.wait(LONG_S))


class BlockingTest(Sources, Blocking):
    def jobs(self, pause):
        for number in range(3):
            self.assertIs(threading.current_thread(), threading.main_thread())
            yield {"number": number}
            pause(number)


class AsyncioTest(Sources, Asyncio):
    async def jobs(self, pause):
        for number in range(3):
            yield {"number": number}
            await asyncio.to_thread(pause, number)
