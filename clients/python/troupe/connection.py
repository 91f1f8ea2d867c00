"""One connection to one node."""

import os
import secrets
import time
from collections.abc import Mapping, Sequence
from typing import Any

import zmq
from zmq.utils.monitor import parse_monitor_message

from troupe import protocol
from troupe.process_token import connection_name

PROBE_S = 0.5  # of silence, after which the node is asked for a sign of life
FRESH_S = 1.0  # of silence, after which new requests wait for that sign
SILENT_S = 1.5  # without that sign, after which the node counts as silent
IDLE_S = 20  # a node forgets a client after 30 s of silence
LINGER_MS = 200
# ZeroMQ keeps unread answers only for a connection that it means to make again. It then hides the
# break, but closes the descriptor. A monitor would cost each connection two more sockets.
WATCHES_DESCRIPTOR = os.name == "posix"
RECONNECT_MS = 10**9 if WATCHES_DESCRIPTOR else -1
READABLE, WRITABLE = int(zmq.POLLIN), int(zmq.POLLOUT)
PASSING_CODES = (protocol.code("unavailable"), protocol.code("timed_out"))
FAILED_HANDSHAKES = (
    zmq.EVENT_HANDSHAKE_FAILED_AUTH
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
)


def handshake_problem(failure: Mapping[str, Any], has_keys: bool) -> str:
    if failure["event"] == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
        return "the node does not allow this key; 'troupe keys add' allows a key"
    if has_keys:
        return "the node ended the handshake; it has another cluster.key, or no keys"
    if failure["value"] == zmq.PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH:
        return "the node wants a key; name the folder of your keys with keys="
    return "the node ended the handshake; it may want a key (keys=)"


def file_of(descriptor: int) -> int | None:
    """Tells apart the sockets that have had this number. None if it is closed."""
    try:
        return os.fstat(descriptor).st_ino
    except OSError:
        return None


class Connection:
    """Writes requests, reads answers, and knows whether the node is still there.

    Never blocks. Not thread-safe. Once `problem` is set, the connection has ended.
    """

    def __init__(
        self, server: str, cluster: str, keys: Sequence[bytes] | None, endpoint: str
    ) -> None:
        self.server = server
        self.endpoint = endpoint  # one numeric address of the server
        self.keys = keys
        self.problem = ""
        self.is_unreached = False  # the problem is that TCP could not connect
        self.is_rejected = False  # the problem would come again
        self.is_welcome = False
        self.said_at = self._heard_at = self._looked_at = time.monotonic()
        self._probed_at: float | None = None
        self.read_bytes = 0
        self._process = os.getpid()
        self._sequence = 0
        self._has_written = False  # since the last `read`
        self._tcp: tuple[int, int] | None = None  # its descriptor and file
        self._parts = protocol.Parts()
        self._hello = protocol.hello(
            connection_name(),
            secrets.randbits(63) + 1,
            cluster,
            types=[protocol.EXACT_VALUES],
            labels=protocol.HELLO_LABELS,
        )
        self.socket: zmq.Socket = zmq.Context.instance().socket(zmq.DEALER)
        self.socket.reconnect_ivl = RECONNECT_MS
        self.socket.linger = 0
        self.socket.ipv6 = endpoint.count(":") > 2
        self.socket.sndhwm = 0  # so only a broken connection refuses a frame
        if keys:
            try:
                self.socket.curve_serverkey, self.socket.curve_secretkey = keys
            except zmq.ZMQError as error:
                why = "cluster.pub or your key file has no key of 40 letters; copy it again"
                raise zmq.ZMQError(error.errno, why) from None
            self.socket.curve_publickey = zmq.curve_public(keys[1])
        self._monitor = self.socket.get_monitor_socket(
            FAILED_HANDSHAKES | zmq.EVENT_CLOSED, f"inproc://handshake-{secrets.token_hex(8)}"
        )
        try:
            self.socket.connect(endpoint)
        except zmq.ZMQError as error:
            self.problem, self.is_rejected = str(error), True
        self.put(self._hello)

    def __del__(self) -> None:
        # ZeroMQ's thread would wait for ever to report to a monitor that is gone.
        if hasattr(self, "_monitor") and not self.is_welcome:
            self.close()

    def put(self, frame: bytes) -> bool:
        """Returns whether the connection takes the frame."""
        self.said_at, self._has_written = time.monotonic(), True
        if not self.problem:
            try:
                self.socket.send(frame, zmq.DONTWAIT)
            except zmq.Again:
                if not self.is_welcome:  # else `read` finds the break, behind the last answers
                    self.problem = "the connection broke"
                return False
        return not self.problem

    def write(self, requests: Sequence[bytes]) -> None:
        for records in protocol.fill_frames(requests):
            self._sequence += 1
            self.put(protocol.batch(records, self._sequence, sent=int(time.monotonic() * 1e6)))

    def read(self) -> list[tuple[int, bytes]]:
        """The kind and content of each record that has arrived.

        The socket's descriptor signals only changes, and a write may swallow one. So ask
        `has_news` after writing, before waiting for the descriptor.
        """
        records: list[tuple[int, bytes]] = []
        unacknowledged: dict[int, int] = {}
        if not self.is_welcome and self._monitor.poll(0):
            self._take_failure(parse_monitor_message(self._monitor.recv_multipart()))
        # Before the reading, so that no answer can lie behind a break.
        has_ended = self._tcp is not None and file_of(self._tcp[0]) != self._tcp[1]
        while not self.problem:
            events = int(self.socket.get(zmq.EVENTS))
            if events & READABLE:
                frame = self.socket.recv() if self.is_welcome else self._receive_first()
                self.read_bytes += len(frame)
                self._heard_at, self._probed_at = time.monotonic(), None
                if frame[0] != protocol.BATCH:
                    self._take_greeting(frame)
                    continue
                batch = protocol.read_batch(frame)
                if batch.sequence:
                    unacknowledged[batch.lane] = batch.sequence
                    records += self._parts.take(batch.records)
            elif (events & WRITABLE and not has_ended) or not self.is_welcome:
                break
            else:
                self.problem = "the connection broke"
        self._has_written = False
        for lane, sequence in unacknowledged.items():
            self.put(protocol.batch(acknowledgement=sequence, lane=lane))
        return records

    def probe(self) -> None:
        """Asks a quiet node for a sign of life.

        The node's network thread answers a repeated hello, so busy actors do not delay it.
        """
        now = time.monotonic()
        if self._probed_at is None and now > self._heard_at + PROBE_S:
            self._probed_at = now
            self.put(self._hello)

    def forget_signs(self) -> None:
        """For a reader that was away: what it has just read may be old."""
        self._heard_at = float("-inf")

    def close(self) -> None:
        # The garbage collector ends a check that is under way, also in a child of fork().
        if self._process != os.getpid() or self.socket.closed:
            return
        is_heard = self.is_welcome and self.put(protocol.goodbye("closed"))
        self._end_monitor()
        self.socket.close(linger=LINGER_MS if is_heard else 0)

    def has_news(self) -> bool:
        """Whether a frame or a break waits, whose signal a write has swallowed."""
        return self._has_written and self.socket.get(zmq.EVENTS) != WRITABLE

    def is_fresh(self) -> bool:
        return not self.problem and time.monotonic() < self._heard_at + FRESH_S

    def is_silent(self) -> bool:
        """Call `read` first: the sign of life may be waiting."""
        if self._probed_at is None:
            return False
        before, self._looked_at = max(self._looked_at, self._probed_at), time.monotonic()
        # If the machine has stood still, the node has had no time to answer.
        self._probed_at += max(0, self._looked_at - before - FRESH_S)
        return self._looked_at > self._probed_at + SILENT_S

    def _receive_first(self) -> bytes:
        frame = self.socket.recv(copy=False)
        if WATCHES_DESCRIPTOR:
            descriptor = int(frame.get(zmq.SRCFD))
            file = file_of(descriptor)
            self._tcp = (descriptor, -1 if file is None else file)
        return bytes(frame.bytes)

    def _end_monitor(self) -> None:
        if not self._monitor.closed:
            self.socket.disable_monitor()
            self._monitor.close(linger=0)

    def _take_failure(self, failure: Mapping[str, Any]) -> None:
        if failure["event"] == zmq.EVENT_CLOSED:
            self.problem, self.is_unreached = "it takes no connection", True
            return
        self.problem = handshake_problem(failure, bool(self.keys))
        # A proxy without a node behind it also ends the handshake, and gives no reason.
        has_reason = failure["event"] != zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
        self.is_rejected = has_reason or bool(self.keys)

    def _take_greeting(self, frame: bytes) -> None:
        if frame[0] == protocol.WELCOME:
            self.is_welcome = True
            self._end_monitor()
        elif frame[0] == protocol.REFUSE:
            refusal = protocol.read_struct(frame[1:], protocol.REFUSE_FIELDS)
            self.problem = refusal.get("text") or "refused"
            self.is_rejected = refusal.get("code") not in PASSING_CODES
        elif frame[0] == protocol.GOODBYE:
            self.problem = "the node ended the connection"
        else:
            self.problem, self.is_rejected = "it is no node", True
