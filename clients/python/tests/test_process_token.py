"""How a node tells the processes of clients apart."""

import os
import subprocess
import sys
import unittest
from unittest.mock import patch

from troupe.process_token import connection_name

AS_FIRST_PROCESS = """
import os
from unittest.mock import patch
os.getpid = lambda: 1
from troupe import connection
with patch("troupe.protocol.hello", side_effect=lambda name, *_, **__: print(name) or exit()):
    connection.Connection("a", "tcp://127.0.0.1:1", "", None)
"""


def process_of(name: str) -> str:
    """The rule of the nodes."""
    return name.rpartition("-")[0] if name.startswith("py-") else ""


class ProcessTokenTest(unittest.TestCase):
    def test_the_connections_of_a_process_differ_but_name_one_process(self) -> None:
        first, second = connection_name(), connection_name()
        self.assertNotEqual(first, second)
        self.assertEqual(process_of(first), process_of(second))
        self.assertNotEqual(process_of(first), "")

    def test_a_name_fits_into_a_hello(self) -> None:
        with patch("os.getpid", return_value=2**32):
            self.assertRegex(connection_name(), r"^[\w.-]{1,64}$")

    def test_processes_with_the_same_id_differ(self) -> None:
        command = [sys.executable, "-B", "-c", AS_FIRST_PROCESS]
        names = [subprocess.check_output(command, text=True).strip() for _ in range(2)]
        self.assertNotEqual(process_of(names[0]), process_of(names[1]))

    @unittest.skipUnless(hasattr(os, "fork"), "needs fork()")
    def test_a_child_of_fork_differs_also_with_the_same_id(self) -> None:
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        with patch("os.getpid", return_value=1):
            child = os.fork()
            if child == 0:
                os.write(writer, connection_name().encode())
                os._exit(0)
            own = connection_name()
        os.waitpid(child, 0)
        self.assertNotEqual(process_of(os.read(reader, 64).decode()), process_of(own))
