"""Compares the frames with docs/wire-vectors.txt, which the tests in C++ read, too."""
import pathlib
import unittest

from troupe import protocol
from troupe.errors import MayHaveRun, NotRun, Refused

VECTORS = pathlib.Path(__file__).parents[3] / "docs" / "wire-vectors.txt"


def read_vectors():
    """The bytes of each frame by its name."""
    vectors, name = {}, None
    for line in VECTORS.read_text().splitlines():
        if line.startswith("  "):
            vectors[name] += bytes.fromhex(line)
        elif line and not line.startswith("#"):
            name = line
            vectors[name] = b""
    return vectors


class Protocol(unittest.TestCase):
    vectors = read_vectors()

    def test_hashes_names_as_the_document_says(self):
        self.assertEqual(protocol.type_number("Increment"), 0x03E992DE)

    def test_writes_the_hello_of_the_document(self):
        self.assertEqual(protocol.hello("py", session=77), self.vectors["hello"])

    def test_tells_the_release_of_the_package(self):
        release = protocol.HELLO_LABELS["troupe/release"]
        project = (pathlib.Path(__file__).parents[1] / "pyproject.toml").read_text()
        self.assertIn(f'\nversion = "{release}"\n', project)
        self.assertIn(release.encode(), protocol.hello("py", 77, labels=protocol.HELLO_LABELS))

    def test_writes_the_ask_of_the_document(self):
        records = protocol.request(7, "hits", "Get", {}, deadline=6_000_000)
        self.assertEqual(protocol.batch(records, sequence=1, sent=1_000_000), self.vectors["ask"])

    def test_says_how_large_a_message_may_be(self):
        text = "x" * protocol.BODY_BYTES_MAX
        with self.assertRaisesRegex(ValueError, "at most 16775680 bytes, this one 16775691"):
            protocol.request(7, "echo", "Say", {"text": text}, deadline=0)

    def test_reads_the_reply_of_the_document(self):
        batch = protocol.read_batch(self.vectors["reply"])
        self.assertEqual((batch.sequence, batch.acknowledgement), (1, 1))
        ((kind, content),) = batch.records
        self.assertEqual(protocol.answered_request(kind, content), 7)
        self.assertEqual(protocol.read_answer(kind, content), 5)

    def test_splits_large_records(self):
        records = protocol.request(7, "echo", "Say", {"text": "x" * 300_000}, deadline=1)
        frames = [protocol.batch(part, 1) for part in protocol.split(records)]
        self.assertEqual(len(frames), 5)
        parts = protocol.Parts()
        whole = [record for frame in frames for record in parts.take(protocol.read_batch(frame).records)]
        self.assertEqual(whole[-1], protocol.read_records(records)[1])

    def test_refuses_records_that_do_not_fill_the_frame(self):
        whole = self.vectors["reply"]
        for size in range(len(whole)):
            if size != protocol.BATCH_HEADER.size:
                with self.assertRaises(ValueError):
                    protocol.read_batch(whole[:size])

    def test_tells_the_kinds_of_failures_apart(self):
        for kind, error in ((1, NotRun), (2, MayHaveRun), (3, Refused)):
            failed = protocol.failure({"kind": kind, "outcome": 3, "reason": "closed", "code": 3})
            self.assertIs(type(failed), error)
        self.assertEqual(failed.code, "not_found")
        self.assertEqual(str(failed), "closed")


if __name__ == "__main__":
    unittest.main()
