"""PostgreSQL as people set it up."""

import socket
import unittest
from pathlib import Path

from nodes import Node, StoreTest, eventually
from servers import Pooler, Server, from_manual, run_as_owner, url_of_all

RELEASE = Path(__file__).resolve().parents[1] / "releases/887ebdd"
CONNECTIONS = "SELECT count(*) FROM pg_stat_activity WHERE application_name='troupe'"


class Settings(StoreTest):
    def test_the_manuals_role_works_over_tls(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        server = Server(self, port=port)
        server.sql(from_manual("CREATE ROLE"))
        server.crash()
        key, certificate = server.data / "server.key", server.data / "server.crt"
        request = ["openssl", "req", "-x509", "-nodes", "-subj", "/CN=127.0.0.1"]
        run_as_owner(*request, "-keyout", key, "-out", certificate)
        rules = "local all postgres trust\nhostssl all shop 127.0.0.1/32 scram-sha-256\n"
        (server.data / "pg_hba.conf").write_text(rules)
        server.start("-l", "-h127.0.0.1")
        password, _, *flags, url = from_manual("trouped").split()
        # The first host is down.
        url = url.replace("db:5432", f"%2Fnone:1,127.0.0.1:{port}")
        url += f"?sslmode=verify-full&sslrootcert={certificate}"
        node = Node(self, "n1", *flags, url, PGPASSWORD=password.split("=")[1])
        self.assertEqual(node.add("a", 5), 5)
        wrong = Node(self, "n2", *flags, url.replace("shop@", "shop:s3cret@"))
        wrong.stays_outside("password authentication failed")
        self.assertNotIn("s3cret", wrong.log() + wrong.command("status", seconds=1).stdout)

    def test_the_manuals_roles_need_no_superuser(self):
        server = Server(self)
        server.sql("CREATE ROLE admin LOGIN CREATEROLE; ALTER DATABASE postgres OWNER TO admin")
        as_admin = "SET SESSION AUTHORIZATION admin;"
        server.sql(as_admin + from_manual("CREATE ROLE shop"))
        node = Node(self, "n1", "--cluster", "shop", "--store", server.url("shop"))
        self.assertEqual(node.add("a", 5), 5)
        server.sql(as_admin + from_manual("CREATE ROLE checker").replace("troupe", "shop"))
        count = "SET ROLE checker; SELECT count(*) FROM shop.troupe_state WHERE name='counter/a'"
        self.assertEqual(server.sql(count), "1")

    def test_clusters_share_one_pooled_connection_and_leave_it_as_it_was(self):
        server = Server(self)
        server.set(default_transaction_isolation="serializable")
        pooler = Pooler(self, server, "default_pool_size = 1")
        before = pooler.sql("LOAD 'plpgsql'; SHOW ALL")
        names = ["prod", "Prod", "pg_x", "x" * 63, "x" * 63 + "a", "x" * 63 + "b"]
        for added in (1, 0):
            url = (pooler if added else server).url()
            nodes = [Node(self, "n1", "--store", url, "--cluster", name) for name in names]
            for count, node in enumerate(nodes, 1):
                self.assertEqual(node.add("a", count * added), count)
                node.kill()
        self.assertEqual(pooler.sql("SHOW ALL"), before)
        self.assertEqual(pooler.sql("SELECT name FROM pg_prepared_statements"), "")

    def test_a_service_file_and_the_environment_win_over_troupes_defaults(self):
        server = Server(self)
        Path("services").write_text("[shop]\napplication_name=served\n")
        url = server.url() + "&service=shop"
        Node(self, "n1", "--store", url, PGSERVICEFILE="services").ready()
        Node(self, "n2", "--store", server.url(), "--cluster", "b", PGAPPNAME="named").ready()
        names = server.sql("SELECT application_name FROM pg_stat_activity").split()
        self.assertEqual(set(names), {"psql", "served", "named"})

    def test_transactions_turn_the_servers_limit_off_where_it_has_one(self):
        server = Server(self)
        has_limit = int(server.sql("SHOW server_version_num")) >= 170_000
        server.set(log_statement="all")
        Node(self, "n1", "--store", server.url()).ready()
        self.assertEqual("set_config('transaction_timeout', '0', true)" in server.log(), has_limit)

    def test_the_servers_defaults_change_nothing(self):
        server = Server(self)
        server.set(default_transaction_isolation="serializable", log_statement="ddl")
        server.set(search_path="nothing", standard_conforming_strings="off", wal_writer_delay="10s")
        first = Node(self, "n0", "--store", server.url())
        flags = ("--store", server.url(), "--seeds", first.address())
        nodes = [first, Node(self, "n1", *flags).ready(), Node(self, "n2", *flags).ready()]
        first.add("a", 0)
        server.sql(
            """CREATE FUNCTION troupe.look() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            ASSERT current_setting('transaction_isolation')='read committed';
            PERFORM pg_sleep(0.6); RETURN NEW; END $$;
            CREATE TRIGGER look BEFORE UPDATE ON troupe.troupe_state FOR EACH ROW
            WHEN (NEW.name='counter/slow') EXECUTE FUNCTION troupe.look()"""
        )
        server.set(synchronous_commit="off", statement_timeout="500ms")
        self.assertEqual(first.add("slow", 1), 1)
        self.assertEqual([node.add("a", 1) for node in nodes], [1, 2, 3])
        self.assertNotRegex(server.log(), "ERROR|WARNING")
        server.crash()
        for node in nodes:
            node.kill()
        server.start()
        self.assertEqual(Node(self, "n0", "--store", server.url()).get("a"), 3)
        self.assertEqual(server.log().count("CREATE TABLE IF NOT EXISTS troupe_store"), 1)

    def test_needs_neither_a_temporary_folder_nor_an_idle_connection(self):
        server = Server(self)
        url = server.url() + "&options=-cidle_session_timeout%3D300"
        node = Node(self, "n1", "--store", url, TMPDIR="/none")
        node.add("a", 5)
        eventually(lambda: server.sql(CONNECTIONS) == "0", "the end of idle connections")
        self.assertIn("5", node.command("state", "get", "counter/a").stdout)

    def test_two_urls_lead_to_one_store_also_with_a_standby_first(self):
        server = Server(self)
        first = Node(self, "n1", "--store", server.url())
        first.add("a", 5)
        url = url_of_all(Server(self, server), server)
        second = Node(self, "n2", "--store", url, "--seeds", first.address()).ready()
        first.stop()
        self.assertEqual(second.add("a", 1), 6)

    def test_refuses_another_store_than_its_own_or_the_clusters(self):
        one, two = Server(self), Server(self)
        url = "postgresql://postgres@/postgres"
        first = Node(self, "n1", "--store", url, "--data", "d", PGHOST=str(one.folder)).ready()
        for store in (url, "folder"):
            flags = ("--store", store, "--seeds", first.address())
            second = Node(self, "n2", *flags, PGHOST=str(two.folder))
            second.stays_outside(f"cluster uses the store {first.store()} .* this node the store")
            second.stop()
        first.stop()
        for flags in (("--store", two.url()), ()):
            node = Node(self, "n1", "--data", "d", *flags)
            node.stays_outside(f"{first.store()}.* delete d/last-store")
            node.stop()
        one.sql("ALTER SCHEMA troupe RENAME TO drill")
        Node(self, "n1", "--store", one.url(), "--cluster", "drill").stays_outside("'troupe'")
        Node(self, "n1", "--store", one.url(), "--data", "d").stays_outside("no complete store")

    def test_upgrades_format_1_behind_a_pooler_also_in_a_schema_with_a_cut_name(self):
        server = Server(self)
        server.sql((RELEASE / "postgres.sql").read_text())
        states = server.sql(
            "SELECT convert_from(name, 'UTF8') FROM troupe.troupe_state"
            " WHERE version>0 AND erased<epoch AND fields<>''"
        )
        server.sql("ALTER SCHEMA troupe RENAME TO " + "x" * 63)
        flags = ("--store", Pooler(self, server).url(), "--cluster", "x" * 64)
        first = Node(self, "n1", *flags)
        second = Node(self, "n2", *flags, "--seeds", first.address()).ready()
        listed = second.command("state", "ls", "-o", "name").stdout
        self.assertCountEqual(listed.splitlines(), states.splitlines())


unittest.main()
