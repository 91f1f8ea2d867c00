"""Server-sent events: topics, the cluster's events, and replies that are streams."""

import http.client
import resource
import socket
import statistics
import time
import unittest

from doors import PATIENT, Door, next_event, own_headers
from nodes import StoreTest, becomes, eventually

FILES_MAX = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (FILES_MAX, FILES_MAX))


class EventStreamsTest(StoreTest):
    def test_bids_are_followed_through_a_kill(self):
        first = Door(self, "n1", "play-money", program="examples/auction")
        seeds = ("--seeds", first.address())
        second = Door(self, "n2", *seeds, "play-money", program="examples/auction")
        self.assertEqual(first.ask("lot/vase/Open", {"id": "1", "seller": "sam"}).status, 204)
        for who in ("ada", "bob"):
            self.assertEqual(first.ask(f"wallet/{who}/TopUp", {"id": "1", "cents": 5}).status, 200)
        is_on_first = first.why("lot/vase")["where"]["node"] == "n1"
        holder, other = (first, second) if is_on_first else (second, first)
        stream = other.open("/v1/topics/lot/vase/bids")
        events = iter(lambda: next_event(stream), None)
        before = other.ask("lot/vase/Bid", {"id": "a", "who": "ada", "cents": 1}).value
        self.assertIn(("LotView", before), events)
        holder.kill()
        view = other.ask("lot/vase/Bid", {"who": "bob", "cents": 2}, Idempotency_Key="b").value
        self.assertEqual(view.get("bids"), 2, view)
        event = next(each for each in events if each != ("LotView", before))  # a start repeats it
        self.assertTrue(event == ("LotView", view) or event[0] == "missed", event)
        view = other.ask("lot/vase/Bid", {"id": "c", "who": "bob", "cents": 3}).value
        self.assertIn(("LotView", view), events)
        released, held = {"free": 5, "held": 0}, {"free": 4, "held": 1}
        becomes(lambda: other.reply("wallet/ada/GetBalance"), released, earlier=[None, held])

    def test_unread_streams_slow_nobody_and_learn_what_they_missed(self):
        door = Door(self, "n1")
        streams = [door.open("/v1/topics/room") for _ in range(1000)]
        lines = [{"number": number, "text": "x" * 8000} for number in range(80)]
        waits = []
        for line in lines:
            self.assertEqual(door.fetch("/v1/topics/room/Line" + PATIENT, line).status, 202)
            start = time.monotonic()
            self.assertEqual(door.fetch("/livez").status, 200)
            waits.append(1000 * (time.monotonic() - start))
            for stream in streams[::2]:
                self.assertEqual(next_event(stream), ("Line", line))
        print(f"/livez: median {statistics.median(waits):.1f} ms, longest {max(waits):.1f} ms")
        heard = missed = 0
        while heard + missed < len(lines):
            kind, data = next_event(streams[1])
            heard += kind == "Line"
            missed += data.get("count", 0)
        self.assertEqual(heard + missed, len(lines))
        self.assertGreater(missed, 0)
        door.stop()
        self.assertEqual(door.process.returncode, 0, door.log())

    def test_the_longest_idle_connection_makes_room(self):
        door = Door(self, "n1")
        stream = door.open("/v1/topics/room", Last_Event_ID="1")
        idle = [door.connect() for _ in range(min(4096, FILES_MAX // 4))]
        self.assertEqual(door.fetch("/livez").status, 200)
        idle[0].settimeout(8)  # its own thread closes it; after 10 s it would do so in any case
        self.assertEqual(idle[0].recv(1), b"")
        self.assertEqual(door.fetch("/v1/topics/room/Note", {"txet": ""}).status, 400)
        door.fetch("/v1/topics/room/Note" + PATIENT, {"text": "a\n\nb"})
        self.assertEqual(next_event(stream), ("missed", {"count": -1}))
        self.assertEqual(next_event(stream), ("Note", {"text": "a\n\nb"}))

    def test_a_reader_that_has_closed_its_side_gets_events(self):
        door = Door(self, "n1")
        connection = door.connect()
        connection.sendall(f"GET /v1/topics/room HTTP/1.1\r\n{own_headers()}\r\n".encode())
        connection.shutdown(socket.SHUT_WR)
        stream = self.enterContext(http.client.HTTPResponse(connection))
        stream.begin()
        door.fetch("/v1/topics/room/Line" + PATIENT, {"text": "Zoë"})
        self.assertEqual(next_event(stream), ("Line", {"text": "Zoë"}))

    def test_early_and_late_readers_see_a_failure(self):
        door = Door(self, "n1")
        stream = door.open("/v1/events")
        door.ask("desk/a/Increment", {"crash": "a bug"})
        for _ in range(2):
            while (row := next_event(stream)[1])["what"] != "failure":
                pass
            self.assertEqual(row["actor"], "desk/a")
            stream = door.open("/v1/events")

    def test_a_stream_gives_all_items_and_frees_its_actor(self):
        door = Door(self, "n1")
        second = Door(self, "n2", "--seeds", door.address())
        desk = door.desk_on("n2")
        stream = door.open(f"/v1/ask/{desk}/Draw{PATIENT}", {"count": 1000})
        items = [("message", {"radius": number}) for number in range(1000)]
        self.assertEqual(list(iter(lambda: next_event(stream), None)), [*items, ("end", {})])
        door.open(f"/v1/ask/{desk}/Draw{PATIENT}", {"count": 10**9}).close()
        stream = door.open(f"/v1/ask/{desk}/Draw?timeout=25s", {"count": 10**9})
        self.assertEqual(next_event(stream), items[0])
        second.kill()
        *_, last = iter(lambda: next_event(stream), None)
        self.assertEqual((last[0], last[1]["outcome"]), ("error", "may_have_run"))

    def test_a_stream_ends_with_an_error_however_soon_its_node_has_left(self):
        door = Door(self, "n1")
        streams = []

        def are_all_open():
            stream = door.open(f"/v1/topics/room{len(streams)}")
            self.assertIn(stream.status, (200, 503, 504))  # a stalled machine begins no stream
            streams.extend([stream] if stream.status == 200 else [])
            return len(streams) == 9

        eventually(are_all_open, "the streams")
        door.stop()
        self.assertGreaterEqual(door.process.returncode, 0, "the node has crashed")
        for stream in streams:
            events = iter(lambda stream=stream: next_event(stream), None)
            self.assertEqual([(kind, body["status"]) for kind, body in events], [("error", 503)])


unittest.main()
