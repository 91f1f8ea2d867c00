"""What the blocking client and the asyncio client both promise, with real nodes."""

import asyncio
import multiprocessing
import os
import signal
import socket
import tempfile
import threading
import time
import unittest
from datetime import datetime
from unittest.mock import patch

import troupe
from test_client import KEYS, Node, own_address
from troupe import connection, protocol, topics

LONG_S = 60


class Promises:
    """A subclass gives `make`, `done` (the result of a call) and `take` (of a subscription)."""

    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.address = own_address().replace("17400", "17420")
        cls.node = Node(cls.folder, cls.address)
        cls.addClassCleanup(cls.node.kill)

    def setUp(self):
        self.client = self.connect(self.address)

    def connect(self, *servers, **options):
        client = self.make(*servers, **{"keys": KEYS} | options)
        self.addCleanup(lambda: self.done(client.close()))
        return client

    def ask(self, *request):
        return self.done(self.client.ask(*request, timeout=LONG_S))

    def node_in_use(self):
        return self.ask("system/control", "NodeStats")["name"]

    def use_spare_node(self, is_member=False):
        """Connects to a second node, with the first one as the alternative."""
        address = self.address.replace("17420", "17423" if is_member else "17421")
        folder = self.folder if is_member else self.enterContext(tempfile.TemporaryDirectory())
        spare = Node(folder, address, name="spare", seeds=[self.address] if is_member else ())
        self.addCleanup(spare.kill)
        while self.node_in_use() != "spare":  # on a busy machine the other one may answer first
            self.client = self.connect(address, self.address)
        return spare

    def test_gives_up_a_submit_after_its_patience(self):
        # Without the option, none of these waits would end.
        self.enterContext(patch.multiple(troupe.steps, PATIENCE_S=1e6, REQUEST_S=1e6))
        address = self.address.replace("17420", "17427")
        node = self.start_other_node(address)
        client = self.connect(address, patience=3)

        def jobs():
            yield from [{"number": 1}] * 3
            node._process.send_signal(signal.SIGSTOP)
            yield from [{"number": 2}] * 3

        self.enterContext(patch.object(troupe.submission, "PART_MESSAGES", 1))
        with self.assertRaises((troupe.MayHaveRun, troupe.NotRun)):
            self.done(client.submit("squares", "Square", jobs()))
        node.kill()
        with self.assertRaises(troupe.NotRun):
            self.done(client.submit("squares", "Square", {}))
        with self.assertRaisesRegex(ValueError, "above 0"):
            self.make(address, patience=0)

    def test_submits_to_a_pool_without_workers_on_request_and_still_checks_a_known_one(self):
        with self.assertRaisesRegex(troupe.NotRun, "allow_unhosted=True"):
            self.done(self.client.submit("later", "Render", {}))
        batch = self.done(self.client.submit("later", "Render", {}, allow_unhosted=True))
        self.assertEqual(self.done(batch.cancel()).size, 1)
        with self.assertRaises(troupe.Mistyped):
            self.done(self.client.submit("squares", "Sqare", {}, allow_unhosted=True))

    def test_names_a_mistyped_field_or_message_and_sends_nothing(self):
        for message, fields, text in (
            ("Increment", {"By": 500}, "no field 'By'; did you mean 'by'"),
            ("Increment", {"amount": 500}, "no field 'amount'; it has by"),
            ("Increment", {"by": 2, "source": "import"}, "no field 'source'"),
            ("Increment", {"by": "500"}, "Increment.by must be int"),
            ("Incremnt", {}, "did you mean 'Increment'"),
        ):
            with self.assertRaisesRegex(troupe.Mistyped, text):
                self.done(self.client.send("counter/typo", message, fields))
        self.assertEqual(self.ask("counter/typo", "Get"), 0)

    def test_takes_its_default_timeout_from_the_environment(self):
        with patch.dict(os.environ, TROUPE_TIMEOUT="1h30m"):
            client = self.connect(self.address)
        with patch.object(protocol, "request", wraps=protocol.request) as request:
            self.done(client.ask("counter/slow", "Get"))
        self.assertAlmostEqual(request.call_args.args[4] / 1e6, time.monotonic() + 5400, delta=600)

    def test_takes_addresses_as_the_command_line_does(self):
        bare = self.address.removeprefix("tcp://")
        for servers in (bare, f"{bare}, {self.address}", [bare, self.address]):
            self.client = self.connect(servers)
            self.assertEqual(self.node_in_use(), "n1")

    def start_other_node(self, address: str, **options: str) -> Node:
        node = Node(self.enterContext(tempfile.TemporaryDirectory()), address, **options)
        self.addCleanup(node.kill)
        return node

    def test_reaches_a_node_by_ipv6(self) -> None:
        try:
            with socket.create_server(("::1", 0), family=socket.AF_INET6) as holder:
                address = f"[::1]:{holder.getsockname()[1]}"
        except OSError:
            self.skipTest("there is no IPv6")
        self.start_other_node(f"tcp://{address}", name="six")
        self.client = self.connect(address)
        self.assertEqual(self.node_in_use(), "six")

    def test_converts_sets_integer_keys_and_whole_doubles(self) -> None:
        address = self.address.replace("17420", "17424")
        self.start_other_node(address, program="python-job-sender")
        self.client = self.connect(address)
        fields = {"weights": {1: 3.0, -2: 0.5, 3: 1.0}, "chosen": {1, -2}}
        picked = "{'-2': 0.5, '1': 3.0}"
        for _ in range(2):  # with a fresh description, and with a remembered one
            self.assertEqual(repr(self.ask("pickers", "Pick", fields)), picked)
        batch = self.done(self.client.submit("pickers", "Pick", fields))
        for reader in (batch, self.done(self.client.batch(batch.id))):
            self.assertEqual(repr(self.take(reader).reply), picked)
        self.assertEqual(list(fields["weights"]), [1, -2, 3])

    def test_explains_wrong_arguments(self):
        for *arguments, text in (
            ("Say", {}, None, "number of seconds"),
            ({"text": "a"}, "the message's name"),
            ("Say", '{"text": "a"}', "json.loads"),
        ):
            for call in (self.client.ask, self.client.send, self.client.publish):
                with self.assertRaisesRegex(TypeError, text):
                    self.done(call("echo", *arguments))
        with self.assertRaisesRegex(TypeError, "time zone"):
            self.done(self.client.publish("room", "Met", {"when": datetime(2026, 1, 1)}))

    def test_sends_unknown_fields_without_the_check(self):
        self.client = self.connect(self.address, check=False)
        self.assertEqual(self.ask("echo", "Say", {"text": "a", "of_next_version": 1}), "a")

    def test_works_in_parent_and_child_after_fork(self):
        self.ask("counter/fork", "Increment")
        child = multiprocessing.get_context("fork").Process(target=self.add_in_child, daemon=True)
        child.start()
        child.join(LONG_S)
        self.assertEqual(child.exitcode, 0)
        self.assertEqual(self.ask("counter/fork", "Get"), 2)

    def add_in_child(self):
        self.ask("counter/fork", "Increment")
        self.done(self.client.close())

    def test_leaves_a_node_that_falls_silent_during_an_ask(self):
        spare = self.use_spare_node()
        threading.Timer(0.5, spare._process.send_signal, [signal.SIGSTOP]).start()
        with self.assertRaisesRegex(troupe.MayHaveRun, "no sign of life"):
            while self.node_in_use() == "spare":
                self.ask("system/control", "Work", {"name": "without-jobs"})
        self.assertEqual(self.node_in_use(), "n1")

    def test_loses_no_ask_to_a_node_that_fell_silent_or_died_before(self):
        for end in (signal.SIGSTOP, signal.SIGKILL):
            spare = self.use_spare_node()
            spare._process.send_signal(end)
            time.sleep(connection.FRESH_S + 0.1)
            self.assertEqual(self.node_in_use(), "n1")
            spare.kill()

    def test_passes_over_a_server_that_is_down(self):
        self.client = self.connect(self.address.replace("17420", "17422"), self.address)
        self.assertEqual(self.node_in_use(), "n1")

    def publish(self, topic, **fields):
        self.done(self.client.publish(topic, "Line", fields, timeout=LONG_S))

    def test_hears_a_topic_in_order_from_its_subscription_on(self):
        heard = self.done(self.client.subscribe("room/a", timeout=LONG_S))
        for number in range(20):
            self.publish("room/a", number=number)
        for number in range(20):
            self.assertEqual(self.take(heard), troupe.Published("Line", {"number": number}))
        with self.assertRaises(troupe.Refused):
            self.done(self.client.subscribe(""))

    def test_counts_what_a_slow_reader_has_missed(self):
        heard = self.done(self.client.subscribe("room/b", timeout=LONG_S))
        for number in range(60):
            self.publish("room/b", number=number, text="x" * 200_000)
        missed = self.take(heard)
        self.assertEqual(self.take(heard).fields["number"], missed.count)

    def test_hears_a_topic_after_the_kill_of_its_node(self):
        spare = self.use_spare_node(is_member=True)
        heard = self.done(self.client.subscribe("room/c", timeout=LONG_S))
        spare.kill()
        self.assertEqual(self.take(heard), troupe.Missed(None))
        self.publish("room/c", text="again")
        while isinstance(item := self.take(heard), troupe.Missed):
            pass
        self.assertEqual(item.fields, {"text": "again"})

    def test_logs_the_outage_of_a_subscription_and_its_end(self) -> None:
        self.enterContext(patch.object(troupe.outages, "QUIET_S", 0))
        self.enterContext(patch.object(topics, "WAIT_MS", 100))
        address = self.address.replace("17420", "17425")
        node = self.start_other_node(address)
        self.client = self.connect(address)
        heard = self.done(self.client.subscribe("room/d", timeout=LONG_S))
        logged = []

        def restart_at_first_line(text: str, *values: object) -> None:
            logged.append(text % values)
            if len(logged) == 1:
                self.start_other_node(address)

        node.kill()
        with patch.object(topics.log, "warning", restart_at_first_line):
            self.assertEqual(self.take(heard), troupe.Missed(None))
        self.assertRegex("\n".join(logged), "^.*'room/d' is cut off.*\n.* is connected again$")


class BlockingTest(Promises, unittest.TestCase):
    make = troupe.Client
    take = next

    def done(self, result):
        return result


class AsyncioTest(Promises, unittest.TestCase):
    make = troupe.AsyncClient

    def setUp(self):
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        super().setUp()

    def done(self, call):
        return self.loop.run_until_complete(call)

    def take(self, subscription):
        return self.done(anext(subscription))

    def together(self, calls):
        tasks = [self.loop.create_task(call) for call in calls]
        return self.done(asyncio.gather(*tasks, return_exceptions=True))

    def add_in_child(self):
        self.loop = asyncio.new_event_loop()
        super().add_in_child()

    def test_keeps_the_order_of_many_open_asks(self):
        replies = self.together(
            self.client.ask(f"counter/order{key}", message, timeout=LONG_S)
            for _ in range(200)
            for key in range(10)
            for message in ("Increment", "Get")
        )
        self.assertEqual(replies[1::2], [count + 1 for count in range(200) for _ in range(10)])

    def test_works_with_eager_tasks(self) -> None:
        self.loop.set_task_factory(getattr(asyncio, "eager_task_factory", None))  # Python 3.12
        with patch.object(connection.Connection, "__init__", side_effect=OSError("no socket")):
            with self.assertRaisesRegex(troupe.NotConnected, "no socket"):
                self.ask("counter/eager", "Get")
        self.assertEqual(self.ask("counter/eager", "Get"), 0)

    def test_gives_each_ask_its_own_answer(self):
        texts = ["a", "b" * 200_000, "c" * 200_000, "d" * 1_000_000, "e"]
        requests = [("echo", "Say", {"text": text}) for text in texts]
        requests += [("users", "Get", {"id": "x"}), ("nobody", "Get"), ("echo", "Sai")]
        replies = self.together(self.client.ask(*one, timeout=LONG_S) for one in requests)
        self.assertEqual(replies[:5], texts)
        errors = [troupe.Refused, troupe.NotRun, troupe.Mistyped]
        self.assertEqual([type(reply) for reply in replies[5:]], errors)

    def test_ends_open_asks_by_timeout_cancellation_and_closing(self):
        self.node_in_use()
        work = ("system/control", "Work", {"name": "without-jobs"})

        async def wait_for_job(seconds):
            while True:
                await self.client.ask(*work, timeout=seconds)

        cancelled, closed = (self.loop.create_task(wait_for_job(LONG_S)) for _ in range(2))
        with self.assertRaises(troupe.TroupeError):
            self.done(wait_for_job(0.2))
        cancelled.cancel()
        self.done(self.client.close())
        with self.assertRaisesRegex(troupe.TroupeError, "the client was closed"):
            self.done(closed)
        self.assertEqual(self.node_in_use(), "n1")

    def test_waits_for_its_only_node_as_long_as_each_ask_may(self):
        self.node_in_use()
        self.node._process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.node._process.send_signal, signal.SIGCONT)
        os.waitpid(self.node._process.pid, os.WUNTRACED)  # until then its threads may answer
        patient = self.loop.create_task(self.client.ask("counter/a", "Get", timeout=LONG_S))
        with self.assertRaises(troupe.NotRun):
            self.done(self.client.ask("counter/b", "Get", timeout=2.5))
        self.node._process.send_signal(signal.SIGCONT)
        self.assertEqual(self.done(patient), 0)

    def test_names_the_server_that_cannot_be_used(self):
        with self.assertRaisesRegex(troupe.NotConnected, "ftp://x: "):
            self.done(troupe.AsyncClient("ftp://x").__aenter__())
