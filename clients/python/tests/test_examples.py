"""Runs the examples in Python as a user would, with a real node."""

import json
import math
import os
import subprocess
import sys
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import troupe
from test_batches import WithNode
from test_worker import LONG_S, eventually

EXAMPLES = Path(__file__).resolve().parents[3] / "examples"


def divisors(number):
    lower = [n for n in range(1, math.isqrt(number) + 1) if number % n == 0]
    return len({*lower, *(number // n for n in lower)})


class ExamplesTest(WithNode):
    def start(self, example, *words, **options):
        line = [sys.executable, EXAMPLES / example, *words]
        variables = {**os.environ, "TROUPE_SERVER": self.address}
        process = subprocess.Popen(
            line, env=variables, stdout=subprocess.PIPE, text=True, **options
        )
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def test_two_stages_wait_for_their_workers_and_can_be_repeated(self):
        counts = {number: divisors(number) for number in range(10**6, 10**6 + 100)}
        best = max(counts, key=counts.get)
        line = f"{sum(counts.values())} divisors in all; {best} has the most: {counts[best]}\n"
        driver = self.start("stages.py", "run", "a", "100")
        workers = [self.start("stages.py", "work") for _ in range(2)]
        self.assertEqual(driver.communicate(timeout=LONG_S)[0], line)
        for worker in workers:
            worker.kill()
        again = self.start("stages.py", "run", "a", "100")
        self.assertEqual(again.communicate(timeout=LONG_S)[0], line)

    def test_the_web_service_delays_deduplicates_and_cancels(self):
        def call(method, path, fields=None):
            body = fields and json.dumps(fields).encode()
            try:
                with opener.open(urllib.request.Request(url + path, body, method=method)) as answer:
                    return json.load(answer)
            except urllib.error.HTTPError as error:
                with error:
                    return error.code

        def webhook(_):
            raise troupe.Refused("not_found", "the webhook is gone")

        mails = []
        self.name = "senders"
        self.work(Email=lambda mail: mails.append(mail["to"]), Webhook=webhook)
        url = self.start("web.py", "0", stderr=subprocess.DEVNULL).stdout.readline().split()[1]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        jobs = [{"to": "once", "dedupe": "reset"}, {"to": "late", "dedupe": "cart", "delay": 3600}]
        jobs = [*jobs * 4, {"to": "soon", "delay": 0.05}]
        with ThreadPoolExecutor(4) as users:
            ids = {job["id"] for job in users.map(lambda job: call("POST", "Email", job), jobs)}
        self.assertEqual(len(ids), 3)
        for one in ids - {"cart"}:
            eventually(lambda one=one: call("GET", one)["state"] == "succeeded")
        self.assertCountEqual(mails, ["once", "soon"])
        cart = call("GET", "cart")
        self.assertEqual((cart["state"], bool(cart["next_time"])), ("scheduled", True))
        call("DELETE", "cart")
        eventually(lambda: call("GET", "cart")["state"] == "cancelled")
        gone = call("POST", "Webhook", {"url": "gone"})["id"]
        eventually(lambda: call("GET", gone)["reason"] == "refused")
        self.assertEqual(call("POST", "Email", {"to": "other", "dedupe": "reset"}), 409)
        self.assertEqual(call("POST", "Email", {"delay": "soon"}), 400)
        self.assertEqual(call("GET", "none"), 404)
