"""The requests that are open at a node that leaves."""

import asyncio
import unittest
from unittest.mock import Mock

import msgpack
from troupe import protocol
from troupe.node_link import NodeLink, Request


def request(number, actor):
    return Request(number, protocol.request(number, actor, "Add", {}, 0), 0, asyncio.Future())


def failure(number, kind):
    return protocol.FAILURE, number.to_bytes(8, "little") + msgpack.packb([kind, 4, "", 11])


class NodeLinkTest(unittest.IsolatedAsyncioTestCase):
    async def test_the_last_failure_stands_only_for_requests_without_an_answer(self):
        link = NodeLink(Mock(read=lambda: [failure(1, 2), failure(0, 1), failure(2, 1)]), 1)
        link.write([request(number, "a") for number in (1, 2, 999)])
        ends = []
        link.read(lambda _, one, error: ends.append((one.number, error.is_turned_away)))
        self.assertEqual(ends, [(1, False), (2, True), (999, True)])

    async def test_a_request_follows_an_open_one_for_its_name_once(self):
        link = NodeLink(Mock(), 1)
        link.write([request(1, "a")])
        waiting = [request(2, "a")._replace(turned_away_on=1), request(3, "b"), request(4, "a")]
        link.write_followers(waiting)
        self.assertEqual((list(link.written), [one.number for one in waiting]), ([1, 4], [2, 3]))
