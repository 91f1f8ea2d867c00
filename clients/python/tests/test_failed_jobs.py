"""Finding, reading, retrying and accepting failed jobs."""

import unittest
from datetime import UTC, datetime
from unittest.mock import Mock

import troupe
from both_ways import LONG_S, Asyncio, Blocking, runner_with
from test_worker import eventually
from troupe import batches, pools


class FailedJobs:
    program = "trouped"
    flags = ("--pool", "lists=ls /no/{name}")

    def failed(self, name):
        options = {"id": f"night/{name}", "attempts": 1, "wait_for_worker": LONG_S}
        batch = self.done(self.client.submit("lists", "Run", {"name": name}, **options))
        self.assertFalse(self.done(batch.next(LONG_S)).ok)
        return batch

    def test_finds_retries_and_accepts_failed_jobs(self):
        client, done = self.client, self.done
        first, second = self.failed("first"), self.failed("second")
        self.assertIn("/no/first", done(first.logs()))
        self.assertIn("/no/second", done(client.logs("night/second/0")))
        rows = [(row.id, row.pool) for row in self.all_of(client.batches("night/"))]
        self.assertEqual(rows, [(first.id, "lists"), (second.id, "lists")])
        eventually(lambda: done(client.count_pool("lists")).failed == 2)
        self.assertRaisesRegex(troupe.Refused, "no pool", lambda: done(client.count_pool("list")))

        behind = done(client.submit("squares", "Square", {"number": 3}, after=[first, second]))
        self.assertTrue(done(first.accept()).is_accepted)
        long_ago = datetime(2000, 1, 1, tzinfo=UTC)
        self.assertEqual(self.steer(client.retry_failed, until=long_ago), 0)
        self.assertEqual(self.steer(client.retry_failed, failure="third"), 0)
        eventually(lambda: self.steer(client.retry_failed, since=long_ago) == 1)
        self.assertGreater(self.all_of(done(client.batch(second.id)))[-1].position, 0)
        eventually(lambda: self.steer(client.accept_failed) or done(second.progress()).is_accepted)
        self.assertEqual(done(behind.reply(timeout=LONG_S)), 9)

    def steer(self, call, **selection):
        try:
            return self.done(call("lists", **selection))
        except troupe.MayHaveRun:  # a stalled batch has not answered in time
            return 0


class BlockingTest(FailedJobs, Blocking):
    pass


class AsyncioTest(FailedJobs, Asyncio):
    pass


def answered(call, *answers):
    return runner_with(ask=Mock(side_effect=answers)).run(call)


class StepsTest(unittest.TestCase):
    def test_goes_on_from_the_next_of_an_empty_page(self):
        status = {"id": "b", "to": "p", "message": "Run", "created": 1}
        pages = {
            start: {"results": rows, "next": following, "is_over": bool(rows), "status": status}
            for start, rows, following in [(0, [], 5), (5, [], 9), (9, [{"position": 9}], 10)]
        }
        reader = batches.BatchReader(Mock(caller=Mock(job_id="")), status, 0, Mock())
        reading = reader._read_page()
        ask = next(reading)
        with self.assertRaises(StopIteration):
            while True:
                ask = reading.send(pages.pop(ask.fields["from"]))
        self.assertEqual((pages, reader.position), ({}, 9))

    def test_takes_all_steps_and_tells_of_gaps(self):
        first, last = {"next": "a", "changed": 1}, {"next": "", "changed": 3, "unknown": []}
        self.assertEqual(answered(pools.steer_failed("a", False), first, last), 3)
        with self.assertRaisesRegex(troupe.MayHaveRun, "3 jobs .*: b is away"):
            answered(pools.steer_failed("a", False), last | {"unknown": ["b is away"]})
