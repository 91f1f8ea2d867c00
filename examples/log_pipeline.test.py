"""Three nodes of log_pipeline.cpp count each line once, through silence, drains and kills.

TROUPE_TEST_QUIET_SECONDS=60 makes the silence a minute, and TROUPE_TEST_LINES the bursts longer.
"""

import contextlib
import os
import time
import unittest
from typing import Any

import troupe
from nodes import Node, StoreTest, eventually

QUIET_SECONDS = int(os.environ.get("TROUPE_TEST_QUIET_SECONDS", "6"))  # beyond the default item_max
LINES = int(os.environ.get("TROUPE_TEST_LINES", "500"))  # of each service in a burst
SERVICES = ["shop", "mail", "bank"]


class LogPipeline(StoreTest):
    def setUp(self) -> None:
        super().setUp()
        self.nodes: dict[str, Node] = {}
        self.bursts = 0
        for name in "n1", "n2", "n3":
            self.start(name)

    def addresses(self) -> list[str]:
        return [node.address() for node in self.nodes.values()]

    def start(self, name: str) -> None:
        seeds = ["--seeds", ",".join(self.addresses())] if self.nodes else []
        node = Node(self, name, "--store", "store", *seeds, program="examples/log_pipeline")
        self.nodes[name] = node.ready()

    def ask(self, actor: str, message: str, **fields: str) -> Any:
        def attempt() -> list[Any] | None:
            with (
                contextlib.suppress(troupe.NotRun, troupe.MayHaveRun),
                troupe.Client(self.addresses(), keys="keys") as client,
            ):
                return [client.ask(actor, message, fields)]
            return None

        return eventually(attempt, f"the answer of {actor}")[0]

    def node_of(self, actor: str) -> str:
        def look() -> str | None:
            name = self.ask("system/control", "Describe", name=actor)["where"]["node"]
            return name if name in self.nodes else None

        return eventually(look, f"the node of {actor}")

    def write_burst(self) -> None:
        self.bursts += 1
        with open("app.log", "a", encoding="utf-8") as log:
            log.write("\n/ has no service\n")
            for number in range(LINES):
                log.writelines(f"{name} {200 if number else 500}\n" for name in SERVICES)

    def await_counts(self) -> None:
        def counts() -> list[int]:
            return [self.ask(f"stats/{name}", "GetHits") for name in SERVICES]

        wanted = self.bursts * LINES
        eventually(lambda: min(counts()) >= wanted, f"{wanted} hits", pause=0.1)
        self.assertEqual(counts(), [wanted] * len(SERVICES))

    def test_counts_exactly(self) -> None:
        self.ask("board/1", "GetSeen")
        self.write_burst()
        self.await_counts()
        eventually(lambda: any(self.ask("board/1", "GetSeen").values()), "news on a board")
        time.sleep(QUIET_SECONDS)
        for node in self.nodes.values():
            self.assertNotIn("no item of the stream", node.log())

        for actor in "parser", "file":
            for end, exit_code in (Node.stop, 0), (Node.kill, -9):
                name = self.node_of(actor)
                self.write_burst()
                time.sleep(0.1)  # mostly the lines are under way then
                node = self.nodes.pop(name)
                end(node)
                self.assertEqual(node.process.returncode, exit_code, node.log())
                self.start(name)
                self.write_burst()
                self.await_counts()


unittest.main()
