"""A batch of 0.4.0 can be submitted again. Without its check, a client writes the same bytes."""

import warnings
from collections import namedtuple
from unittest.mock import patch

import troupe
from both_ways import LONG_S, Asyncio, Blocking
from test_schemas import description
from troupe.job_encoder import JobEncoder

Place = namedtuple("Place", "lon lat")
JOBS = [{"to": Place(13.0, 52.5) if number % 5 == 3 else [1.0, number]} for number in range(14)]


def describe(*_):
    yield from ()
    place = {"lat": "float", "lon": "float"}
    pool = description("go", Go={"to": "Place", "at": "time"}, Place=place)
    pool["kind"]["messages"][0]["is_idempotent"] = True
    return pool


def broken(jobs):
    yield from jobs
    yield "no job"


class FormerJobs:
    def setUp(self):
        super().setUp()
        self.old = self.connect(self.address, check=False, patience=LONG_S)
        self.enterContext(patch.object(JobEncoder, "_describe", describe))
        self.enterContext(patch.multiple(troupe.submission, PART_MESSAGES=2, PART_S=LONG_S))
        self.enterContext(warnings.catch_warnings(action="error", category=UserWarning))

    def submit(self, client, jobs):
        return self.done(client.submit("go", "Go", iter(jobs), id=self._testMethodName))

    def assert_refuses_other_jobs(self):
        with self.assertRaisesRegex(troupe.Refused, "other messages"):
            self.submit(self.client, [{}, *JOBS[1:]])

    def test_completes_and_repeats_a_batch_with_named_tuples_by_position(self):
        self.assertRaises(TypeError, self.submit, self.old, broken(JOBS[:9]))
        for _ in range(2):
            with self.assertWarnsRegex(troupe.ValueWarning, "stays so"):
                batch = self.submit(self.client, JOBS)
        self.submit(self.old, JOBS)
        self.assertEqual(self.done(batch.progress()).size, len(JOBS))
        self.assert_refuses_other_jobs()

    def test_completes_and_repeats_a_new_batch_by_name(self):
        self.assertRaises(TypeError, self.submit, self.client, broken(JOBS[:9]))
        for _ in range(2):
            batch = self.submit(self.client, JOBS)
        self.assertEqual(self.done(batch.job(13)).input, {"to": {"lon": 13.0, "lat": 52.5}})
        self.assert_refuses_other_jobs()

    def test_rejects_an_unreadable_job_unless_it_is_stored(self):
        jobs = [{"at": "soon"}] * 3 + [{"at": "2026-12-03"}]
        with self.assertRaisesRegex(troupe.Mistyped, "message 0: Go.at must be time"):
            self.submit(self.client, jobs)
        self.submit(self.old, jobs)
        with self.assertWarns(troupe.ValueWarning):
            self.submit(self.client, jobs)


class BlockingTest(FormerJobs, Blocking):
    pass


class AsyncioTest(FormerJobs, Asyncio):
    pass
