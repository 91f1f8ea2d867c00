"""The clients of the first release, against today's nodes.

TROUPE_RELEASED_CLI names that release's `troupe`. Without it today's program gives the commands.
"""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from doors import Door
from nodes import PROGRAMS, StoreTest

RELEASED = Path(__file__).resolve().parents[1] / "releases/887ebdd-clients"
COMMAND_LINE = os.environ.get("TROUPE_RELEASED_CLI", PROGRAMS / "troupe")
COMMANDS = {
    "wait --for nodes=2": "",
    "status": "n2",
    "health": "ready",
    "node ls": "n2",
    "types": "Increment",
    'send counter/a Increment {"by":42}': "",
    "ask counter/a Get": "42",
    "ls": "counter/a",
    "where counter/a": "counter/a",
    "why counter/a": "counter/a",
    "state ls": "counter/a",
    "state get counter/a": "42",
    "stop counter/a": "counter/a",
    "start counter/b": "counter/b",
    "spawn echo --name parrot": "parrot",
    "node cordon n2": "n2",
    "node uncordon n2": "n2",
    "rebalance --dry-run": "",
    "ledger": "n2",
    "state rm counter/a": "counter/a",
    "node drain n2": "n2",
}


class ReleasedClientsTest(StoreTest):
    def test_the_python_client_passes_its_own_tests(self):
        line = [sys.executable, "-B", "-m", "unittest", "test_client"]
        # The others mostly wait for the client's own timeouts.
        for word in ["sends", "raises", "returns", "says", "key_only", "answers", "dies"]:
            line += ["-k", word]
        subprocess.run(line, cwd=RELEASED, env={**os.environ, "TROUPE_BIN": PROGRAMS}, check=True)

    def test_the_control_service_keeps_each_message_and_field(self):
        door = Door(self, "n1")
        kind = door.ask("system/control/Describe", {"name": "system/control"}).value["kind"]
        today = {f"{message['name']} -> {message['reply']}" for message in kind["messages"]}
        for struct in kind["structs"]:
            today |= {f"{struct['name']}.{one['name']}: {one['type']}" for one in struct["fields"]}
        self.assertEqual(set((RELEASED / "control.txt").read_text().splitlines()) - today, set())

    def test_each_released_command_works(self):
        address = Door(self, "n1", program="trouped").address()
        Door(self, "n2", "--seeds", address, program="trouped")
        for command, printed in COMMANDS.items():
            line = [COMMAND_LINE, "-s", address, "--timeout", "60s", *command.split()]
            self.assertIn(printed, subprocess.check_output(line, text=True), command)


unittest.main()
