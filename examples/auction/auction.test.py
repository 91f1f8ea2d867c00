"""A node of the auction charges cards through an HTTP service on loopback."""

import http.server
import json
import threading
import unittest

from nodes import Node, StoreTest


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


class Provider(StoreTest):
    def top_up(self, *statuses):
        """Returns the answer to a top-up, and the wallet's free money after it."""
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service))
        server.statuses, server.requests = list(statuses), []
        server.hung_up, server.waits_for_hang_up = threading.Event(), None in statuses
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        words = ["--store", "store", f"http://127.0.0.1:{server.server_port}/charges"]
        node = Node(self, "n1", *words, program="examples/auction", no_proxy="127.0.0.1").ready()

        top_up = {"id": "1", "card": "visa&cents=1", "cents": 500}
        answer = node.command("ask", "wallet/ada", "TopUp", json.dumps(top_up))
        key = server.requests[0][0]
        self.assertRegex(key, "^wallet/ada@")
        request = (key, "cents=500&card=visa%26cents%3D1")
        self.assertEqual(server.requests, [request] * len(statuses))
        return answer, json.loads(node.command("ask", "wallet/ada", "GetBalance").stdout)["free"]

    def test_a_charge_fills_the_wallet(self):
        answer, free = self.top_up(200)
        self.assertEqual((json.loads(answer.stdout), free), ({"free": 500, "held": 0}, 500))

    def test_a_declined_card_is_not_tried_again(self):
        answer, free = self.top_up(402)
        self.assertEqual((answer.returncode, free), (1, 0))
        self.assertIn("declined", answer.stderr)

    def test_a_failure_of_the_service_is_repeated_with_the_same_key(self):
        answer, free = self.top_up(503, 200)
        self.assertEqual((answer.returncode, free), (0, 500))

    def test_a_timeout_ends_the_transfer_and_is_repeated_with_the_same_key(self):
        answer, free = self.top_up(None, 200)
        self.assertEqual((answer.returncode, free), (0, 500))


unittest.main()
