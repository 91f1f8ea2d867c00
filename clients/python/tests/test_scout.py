"""When a client gives up a node that still gives signs of life."""

import unittest
from unittest.mock import Mock

import msgpack
from troupe import protocol, scout


class ScriptedNode:
    """A connection. Its node has the next of `conditions` at each question; None is silence."""

    problem = ""
    read_bytes = 0

    def __init__(self, server, *conditions):
        self.server, self.conditions, self.answers = server, list(conditions), []
        self.close = Mock()

    def write(self, requests):
        code = self.conditions.pop(0) if len(self.conditions) > 1 else self.conditions[0]
        at = protocol.TO_NAME_START.size + len(protocol.CONTROL) + 4
        body = msgpack.packb({"conditions": [{"code": code}]})
        if code is not None:
            self.answers.append((protocol.REPLY, requests[0][at : at + 8] + bytes(4) + body))

    def read(self):
        answers, self.answers = self.answers, []
        return answers


class ScoutTest(unittest.TestCase):
    def choice(self, own, b, c, open_bytes=0):
        """The node to which it moves within 15 s."""
        node = ScriptedNode("a", *own)
        others = {"b": ScriptedNode("b", b), "c": ScriptedNode("c", c)}
        servers = Mock(others=lambda _: list(others))
        servers.only = lambda untried: Mock(dial=lambda: (others[name] for name in untried))
        clock = Mock(return_value=0)
        watch = scout.Scout(servers, node, scout.HEALTH, lambda: open_bytes, clock)
        for tick in range(150):
            clock.return_value = tick / 10
            for record in node.read():
                watch.note_record(*record)
            watch.advance()
            if watch.reason_to_leave:
                others["b"].close.assert_called()
                return servers.prefer.call_args.args[0]
        return None

    def test_moves_to_the_first_node_that_serves(self):
        self.assertEqual(self.choice(["joining"], "", ""), "b")
        self.assertEqual(self.choice(["", "paused"], "paused", "store_slow"), "c")
        self.assertEqual(self.choice(["", None], None, ""), "c")

    def test_stays_through_an_outage_of_all_nodes_and_at_its_end(self):
        self.assertIsNone(self.choice(["paused"], "paused", None))
        self.assertIsNone(self.choice(["paused", ""], "", ""))

    def test_moves_on_from_a_node_that_drains(self):
        self.assertEqual(self.choice(["leaving"], "", ""), "b")

    def test_stays_with_a_node_that_receives_a_large_message(self):
        self.assertIsNone(self.choice([None], "", "", open_bytes=1_000_000))
