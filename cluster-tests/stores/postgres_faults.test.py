"""A database that hangs, or forgets."""

import os
import signal
import unittest

from nodes import Node, StoreTest, eventually
from servers import Pooler, Server

WAITING_SAVES = "FROM pg_stat_activity WHERE wait_event='SyncRep' AND query LIKE '%state_save%'"
EPOCH = "SELECT epoch FROM troupe.troupe_state WHERE name='counter/a'"


class Faults(StoreTest):
    def two_nodes(self, url):
        first = Node(self, "n1", "--store", url).ready()
        return first, Node(self, "n2", "--store", url, "--seeds", first.address()).ready()

    def expect_fresh_start(self, nodes, counts):
        for node in nodes:
            node.says("(?s)the store went back.*ready: ")
        for node in nodes:
            self.assertEqual({key: node.get(key) for key in counts}, counts)

    def test_leaves_stuck_server_processes_behind(self):
        server = Server(self)
        node = Node(self, "n1", "--store", server.url())
        node.add("a", 1)
        find = "SELECT pid FROM pg_stat_activity WHERE application_name='troupe'"
        node.process.send_signal(signal.SIGSTOP)
        eventually(lambda: not server.sql(find + " AND state<>'idle'"), "idle connections")
        for process in map(int, server.sql(find).split()):
            os.kill(process, signal.SIGSTOP)
            self.addCleanup(os.kill, process, signal.SIGCONT)
        node.process.send_signal(signal.SIGCONT)
        self.assertEqual(node.add("a", 1), 2)
        node.says("names does not work.*no answer within")

    def test_a_repeated_save_waits_for_the_standby_too(self):
        primary = Server(self)
        standby = Server(self, primary)
        primary.make_synchronous()
        primary.set(client_min_messages="error")
        node = Node(self, "n1", "--store", primary.url())
        node.add("a", 1)
        standby.crash()
        node.send("a", 500)
        cancel = f"SELECT pid, pg_cancel_backend(pid) {WAITING_SAVES}"
        cancelled = set()
        while len(cancelled) < 3:
            cancelled.add(eventually(lambda: primary.sql(cancel), "a save that waits"))
        node.says("standby has not confirmed")
        standby.start()
        self.assertEqual(node.get("a"), 501)

    def test_all_start_again_from_a_standby_that_lacks_commits(self):
        primary = Server(self)
        nodes = self.two_nodes((pooler := Pooler(self, primary)).url())
        nodes[0].add("a", 1)
        standby = Server(self, primary)
        standby.crash()
        for key in "abcd":
            nodes[0].add(key, 10)
        highest = int(primary.sql("SELECT max(epoch) FROM troupe.troupe_state"))
        primary.crash()
        standby.start()
        standby.promote()
        pooler.lead_to(standby)
        self.expect_fresh_start(nodes, {"a": 1, "b": 0, "c": 0, "d": 0})
        self.assertGreater(int(standby.sql(EPOCH)), highest)

    def test_notices_without_a_request_that_only_states_went_back(self):
        server = Server(self)
        nodes = self.two_nodes(server.url())
        nodes[0].add("a", 1)
        server.sql(
            "CREATE TABLE s AS TABLE troupe.troupe_state;"
            "CREATE TABLE w AS TABLE troupe.troupe_request"
        )
        nodes[0].add("a", 10)
        server.sql(
            "BEGIN; DELETE FROM troupe.troupe_state; INSERT INTO troupe.troupe_state TABLE s;"
            "DELETE FROM troupe.troupe_request; INSERT INTO troupe.troupe_request TABLE w; COMMIT"
        )
        self.expect_fresh_start(nodes, {"a": 1})
        self.assertEqual(nodes[1].add("a", 1), 2)

    def test_waits_for_a_dropped_schema_to_be_restored(self):
        server = Server(self)
        nodes = self.two_nodes(server.url())
        nodes[0].add("a", 1)
        backup = server.dump()
        nodes[0].add("a", 10)
        # If this meets a request of a node, the server ends that one.
        server.sql(
            "SET deadlock_timeout='1min'; SET client_min_messages=error;DROP SCHEMA troupe CASCADE"
        )
        for node in nodes:
            node.says(f"no complete store, but this node uses the store {node.store()}")
        server.sql(backup)
        self.expect_fresh_start(nodes, {"a": 1})

    def test_a_node_on_a_second_primary_leaves_the_cluster(self):
        primary = Server(self)
        first = Node(self, "n1", "--store", primary.url())
        first.add("a", 1)
        copy = Server(self, primary)
        copy.promote()
        second = Node(self, "n2", "--store", copy.url(), "--seeds", first.address())
        second.stays_outside("another copy of the store than n1")
        self.assertEqual(first.add("a", 1), 2)

    def test_reaches_epochs_from_a_clock_that_was_a_day_ahead(self):
        server = Server(self)
        node = Node(self, "n1", "--store", server.url())
        node.add("a", 1)
        node.stop()
        server.sql("UPDATE troupe.troupe_state SET epoch=epoch+86400e6")
        node = Node(self, "n1", "--store", server.url())
        self.assertEqual((node.get("a"), node.add("a", 1)), (1, 2))


unittest.main()
