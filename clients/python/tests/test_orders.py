"""The options of `submit` and `set_schedule`, without a node."""

import inspect
import unittest

import troupe
from troupe.orders import BatchOrder, ScheduleOrder

DAY_NS = 86400 * 10**9


def given(order):
    names = ("attempts", "has_default_attempts", "retention", "has_own_retention")
    return tuple(order.options().get(name, False) for name in names)


class OrdersTest(unittest.TestCase):
    def test_tells_an_option_that_was_not_given_from_its_usual_value(self):
        batch, schedule = ("pool", "Run", {}), ("name", "@daily", "pool", "Run", {})
        self.assertEqual(given(BatchOrder(*batch)), (0, True, DAY_NS, False))
        self.assertEqual(given(ScheduleOrder(*schedule)), (0, True, 7 * DAY_NS, False))
        options = {"attempts": 0, "retention": 86400}
        for order in (BatchOrder(*batch, **options), ScheduleOrder(*schedule, **options)):
            self.assertEqual(given(order), (0, False, DAY_NS, True))

    def test_both_clients_show_each_option_in_their_signatures(self):
        for client in (troupe.Client, troupe.AsyncClient):
            for method, start in (
                (client.submit, ["self", "pool", "message", "jobs"]),
                (client.set_schedule, ["self", "name", "cron", "pool", "message", "jobs"]),
            ):
                parameters = inspect.signature(method).parameters
                self.assertEqual(list(parameters)[: len(start)], start)
                self.assertIs(parameters["free_stops"].kind, inspect.Parameter.KEYWORD_ONLY)
                self.assertEqual(inspect.iscoroutinefunction(method), client is troupe.AsyncClient)
