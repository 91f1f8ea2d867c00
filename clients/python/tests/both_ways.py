"""Lets one test run with the blocking client and with the asyncio client."""

import asyncio
import tempfile
import unittest

import troupe
from test_client import Node, own_address

LONG_S = 60


class Blocking(unittest.TestCase):
    """Has a node of `program`, and a client for it."""

    program = "desk"  # cluster-tests/gateway/desk.cpp
    make = troupe.Client

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.address = own_address().replace("17400", "17470")
        cls.addClassCleanup(Node(folder, cls.address, program=cls.program).kill)

    def setUp(self):
        self.desk = f"desk/{self._testMethodName}"
        self.client = self.connect(self.address, patience=LONG_S)

    def connect(self, *servers, **options):
        client = self.make(*servers, **options)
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
