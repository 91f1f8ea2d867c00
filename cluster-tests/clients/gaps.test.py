"""What a node does for readers that meet an empty page of results."""

import json
import unittest

import troupe
from gaps import submit_with_gap
from nodes import Node, StoreTest, eventually
from stage import WORKER
from way import PATIENT_SECONDS
from workers import start_worker


class Gaps(StoreTest):
    def setUp(self):
        super().setUp()
        self.node = Node(self, "n1", "--store=store", "--lease=60s").ready()
        self.address = self.node.address()
        start_worker(self, WORKER, self.address, "py-0")
        self.client = self.enterContext(
            troupe.Client(self.address, patience=PATIENT_SECONDS, keys="keys")
        )
        self.batch = submit_with_gap(self.client, 0)

    def read(self, position):
        actor = f"system/batch/{self.batch}"
        page = self.client.ask(actor, "ReadBatch", {"from": position}, timeout=PATIENT_SECONDS)
        return [result["index"] for result in page["results"]], page["next"]

    def test_a_page_of_retried_failures_is_empty_and_no_result_is_skipped(self):
        pages = [self.read(position) for position in range(4)]
        self.assertEqual(pages, [([0], 1), ([], 2), ([2], 3), ([1], 4)])

    def test_a_reader_in_order_is_refused_at_a_job_that_a_torn_batch_has_lost(self):
        actor = f"system/batch/{self.batch}"
        fields = json.loads(self.node.command("state", "get", actor, "--exact").stdout)
        fields["status"] |= {"size": 4, "replied": 5}
        torn = json.dumps(fields)
        eventually(lambda: self.node.command("state", "set", actor, torn).returncode == 0, "sleep")
        with self.assertRaisesRegex(troupe.Refused, "without a result of its job 3"):
            self.client.batch(self.batch).reply(3, timeout=10)

    def test_a_client_reads_all_results(self):
        self.assertEqual([one.index for one in self.client.batch(self.batch)], [0, 2, 1])


if __name__ == "__main__":
    unittest.main()
