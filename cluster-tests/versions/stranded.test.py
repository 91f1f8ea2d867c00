"""Work that the next program cannot read is found by its check, and is shown when it runs."""

import re
import unittest

import troupe
from meeting import Meeting
from nodes import WAIT_SECONDS, StoreTest, eventually
from table import cells_of

JOBS = 3_000  # most of them lie in pages


class StrandedWork(StoreTest):
    def test_the_check_reads_each_job_of_a_batch_and_of_a_schedule(self) -> None:
        meeting = Meeting(self, "old", "new", [])
        node = meeting.start("old", "hold").ready()
        fitting = {"cell": "fitting", "value": 7}
        too_large = {"cell": "x" * 100_000, "value": 5_000_000_000}
        with troupe.Client(node.address(), keys="keys") as client:
            client.pause_pool("pool")
            client.submit("pool", "ToNarrower", [fitting] * JOBS, id="fine")
            self.assertEqual(meeting.check("new").returncode, 0)
            client.submit("pool", "ToNarrower", [too_large, *[fitting] * JOBS, too_large], id="bad")
            client.set_schedule("yearly", "@yearly", "pool", "RenameMessage", [{"cents": 1}])
        node.stop()

        self.assertEqual(meeting.check("old").returncode, 0)
        check = meeting.check("new")
        self.assertEqual(check.returncode, 1)
        self.assertIn("(2, such as system/batch/bad): the job ToNarrower: /value", check.stdout)
        self.assertRegex(check.stdout, r'system/schedule/yearly.*former_names.*"RenameMessage"')
        self.assertIn(f"stored work: {2 * JOBS + 3} checked, 3 refused", check.stdout)

    def test_a_node_shows_it_by_name_and_as_a_condition(self) -> None:
        cells = cells_of("new", is_forward=True, places=("reminder", "delivery", "job"))
        desks = [f"desk/{cell.name}" for cell in cells if cell.change.name == "RenameMessage"]
        meeting = Meeting(self, "old", "new", [])
        node = meeting.start("old", "hold").ready()
        with troupe.Client(node.address(), keys="keys") as client:
            for desk in desks:
                client.ask(desk, "Fill", {}, WAIT_SECONDS)
        eventually(lambda: len(meeting.notes("held")) == len(desks), "the work to be held")
        self.assertNotIn("work_unreadable", node.command("status").stdout)
        node.stop()

        node = meeting.start("new", "node").ready()
        eventually(lambda: "work_unreadable" in node.command("status").stdout, "the condition")
        health = node.command("health", "--ready")
        self.assertEqual(health.returncode, 0)
        self.assertIn("--troupe-check-states", health.stdout + health.stderr)

        def failures() -> list[str]:
            listed = node.command("work", "ls", "--failing", "--output", "json").stdout
            return re.findall("former_names", listed)

        eventually(lambda: len(failures()) >= len(desks), "each failure to name the cure")
        shown = [node.command("why", desk).stdout for desk in desks]
        self.assertEqual([text for text in shown if "RenameMessage" not in text], [])
        shown += [node.command("work", "ls").stdout, node.command("events").stdout, node.log()]
        self.assertNotRegex("\n".join(shown), r"['= ]#\d{5}")


if __name__ == "__main__":
    unittest.main()
