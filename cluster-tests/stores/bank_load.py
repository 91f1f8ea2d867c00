"""Three nodes of the bank under transfers, `once` and large jobs, while their database changes."""

import json
import random
import re
import threading
import urllib.request
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

import troupe
from nodes import WAIT_SECONDS, Node, StoreTest, eventually
from workers import start_worker

PAYERS = "abcd"
CENTS = 1_000_000
JOB_BYTES = 100_000
WORKER = """import sys, troupe
troupe.Client(sys.argv[1], keys="keys").work("scales", Weigh=lambda job: len(job["load"]))"""


class Bank:
    """Half of its transfers go to awake accounts, and half to new ones."""

    def __init__(self, test: StoreTest, url: str) -> None:
        self._test = test
        self._url = url
        self.nodes = [self._start(number) for number in range(3)]
        self.nodes[0].ready().command("wait", "--for", "nodes=3").check_returncode()
        self.confirmed: list[dict[str, Any]] = []
        self._answers = [0] * len(PAYERS)
        self._batches: list[str] = []
        # The first node is never killed, so that clients and the worker keep their address.
        self._address = self.nodes[0].ready().address()
        start_worker(test, WORKER, self._address)
        with troupe.Client(self._address, keys="keys") as client:
            for payer in PAYERS:
                client.ask(f"account/{payer}", "Deposit", {"cents": CENTS}, timeout=WAIT_SECONDS)
            self._weigh(client)

    def _start(self, number: int) -> Node:
        flags = ("--store", self._url, "--http", "127.0.0.1:0")
        return Node(self._test, f"n{number}", *flags, program="examples/bank")

    def _weigh(self, client: troupe.Client) -> None:
        jobs = [{"load": "x" * JOB_BYTES}] * 2
        batch = client.submit("scales", "Weigh", jobs, wait_for_worker=WAIT_SECONDS)
        assert [done.reply for done in batch] == [JOB_BYTES] * 2

    def _pay(self, lane: int, is_over: threading.Event) -> None:
        choices = random.Random(lane)
        with troupe.Client(self._address, keys="keys") as client:
            while not is_over.is_set():
                number = uuid.uuid4().hex
                to = number if choices.random() < 0.5 else choices.choice(PAYERS)
                order = {"id": number, "to": to, "cents": choices.randint(1, 9)}

                def attempt(order: dict[str, Any] = order) -> Any:
                    with suppress(troupe.NotRun, troupe.MayHaveRun):
                        return client.ask(f"account/{PAYERS[lane]}", "Transfer", order)

                eventually(attempt, "the answer to a transfer")
                self.confirmed.append({**order, "from": PAYERS[lane]})
                self._answers[lane] += 1

    def _submit(self, is_over: threading.Event) -> None:
        with troupe.Client(self._address, keys="keys") as client:
            while not is_over.wait(0.5):
                with suppress(troupe.NotRun, troupe.MayHaveRun):
                    jobs = [{"load": "x" * JOB_BYTES}]
                    self._batches.append(client.submit("scales", "Weigh", jobs).id)

    @contextmanager
    def trading(self) -> Iterator[None]:
        is_over = threading.Event()
        with ThreadPoolExecutor(len(PAYERS) + 1) as pool:
            clients = [pool.submit(self._pay, lane, is_over) for lane in range(len(PAYERS))]
            clients.append(pool.submit(self._submit, is_over))
            try:
                self.await_answers()
                yield
            finally:
                is_over.set()
                for each in clients:
                    each.result()

    def await_answers(self) -> None:
        goals = [count + 4 for count in self._answers]
        eventually(lambda: all(map(int.__ge__, self._answers, goals)), "answers")

    def kill_one(self) -> None:
        self.nodes[2].kill()
        self.nodes[2] = self._start(2)

    def restart_in_turn(self) -> None:
        for number in (1, 2):
            self.nodes[number].stop()
            self.nodes[number] = self._start(number).ready()
            self.await_answers()

    def conditions(self) -> dict[str, str]:
        health = json.loads(self.nodes[0].command("health", "-o", "json").stdout)
        return {each["code"]: each["text"] for each in health["conditions"]}

    def losses(self) -> int:
        address = self.nodes[0].says(r"http://(127\.0\.0\.1:\d+)")[1]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{address}/metrics") as page:
            return int(re.findall(r"\ntroupe_store_losses_total (\d+)", page.read().decode())[0])

    def audit(self, *, has_all: bool) -> None:
        """The sum is exact, and each stored job ends. With `has_all`, nothing confirmed is lost."""
        self.nodes[0].command("wait", "--for", "nodes=3").check_returncode()
        with troupe.Client(self._address, keys="keys") as client:
            balances: dict[str, int] = {}

            def has_sum() -> bool:
                states = client.states("account/*")
                balances.update({s.name.split("/")[1]: s.fields["cents"] for s in states})
                waiting = self.nodes[0].command("work", "ls", "-o", "name").stdout
                return sum(balances.values()) == CENTS * len(PAYERS) and not waiting

            eventually(has_sum, "the sum of all accounts", 0.2)
            stored = {batch.id for batch in client.batches()}
            for name in stored:
                assert {done.reply for done in client.batch(name)} == {JOB_BYTES}, name
            self._weigh(client)
            if has_all:
                assert stored >= set(self._batches)
                expected = dict.fromkeys(PAYERS, CENTS)
                for order in self.confirmed:
                    expected[order["from"]] -= order["cents"]
                    expected[order["to"]] = expected.get(order["to"], 0) + order["cents"]
                assert balances == expected
