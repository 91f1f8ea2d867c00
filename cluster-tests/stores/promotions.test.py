"""The bank behind PgBouncer. TROUPE_PROMOTIONS and TROUPE_NODES set the sizes."""

import os
import random
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import troupe
from nodes import WAIT_SECONDS, Node, StoreTest, eventually
from servers import Pooler, Server

PROMOTIONS = int(os.environ.get("TROUPE_PROMOTIONS", "2"))
NODES = int(os.environ.get("TROUPE_NODES", "6"))
ACCOUNTS = [str(number) for number in range(30)]
CENTS = 1_000_000


def transfer_until(is_over, address, seed, done):
    """Repeats each transfer until it is acknowledged, and then adds it to `done`."""
    choices = random.Random(seed)
    with troupe.Client(address, keys="keys") as client:
        while not is_over.is_set():
            payer, payee = choices.sample(ACCOUNTS, 2)
            order = {"id": f"{seed}/{len(done)}", "to": payee, "cents": choices.randint(1, 99)}

            def attempt(payer=payer, order=order):
                try:
                    return client.ask(f"account/{payer}", "Transfer", order)
                except (troupe.NotRun, troupe.MayHaveRun):
                    return None

            eventually(attempt, "the answer to a transfer")
            done.append((payer, payee, order["cents"]))


class BehindAPooler(StoreTest):
    def start(self, count, url, program):
        first = Node(self, "n0", "--store", url, program=program).ready()
        flags = ("--store", url, "--seeds", first.address())
        nodes = [first]
        while len(nodes) < count:
            nodes.append(Node(self, f"n{len(nodes)}", *flags, program=program).ready())
            # All share the cores of one machine, and each newcomer is work for all.
            nodes[-1].command("wait", "--for", f"nodes={len(nodes)}").check_returncode()
        return nodes

    def promote(self, primary, pooler, await_answers):
        primary.set(synchronous_standby_names="")  # or the standby would inherit it
        standby = Server(self, primary)
        primary.make_synchronous()
        await_answers(30)
        primary.crash()
        began = time.monotonic()
        standby.promote()
        pooler.lead_to(standby)
        await_answers(2)  # the first may be from before
        print(f"all clients have answers {time.monotonic() - began:.1f} s after the promotion")
        return standby

    def test_the_bank_loses_and_doubles_nothing_through_promotions(self):
        primary = Server(self)
        pooler = Pooler(self, primary)
        nodes = self.start(3, pooler.url(), "examples/bank")
        with troupe.Client(nodes[0].address(), keys="keys") as client:
            for account in ACCOUNTS:
                client.send(f"account/{account}", "Deposit", {"cents": CENTS}, WAIT_SECONDS)
                client.ask(f"account/{account}", "GetBalance", timeout=WAIT_SECONDS)
        books = [[] for _ in range(6)]

        def await_answers(count):
            goals = [(book, len(book) + count) for book in books]
            eventually(lambda: all(len(book) >= goal for book, goal in goals), "answers")

        is_over = threading.Event()
        with ThreadPoolExecutor(len(books)) as pool:
            clients = [
                pool.submit(transfer_until, is_over, nodes[i % 3].address(), i, book)
                for i, book in enumerate(books)
            ]
            try:
                for _ in range(PROMOTIONS):
                    primary = self.promote(primary, pooler, await_answers)
            finally:
                is_over.set()
                for each in clients:
                    each.result()
        for node in nodes:
            node.kill()
            self.assertNotIn("went back", node.log())
        self.audit(primary, [transfer for book in books for transfer in book])

    def audit(self, server, transfers):
        """Asks a new node, which knows only what the last server has."""
        balances = dict.fromkeys(ACCOUNTS, CENTS)
        for payer, payee, cents in transfers:
            balances[payer] -= cents
            balances[payee] += cents
        with troupe.Client(
            self.start(1, server.url(), "examples/bank")[0].address(), keys="keys"
        ) as client:

            def read():
                return {
                    account: client.ask(f"account/{account}", "GetBalance", timeout=WAIT_SECONDS)
                    for account in ACCOUNTS
                }

            read()  # wakes the senders of deliveries
            waiting = "SELECT 1 FROM troupe.troupe_state WHERE due=0"
            eventually(lambda: not server.sql(waiting), "the last deliveries")
            self.assertEqual(read(), balances)
        print(f"{len(transfers)} transfers, {PROMOTIONS} promotions, every balance is right")

    def test_three_nodes_need_one_server_connection(self):
        server = Server(self)
        pooler = Pooler(self, server, f"default_pool_size = {NODES // 3}")
        nodes = self.start(NODES, pooler.url(), "trouped")
        for count, node in enumerate(nodes, 1):
            self.assertEqual((node.add("all", 1), node.add(str(count), 1)), (count, 1))
        for node in nodes:
            self.assertEqual(node.get("all"), NODES)
        used = server.sql("SELECT count(*) FROM pg_stat_activity WHERE application_name='troupe'")
        self.assertLessEqual(int(used), NODES // 3)
        downs = sum("declared this node down" in node.log() for node in nodes)
        print(f"{NODES} nodes on {used} server connections; {downs} were declared down")


unittest.main()
