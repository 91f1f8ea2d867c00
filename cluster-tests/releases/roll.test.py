"""The bank of the last release (OLD_BANK) and today's in one cluster; see `./bootstrap roll`."""

import contextlib
import os
import random
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import troupe
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, eventually
from servers import Server

OLD, NEW = os.environ["OLD_BANK"], str(PROGRAMS / "examples/bank")
NAMES = ["n1", "n2", "n3"]
ACCOUNTS = [str(number) for number in range(60)]
CENTS = 1_000_000
CLIENTS = 6
TRANSFERS_A_STEP = 20  # of each client


def version_of(program):
    return subprocess.check_output([program, "--version"], text=True).split()[-1]


class Bank:
    """Three nodes on one store, and the book of all transfers that they have acknowledged."""

    def __init__(self, test, store, programs):
        self.test, self.store = test, store
        self.nodes, self.versions, self.addresses = {}, {}, {}
        self.books = [[] for _ in range(CLIENTS)]
        self.repeats = []
        for name, program in zip(NAMES, programs, strict=True):
            self.start(name, program)
        for account in ACCOUNTS:
            with self.connect() as client:
                client.ask(f"account/{account}", "Deposit", {"cents": CENTS}, WAIT_SECONDS)

    def connect(self, turn=0):
        addresses = list(self.addresses.values())
        turn %= len(addresses)
        return troupe.Client(addresses[turn:] + addresses[:turn])

    def ask(self, *request):
        """Repeats a request until it is answered."""

        def attempt():
            with contextlib.suppress(troupe.NotRun, troupe.MayHaveRun), self.connect() as client:
                return [client.ask(*request)]

        return eventually(attempt, f"the answer to {request}")[0]

    def start(self, name, program):
        seeds = ["--seeds", ",".join(self.addresses.values())] if self.addresses else []
        flags = ["--store", self.store, "--data", name, *seeds]
        self.nodes[name] = Node(self.test, name, *flags, program=program).ready()
        self.addresses[name] = self.nodes[name].address()
        self.versions[name] = version_of(program)

        def are_all_up():
            rows = self.ask("system/control", "Status")["members"]
            return self.versions == {r["name"]: r["version"] for r in rows if r["state"] == "up"}

        eventually(are_all_up, f"the nodes {self.versions}")

    def forget(self, name):
        del self.versions[name], self.addresses[name]
        return self.nodes.pop(name)

    def drain(self, name):
        node = self.forget(name)
        node.stop()
        self.test.assertEqual(node.process.returncode, 0, node.log())

    def kill(self, name):
        self.forget(name).kill()

    def transfer_until(self, is_over, number):
        """One client. It repeats each transfer until it is acknowledged."""
        choices, book = random.Random(number), self.books[number]
        client, deadline, payer = None, 0, None
        while payer or not is_over.is_set():
            if not payer:
                payer, payee = choices.sample(ACCOUNTS, 2)
                cents = choices.randint(1, 99)
                order = {"id": f"{number}/{len(book)}", "to": payee, "cents": cents}
                deadline = time.monotonic() + WAIT_SECONDS
            client = client or self.connect(number)
            try:
                book.append((payer, order, client.ask(f"account/{payer}", "Transfer", order)))
                payer = None
            except (troupe.NotRun, troupe.MayHaveRun):
                client.close()
                client = None  # a node that has started again has another port
                if time.monotonic() > deadline:
                    raise
        if client:
            client.close()

    @contextlib.contextmanager
    def under_load(self):
        is_over = threading.Event()
        with ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.transfer_until, is_over, i) for i in range(CLIENTS)]
            try:
                self.serves()
                yield
            finally:
                is_over.set()
                for each in clients:
                    each.result()
        self.audit()

    def serves(self):
        """Transfers from before the last step are not made again, and each client gets answers."""
        for payer, order, answer in self.repeats:
            self.test.assertEqual(self.ask(f"account/{payer}", "Transfer", order), answer)
        goals = [(book, len(book) + TRANSFERS_A_STEP) for book in self.books]
        eventually(lambda: all(len(book) >= goal for book, goal in goals), "answers to all clients")
        self.repeats = [book[-1] for book in self.books]

    def audit(self):
        balances = dict.fromkeys(ACCOUNTS, CENTS)
        transfers = [transfer for book in self.books for transfer in book]
        for payer, order, _ in transfers:
            balances[payer] -= order["cents"]
            balances[order["to"]] += order["cents"]
        for account in ACCOUNTS:  # this wakes nobody: deliveries must leave by themselves
            read = ("system/control", "ReadState", {"name": f"account/{account}"})
            eventually(lambda r=read: not self.ask(*r)["pending"]["deliveries"], "deliveries")
        found = {account: self.ask(f"account/{account}", "GetBalance") for account in ACCOUNTS}
        self.test.assertEqual(found, balances)
        check = [PROGRAMS / "troupe", "store", "check", "--store", self.store]
        subprocess.run(check, check=True, stdout=subprocess.DEVNULL)
        print(f"{len(transfers)} transfers, every balance is right", end=" ", flush=True)


class Promises:
    """A subclass gives `store()`."""

    def test_rolls_to_this_build_and_back(self):
        bank = Bank(self, self.store(), [OLD] * 3)
        with bank.under_load():
            for program in (NEW, OLD):
                for name in NAMES:
                    bank.drain(name)
                    bank.start(name, program)
                    bank.serves()

    def test_outlives_a_kill_of_each_of_one_old_and_two_new_nodes(self):
        programs = [OLD, NEW, NEW]
        bank = Bank(self, self.store(), programs)
        with bank.under_load():
            for name, program in zip(NAMES, programs, strict=True):
                bank.kill(name)
                bank.serves()
                bank.start(name, program)
                bank.serves()


class OnAFolder(Promises, StoreTest):
    def store(self):
        return "store"


class OnPostgres(Promises, StoreTest):
    def store(self):
        return Server(self).url()


unittest.main()
