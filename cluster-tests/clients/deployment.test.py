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
from stalls import run_despite_stalls
from way import PATIENT_SECONDS

STOPS = int(os.environ.get("TROUPE_STOPS", "3"))
SHORT = Load("short", 0.1)
LONG = Load("long", float(os.environ.get("TROUPE_LONG_SECONDS", "7" if STOPS >= 30 else "1")))
LOADS = (SHORT, SHORT, LONG, Load("pipelined", 0.05, asks=16))


class Deployment(StoreTest):
    def test_stops_on_a_folder(self):
        self.check(has_database=False, by_kill=False)

    def test_stops_on_postgresql(self):
        self.check(has_database=True, by_kill=False)

    def test_kills_on_a_folder(self):
        self.check(has_database=False, by_kill=True)

    def test_kills_on_postgresql(self):
        self.check(has_database=True, by_kill=True)

    def check(self, has_database, by_kill):
        run_despite_stalls(self, lambda: self.replace_nodes(has_database, by_kill))

    def replace_nodes(self, has_database, by_kill):
        store = Server(self).url() if has_database else "store"
        # With the long lease, a stall of the machine is not taken for the death of a node.
        self.shop = Shop(self, "--store", store, "--lease=60s")
        nodes = [self.shop.start(place) for place in PLACES]
        self.start_lanes(has_once=by_kill)
        for turn in range(STOPS):
            place = turn % len(nodes)  # the clients move on in this order too
            if by_kill:
                nodes[place].kill()
            else:
                nodes[place].stop()
                self.assertEqual(nodes[place].process.returncode, 0, self.shop.logs())
            nodes[place] = self.shop.start(place)
            self.await_replies()
        self.end_lanes()
        self.check_lanes()
        for lane in self.lanes:
            total = lane.way.ask(lane.actor, "Sum", {}, PATIENT_SECONDS)
            self.assertEqual(total, lane.replies, lane.name)
        self.report()

    def start_lanes(self, has_once):
        self.lanes = []
        for way in self.shop.ways():
            for load in LOADS:
                self.lanes.append(Lane(way, load, f"till/{len(self.lanes)}", has_once))
                self.lanes[-1].start()
        self.addCleanup(self.end_lanes)
        self.await_replies()

    def await_replies(self):
        for lane, before in [(lane, lane.replies) for lane in self.lanes]:
            eventually(lambda one=lane, count=before: one.fault or one.replies > count, lane.name)
        self.check_lanes()

    def check_lanes(self):
        if faults := [f"\nFAULT {lane.fault}" for lane in self.lanes if lane.fault]:
            self.fail(self.shop.logs() + "".join(faults))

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
        print(
            f"{self._testMethodName}: {sum(lane.replies for lane in self.lanes)} replies.",
            f"The slowest of {SHORT.seconds} s, beside asks of {LONG.seconds} s:",
            ", ".join(f"{name} {seconds:.2f} s" for name, seconds in slowest.items()),
            flush=True,
        )


if __name__ == "__main__":
    unittest.main()
