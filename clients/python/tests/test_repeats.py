"""G7: which asks a client sends again. A real node handles them, and their answers get lost."""

import asyncio
from unittest.mock import patch

import msgpack
import troupe
from both_ways import LONG_S, Asyncio, Blocking
from troupe import protocol
from troupe.connection import Connection

NOT_RUN, MAY_HAVE_RUN = 1, 2
BREAK = None


def failure(kind, outcome, code="unavailable"):
    return msgpack.packb([kind, protocol.OUTCOMES.index(outcome), "", protocol.code(code)])


class Repeats:
    def spoil(self, *fates):
        """Each of the next answers becomes a failure, or breaks the connection."""
        self.ask("Note")  # for the description
        left, read = list(fates), Connection.read

        def spoiled(connection):
            records = read(connection)
            if not records or not left:
                return records
            if (fate := left.pop(0)) is BREAK:
                connection.problem = "the connection broke"
                return []
            return [(protocol.FAILURE, records[0][1][:8] + fate), *records[1:]]

        return patch.object(Connection, "read", spoiled)

    def test_repeats_an_ask_with_once_and_it_counts_once(self):
        lost = [failure(MAY_HAVE_RUN, outcome) for outcome in ("node_lost", "stopped")]
        with self.spoil(BREAK, *lost):
            self.assertEqual(self.ask("Step", {"id": 7, "to": 1}), 1)
        with self.spoil(BREAK):
            self.assertEqual(self.ask("Step", [8, 2]), 2)

    def test_repeats_an_idempotent_ask(self):
        row = {"messages": [{"name": "Note", "is_idempotent": True}]}
        self.client._schemas.check({"where": {"kind": ""}, "kind": row}, self.desk, "Note", None)
        with self.spoil(BREAK):
            self.assertEqual(self.ask("Note", {"text": "a"})["text"], "a")

    def test_repeats_any_ask_that_a_lost_node_has_not_run(self):
        with self.spoil(failure(NOT_RUN, "node_lost")):
            self.ask("Note")

    def test_repeats_neither_an_unsafe_ask_nor_an_exception(self):
        for fate, *ask in (
            (BREAK, "Note"),
            (BREAK, "Step", {"id": 0}),
            (failure(MAY_HAVE_RUN, "node_lost"), "Step"),
            (failure(MAY_HAVE_RUN, "stopped", "internal"), "Step", {"id": 1}),
        ):
            with self.spoil(fate), self.assertRaises(troupe.MayHaveRun):
                self.ask(*ask)

    def test_never_says_not_run_after_a_try_that_may_have_run(self):
        with self.spoil(BREAK, failure(NOT_RUN, "mailbox_full")):
            with self.assertRaisesRegex(troupe.MayHaveRun, "mailbox_full"):
                self.ask("Step", {"id": 1, "to": 1})

    def test_ends_the_repeats_at_the_timeout(self):
        with self.spoil(*[failure(MAY_HAVE_RUN, "node_lost")] * 10_000):
            with self.assertRaises((troupe.MayHaveRun, troupe.NotRun)):
                self.done(self.client.ask(self.desk, "Step", {"id": 1}, timeout=0.25))


class BlockingTest(Repeats, Blocking):
    pass


class AsyncioTest(Repeats, Asyncio):
    def test_keeps_the_order_of_repeated_asks(self):
        with self.spoil(BREAK):
            steps = [{"id": to, "to": to} for to in range(1, 21)]
            asks = [self.client.ask(self.desk, "Step", step, LONG_S) for step in steps]
            replies = self.done(asyncio.gather(*map(self.loop.create_task, asks)))
        self.assertEqual(replies, list(range(1, 21)))
