"""A reply of the type Stream is an iterator."""

import asyncio
import contextlib
from unittest.mock import patch

import troupe
from both_ways import LONG_S, Asyncio, Blocking, interrupted_everywhere
from troupe.connection import Connection

ENDLESS = {"count": 2**31 - 1}
BEFORE_EXPIRY_S = 25  # a node ends a stream without a reader after 30 s


def circles(count):
    return [{"radius": radius} for radius in range(count)]


class Streams:
    def setUp(self):
        super().setUp()
        # A stream ends with its connection, which a client gives up if a stalled node is silent.
        self.enterContext(patch.object(troupe.connection, "SILENT_S", LONG_S))

    def assert_serves(self):
        self.done(self.client.ask(self.desk, "Note", timeout=BEFORE_EXPIRY_S))

    def test_gives_all_items_in_order(self):
        for count in (3, 0, 600):
            self.assertEqual(self.all_of(self.ask("Draw", {"count": count})), circles(count))

    def test_raises_a_refusal_behind_the_items(self):
        stream = self.ask("Draw", {"count": 2, "refusal": "no ink"})
        self.assertEqual([self.done(stream.next(LONG_S)) for _ in range(2)], circles(2))
        self.assertRaisesRegex(troupe.Refused, "no ink", self.all_of, stream)

    def test_frees_the_actor_when_it_is_closed_or_dropped(self):
        stream = self.ask("Draw", ENDLESS)
        self.done(stream.next())
        self.done(stream.aclose() if isinstance(self, Asyncio) else stream.close())
        self.assertEqual(self.all_of(stream), [])
        self.assert_serves()
        self.ask("Draw", ENDLESS)
        self.assert_serves()

    def test_fails_with_its_connection_and_never_seems_complete(self):
        stream = self.ask("Draw", ENDLESS)
        self.done(stream.next())

        def broken(connection):
            connection.problem = "the connection broke"
            return []

        with patch.object(Connection, "read", broken):
            self.assertRaises(troupe.MayHaveRun, self.all_of, stream)
        self.assertRaises(troupe.MayHaveRun, self.all_of, stream)

    def test_goes_on_after_a_timeout(self):
        self.enterContext(patch.object(troupe.steps, "ANSWER_S", 0))
        stream = self.ask("Draw", {"count": 600})
        items = []
        with patch.object(Connection, "read", lambda _: []), self.assertRaises(troupe.TimedOut):
            while True:
                items.append(self.done(stream.next(timeout=0)))
        self.assertEqual(items + self.all_of(stream), circles(600))


class BlockingTest(Streams, Blocking):
    def test_an_interrupt_loses_no_item(self):
        stream = self.ask("Draw", {"count": 300})
        items = [interrupted_everywhere(stream.next) for _ in range(300)]
        self.assertEqual(items + list(stream), circles(300))


class AsyncioTest(Streams, Asyncio):
    def test_a_cancelled_wait_loses_no_item(self):
        stream, items = self.ask("Draw", {"count": 300}), []
        while len(items) < 300:
            wait = self.loop.create_task(stream.next())
            self.loop.call_soon(wait.cancel)
            with contextlib.suppress(asyncio.CancelledError):
                items.append(self.done(wait))
        self.assertEqual(items + self.all_of(stream), circles(300))

    def test_a_cancelled_ask_frees_the_actor(self):
        self.assert_serves()
        asked = self.loop.create_task(self.client.ask(self.desk, "Draw", ENDLESS, LONG_S))
        write = Connection.write
        with patch.object(Connection, "write", lambda *given: write(*given) or asked.cancel()):
            self.assertRaises(asyncio.CancelledError, self.done, asked)
        self.assert_serves()
