"""What a node does for readers that meet an empty page of results."""

import os
import subprocess
import sys
import time
import unittest

import troupe
from gaps import submit_with_gap
from nodes import WAIT_SECONDS, Node, StoreTest
from stage import WORKER
from way import PATIENT_SECONDS
from workers import start_worker


class Gaps(StoreTest):
    def setUp(self):
        super().setUp()
        self.address = Node(self, "n1", "--store=store", "--lease=60s").ready().address()
        start_worker(self, WORKER, self.address, "py-0")
        self.client = self.enterContext(troupe.Client(self.address, patience=PATIENT_SECONDS))
        self.batch = submit_with_gap(self.client, 0)

    def read(self, position):
        actor = f"system/batch/{self.batch}"
        page = self.client.ask(actor, "ReadBatch", {"from": position}, timeout=PATIENT_SECONDS)
        return [result["index"] for result in page["results"]], page["next"]

    def test_a_page_is_empty_only_once_and_no_result_is_skipped(self):
        self.assertEqual(self.read(1), ([], 2))
        time.sleep(0.1)  # a distant reader; a batch that is over usually sleeps sooner
        pages = [self.read(position) for position in range(4)]
        self.assertEqual(pages, [([0], 1), ([2], 3), ([2], 3), ([1], 4)])

    def test_a_released_client_reads_all_results(self):
        batch = f"troupe.Client({self.address!r}, patience=120).batch({self.batch!r})"
        printed = subprocess.check_output(
            [sys.executable, "-Bc", f"import troupe; print([one.index for one in {batch}])"],
            env={**os.environ, "PYTHONPATH": os.environ["TROUPE_RELEASED_PYTHON"]},
            timeout=WAIT_SECONDS,
        )
        self.assertEqual(printed, b"[0, 2, 1]\n")


if __name__ == "__main__":
    unittest.main()
