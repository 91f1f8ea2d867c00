#!/usr/bin/env python3
"""payment.test.py PROGRAM: the example pays through an HTTP service on loopback."""

import http.server
import os
import subprocess
import sys
import threading
import unittest

PROGRAM = sys.argv.pop(1)


class Service(http.server.BaseHTTPRequestHandler):
    """Answers with the next status. For None, it waits until the client hangs up."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.requests.append((self.headers["Idempotency-Key"], body))
        status = self.server.statuses.pop(0)
        if status is None:
            self.rfile.read()
            self.server.hung_up.set()
            return
        if self.server.waits_for_hang_up and not self.server.hung_up.wait(4):
            status = 500
        text = b"receipt 1" if status == 200 else b"declined"
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


class Payment(unittest.TestCase):
    def pay(self, *statuses):
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service) as server:
            server.statuses, server.requests = list(statuses), []
            server.hung_up, server.waits_for_hang_up = threading.Event(), None in statuses
            threading.Thread(target=server.serve_forever, daemon=True).start()
            flags = ["--name", "payment", "--listen", "tcp://127.0.0.1:0", "--store", "temporary:"]
            ended = subprocess.run(
                [PROGRAM, *flags, f"http://127.0.0.1:{server.server_port}/charges", "order-7"],
                env={**os.environ, "no_proxy": "127.0.0.1"},
                stdout=subprocess.PIPE,
                text=True,
                timeout=60,
                check=False,
            )
            server.shutdown()
        self.assertEqual(server.requests, [("customer/ada/order-7", "cents=500")] * len(statuses))
        return ended.returncode, ended.stdout.splitlines()

    def test_prints_the_receipt(self):
        self.assertEqual(self.pay(200), (0, ["receipt 1"]))

    def test_a_declined_card_is_not_tried_again(self):
        self.assertEqual(self.pay(402), (1, ["declined"]))

    def test_a_failure_of_the_service_is_repeated_with_the_same_key(self):
        self.assertEqual(
            self.pay(503, 200), (0, ["may_have_run (stopped): status 503", "receipt 1"])
        )

    def test_a_timeout_ends_the_transfer_and_is_repeated_with_the_same_key(self):
        timeout = "may_have_run (expired): the timeout of the blocking call has passed"
        self.assertEqual(self.pay(None, 200), (0, [timeout, "receipt 1"]))


unittest.main()
