"""No test begins anew, or waits on, after a wrong value or a crash."""

import contextlib
import math
import signal
import unittest
from unittest.mock import Mock, patch

import stalls
import troupe
from lane import Lane, Load
from nodes import Node, StoreTest, becomes
from python_ways import failure_of
from shop import Shop
from stalls import Unanswered
from way import Failed

ALWAYS = [(0, math.inf)]


def unanswered(*signs):
    return Unanswered("", [Failed(sign, "") for sign in signs])


class NewRuns(unittest.TestCase):
    def runs(self, errors, measured=ALWAYS, cleanup=lambda: None):
        """How often a test runs that has these errors in turn, and whether it passes."""
        run = Mock(side_effect=[*errors, None])
        test = unittest.FunctionTestCase(lambda: stalls.run_despite_stalls(test, run))
        test.addCleanup(cleanup)
        with patch("stalls.measured_stalls", lambda: contextlib.nullcontext(measured)):
            has_passed = test.run().wasSuccessful()
        return run.call_count, has_passed

    def test_follow_a_timeout_in_a_stall_but_only_twice(self):
        self.assertEqual(self.runs([unanswered("504", "MayHaveRun")] * 2), (3, True))
        self.assertEqual(self.runs([unanswered("504")] * 3), (3, False))

    def test_need_a_stall_just_before_the_timeout(self):
        error = unanswered("504")
        now = error.failures[0].time
        for measured in [], [(now - 60, now - 50)], [(now + 1, now + 5)]:
            self.assertEqual(self.runs([error], measured), (1, False), measured)

    def test_follow_no_other_failure(self):
        thrown = troupe.MayHaveRun()
        thrown.is_exception = True
        errors = [AssertionError("2 != 1"), Failed("504", "the sums were not checked")]
        errors += [unanswered(), Unanswered("", [failure_of(thrown)])]
        errors += [unanswered("504", sign) for sign in ("crash", "exit -11", "500", "Refused")]
        for error in errors:
            self.assertEqual(self.runs([error]), (1, False), repr(error))

    def test_follow_no_crash_that_the_cleanup_finds(self):
        crash = Mock(side_effect=AssertionError)
        self.assertEqual(self.runs([unanswered("504")], cleanup=crash), (1, False))

    def test_a_stall_at_the_end_of_a_run_is_measured(self):
        clock = Mock(monotonic=Mock(return_value=10))
        with patch("stalls.time", clock), stalls.measured_stalls() as measured:
            clock.monotonic.return_value = 13
        self.assertEqual(measured, [(10, 13)])


class Values(unittest.TestCase):
    def lane(self, *answers):
        lane = Lane(Mock(ask=Mock(side_effect=answers)), Load("short", 0), "till/1", False, None)
        lane.run()
        return lane

    def test_an_unanswered_ask_counts_at_most_once(self):
        for total in 1, 2:
            self.lane(1, Failed("504", ""), total).check()
        for total in 0, 3:
            lane = self.lane(1, Failed("504", ""), total)
            self.assertRaisesRegex(AssertionError, f"the sum is {total}", lane.check)

    def test_a_wrong_reply_fails_although_the_sum_is_right(self):
        self.assertRaisesRegex(AssertionError, "the replies are", self.lane(1, 3, 1).check)

    def test_a_wait_ends_at_a_wrong_value(self):
        becomes(Mock(side_effect=[0, 1]), 1, earlier=[0])
        self.assertRaises(AssertionError, becomes, Mock(side_effect=[0, 2, 1]), 1, earlier=[0])


class Exits(StoreTest):
    def test_a_crash_fails_the_cleanup_of_its_test(self):
        owner = Mock(folder=self.folder)
        node = Node(owner, "n1", parent=["sh", "-c", "ulimit -c 0; kill -SEGV $$"])
        self.assertEqual(node.process.wait(), -signal.SIGSEGV)
        self.assertRaisesRegex(AssertionError, "crashed", owner.addCleanup.mock_calls[0].args[0])

    def test_only_the_shop_may_end_its_nodes(self):
        shop = Shop(self, "--store=store", "--lease=60s")
        first, second = shop.start(0), shop.start(1)
        shop.kill(first)
        shop.check_nodes()
        second.kill()
        self.assertRaisesRegex(AssertionError, "n1 has ended", shop.check_nodes)


if __name__ == "__main__":
    unittest.main()
