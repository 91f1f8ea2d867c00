"""The cluster on which the cases run."""

import itertools
import time
from collections.abc import Collection
from pathlib import Path

import troupe
from case import Case
from gaps import submit_with_gap
from nodes import WAIT_SECONDS, Node, StoreTest, eventually
from player import Player
from shop import PLACES, Shop
from way import PATIENT_SECONDS, Fields
from workers import start_worker

WORKER = (Path(__file__).resolve().parent / "worker.py").read_text()


class Stage:
    """The clients talk to the node "entry", and the tills run on the node "host"."""

    def __init__(self, test: StoreTest) -> None:
        pool = "say=sh -c 'echo hello >&2'"
        self.shop = Shop(test, "--store=store", "--lease=60s", f"--troupe-pool={pool}")
        self._places = itertools.cycle(PLACES)
        self._nodes: dict[str, Node] = {}
        self._leaving: list[Node] = []
        self._players: list[Player] = []
        self.start("host")
        self.start("entry")
        # With one address, a client does not take a stall for the loss of its node.
        self._ways = self.shop.ways(self.shop.addresses[0])
        pools = [f"py-{number}" for number in range(len(self._ways))]
        start_worker(test, WORKER, self.shop.addresses[0], *pools)
        with troupe.Client(self.shop.addresses[0], patience=PATIENT_SECONDS, keys="keys") as client:
            for pool in pools:
                client.submit(pool, "TakeStock", {}, wait_for_worker=PATIENT_SECONDS)

    def play(self, case: Case, names: Collection[str]) -> list[Player]:
        """The ways with these names take each step in turn. The stage takes its own steps once."""
        self._players = [
            Player(way, str(number)) for number, way in enumerate(self._ways) if way.name in names
        ]
        for step, *arguments in case.steps:
            if hasattr(self, step):
                getattr(self, step)(*arguments)
            else:
                for player in self._players:
                    player.take(step, *arguments)
        return self._players

    # The steps.

    def connect(self) -> None:
        """New clients get all three addresses, of which two are down."""
        self._ways = self.shop.ways()
        for player in self._players:
            player.way = next(way for way in self._ways if way.name == player.way.name)

    def make_gaps(self) -> None:
        """Each way gets a batch of its own."""
        with troupe.Client(self.shop.addresses[0], patience=PATIENT_SECONDS, keys="keys") as client:
            for number in range(len(self._ways)):
                submit_with_gap(client, number)

    def start(self, role: str) -> None:
        if role == "entry":
            self._nodes[role] = self.shop.start(next(self._places), TILL_IS_ENTRY="1")
        else:
            self._nodes[role] = self.shop.start(None)

    def stop(self, role: str) -> None:
        self.shop.drain(self._nodes[role])
        self._nodes[role].process.wait(WAIT_SECONDS)

    def kill(self, role: str) -> None:
        """Starts its successor first, as drain() does."""
        node = self._nodes[role]
        self.start(role)
        self.shop.kill(node)

    def drain(self, role: str) -> None:
        node = self._nodes[role]
        self.start(role)
        self.shop.drain(node)
        node.says("leaving the cluster")
        self._leaving.append(node)

    def await_exits(self) -> None:
        for node in self._leaving:
            assert node.process.wait(WAIT_SECONDS) == 0, node.log()

    def await_ends(self, count: int) -> None:
        eventually(lambda: self._ended() >= count, f"the end of {count} calls")

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def publish_until_heard(self, topic: str, message: str, fields: Fields) -> None:
        def is_heard() -> bool:
            self._ways[-1].publish(topic, message, fields)  # from C++
            return self._ended() == len(self._players)

        eventually(is_heard, f"the subscribers of {topic}", pause=0.1)

    def _ended(self) -> int:
        return sum(player.begun.done() for player in self._players)
