"""A node that is given no store keeps what it confirms, or refuses the work."""

import itertools
import socket
import unittest
from pathlib import Path

from nodes import Node, StoreTest

FOLDER = Path("troupe-data")
BATCH = ("work", "submit", "p", "Run", "{}", "--id", "b", "--delay", "1h")


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as holder:
        return f"tcp://127.0.0.1:{holder.getsockname()[1]}"


def inside(folder):
    Path(folder).mkdir(exist_ok=True)
    return ["env", "--chdir", folder]


class DefaultFolder(StoreTest):
    def test_keeps_states_and_logs_its_path(self):
        node = Node(self, "n1")
        node.add("a", 500)
        self.assertIn(str(self.folder / FOLDER), node.log())
        node.kill()
        node = Node(self, "n1")
        self.assertEqual(node.get("a"), 500)
        node.stop()
        check = Node(self, "n1", "--check-states")
        self.assertEqual(check.process.wait(), 0, check.log())
        self.assertEqual(Node(self, "n1", "--store", str(FOLDER)).get("a"), 500)

    def test_keeps_the_jobs_of_a_pool_on_any_address(self):
        flags = ("--no-demo", "--pool", "p=true", "--listen", "tcp://0.0.0.0:0")
        node = Node(self, "n1", *flags).ready()
        node.command(*BATCH).check_returncode()
        node.stop()
        Node(self, "n1", *flags).ready().command("work", "show", "b/0").check_returncode()

    def test_keeps_the_state_of_a_spawned_name(self):
        for count in (1, 2):
            node = Node(self, "n1", program="storeless", WAY="spawn")
            node.says("spawned")
            self.assertEqual(int(node.command("ask", "adder", "Add", "{}").stdout), count)
            node.kill()

    def test_is_not_made_without_need(self):
        Node(self, "idle", "--no-demo").ready()
        Node(self, "own", "--data", "d").ready()
        first = Node(self, "n1", "--store", "s").ready()
        Node(self, "n2", "--seeds", first.address()).add("a", 1)
        self.assertFalse(FOLDER.exists())

    def test_that_cannot_be_made_keeps_the_node_from_starting(self):
        FOLDER.touch()
        self.assertRegex(Node(self, "n1").refusal(), "(?s)troupe-data.*--store")
        own = free_address()
        self.assertIn("--store", Node(self, "n1", "--listen", own, "--seeds", own).refusal())

    def test_is_shared_by_the_nodes_of_one_directory(self):
        first, second = Node(self, "n1"), Node(self, "n2")
        first.ready().command("wait", "--for", "nodes=2").check_returncode()
        first.add("a", 500)
        self.assertEqual(second.get("a"), 500)
        self.assertEqual(Node(self, "n1", "--cluster", "other").ready().log().count("is new"), 1)

    def restart_in_each_order(self, flags, folders):
        def start(name):
            node = Node(self, name, *flags[name], parent=inside(folders[name]))
            node.address()
            return node

        for count, order in enumerate([list(flags), *itertools.permutations(flags)], 1):
            nodes = [start(name) for name in order]
            self.assertEqual([node.ready().store() for node in nodes], [nodes[0].store()] * 2)
            self.assertEqual(nodes[1].add("a", 1), count)
            for node in nodes:
                node.stop()

    def test_serves_a_second_node_with_seeds(self):
        first = free_address()
        flags = {"n1": ["--listen", first], "n2": ["--seeds", first]}
        self.restart_in_each_order(flags, {"n1": "one", "n2": "one"})
        self.restart_in_each_order(flags, {"n1": "a", "n2": "b"})
        self.assertEqual(list(Path("b").iterdir()), [])

    def test_is_found_again_by_whichever_seed_forms_the_cluster(self):
        own = {"n1": free_address(), "n2": free_address()}
        seeds = ",".join(own.values()).replace("127.0.0.1", "localhost")
        flags = {name: ["--listen", address, "--seeds", seeds] for name, address in own.items()}
        for folders in ({"n1": "one", "n2": "one"}, {"n1": "a", "n2": "b"}):
            self.restart_in_each_order(flags, folders)
            alone = Node(self, "n2", *flags["n2"], parent=inside(folders["n2"]))
            self.assertEqual(alone.get("a"), 3)
            alone.stop()
            # Also without its seeds, it does not begin a second store.
            alone = Node(self, "n2", parent=inside(folders["n2"]))
            self.assertEqual(alone.get("a"), 3)
            alone.stop()

    def test_is_found_again_by_a_node_that_its_seeds_list_late(self):
        own, seeds = free_address(), Path("seeds")
        flags = ("--listen", own, "--seeds", f"file://{seeds.resolve()}")
        seeds.write_text(own)
        node = Node(self, "n1", *flags)
        node.add("a", 500)
        node.stop()
        seeds.write_text("")
        node = Node(self, "n1", *flags)
        node.address()
        seeds.write_text(own)
        self.assertEqual(node.get("a"), 500)

    def test_that_was_used_keeps_a_seed_from_another_store_and_names_the_cure(self):
        Node(self, "n2").ready().stop()
        first, own = Node(self, "n1", "--store", "real").ready(), free_address()
        second = Node(self, "n2", "--listen", own, "--seeds", f"{first.address()},{own}")
        second.stays_outside("troupe-data.*the same --store")
        self.assertNotIn("last-store", second.log())

    def test_stays_in_the_directory_in_which_the_node_was_made(self):
        Path("elsewhere").mkdir()
        for flags, folder in ([], FOLDER), (["--store=s"], "s"), (["--data=d"], "d/store"):
            Node(self, "n1", *flags, program="storeless", WAY="elsewhere").ready().stop()
            self.assertTrue(Path(folder).is_dir(), folder)
        self.assertEqual(list(Path("elsewhere").iterdir()), [])


class NoStore(StoreTest):
    def refuses(self, node, *words):
        done = node.command(*words, seconds=10)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn("--store", done.stderr)
        self.assertFalse(FOLDER.exists())

    def refuses_jobs(self, node, pool, message):
        self.refuses(node, "work", "submit", pool, message, "{}")
        self.refuses(node, "schedule", "set", "s", "0 3 * * *", pool, message, "{}")

    def test_a_config_in_code_hosts_no_stored_class(self):
        for way in ("code", "code-spawn"):
            self.assertIn("Config::store", Node(self, "n1", program="storeless", WAY=way).refusal())
        self.assertFalse(FOLDER.exists())

    def test_a_config_in_code_takes_asks_but_no_jobs(self):
        node = Node(self, "n1", program="storeless", WAY="code-pool").ready()
        self.assertEqual(int(node.command("ask", "adders", "Add", "{}").stdout), 1)
        self.refuses_jobs(node, "adders", "Add")

    def test_a_class_that_comes_after_the_start_is_refused(self):
        self.assertIn("--store", Node(self, "n1", program="storeless", WAY="late").refusal())

    def test_a_cluster_whose_first_node_had_nothing_to_keep_confirms_nothing(self):
        first = Node(self, "n1", "--no-demo").ready()
        second = Node(self, "n2", "--seeds", first.address()).ready()
        for node in (first, second):
            self.refuses(node, "ask", "counter/a", "Increment", '{"by": 1}')
            self.refuses_jobs(node, "squares", "Square")


class Temporary(StoreTest):
    def test_is_asked_for_in_each_way_and_ends_with_the_last_node(self):
        Path("node.toml").write_text('store = "temporary:"')
        for flags, variables in (
            (["--store", "temporary:"], {}),
            (["--config", "node.toml"], {}),
            ([], {"TROUPE_STORE": "temporary:"}),
        ):
            first = Node(self, "n1", *flags, **variables).ready()
            second = Node(self, "n2", "--seeds", first.address())
            self.assertEqual(second.add("a", 1), 1)
            first.stop()
            self.assertEqual(second.get("a"), 1)
            second.stop()
            self.assertNotIn("is lost", first.log())
        self.assertEqual([*self.folder.glob("troupe-*"), *self.folder.glob("temporary*")], [])

    def test_serves_a_config_in_code(self):
        node = Node(self, "n1", "--store", "temporary:", program="storeless", WAY="code").ready()
        self.assertEqual(int(node.command("ask", "adder", "Add", "{}").stdout), 1)


unittest.main()
