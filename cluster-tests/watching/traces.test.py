"""Traces over three processes, in the command line and at a collector."""

import http.server
import itertools
import json
import os
import subprocess
import threading
import unittest

from nodes import Node, StoreTest, eventually
from shop import Shop, fetch

TRACE, CALLER = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
PARSE_BY_SCHEMA = """
import sys
from google.protobuf.json_format import Parse
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
assert Parse(sys.stdin.read(), ExportTraceServiceRequest()).resource_spans[0].scope_spans[0].spans
"""


def attributes(holder):
    return {each["key"]: next(iter(each["value"].values())) for each in holder["attributes"]}


class Collector(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.status if self.path == "/v1/traces" else 404
        if status == 200:
            self.server.bodies.append(body)
        self.server.posts.append(self.headers)
        self.send_response_only(status)
        self.send_header("Retry-After", self.server.retry_after)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.answer).encode())


class Traces(StoreTest):
    def setUp(self):
        super().setUp()
        self.collector = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Collector))
        self.collector.status, self.collector.bodies = 200, []
        self.collector.posts, self.collector.retry_after, self.collector.answer = [], "0", {}
        threading.Thread(target=self.collector.serve_forever, args=[0.02]).start()
        self.addCleanup(self.collector.shutdown)
        self.flags = ["--otlp", f"http://127.0.0.1:{self.collector.server_port}"]

    def spans(self):
        return [
            span | attributes(span) | attributes(part["resource"])
            for body in list(self.collector.bodies)
            for part in json.loads(body)["resourceSpans"]
            for span in part["scopeSpans"][0]["spans"]
        ]

    def one_hop_on_each_node(self, shop):
        hops = {}
        for key in itertools.takewhile(lambda _: len(hops) < 3, itertools.count()):
            shop.run("ask", f"hop/{key}", "Pass", "{}")
            hops[shop.json("where", f"hop/{key}")["node"]] = f"hop/{key}"
        return [hops[node] for node in sorted(hops)]

    def test_a_trace_over_three_nodes(self):
        shop = Shop(self, *self.flags)
        hops = self.one_hop_on_each_node(shop)
        fields = {"route": hops[1:], "end": "crash"}
        path = f"/v1/ask/{hops[0]}/Pass?timeout=60s"
        fetch(shop.http[2], path, fields, traceparent=f"00-{TRACE}-{CALLER}-01")
        eventually(lambda: len(self.spans()) == 3, "three spans")
        by_parent = {span["parentSpanId"]: span for span in self.spans()}
        span = {"spanId": CALLER}
        for hop, node in zip(hops, ["n1", "n2", "n3"], strict=True):
            span = by_parent[span["spanId"]]
            keys = ["traceId", "name", "troupe.actor", "service.instance.id"]
            self.assertEqual([span[key] for key in keys], [TRACE, "hop/* Pass", hop, node])
            self.assertLess(int(span["startTimeUnixNano"]), int(span["endTimeUnixNano"]))
        self.assertEqual(span["status"], {"code": 2, "message": "dead end"})
        shop.nodes[2].says(f'arrived.*"trace":"{TRACE}"')
        counted = '\ntroupe_http_requests_total{kind="hop/*",status="200"} 1\n'
        self.assertIn(counted, fetch(shop.http[2], "/metrics"))
        if python := os.environ.get("TROUPE_OTLP_PYTHON"):
            for body in self.collector.bodies:
                subprocess.run([python, "-c", PARSE_BY_SCHEMA], input=body, check=True)

        done = shop.nodes[1].command("ask", "--trace", hops[0], "Pass", json.dumps(fields))
        self.assertEqual((done.returncode, done.stdout), (0, "3\n"))
        tree = r"\n{} +Pass +n1 .*\n  {} +Pass +n2 .*\n    {} +Pass +n3 .*dead end\n"
        self.assertRegex(done.stderr, tree.format(*hops))
        eventually(lambda: any("parentSpanId" not in span for span in self.spans()), "a root")

    def test_spans_wait_for_the_collector_and_leave_before_the_node(self):
        shop = Shop(self, *self.flags, "--trace-ratio", "1", count=1)
        self.collector.status = 503
        shop.run("ask", "hop/1", "Pass", "{}")
        shop.nodes[0].says("takes no spans: HTTP status 503")
        self.collector.status = 200
        shop.run("ask", "hop/2", "Pass", "{}")
        shop.nodes[0].stop()
        self.assertEqual([span["troupe.actor"] for span in self.spans()], ["hop/1", "hop/2"])

    def test_the_variables_the_caller_and_the_collector_are_obeyed(self):
        variables = {
            "OTEL_EXPORTER_OTLP_ENDPOINT": self.flags[1],
            "OTEL_EXPORTER_OTLP_HEADERS": "api-key=a%20b",
            "OTEL_SERVICE_NAME": "shop",
            "OTEL_TRACES_SAMPLER": "parentbased_always_on",
        }
        node = Node(self, "n1", "--http", "127.0.0.1:0", **variables).ready()
        address = node.says(r"serving http://([0-9.:]+)/")[1]
        self.collector.answer = {"partialSuccess": {"rejectedSpans": "1", "errorMessage": "quota"}}
        unsampled = f"00-{TRACE}-{CALLER}-00"
        fetch(address, "/v1/ask/counter/1/Get?timeout=60s", {}, traceparent=unsampled)
        node.get("2")
        node.says("rejects 1 of 1 spans: quota")
        (span,) = self.spans()
        self.assertEqual((span["troupe.actor"], span["service.name"]), ("counter/2", "shop"))
        self.assertEqual(self.collector.posts[0]["api-key"], "a b")
        eventually(lambda: "spans_dropped_total 1\n" in fetch(address, "/metrics"), "the count")

        self.collector.status, self.collector.retry_after = 429, "Fri, 31 Dec 2100 23:59:59 GMT"
        node.get("3")
        node.says("takes no spans: HTTP status 429")
        node.stop()
        self.assertEqual(len(self.collector.posts), 2)

    def test_reads_its_settings(self):
        for flag, value in [("--otlp", "https://localhost"), ("--trace-ratio", "1.5")]:
            self.assertIn(flag, Node(self, "n1", flag, value).refusal())
        (self.folder / "node.toml").write_text("trace-ratio = 0.5\n")
        Node(self, "n1", "--config", "node.toml").ready()


if __name__ == "__main__":
    unittest.main()
