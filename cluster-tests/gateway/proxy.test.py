"""The gateway behind nginx with TLS, at another port and below a path."""

import http.client
import json
import ssl
import unittest

from doors import PATIENT, Door, next_event
from nginx import start_nginx
from nodes import WAIT_SECONDS, Node, StoreTest, keys

EVENTS = {"Accept": "text/event-stream"}


class ProxyTest(StoreTest):
    def open(self, path, body=None, **headers):
        """As a page at the proxy would."""
        trust = ssl.create_default_context(cafile="shop.pem")
        address = f"localhost:{self.port}"
        link = http.client.HTTPSConnection(address, timeout=WAIT_SECONDS, context=trust)
        self.addCleanup(link.close)
        own = {"Origin": f"https://{address}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body)
        link.request("GET" if body is None else "POST", path, data, own | headers)
        return self.enterContext(link.getresponse())

    def test_the_block_of_the_manual_serves_all_routes(self):
        keys("add", "shop", "operate")
        own = {"Authorization": "Bearer " + keys("token", "shop"), "Host": "shop.test:1"}
        own["Origin"] = "https://shop.test:1"
        door = Door(self, "n1", "--gateway", program="trouped")
        self.port = start_nginx(self, door.port)
        self.assertNotRegex(self.open("/troupe/").read().decode(), '(src|href)="/')

        stream = self.open("/troupe/v1/topics/a%2F../b//c", **own)
        said = self.open(f"/troupe/v1/topics/a%2F../b//c/Line{PATIENT}", {"text": "Zoë"}, **own)
        self.assertEqual(said.status, 202)
        self.assertEqual(next_event(stream), ("Line", {"text": "Zoë"}))

        jobs = [{"text": "x" * 600_000}] * 2
        batch = {"pool": "echo", "message": "Say", "id": "a/b c", "messages": jobs}
        location = self.open("/troupe/v1/batches" + PATIENT, batch, **own).headers["Location"]
        path = location[location.index("/troupe/") :]
        self.assertEqual(json.load(self.open(path + PATIENT, **own))["id"], "a/b c")

        foreign = own | {"Origin": "https://other.test:1"}
        self.assertEqual(self.open("/troupe/v1/ask/echo/Say", {}, **foreign).status, 403)
        self.assertEqual(self.open("/troupe/metrics", **own).status, 403)

    def test_an_event_source_gets_200_while_the_node_joins_or_is_away(self):
        self.drop_keys()  # an EventSource cannot send a token
        seed = Node(self, "n0", "--cluster", "other").address()
        node = Node(self, "n1", "--http", "127.0.0.1:0", "--seeds", seed)
        self.port = start_nginx(self, int(node.says(r"serving http://[0-9.]+:(\d+)/")[1]))
        self.assertEqual(self.open("/troupe/v1/topics/room").status, 503)
        stream = self.open("/troupe/v1/topics/room", **EVENTS)
        self.assertEqual((stream.status, next_event(stream)[1]["status"]), (200, 503))
        node.kill()
        self.assertEqual(self.open("/troupe/v1/topics/room").status, 502)
        stream = self.open("/troupe/v1/topics/room", **EVENTS)
        self.assertEqual((stream.status, stream.headers["Content-Type"]), (200, EVENTS["Accept"]))


unittest.main()
