"""Nodes on several machines find each other through PostgreSQL."""

import re
import shlex
import sys
import time
import unittest
from pathlib import Path

from network import Machine, enter_own_network, lay_network, shell
from nodes import PROGRAMS, Node, StoreTest, eventually
from servers import Server

DOCS = Path(__file__).resolve().parents[2] / "docs"
sys.path.append(str(DOCS / "tools"))
import run_page  # noqa: E402

PAGE = (DOCS / "three-machines.md").read_text()
BLOCKS = re.findall(r"^```\w*\n(.*?)^```", PAGE, re.DOTALL | re.MULTILINE)
NODE = "exec trouped --workers 1 --store postgresql://postgres@db/postgres --keys ../keys"
TROUPE = "troupe --keys ../keys --timeout 60s"


def block(word):
    return next(each for each in BLOCKS if word in each)


class ThreeMachines(StoreTest):
    def test_the_steps_of_the_manual(self):
        self.drop_keys()  # the page makes its own
        self.assertNotIn("seeds", PAGE)
        server = lay_network(self, block("scram-sha-256"))
        machines = {f"m{n}": Machine(self, n) for n in (1, 2, 3)}
        desk = Machine(self, 9)
        old = Node(self, "n1", "--store", "m9/state3", program="tutorial/bank3").ready()
        old.command("ask", "account/ada", "Deposit", '{"cents": 300}').check_returncode()
        old.stop()

        server.sql(shlex.split(block("CREATE ROLE"))[-1])
        desk.run(block("store export"))
        (desk.home / "bank.toml").write_text(block('cluster = "bank"'))
        (desk.home / "bank3").symlink_to(PROGRAMS / "tutorial/bank3")
        desk.run('ssh() (cd "../$1" && eval "$2")\n' + block("keys init"))
        for machine in machines.values():
            machine.start(block("troupe run"))

        export, *steps, after_the_loss = run_page.steps_of(PAGE)

        def type_in(step):
            printed = desk.run(f"{export.command}; {step.command}").splitlines()
            self.assertTrue(run_page.fits(step.output, printed), printed)

        for step in steps:
            type_in(step)
        lost = re.search(r"m\d", desk.run(f"{export.command}; troupe where account/ada"))[0]
        shell(f"ip link set {lost} nomaster")
        type_in(after_the_loss)
        shell(f"ip link set {lost} master hub")
        desk.run(f"{export.command}; troupe wait --for nodes=3 --timeout 60s")


class Machines(StoreTest):
    def setUp(self):
        super().setUp()
        self.server = lay_network(self)

    def addresses_after_start(self, machines, flags=""):
        for count, machine in enumerate(machines, 1):
            machine.start(f"{NODE} {flags}")
            machine.run(f"{TROUPE} wait --for nodes={count}")
        return re.findall(r"up +tcp://([\d.]+)", machines[0].run(f"{TROUPE} status"))

    def test_nodes_tell_the_card_that_the_others_reach(self):
        machines = [Machine(self, n, f"192.0.2.{n}/32") for n in (1, 2)]
        self.assertEqual(self.addresses_after_start(machines), ["10.0.0.1", "10.0.0.2"])

    def test_a_cluster_that_works_keeps_its_addresses(self):
        machines = [Machine(self, n, f"192.0.2.{n}/32") for n in (1, 2)]
        for machine in machines:
            machine.run("ip route add 192.0.2.0/24 dev lan")
        addresses = self.addresses_after_start(machines, "--seeds m1")
        self.assertEqual(addresses, ["192.0.2.1", "192.0.2.2"])

    def test_each_seed_may_have_a_second_address_that_is_dead(self):
        machines = [Machine(self, n) for n in (1, 2, 3)]
        for machine in machines:
            machine.run("for n in 1 2 3; do echo 192.0.2.$n m$n; done >>hosts")
        self.assertEqual(len(self.addresses_after_start(machines, "--seeds m1,m2,m3")), 3)

    def test_a_node_with_other_keys_stays_outside_and_both_sides_say_so(self):
        right, wrong = Machine(self, 1), Machine(self, 2)
        self.addresses_after_start([right])
        wrong.run("troupe keys init --keys own")
        wrong.start(NODE.replace("../keys", "own --data data"))
        eventually(lambda: "m2 at" in right.run(f"{TROUPE} status 2>&1"), "the split", pause=1)
        health = wrong.run("! troupe --keys own health --ready 2>&1")
        self.assertRegex(health, "m1 at .* cannot be joined: .* another cluster.key")
        self.assertIn("condition split begins", wrong.log())
        self.assertFalse((wrong.home / "data/last-store").exists())

    def test_a_restored_dump_never_dials_production(self):
        production, staging = Machine(self, 1), Machine(self, 2)
        self.addresses_after_start([production])
        copy = Server(self)
        copy.sql(self.server.dump())
        staging.start(f"exec trouped --workers 1 --keys ../keys --store '{copy.url()}'")
        staging.run(f"{TROUPE} wait --for nodes=1")
        time.sleep(3)  # until it has ended the life of production in its copy
        self.assertEqual(staging.run("ip -4 neighbour show"), "")
        self.assertNotIn("m2", production.log())


enter_own_network()
unittest.main()
