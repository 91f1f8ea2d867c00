"""`publish` refuses the values that no actor can read."""

import asyncio
import unittest
from datetime import timedelta
from unittest.mock import patch

import troupe
from both_ways import LONG_S, Asyncio, Blocking
from test_schemas import description
from troupe import protocol, schemas


class Publish:
    program = "trouped"

    def publish(self, message, fields):
        return self.client.publish(self.desk, message, fields, LONG_S)

    def test_refuses_only_a_value_that_does_not_fit(self):
        heard = self.done(self.client.subscribe(self.desk, LONG_S))
        for _ in range(2):
            with self.assertRaisesRegex(troupe.Mistyped, "Increment.by must be int"):
                self.done(self.publish("Increment", {"by": "two"}))
        for message, fields in (("Increment", {"by": 2.0, "more": 1}), ("OfPython", {"by": "two"})):
            self.done(self.publish(message, fields))
            self.assertEqual(self.done(heard.next(LONG_S)), troupe.Published(message, fields))

    def test_sends_anything_without_the_check(self):
        self.client = self.connect(self.address, check=False)
        self.done(self.publish("Increment", {"by": "two"}))


class BlockingTest(Publish, Blocking):
    pass


class AsyncioTest(Publish, Asyncio):
    def test_keeps_the_order_while_it_waits_for_the_types(self):
        async def publish_all():
            await asyncio.gather(*(self.publish("Increment", {"by": by}) for by in range(50)))

        heard = self.done(self.client.subscribe(self.desk, LONG_S))
        self.done(publish_all())
        numbers = [self.done(heard.next(LONG_S)).fields["by"] for _ in range(50)]
        self.assertEqual(numbers, list(range(50)))


def ask_with(value):
    return protocol.CONTROL, "Publish", protocol.publication("news", "Wait", {"value": value})


def types_with(*names):
    return {"kinds": [description("a", Wait={"value": name})["kind"] for name in names]}


class WithoutANode(unittest.TestCase):
    def test_one_reader_among_namesakes_is_enough(self):
        known, types = schemas.Schemas(), types_with("bool", "duration")
        for good in (True, 0, timedelta(seconds=30)):
            known.check(types, *ask_with(good))
            self.assertIsNotNone(known.known_fit(*ask_with(good)))
        for bad in (30, "soon", None):
            self.assertIsNone(known.known_fit(*ask_with(bad)))
            self.assertRaises(troupe.Mistyped, known.check, types, *ask_with(bad))

    def test_asks_again_for_a_message_that_nobody_had(self):
        known = schemas.Schemas()
        known.check(types_with(), *ask_with(1))
        self.assertIsNotNone(known.known_fit(*ask_with(1)))
        with patch.object(schemas, "TYPES_S", 0):
            known.check(types_with(), *ask_with(1))
        self.assertIsNone(known.known_fit(*ask_with(1)))
