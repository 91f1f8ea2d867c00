"""Each message that is accepted arrives, whatever its size, by each way and between nodes."""

import json
import random
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from nodes import StoreTest, eventually
from shop import Shop
from way import PATIENT_SECONDS, Failed
from workers import start_worker

KIB, MIB = 1024, 1024 * 1024
# A way adds up to 400 bytes to a text. The step is smaller than what encryption adds to a frame.
SIZES = [size for limit in (64 * KIB, 256 * KIB) for size in range(limit - 450, limit + 32, 32)]
LARGEST = 16 * MIB - 1536  # body
WORKER = """import sys, troupe
client = troupe.Client(sys.argv[1], patience=120)
client.work("python", Say=lambda message: message["text"])
"""


class WithKeys(StoreTest):
    """The clients talk to the entry, so what is for "scribe" or a parrot also crosses a link."""

    def setUp(self):
        super().setUp()
        self.start()

    def start(self):
        self.shop = Shop(self, "--store=store", "--lease=60s")
        self.nodes = [self.shop.start(None), self.shop.start(0, TILL_IS_ENTRY="1")]
        self.ways = self.shop.ways(self.shop.addresses[0])
        self.python = self.ways[2]
        self.nodes[1].command("wait", "--for", "nodes=2").check_returncode()

    def tearDown(self):
        self.shop.check_nodes()
        for node in self.nodes:
            self.assertNotRegex(node.log(), "connection to .* broke")

    def ask(self, actor, message, **fields):
        return self.python.ask(actor, message, fields, PATIENT_SECONDS)

    def expect_notes(self, lengths, what):
        def take():
            try:
                return self.ask("scribe", "TakeLengths", count=len(lengths))
            except Failed as failure:
                self.assertIn("mailbox_full", str(failure))  # of the flood

        self.assertEqual(eventually(take, what), lengths, what)

    def test_tells_between_nodes(self):
        flood = random.Random(1).choices(range(1000, 3000), k=30_000)
        for lengths in range(256 * KIB - 200, 256 * KIB), SIZES, flood:
            accepted = self.ask("entry-scribe", "Dictate", to="scribe", lengths=list(lengths))
            self.assertEqual(accepted, list(lengths))
            self.expect_notes(accepted, "the tells")

    def test_the_largest_messages_arrive_or_are_refused(self):
        # Until the entry knows where the name is, it cannot know that a limit applies.
        self.expect_notes(self.ask("entry-scribe", "Dictate", to="scribe", lengths=[1]), "a tell")
        lengths = [LARGEST - 64, LARGEST - 6, LARGEST + 400, 16 * MIB]
        accepted = self.ask("entry-scribe", "Dictate", to="scribe", lengths=lengths)
        self.assertEqual((accepted[:2], 16 * MIB in accepted), (lengths[:2], False))
        self.expect_notes(accepted, "the tells")
        text = "x" * (LARGEST - 64)
        self.assertTrue(self.ask("parrot/1", "Say", text=text) == text)
        with self.assertRaises(Failed):
            self.ask("parrot/1", "Say", text="x" * 16 * MIB)

    def test_asks_replies_and_streams(self):
        for way in self.ways:
            for size in SIZES:
                text = "x" * size
                said = way.ask("parrot/1", "Say", {"text": text}, PATIENT_SECONDS)
                self.assertTrue(said == text, f"{way.name}: a reply of {size}")
                items = way.ask("scribe", "Recite", {"length": size}, PATIENT_SECONDS)
                # The command line's driver unpacks a single line.
                self.assertTrue(items in ([{"text": text}], {"text": text}), f"{way.name}: {size}")

    def test_many_open_asks_that_fill_frames(self):
        many = [
            {"text": "x" * size} for size in random.Random(2).choices(range(1000, 3000), k=4000)
        ]
        texts = [fields["text"] for fields in many]
        for way in self.ways[3:]:  # asyncio and C++
            said = way.pipeline("parrot/1", "Say", many, 0, PATIENT_SECONDS)
            self.assertTrue(said == texts, way.name)
        Path("lines").write_text("".join(json.dumps(fields) + "\n" for fields in many))
        done = self.nodes[1].command("-ojsonl", "ask", "parrot/1", "Say", "--each-line", "@lines")
        self.assertTrue(list(map(json.loads, done.stdout.split())) == texts, done.stderr)

    def test_sends_and_publications(self):
        for way in self.ways:
            for size in SIZES:
                way.send("scribe", "Note", {"text": "x" * size}, PATIENT_SECONDS)
                self.expect_notes([size], f"{way.name}: a send of {size}")
                way.publish("scribe", "Note", {"text": "x" * size})
                self.expect_notes([size], f"{way.name}: a publication of {size}")

    def test_subscriptions(self):
        with ThreadPoolExecutor(len(self.ways)) as threads:
            for size in SIZES:
                topic, note = f"notes/{size}", {"text": "x" * size}
                heard = [threads.submit(way.listen, topic) for way in self.ways]

                def have_all_heard(topic=topic, note=note, heard=heard):
                    self.ways[-1].publish(topic, "Note", note)
                    return all(each.done() for each in heard)

                eventually(have_all_heard, f"the subscribers of {topic}", pause=0.1)
                self.assertTrue(all(each.result() == note for each in heard), size)

    def test_jobs_and_their_results(self):
        start_worker(self, WORKER, self.shop.addresses[0])
        self.nodes[1].command("wait", "--for", "name=python").check_returncode()
        for number, way in enumerate(self.ways):
            for size in SIZES:
                batch, text = f"{number}-{size}", "x" * size
                way.submit(batch, "python", "Say", {"text": text})
                self.assertTrue(way.result(batch, "Say", PATIENT_SECONDS) == text, batch)


class WithoutKeys(WithKeys):
    def start(self):
        self.drop_keys()
        super().start()


unittest.main()
