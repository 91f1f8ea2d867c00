"""The bank beside two servers that answer. TROUPE_FAILOVERS sets the number of lossy failovers."""

import os
import re
import socket
import subprocess
import threading
import unittest
from contextlib import suppress

from bank_load import Bank
from nodes import PROGRAMS, Node, StoreTest, eventually
from servers import Pooler, Server, url_of_all

FAILOVERS = int(os.environ.get("TROUPE_FAILOVERS", "2"))
SESSIONS = "FROM pg_stat_activity WHERE application_name='troupe'"
ROLE = "CREATE ROLE shop LOGIN; GRANT CREATE ON DATABASE postgres TO shop"


def export(url):
    line = [PROGRAMS / "troupe", "store", "export", "--store", url, "-"]
    return subprocess.run(line, capture_output=True, text=True, check=False)


def counted_in(lines):
    return len(re.findall('"counter/', lines))


class Failovers(StoreTest):
    def test_the_recipe_loses_nothing_and_the_old_primary_gets_nothing_back(self):
        old = Server(self)
        new = Server(self, old)
        old.make_synchronous()
        bank = Bank(self, url_of_all(old, new))
        with bank.trading():
            old.crash()
            new.promote()
            bank.await_answers()
            old.start()
            old.set(synchronous_standby_names="")
            for _ in range(3):
                new.sql(f"SELECT pg_terminate_backend(pid) {SESSIONS} ORDER BY random() LIMIT 4")
                bank.await_answers()
            bank.restart_in_turn()
        bank.audit(has_all=True)
        self.assertEqual(old.sql(f"SELECT count(*) {SESSIONS}"), "0")
        self.assertNotIn("commits_lost", bank.conditions())
        exported = export(url_of_all(old, new))
        self.assertIn(bank.confirmed[-1]["to"], exported.stdout)
        self.assertIn("takes writes too", exported.stderr)

    def test_a_lagging_standby_keeps_the_sum_and_the_operator_is_told(self):
        primary = Server(self)
        standby = Server(self, primary)
        bank = Bank(self, url_of_all(primary, standby))
        for number in range(1, FAILOVERS + 1):
            with bank.trading():
                standby.crash()
                bank.await_answers()
                primary.crash()
                if number % 2 == 0:
                    bank.kill_one()
                standby.start()
                standby.promote()
                bank.await_answers()
            bank.audit(has_all=False)
            told = bank.conditions()["commits_lost"]
            self.assertRegex(told, r"between \S+Z and \S+Z may be lost")
            self.assertEqual(bank.losses(), number)
            primary.follow(standby)
            primary, standby = standby, primary
        print(f"{FAILOVERS} failovers, {len(bank.confirmed)} transfers, the sum is right")

    def test_the_sum_holds_if_another_standby_than_the_synchronous_one_takes_over(self):
        primary = Server(self)
        lagging = Server(self, primary)
        lagging.crash()
        complete = Server(self, primary)
        primary.make_synchronous()
        lagging.start()
        bank = Bank(self, url_of_all(primary, lagging))
        with bank.trading():
            lagging.crash()
            bank.await_answers()
            primary.crash()
            complete.crash()
            lagging.start()
            lagging.promote()
            bank.await_answers()
        bank.audit(has_all=False)
        self.assertEqual(bank.losses(), 1)

    def test_a_node_that_leaves_during_a_switchover_is_no_loss(self):
        old = Server(self)
        new = Server(self, old)
        bank = Bank(self, url_of_all(old, new))
        with bank.trading():
            old.stop()
            bank.nodes[2].process.terminate()
            new.promote()
            bank.await_answers()
            bank.restart_in_turn()
        bank.audit(has_all=True)
        self.assertEqual(bank.losses(), 0)


class TwoServers(StoreTest):
    def start(self, url, name="n1"):
        return Node(self, name, "--store", url).ready()

    def test_reads_leave_a_server_that_has_become_read_only(self):
        old, new = Server(self), Server(self)
        new.crash()
        node = self.start(url_of_all(old, new))
        node.add("a", 1)
        self.assertIn("counter/a", node.command("state", "ls").stdout)
        old.set(default_transaction_read_only="on")
        eventually(lambda: "read-only" in node.log(), "a failed renewal")
        new.start()
        new.sql(f"BEGIN; {old.dump()}; COMMIT")
        self.assertEqual(node.add("b", 1), 1)
        self.assertIn("counter/b", node.command("state", "ls").stdout)
        self.assertNotIn("went back", node.log())

    def test_a_loss_waits_while_a_listed_standby_has_the_commits(self):
        primary = Server(self)
        lagging, complete = Server(self, primary), Server(self, primary)
        node = self.start(url_of_all(primary, lagging, complete))
        node.add("a", 1)
        lagging.await_replay(primary)
        lagging.crash()
        node.add("a", 10)
        complete.await_replay(primary)
        primary.crash()
        lagging.start()
        lagging.promote()
        node.says(f"{lagging.folder}:5432 lacks commits that {complete.folder}:5432 has")
        lagging.crash()
        complete.promote()
        self.assertEqual(node.add("a", 100), 111)

    def test_the_old_primary_gets_nothing_while_the_new_one_restarts(self):
        old = Server(self)
        new = Server(self, old)
        node = self.start(url_of_all(old, new))
        node.add("a", 1)
        old.stop()
        new.promote()
        node.add("a", 10)
        old.start()
        new.crash()
        node.says(f"{old.folder}:5432 has an earlier history than {new.folder}:5432")
        new.start()
        self.assertEqual(node.add("a", 100), 111)
        self.assertNotIn("went back", node.log())

    def test_a_standby_that_was_promoted_by_mistake_gets_no_node(self):
        primary = Server(self)
        first = self.start(primary.url())
        stray = Server(self, primary)
        stray.promote()
        first.add("a", 1)
        self.assertEqual(self.start(url_of_all(stray, primary), "n2").add("a", 1), 2)

    def test_a_full_server_keeps_its_nodes_and_is_not_passed_over(self):
        primary = Server(self)
        primary.sql("CREATE ROLE shop LOGIN; GRANT CREATE ON DATABASE postgres TO shop")
        stray = Server(self, primary)
        url = url_of_all(stray, primary).replace("postgres@", "shop@")
        node = self.start(url)
        node.add("a", 1)
        stray.await_replay(primary)
        stray.promote()
        node.add("a", 10)
        primary.sql("ALTER ROLE shop CONNECTION LIMIT 0")
        refused = export(url)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn(f"{primary.folder}:5432 may have a newer history", refused.stderr)
        primary.sql(f"SELECT pg_terminate_backend(pid) {SESSIONS}")
        node.says(f"{stray.folder}:5432 lacks commits that {primary.folder}:5432 may have")
        primary.sql("ALTER ROLE shop CONNECTION LIMIT -1")
        self.assertEqual(node.add("a", 100), 111)

    def test_nodes_leave_a_server_that_is_closed_to_them_if_another_has_their_commits(self):
        old = Server(self)
        old.sql("CREATE ROLE shop LOGIN; GRANT CREATE ON DATABASE postgres TO shop")
        new = Server(self, old)
        url = url_of_all(new, old).replace("postgres@", "shop@")
        node = self.start(url)
        node.add("a", 1)
        old.sql(f"ALTER ROLE shop NOLOGIN; SELECT pg_terminate_backend(pid) {SESSIONS}")
        new.await_replay(old)
        new.promote()
        new.sql("ALTER ROLE shop LOGIN")
        self.assertEqual(node.add("a", 10), 11)
        exported = export(url)
        self.assertEqual(exported.returncode, 0)
        self.assertIn("could not be asked", exported.stderr)

    def test_a_logical_subscriber_gets_no_node_while_its_publisher_takes_writes(self):
        old, new = Server(self), Server(self)
        old.stop()
        old.start("--wal_level=logical")
        first = self.start(old.url())
        new.sql(old.dump("--schema-only"))
        old.sql("CREATE PUBLICATION everything FOR ALL TABLES")
        new.sql(f"CREATE SUBSCRIPTION copy CONNECTION '{old.url()}' PUBLICATION everything")
        is_copied = "SELECT 1 FROM pg_subscription_rel HAVING bool_and(srsubstate='r')"
        eventually(lambda: new.sql(is_copied), "the copy")
        for number, url in enumerate([url_of_all(old, new), url_of_all(new, old)] * 2):
            self.start(url, f"m{number}")
            self.assertEqual(first.add("a", 1), number + 1)
        self.assertEqual(new.sql(f"SELECT count(*) {SESSIONS}"), "0")

    def test_a_role_that_may_ask_nothing_about_the_server_fails_over(self):
        old = Server(self)
        old.sql(
            "CREATE ROLE shop LOGIN; GRANT CREATE ON DATABASE postgres TO shop;"
            "REVOKE ALL ON FUNCTION pg_postmaster_start_time, pg_control_system FROM public;"
            "REVOKE ALL ON pg_subscription_rel FROM public"
        )
        new = Server(self, old)
        node = self.start(url_of_all(old, new).replace("postgres@", "shop@"))
        node.add("a", 1)
        old.stop()
        new.promote()
        self.assertEqual(node.add("a", 10), 11)

    def test_two_histories_are_refused_by_their_names(self):
        one, two = Server(self), Server(self)
        self.start(one.url()).stop()
        two.sql(one.dump())
        for server in (one, two):
            node = self.start(server.url())
            node.add("a", 1)
            node.stop()
        both = f"{one.folder}:5432 and {two.folder}:5432 both take writes"
        Node(self, "n1", "--store", url_of_all(one, two)).stays_outside(both)
        refused = export(url_of_all(one, two))
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn(both, refused.stderr)

    def test_an_export_reads_a_standby_and_says_so(self):
        primary = Server(self)
        standby = Server(self, primary)
        self.start(primary.url()).add("a", 1)
        standby.await_replay(primary)
        self.assertNotIn("read-only", export(url_of_all(standby, primary)).stderr)
        primary.crash()
        for url in (standby.url(), url_of_all(primary, standby)):
            exported = export(url)
            self.assertEqual((exported.returncode, counted_in(exported.stdout) > 0), (0, True))
            self.assertIn("is read-only", exported.stderr)

    def test_a_promotion_behind_a_pooler_is_noticed(self):
        primary = Server(self)
        standby = Server(self, primary)
        pooler = Pooler(self, primary)
        node = self.start(pooler.url())
        node.add("a", 1)
        primary.stop()
        pooler.lead_to(standby)
        node.says("the server is read-only")
        standby.promote()
        self.assertEqual(node.add("a", 1), 2)

    def test_epochs_are_new_after_a_restore_without_nodes(self):
        server = Server(self)
        epoch = "SELECT epoch FROM troupe.troupe_state WHERE name='counter/a'"
        self.start(server.url()).stop()
        backup = server.dump()
        epochs = []
        for _ in range(2):
            server.sql(f"SET client_min_messages=error; DROP SCHEMA troupe CASCADE; {backup}")
            node = self.start(server.url())
            node.add("a", 1)
            epochs.append(int(server.sql(epoch)))
            node.stop()
        self.assertGreater(epochs[1], epochs[0])


class Aurora(StoreTest):
    """A stand-in that has Aurora's functions, and refuses those that it refuses."""

    def server(self, regions):
        server = Server(self)
        server.sql(
            f"{ROLE}; REVOKE ALL ON FUNCTION pg_current_wal_lsn, pg_control_checkpoint FROM public"
        )
        if regions:
            server.sql(
                "CREATE FUNCTION pg_catalog.aurora_version() RETURNS text RETURN '15.4.0';"
                "CREATE FUNCTION pg_catalog.aurora_global_db_status() RETURNS SETOF int"
                f" LANGUAGE sql AS 'SELECT generate_series(1, {regions})'"
            )
        return server

    def after_restart_and_death(self, regions):
        """The log of a node whose peer has died while the server was down."""
        server = self.server(regions)
        first = Node(self, "n1", "--store", server.url("shop"))
        first.add("a", 1)
        second = Node(self, "n2", "--store", server.url("shop")).ready()
        first.command("wait", "--for", "nodes=2").check_returncode()
        server.stop()
        second.kill()
        server.start()
        self.assertEqual(first.get("new"), 0)
        self.assertEqual(first.add("a", 1), 2)
        return first.log()

    def test_a_node_that_dies_during_a_restart_is_no_loss(self):
        self.assertNotIn("count as lost", self.after_restart_and_death(regions=1))

    def test_nobody_vouches_for_that_node_if_another_region_may_have_taken_over(self):
        self.assertIn("count as lost", self.after_restart_and_death(regions=2))

    def test_nobody_vouches_for_it_on_another_server_that_hides_its_timeline(self):
        self.assertIn("count as lost", self.after_restart_and_death(regions=0))

    def test_a_restore_of_a_snapshot_is_a_loss(self):
        server = self.server(regions=1)
        node = Node(self, "n1", "--store", server.url("shop"))
        node.add("a", 1)
        snapshot = Server(self, server)
        snapshot.stop()
        node.add("a", 10)
        server.stop()
        (snapshot.data / "standby.signal").unlink()
        server.data = snapshot.data
        server.start()
        node.says("(?s)the store went back.*ready: ")
        self.assertEqual(node.get("a"), 1)


class Addresses(StoreTest):
    """One server, whose name has several addresses."""

    def setUp(self):
        super().setUp()
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.server = Server(self, port=free.getsockname()[1])
        self.server.sql(ROLE)
        (self.server.data / "pg_hba.conf").write_text(
            "local all all trust\nhost all all 127.0.0.0/8 trust\n"
        )
        self.listened = [f"127.0.0.{number}" for number in range(1, 7)]
        self.restart()

    def restart(self):
        self.server.stop()
        self.server.start("-h" + ",".join(self.listened))

    def url(self, *addresses):
        names = ",".join("db" for _ in addresses)
        place = f"host={names}&hostaddr={','.join(addresses)}&port={self.server.port}"
        return f"postgresql://shop@/postgres?{place}"

    def test_a_node_needs_three_connections_and_an_export_one(self):
        self.server.sql("ALTER ROLE shop CONNECTION LIMIT 3")
        node = Node(self, "n1", "--store", self.url(*self.listened))
        self.assertEqual(node.add("a", 1), 1)
        self.restart()
        self.assertEqual(node.add("a", 1), 2)
        node.stop()
        self.assertNotIn("could not be asked", node.log())
        self.server.sql("ALTER ROLE shop CONNECTION LIMIT 1")
        exported = export(self.url(*self.listened))
        self.assertEqual(exported.returncode, 0, exported.stderr)
        self.assertIn("counter/a", exported.stdout)

    def test_only_a_dead_address_of_the_same_family_gets_a_warning(self):
        Node(self, "n1", "--store", self.server.url("shop")).ready().stop()
        for dead, is_told in (("::1", False), ("127.0.0.7", True)):
            exported = export(self.url(dead, "127.0.0.1"))
            self.assertEqual(exported.returncode, 0, exported.stderr)
            self.assertEqual("could not be asked" in exported.stderr, is_told, exported.stderr)


class Relay:
    """A proxy before a server, which can swallow all that its present connections carry."""

    def __init__(self, test, server):
        self._listener = test.enterContext(socket.create_server(("127.0.0.1", 0)))
        self._sockets = []
        self._swallowed = []
        test.addCleanup(lambda: [each.close() for each in self._sockets])
        self.url = f"postgresql://postgres@127.0.0.1:{self._listener.getsockname()[1]}/postgres"
        threading.Thread(target=self._accept, args=(server,), daemon=True).start()

    def _accept(self, server):
        with suppress(OSError):
            while True:
                front, back = self._listener.accept()[0], socket.socket(socket.AF_UNIX)
                back.connect(f"{server.folder}/.s.PGSQL.{server.port}")
                self._sockets += [front, back]
                for ends in ((front, back), (back, front)):
                    threading.Thread(target=self._carry, args=ends, daemon=True).start()

    def _carry(self, source, target):
        with suppress(OSError):
            while (data := source.recv(65536)) and source not in self._swallowed:
                target.sendall(data)
            if source not in self._swallowed:
                target.shutdown(socket.SHUT_RDWR)

    def swallow(self):
        self._swallowed = list(self._sockets)


class DeadSessions(StoreTest):
    """It takes most of a minute."""

    def test_end_behind_a_proxy_and_those_of_others_stay(self):
        server = Server(self)
        relay = Relay(self, server)
        other = subprocess.Popen(["psql", "-Xq", server.url()], stdin=subprocess.PIPE)
        self.addCleanup(other.communicate)
        node = Node(self, "n1", "--store", relay.url)
        node.add("a", 1)
        dead = server.sql(f"SELECT string_agg(pid::text, ',') {SESSIONS}")
        relay.swallow()
        self.assertEqual(node.add("a", 1), 2)
        eventually(lambda: not server.sql(f"SELECT 1 {SESSIONS} AND pid IN ({dead})"), "ends", 1)
        others = "SELECT count(*) FROM pg_stat_activity WHERE application_name='psql'"
        self.assertEqual(server.sql(others), "2")


unittest.main()
