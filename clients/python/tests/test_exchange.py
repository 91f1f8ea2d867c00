"""The engine of both clients, and what only its driver for threads promises."""

import ast
import gc
import graphlib
import math
import time
import unittest
import warnings
import weakref
from pathlib import Path
from unittest.mock import Mock, patch

import troupe
from both_ways import LONG_S, Blocking
from troupe import protocol
from troupe.blocking_exchange import Answer, BlockingExchange
from troupe.connection import Connection
from troupe.exchange import Exchange
from troupe.node_link import request_of


class LastTurn(unittest.TestCase):
    def test_a_node_that_turns_an_ask_away_hides_no_earlier_try(self):
        request = request_of(("a", "Add", {}), 0.2, Answer())
        request = request._replace(repeats_until=math.inf, may_run_twice=True)
        dying, leaving = (Mock(problem="", said_at=math.inf, read=list) for _ in range(2))
        dying.write = lambda _: setattr(dying, "problem", "the connection broke")
        leaving.read = lambda: [(0, b"")] if time.monotonic() >= request.deadline else []
        connections = [dying]
        servers = Mock(others=lambda _: [], reason_to_leave=lambda one, _: one.problem)
        servers.dial = lambda: (one for one in [connections.pop() if connections else leaving])
        lost, closed = protocol.OUTCOMES.index("node_lost"), protocol.CODES.index("closed")
        away = protocol.failure({"kind": 1, "outcome": lost, "code": closed})
        with (
            patch.object(protocol, "answered_request", lambda *_: request.number),
            patch.object(protocol, "read_answer", side_effect=away),
            patch("zmq.zmq_poll", lambda _, ms: time.sleep(ms / 1000)),
        ):
            self.assertRaises(troupe.MayHaveRun, BlockingExchange(servers).request, request)

    def test_a_dial_passes_on_what_a_signal_handler_raises(self):
        exchange = BlockingExchange(Mock(dial=Mock(side_effect=ZeroDivisionError)))
        self.assertRaises(ZeroDivisionError, exchange.ask, ("a", "Add", {}), LONG_S)


class ScriptedServers:
    """Each dial gives the next connection, whose node only takes what is written."""

    def __init__(self):
        self.connections = []

    def dial(self):
        self.connections.append(Mock(problem="", said_at=math.inf, read=list))
        return (one for one in self.connections[-1:])

    def others(self, _):
        return []

    def reason_to_leave(self, connection, _):
        return connection.problem


class ExchangeTest(unittest.TestCase):
    def setUp(self):
        self.servers = ScriptedServers()
        self.exchange = Exchange(self.servers)

    def submit(self, **terms):
        request = request_of(("a", "Add", {}), 1e6, Answer())._replace(**terms)
        self.exchange.submit(request)
        return request

    def test_takes_only_a_safe_request_to_the_next_node(self):
        safe = self.submit(repeats_until=math.inf, may_run_twice=True)
        unsafe = self.submit(repeats_until=math.inf)
        self.exchange.advance()
        self.servers.connections[0].problem = "the connection broke"
        for _ in range(2):
            self.exchange.advance()
        written = [one.write.call_args.args[0] for one in self.servers.connections]
        self.assertEqual(written, [[safe.records, unsafe.records], [safe.records]])
        self.assertRaisesRegex(troupe.MayHaveRun, "broke", unsafe.answer.result)

    def test_says_whether_a_request_that_was_given_up_may_have_run(self):
        gives_up = Mock(return_value=False)
        written = self.submit(gives_up=gives_up)
        self.exchange.advance()
        unsent = self.submit(gives_up=gives_up)
        gives_up.return_value = True
        self.assertEqual(self.exchange.advance(is_due=True), math.inf, "it needs no further turn")
        self.assertRaises(troupe.MayHaveRun, written.answer.result)
        self.assertRaises(troupe.NotRun, unsent.answer.result)

    def test_the_modules_import_each_other_in_no_circle(self):
        imports = graphlib.TopologicalSorter()
        for file in Path(troupe.__file__).parent.glob("[!_]*.py"):
            for node in ast.walk(ast.parse(file.read_text())):
                if isinstance(node, ast.ImportFrom) and node.module == "troupe":
                    imports.add(f"troupe.{file.stem}", *(f"troupe.{a.name}" for a in node.names))
                elif isinstance(node, ast.ImportFrom):
                    imports.add(f"troupe.{file.stem}", node.module)
        imports.prepare()


class BlockingTest(Blocking):
    def test_an_ask_inside_an_ask_as_of_a_signal_handler_sends_each_message_once(self):
        self.ask("Note")
        write, inner = Connection.write, ["inner"]

        def ask_and_write(connection, requests):
            while inner:
                self.assertEqual(self.ask("Note", {"text": inner.pop()})["text"], "inner")
            write(connection, requests)

        with patch.object(Connection, "write", autospec=True, side_effect=ask_and_write) as written:
            self.assertEqual(self.ask("Note", {"text": "outer"})["text"], "outer")
        self.assertEqual([len(call.args[1]) for call in written.call_args_list], [1, 1])

    def test_a_dropped_client_keeps_no_connection_also_after_an_error(self):
        self.enterContext(warnings.catch_warnings(action="ignore", category=ResourceWarning))
        gc.disable()
        self.addCleanup(gc.enable)
        client = troupe.Client(self.address, patience=LONG_S, check=False)
        self.assertRaises(troupe.TroupeError, client.ask, protocol.CONTROL, "Dance", {}, LONG_S)
        exchange = weakref.ref(client._exchanges._idle[0])
        del client
        self.assertIsNone(exchange())
