"""Three nodes are replaced in turn while all five ways ask. No ask fails, and each counts once.

TROUPE_STOPS is the number of stops or kills in each test. From 30 on, a long ask takes 7 s.
TROUPE_LONG_SECONDS sets that time by itself.
"""

import os
import unittest

from lane import Lane, Load
from nodes import StoreTest, eventually
from servers import Server
from shop import PLACES, Shop
from stalls import Unanswered, run_despite_stalls
from way import PATIENT_SECONDS, Failed

STOPS = int(os.environ.get("TROUPE_STOPS", "3"))
SHORT = Load("short", 0.1)
LONG = Load("long", float(os.environ.get("TROUPE_LONG_SECONDS", "7" if STOPS >= 30 else "1")))
LOADS = (SHORT, SHORT, LONG, Load("pipelined", 0.05, asks=16))
BRIEF_LOADS = (SHORT, Load("long", 0.5), Load("pipelined", 0.05, asks=8))  # for a timeout of 5 s


class Deployment(StoreTest):
    def test_stops_on_a_folder(self):
        self.check(has_database=False, by_kill=False)

    def test_stops_on_postgresql(self):
        self.check(has_database=True, by_kill=False)

    def test_kills_on_a_folder(self):
        self.check(has_database=False, by_kill=True)

    def test_kills_on_postgresql(self):
        self.check(has_database=True, by_kill=True)

    def test_stops_with_the_default_lease_and_timeouts(self):
        self.check(has_database=False, by_kill=False, has_defaults=True)

    def check(self, has_database, by_kill, has_defaults=False):
        run_despite_stalls(self, lambda: self.deploy(has_database, by_kill, has_defaults))

    def deploy(self, has_database, by_kill, has_defaults):
        store = Server(self).url() if has_database else "store"
        # With the long lease, a stall of the machine is not taken for the death of a node.
        lease = [] if has_defaults else ["--lease=60s"]
        self.shop = Shop(self, "--store", store, *lease, has_defaults=has_defaults)
        nodes = [self.shop.start(place) for place in PLACES]
        self.start_lanes(has_once=by_kill, has_defaults=has_defaults)
        failures = []
        try:
            self.replace_nodes(nodes, by_kill)
        except Failed as cut_off:
            failures.append(cut_off)
        self.end_lanes()
        self.check_nodes_and_sums()
        faults = [*failures, *(lane.fault for lane in self.lanes if lane.fault)]
        failures += [lane.failure for lane in self.lanes if lane.failure]
        if faults:
            text = self.shop.logs() + "".join(f"\nFAULT {fault}" for fault in faults)
            raise Unanswered(text, failures)
        self.report()

    def replace_nodes(self, nodes, by_kill):
        for turn in range(STOPS):
            if any(lane.fault for lane in self.lanes):
                return
            place = turn % len(nodes)  # the clients move on in this order too
            if by_kill:
                self.shop.kill(nodes[place])
            else:
                self.shop.drain(nodes[place])
                self.shop.await_exit(nodes[place])
            nodes[place] = self.shop.start(place)
            self.await_replies()

    def start_lanes(self, has_once, has_defaults):
        self.lanes = []
        seconds = None if has_defaults else PATIENT_SECONDS
        for way in self.shop.ways():
            for load in BRIEF_LOADS if has_defaults else LOADS:
                self.lanes.append(Lane(way, load, f"till/{len(self.lanes)}", has_once, seconds))
                self.lanes[-1].start()
        self.addCleanup(self.end_lanes)
        self.await_replies()

    def await_replies(self):
        for lane, before in [(lane, lane.replies) for lane in self.lanes]:
            eventually(lambda one=lane, count=before: one.fault or one.replies > count, lane.name)

    def check_nodes_and_sums(self):
        self.shop.check_nodes()
        try:
            for lane in self.lanes:
                lane.check()
        except (AssertionError, Failed) as error:
            error.add_note(self.shop.logs())
            raise

    def end_lanes(self):
        for lane in self.lanes:
            lane.is_ending = True
        for lane in self.lanes:
            lane.join()

    def report(self):
        slowest = {}
        for lane in self.lanes:
            if lane.load == SHORT:
                slowest[lane.way.name] = max(slowest.get(lane.way.name, 0), lane.slowest_seconds)
        longest = max(lane.load.seconds for lane in self.lanes)
        print(
            f"{self._testMethodName}: {sum(lane.replies for lane in self.lanes)} replies.",
            f"The slowest of {SHORT.seconds} s, beside asks of {longest} s:",
            ", ".join(f"{name} {seconds:.2f} s" for name, seconds in slowest.items()),
            flush=True,
        )


if __name__ == "__main__":
    unittest.main()
