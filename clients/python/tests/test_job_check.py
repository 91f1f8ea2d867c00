"""`submit` rejects just the jobs that C++ cannot read."""

import troupe
from both_ways import LONG_S, Blocking
from test_schemas import description
from troupe import protocol
from troupe.job_check import JobCheck

ZONES = ["Z", "z", "", "+01", "+0100", "-05:00", "+24:00", "+01:", ".123456789012Z", ",5Z", "Z "]
TIMES = [f"2026-12-03T12:25:35{zone}" for zone in ZONES] + ["soon", "2016-12-31T23:59:60Z", 2**63]
TIMES += [f"{day} 00:00:00Z" for day in ("2026-02-30", "2024-02-29", "9999-12-31", "0000-01-01")]
DURATIONS = ["", "-", *"PT1S -1m30s -1.5s -1ms -1m1ms -1h30 -5s5s -1s1m -.5d -7 1e3s".split()]
DURATIONS += ["1000µs"]
SHAPES = [{}, {"Square": {}}, {"Circle": {}, "Label": {}}, [{}], {"Circle": ["a"]}]
SHAPES += [{"Circle": [2]}, {"::Label": {}}]


class JobCheckTest(Blocking):
    def test_agrees_with_a_node(self):
        kind = self.client.ask(protocol.CONTROL, "Describe", {"name": self.desk}, LONG_S)["kind"]
        self.client = self.connect(self.address, check=False, patience=LONG_S)
        for message, fields in (
            *(("Note", {"inner": [["", 0, time]]}) for time in TIMES),
            *(("Note", {"shape": shape}) for shape in SHAPES),
            *(("Step", {"takes": takes}) for takes in DURATIONS),
        ):
            outcome = ""
            try:
                self.ask(message, fields)
            except troupe.TroupeError as error:
                outcome = error.outcome
            mistake = JobCheck(kind, message).mistake(protocol.body(fields))
            self.assertEqual(bool(mistake), outcome == "undecodable", (fields, mistake))

    def test_checks_pairs_and_small_floats(self):
        pair = {"std::tuple": {"0": "float32", "1": "string"}}
        check = JobCheck(description("a", Job={"x": "optional<std::tuple>"}, **pair)["kind"], "Job")
        self.assertTrue(check.is_needed)
        for good in (None, [1, "t"], {"0": float("inf"), "1": "t"}):
            self.assertEqual(check.mistake(protocol.body({"x": good})), "")
        for bad in ([1], [1, "t", 3], ["t", 1], {"0": 1}, [1e39, "t"]):
            self.assertRegex(check.mistake(protocol.body({"x": bad})), "^Job.x.* must be")
