"""Five machines on PostgreSQL answer at each ready node while a fault lasts (G18).

Each case takes a minute, so only `./bootstrap endurance` runs them.
"""

import asyncio
import http.client
import json
import signal
import threading
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor

from network import Machine, enter_own_network, lay_network
from nodes import PROGRAMS, StoreTest, authorization, eventually

BANK = PROGRAMS / "tutorial/bank3"
HOSTS = (1, 2, 3, 4, 5)
ACCOUNTS = 40
JUDGED_FROM, JUDGED_UNTIL = 30, 50  # seconds of the fault
RELAYED = 3  # this machine reaches the database through a Relay
RELAY_PORT = 5433


class Relay:
    """Passes connections on to the database. Not every kernel can delay packets."""

    def __init__(self, test):
        self.round_trip = 0
        self._connections = []
        self._stalled = []
        self._loop = asyncio.new_event_loop()
        server = asyncio.start_server(self._serve, "10.0.0.254", RELAY_PORT)
        self._server = self._loop.run_until_complete(server)
        thread = threading.Thread(target=self._loop.run_forever)
        thread.start()
        test.addCleanup(self._close, thread)

    def stall(self):
        """The present connections pass nothing on any more. New ones work."""
        self._stalled = list(self._connections)

    async def _serve(self, from_node, to_node):
        from_database, to_database = await asyncio.open_connection("10.0.0.254", 5432)
        self._connections += [to_node, to_database]
        await asyncio.gather(self._pump(from_node, to_database), self._pump(from_database, to_node))

    async def _pump(self, reader, writer):
        try:
            while piece := await reader.read(65536):
                if writer not in self._stalled:
                    self._loop.call_later(self.round_trip / 2, writer.write, piece)
        except ConnectionError:
            pass
        self._loop.call_later(self.round_trip / 2, writer.close)

    async def _end(self):
        self._server.close()
        for writer in self._connections:
            writer.transport.abort()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    def _close(self, thread):
        asyncio.run_coroutine_threadsafe(self._end(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        thread.join()
        self._loop.close()


def fetch(host, path, body=None, seconds=8):
    """Returns the status, or 0 without an answer, and the text."""
    connection = http.client.HTTPConnection(f"10.0.0.{host}", 8400, timeout=seconds)
    try:
        if body is None:
            connection.request("GET", path, headers=authorization())
        else:
            headers = authorization() | {"Content-Type": "application/json"}
            connection.request("POST", path, json.dumps(body), headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)
    finally:
        connection.close()


def is_ready(host):
    return fetch(host, "/readyz", seconds=1)[0] == 200


def withdraw_if_ready(host, account):
    """Returns None if the node is not ready, and else the host, the status and the text."""
    if not is_ready(host):
        return None
    path = f"/v1/ask/account/{account}/Withdraw?timeout=5s"
    return host, *fetch(host, path, {"id": uuid.uuid4().hex, "cents": 1})


def addresses(hosts):
    return "{" + ", ".join(f"10.0.0.{host}" for host in hosts) + "}"


class FiveMachines(StoreTest):
    """m1 has the oldest node. The test's own requests come from `db`, and no fault hits them."""

    def setUp(self):
        super().setUp()
        lay_network(self)
        self.relay = Relay(self)
        self.machines = {host: Machine(self, host) for host in HOSTS}
        self.nodes = {}
        for host, machine in self.machines.items():
            machine.run(
                "nft 'add table ip faults; "
                "add chain ip faults in { type filter hook input priority 0; }; "
                "add chain ip faults out { type filter hook output priority 0; }'"
            )
            port = RELAY_PORT if host == RELAYED else 5432
            self.nodes[host] = machine.start(
                f"exec {BANK} --workers 1 --listen tcp://10.0.0.{host}:7400 "
                f"--store postgresql://postgres@db:{port}/postgres --http 0.0.0.0:8400 --gateway"
            )
            eventually(lambda host=host: is_ready(host), f"m{host} to be ready")
        for account in range(ACCOUNTS):
            status, text = fetch(1, f"/v1/ask/account/{account}/Deposit", {"cents": 10**6})
            self.assertEqual(status, 204, text)

    def drop(self, host, chain, packets):
        self.machines[host].run(f"nft 'add rule ip faults {chain} {packets} drop'")

    def break_links(self, some, others):
        for host in some:
            self.drop(host, "in", f"ip saddr {addresses(others)}")
            self.drop(host, "out", f"ip daddr {addresses(others)}")

    def take_store(self, host):
        self.drop(host, "in", f"tcp sport {{5432, {RELAY_PORT}}}")
        self.drop(host, "out", f"tcp dport {{5432, {RELAY_PORT}}}")

    def cut_off(self, host):
        self.break_links([host], HOSTS)
        self.take_store(host)

    def mend(self, host):
        self.machines[host].run("nft flush table ip faults")

    def expect(self, serving, each_second=lambda second: None, failures_max=0):
        """Asks at all ready nodes, four times a second, from the beginning of the fault on."""
        began = time.monotonic()
        judged = []
        with ThreadPoolExecutor(150) as threads:
            for beat in range(4 * JUDGED_UNTIL):
                time.sleep(max(0, began + beat / 4 - time.monotonic()))
                if beat % 4 == 0:
                    each_second(beat // 4)
                for host in HOSTS:
                    ask = threads.submit(withdraw_if_ready, host, (beat + 7 * host) % ACCOUNTS)
                    judged += [ask] if beat >= 4 * JUDGED_FROM else []
        asks = [ask.result() for ask in judged if ask.result()]
        failed = [ask for ask in asks if ask[1] != 200]
        ready = {ask[0] for ask in asks}
        print(f"{self.id()}: {len(failed)} of {len(asks)} asks failed; ready: {sorted(ready)}")
        logs = "".join(f"\n{each.name}:\n{each.log()[-2500:]}" for each in self.machines.values())
        self.assertLessEqual(len(failed), failures_max, f"{failed[:3]}{logs}")
        self.assertEqual(ready, set(serving), logs)

    def says(self, host, text):
        self.assertIn(text, fetch(host, "/readyz")[1])
        self.assertIn(text, self.machines[host].log())


class SickMachine(FiveMachines):
    def test_is_cut_off(self):
        self.cut_off(1)
        self.expect({2, 3, 4, 5})

    def test_is_deaf(self):
        self.drop(2, "in", f"ip saddr {addresses(HOSTS)}")
        self.expect({1, 3, 4, 5})

    def test_is_frozen(self):
        self.nodes[2].send_signal(signal.SIGSTOP)
        self.expect({1, 3, 4, 5})

    def test_has_no_store(self):
        self.take_store(2)
        self.expect({1, 3, 4, 5})

    def test_has_stalled_connections_to_the_store(self):
        self.relay.stall()
        self.expect(HOSTS)

    def test_has_a_slow_way_to_the_store(self):
        self.relay.round_trip = 1.2
        self.expect(set(HOSTS) - {RELAYED})
        self.says(RELAYED, "check the network between this node and the store")
        self.relay.round_trip = 0
        eventually(lambda: is_ready(RELAYED), "its return")

    def test_flaps(self):
        def flap(second):
            if second % 6 == 0:
                (self.mend if second % 12 else self.cut_off)(2)

        self.expect({1, 3, 4, 5}, flap)
        self.mend(2)
        eventually(lambda: "dropped out" in fetch(2, "/readyz")[1], "its reason")
        eventually(lambda: is_ready(2), "its return")


class SickNetwork(FiveMachines):
    def test_is_cut_into_two_and_three(self):
        self.break_links([1, 2], [3, 4, 5])
        self.expect({3, 4, 5})

    def test_has_one_broken_link(self):
        self.break_links([1], [2])
        self.expect({1, 3, 4, 5})

    def test_has_two_broken_links_at_one_node(self):
        self.break_links([1], [4, 5])
        self.expect({2, 3, 4, 5})
        self.says(1, "no connection to")

    def test_has_three_broken_links_at_one_node(self):
        self.break_links([1], [3, 4, 5])
        self.expect({2, 3, 4, 5})

    def test_sets_two_nodes_against_two(self):
        self.break_links([1, 2], [3, 4])
        self.expect({1, 2, 5})

    def test_loses_packets_of_one_node(self):
        """No rule expels this node, and TCP may need longer than an ask waits."""
        self.drop(2, "in", f"ip saddr {addresses(HOSTS)} numgen random mod 100 < 30")
        self.expect(HOSTS, failures_max=8)


if __name__ == "__main__":
    enter_own_network()
    unittest.main()
