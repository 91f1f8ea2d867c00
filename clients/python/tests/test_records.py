"""Pydantic's models, named tuples and dates, as a C++ actor gets them."""

from collections import namedtuple
from datetime import date, timedelta

import troupe
from both_ways import LONG_S, Asyncio, Blocking, runner_with
from troupe import protocol
from troupe.job_encoder import JobEncoder

try:
    from pydantic import BaseModel
except ImportError:

    class BaseModel:
        """What the package uses of a model."""

        def __init__(self, **fields):
            vars(self).update(fields)

        def __iter__(self):
            return iter(vars(self).items())

        def model_dump(self):
            return dict(self)

        __iter__.__module__ = "pydantic.main"


class Note(BaseModel):
    text: str
    when: date


DAY, MIDNIGHT = date(2026, 12, 3), "2026-12-03T00:00:00Z"
Swapped = namedtuple("Swapped", "large text")


class Records:
    def test_takes_a_model_as_a_message_and_inside_one(self):
        note = Note(text="a", when=DAY)
        for reply in (self.ask("Note", note), self.ask("Note", {"inner": [note]})["inner"][0]):
            self.assertEqual((reply["text"], reply["when"]), ("a", MIDNIGHT))

    def test_takes_a_date_for_a_time(self):
        for day in (DAY, DAY, "2026-12-03"):
            self.assertEqual(self.ask("Note", {"when": day})["when"], MIDNIGHT)
            self.assertEqual(self.ask("Note", ["a", 1, day])["when"], MIDNIGHT)

    def test_matches_a_named_tuple_by_name(self):
        self.assertEqual(self.ask("Step", namedtuple("Step", "to id")(to=1, id=9)), 1)
        inner = [Swapped(7, "a")]
        for fields in (
            {"inner": inner},
            ["", 0, MIDNIGHT, {"Label": {}}, {"Label": {}}, {}, inner],
        ):
            self.assertEqual(self.ask("Note", fields)["inner"][0]["large"], 7)

    def test_refuses_a_named_tuple_with_names_that_the_struct_lacks(self):
        row = namedtuple("Pandas", "Index takes to id")(0, "0s", 2, 10)
        self.assertRaisesRegex(troupe.Mistyped, "no field 'Index'", self.ask, "Step", row)
        own = namedtuple("Own", "x y")("a", 7)
        self.assertRaisesRegex(troupe.Mistyped, "no field 'x'", self.ask, "Note", own)

    def test_keeps_the_names_of_a_tuple_that_a_model_dumps_without_them(self):
        class Model:
            def __init__(self):
                self.inner = [Swapped(7, "a")]

            def model_dump(self):
                return {"inner": [(7, "a")]}

        self.assertEqual(self.ask("Note", Model())["inner"][0]["large"], 7)

    def test_a_bare_number_is_no_time_and_no_duration(self):
        for message, fields, text in (
            ("Note", {"when": 10**9}, "Note.when needs a unit"),
            ("Step", {"takes": 1500}, "Step.takes needs a unit"),
            ("Step", [0, 1, 1500], "Step.takes needs a unit"),
            ("Step", {"takes": "1.50"}, "Step.takes needs a unit"),
            ("Step", [0, 1, "0s", 4], "has 4 elements, but Step has only 3 fields"),
        ):
            self.assertRaisesRegex(troupe.Mistyped, text, self.ask, message, fields)
        for to, takes in enumerate((0, "0", "1ms", timedelta(0)), start=1):
            self.ask("Step", {"to": to, "takes": takes})

    def test_refuses_a_duration_that_its_field_would_cut(self):
        self.assertRaisesRegex(troupe.NotRun, "unit", self.ask, "Step", {"takes": "900us"})

    def test_refuses_a_named_tuple_for_a_reader_of_unknown_type(self):
        fields = {"inner": [Swapped(7, "a")]}
        with self.assertRaisesRegex(troupe.Mistyped, r"Swapped\(large, text\)"):
            self.done(self.client.publish("notes", "Note", fields, LONG_S))
        with self.assertRaisesRegex(troupe.Mistyped, "_asdict"):
            self.done(self.client.submit("later", "Note", fields, allow_unhosted=True))


class BlockingTest(Records, Blocking):
    def test_converts_jobs_and_keeps_the_bytes_of_those_that_were_right(self):
        description = self.client.ask(protocol.CONTROL, "Describe", {"name": self.desk}, 60)
        for row in description["kind"]["messages"]:
            row["is_idempotent"] = True
        encoder = JobEncoder(self.desk, "Note", self.client._schemas)
        runner_with(ask=lambda *_: description).run(encoder.begin())
        for given, sent in (
            (Note(text="a", when=DAY), {"text": "a", "when": MIDNIGHT}),
            ({"inner": [Swapped(7, "a")]}, {"inner": [{"large": 7, "text": "a"}]}),
            ({"inner": [namedtuple("Note", "text large")("a", 7)]}, {"inner": [["a", 7]]}),
        ):
            (job,) = encoder.jobs_in(given)
            self.assertEqual(protocol.read(encoder.encode(job)), sent)


class AsyncioTest(Records, Asyncio):
    def test_an_integer_beyond_64_bits_is_mistyped_and_an_overflow(self):
        for error in (troupe.Mistyped, OverflowError):
            self.assertRaises(error, self.ask, "Note", {"large": 2**64})
