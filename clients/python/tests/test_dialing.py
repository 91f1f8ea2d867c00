"""How a client finds a node, and what it says if it finds none."""

import errno
import socket
import tempfile
import threading
from pathlib import Path
from unittest.mock import patch

import troupe
import zmq
from both_ways import LONG_S, Asyncio, Blocking
from test_client import Node
from troupe import servers


class Dialing:
    def resolver(self, look_up):
        def getaddrinfo(host, port, **_):
            self.assertIsNot(threading.current_thread(), threading.main_thread())
            return [(socket.AF_INET, 0, 0, "", (one, port)) for one in look_up()]

        return patch.object(socket, "getaddrinfo", getaddrinfo)

    def assert_reason(self, reason, server):
        """A busy machine may need several of these short rounds to learn the reason."""
        with patch.object(servers, "CONNECT_S", 0.05):
            for _ in range(100):
                with self.assertRaises(troupe.NotConnected) as raised:
                    self.connect(server)
                if reason in str(raised.exception):
                    return
        self.fail(raised.exception)

    def test_tries_each_address_of_a_name(self):
        host, port = self.address.removeprefix("tcp://").split(":")
        silent, down = (f"127.{net}" + host[host.index(".", 4) :] for net in (251, 252))
        self.enterContext(socket.create_server((silent, int(port))))
        with self.resolver(lambda: [down, silent, host]):
            self.client = self.connect(f"nodes.invalid:{port}", patience=LONG_S)
            self.ask("Note")

    def test_passes_a_name_whose_resolver_is_silent(self):
        released, lookups = threading.Event(), []
        self.addCleanup(released.set)
        name = f"{type(self).__name__}.invalid"
        with self.resolver(lambda: lookups.append(1) or released.wait() and []):
            self.assert_reason("the resolver", name)
            self.client = self.connect(name, self.address, patience=LONG_S)
            self.ask("Note")
        self.assertLessEqual(len(lookups), 1)

    def test_says_why_it_cannot_connect(self):
        self.assert_reason("Connection refused", self.address.replace("17470", "17471"))
        with patch.object(socket, "getaddrinfo", side_effect=socket.gaierror(-2, "not known")):
            self.assert_reason("not known", "nobody.invalid")
        with patch.object(zmq.Context, "socket", side_effect=zmq.ZMQError(errno.EMFILE)):
            self.assert_reason("Too many open files", self.address)

    def test_names_a_file_that_has_no_key(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "cluster.pub").touch()
        (folder / "admin.key").touch(0o600)
        (folder / "admin.key").write_bytes(zmq.curve_keypair()[1])
        with (
            patch.object(servers, "CONNECT_S", 0.05),
            self.assertRaisesRegex(troupe.NotConnected, "cluster.pub .* has no key"),
        ):
            self.connect(self.address, keys=folder)

    def test_does_not_wait_for_what_cannot_get_better(self):
        with self.assertRaisesRegex(troupe.NotConnected, "cluster"):
            self.connect(self.address, cluster="another", patience=1e6)

    def test_dials_until_the_patience_or_timeout_that_was_given(self):
        address = self.address.replace("17470", "17472")
        nodes, dial = [], servers.Servers.dial

        def node_after_one_round():
            rounds = []

            def counted(known):
                rounds.append(1)
                if len(rounds) == 2:
                    nodes.append(Node(self.enterContext(tempfile.TemporaryDirectory()), address))
                    self.addCleanup(nodes[-1].kill)
                with patch.object(servers, "CONNECT_S", 0 if len(rounds) == 1 else LONG_S):
                    return dial(known)

            return patch.object(servers.Servers, "dial", counted)

        with node_after_one_round():
            self.connect(address, patience=LONG_S)
        with patch.object(servers, "CONNECT_S", LONG_S):
            client = self.connect(address)
        self.done(client.close())
        nodes[0].kill()
        with self.assertRaises(troupe.NotRun):
            self.done(client.ask("counter/a", "Get", timeout=0.1))
        self.done(client.close())
        with node_after_one_round(), self.assertRaises(troupe.NotRun):
            self.done(client.ask("counter/a", "Get"))
        with node_after_one_round():
            self.assertEqual(self.done(client.ask("counter/a", "Get", timeout=LONG_S)), 0)


class BlockingTest(Dialing, Blocking):
    pass


class AsyncioTest(Dialing, Asyncio):
    pass
