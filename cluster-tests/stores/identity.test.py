"""A node uses the folder that it was given or has used, or says why it does not run."""

import shutil
import unittest
from pathlib import Path

from nodes import Node, StoreTest


class Identity(StoreTest):
    def fill(self, *flags):
        """Leaves a store with 500 in counter/a, and returns its identity."""
        node = Node(self, "n1", *flags)
        self.assertEqual(node.add("a", 500), 500)
        self.assertIn("which is new", node.log())
        node.stop()
        return node.store()

    def test_refuses_a_cluster_that_an_empty_node_has_formed(self):
        own = self.fill("--data", "d1")
        empty = Node(self, "n2", "--data", "d2").ready()
        node = Node(self, "n1", "--data", "d1", "--seeds", empty.address())
        node.stays_outside(f"store {empty.store()} .* store {own} .* delete d1/last-store")
        node.stop()
        empty.stop()
        node = Node(self, "n1", "--data", "d1").ready()
        self.assertNotIn("which is new", node.log())
        Path("d2/last-store").unlink()
        self.assertEqual(Node(self, "n2", "--data", "d2", "--seeds", node.address()).get("a"), 500)

    def test_founds_no_store_in_place_of_a_deleted_one(self):
        first = Node(self, "n1", "--data", "d1").ready()
        Node(self, "n2", "--data", "d2", "--seeds", first.address()).ready().stop()
        first.stop()
        shutil.rmtree("d1")
        self.assertIn(first.store(), Node(self, "n2", "--data", "d2").refusal())
        self.assertFalse(Path("d1").exists())

    def test_follows_its_store_but_takes_another_only_on_purpose(self):
        own, other = self.fill("--data", "d", "--store", "s"), self.fill("--store", "other")
        Path("s").rename("moved")
        self.assertIn(own, Node(self, "n1", "--data", "d", "--store", "s").refusal())
        Node(self, "n1", "--data", "d", "--store", "moved").ready().stop()
        flags = ("--data", "d", "--store", "other")
        self.assertRegex(Node(self, "n1", *flags).refusal(), f"{own} .* {other} ")
        Path("d/last-store").unlink()
        self.assertEqual(Node(self, "n1", *flags).store(), other)

    def test_does_not_give_its_store_up_for_a_temporary_one(self):
        first = Node(self, "n1", "--store", "temporary:").ready()
        node = Node(self, "n2", "--store", "s", "--seeds", first.address())
        node.stays_outside(f"temporary store {first.store()} .*/s/troupe")

    def test_removes_the_temporary_store_of_a_killed_node_only(self):
        living = Node(self, "n1", "--store", "temporary:")
        living.add("a", 1)
        Node(self, "n2", "--store", "temporary:").ready().kill()
        Node(self, "n3", "--store", "temporary:").ready().stop()
        self.assertEqual(len(list(self.folder.glob("troupe-store-*"))), 1)
        self.assertEqual(living.add("b", 1), 1)

    def test_a_copy_never_writes_to_the_original(self):
        self.fill("--data", "prod")
        for copy in ("copy", "old"):
            shutil.copytree("prod", copy)
        Path("old/last-store").write_text(f"{self.folder}/prod/store\n")  # as format 1 has it
        drill = Node(self, "n1", "--data", "copy", "--cluster", "drill")
        self.assertIn("of the cluster 'troupe'", drill.refusal())
        for copy in ("copy", "old"):
            self.assertEqual(Node(self, "n1", "--data", copy).add("a", 1), 501)
        self.assertEqual(Node(self, "n1", "--data", "prod").get("a"), 500)

    def test_a_copy_does_not_join_the_original(self):
        self.fill("--store", "s")
        shutil.copytree("s", "copy")
        first = Node(self, "n1", "--store", "s").ready()
        second = Node(self, "n2", "--store", "copy", "--seeds", first.address())
        second.stays_outside("another copy of the store than n1")
        self.assertEqual(first.add("a", 1), 501)

    def test_names_a_damaged_file(self):
        self.fill("--data", "d")
        for file in ("d/store/id", "d/last-store"):
            Path(file).write_text("")
            self.assertIn(file, Node(self, "n1", "--data", "d").refusal())

    def test_opens_a_folder_that_exists_although_its_name_looks_like_an_address(self):
        for folder in ("state-2026-12-24T15:31", "env=prod", "shop@blue"):
            self.assertIn("put ./ before it", Node(self, "n1", "--store", folder).refusal())
            first = Node(self, "n1", "--store", f"./{folder}")
            first.add("hits", 5)
            first.stop()
            self.assertEqual(Node(self, "n1", "--store", folder).get("hits"), 5)

    def test_takes_no_address_for_a_folder_and_prints_no_password(self):
        for flags in (
            ("--store", "host=/none password=s3cret"),
            ("--store", "host=/none", "password=s3cret"),
            ("--store", "postgressql://u:s3cret@%2Fnone/d"),
            ("--store", "postgresql:/u:s3cret@none/d"),
            ("--store", "u:s3cret@none/d"),
            ("--store", "postgresql://u:s3cret@%2Fnone/d?no=1"),
            ("--store", "postgresql://u:s3cret/x@none/d?host=/none"),
            ("--data", "postgresql://u:s3cret@%2Fnone/d"),
            ("postgresql://u:s3cret@%2Fnone/d",),
        ):
            with self.subTest(flags):
                self.assertNotIn("s3cret", Node(self, "n1", *flags).refusal())
        self.assertEqual([each.name for each in self.folder.iterdir() if each.is_dir()], ["keys"])

    def test_raises_the_epochs_if_names_are_older_than_states(self):
        self.fill("--store", "s")
        shutil.copytree("s/troupe/names", "names")
        node = Node(self, "n1", "--store", "s")
        for key in range(10):
            node.add(str(key), 7)
        node.stop()
        shutil.rmtree("s/troupe/names")
        shutil.move("names", "s/troupe")
        node = Node(self, "n1", "--store", "s")
        self.assertEqual([node.get(key) for key in "9876543210"], [7] * 10)
        self.assertEqual(node.add("8", 1), 8)
        self.assertNotIn("joining again", node.log())  # its start has raised them


unittest.main()
