"""Lets one test run with the blocking client and with the asyncio client."""

import asyncio
import gc
import sys
import tempfile
import unittest
import warnings
from unittest.mock import Mock, patch

import troupe
from test_client import KEYS, Node, own_address

LONG_S = 60
FEW_PLACES = 20  # a call with no more has opened no socket


def runner_with(**methods):
    """Takes steps without a node. `methods` stand for those of a BlockingExchange."""
    return troupe.steps.Runner(Mock(call=lambda use, steps: use(Mock(**methods), steps)))


def interrupted_everywhere(call, after_each=lambda: None):
    """Repeats `call`, with Ctrl-C at a new place of the package each time, until it returns.

    The places are those where Python handles signals: a function begins, or one in C has returned.
    """
    seen = set()

    def interrupt(frame, event, _):
        place = (frame.f_code, frame.f_lineno)
        is_own = frame.f_globals.get("__package__") == "troupe"
        if event in ("call", "c_return") and is_own and place not in seen:
            seen.add(place)
            raise KeyboardInterrupt

    # An interrupt may come inside __del__, or leave a socket to the garbage collector.
    quiet = warnings.catch_warnings(action="ignore", category=ResourceWarning)
    with quiet, patch.object(sys, "unraisablehook", lambda _: None):
        while True:
            try:
                sys.setprofile(interrupt)
                result = call()
                break
            except KeyboardInterrupt:
                pass
            finally:
                sys.setprofile(None)
            after_each()
        if len(seen) > FEW_PLACES:
            gc.collect()
    return result


class Blocking(unittest.TestCase):
    """Has a node of `program`, and a client for it."""

    program = "desk"  # cluster-tests/gateway/desk.cpp
    flags = ()
    make = troupe.Client

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.address = own_address().replace("17400", "17470")
        cls.addClassCleanup(Node(folder, cls.address, program=cls.program, flags=cls.flags).kill)

    def setUp(self):
        self.desk = f"desk/{self._testMethodName}"
        self.client = self.connect(self.address, patience=LONG_S)

    def connect(self, *servers, **options):
        client = self.make(*servers, **{"keys": KEYS} | options)
        self.addCleanup(lambda: self.done(client.close()))
        return client

    def ask(self, message, fields=None):
        return self.done(self.client.ask(self.desk, message, fields, LONG_S))

    def done(self, result):
        return result

    def all_of(self, items):
        return list(items)


class Asyncio(Blocking):
    def setUp(self):
        self.loop = self.enterContext(asyncio.Runner()).get_loop()
        super().setUp()

    def make(self, *servers, **options):
        return self.done(troupe.AsyncClient(*servers, **options).__aenter__())

    def done(self, call):
        return self.loop.run_until_complete(call)

    def all_of(self, items):
        async def collect():
            return [item async for item in items]

        return self.done(collect())
