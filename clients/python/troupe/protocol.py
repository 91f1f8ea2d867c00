"""The frames that a client writes and reads. docs/wire-protocol.md describes them.

Nothing here does input or output. Frames and bodies are `bytes`, times are microseconds.
"""
import functools
import re
import struct
import threading
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import msgpack

from troupe.arguments import check_message
from troupe.errors import MayHaveRun, NotRun, Refused, TroupeError
from troupe.exact_values import may_have_exact_values, with_plain_values
from troupe.failure_texts import describe
from troupe.untyped_values import packer_for_any_reader
from troupe.wire_forms import wire_form, wire_form_with_zone

VERSION = 2
ALL_UNANSWERED = 0  # the request of a failure for all that have no answer, before a goodbye
DATA_LANE = 1
BOTH_LANES = 2
EXACT_VALUES = 1  # among the types of a hello: read() understands them
CONTROL = "system/control"
# The requests to Troupe's own actors that give work. A wait for results would add a span each second.
TRACED_REQUESTS = ("SubmitBatch", "PlanBatch", "Publish", "SetSchedule", "RunSchedule")
TRACEPARENT = re.compile(r"00-([0-9a-f]{16})([0-9a-f]{16})-([0-9a-f]{16})-([0-9a-f]{2})")
DEPTH_OF_UNSAMPLED = 2**32
# Nodes know this text: they let the job wait for another worker.
NO_FUNCTION = "the worker has no function for this message"

HELLO_LABELS = {"troupe/release": "0.7.0"}

HELLO, WELCOME, REFUSE, BATCH, GOODBYE = 1, 2, 3, 4, 5
REQUEST, REPLY, FAILURE, CHUNK, TO_NAME, OFFER, RECEIPT = 3, 4, 5, 8, 9, 14, 15
TRACE = 18
ANSWERS = (REPLY, FAILURE, RECEIPT)

HELLO_FIELDS = ("version_min", "version_max", "cluster", "node", "incarnation", "address", "role",
                "lane", "session", "types", "labels")
REFUSE_FIELDS = ("code", "text", "incarnation")
GOODBYE_FIELDS = ("reason",)
FAILURE_FIELDS = ("kind", "outcome", "reason", "code")
RECEIPT_FIELDS = ("outcome",)

OUTCOMES = ("accepted", "mailbox_full", "no_such_actor", "stopped", "node_lost", "expired",
            "refused", "undecodable", "cancelled")
CODES = ("invalid_argument", "malformed", "limit_exceeded", "not_found", "already_exists",
         "unavailable", "timed_out", "refused", "version_mismatch", "cluster_mismatch",
         "address_in_use", "closed", "internal", "stale_incarnation")

BATCH_HEADER = struct.Struct("<BB6xQQQ")  # kind, lane, sequence, acknowledgement, sent
TO_NAME_START = struct.Struct("<I8xI4x")  # head, type
REQUEST_START = struct.Struct("<IQQ")  # head, number, deadline
RECORDS_BYTES_MAX = 256 * 1024 - 64 - BATCH_HEADER.size  # of a frame, with room for encryption
BODY_BYTES_MAX = 16 * 1024 * 1024 - 1536
REPLY_BYTES_MAX = BODY_BYTES_MAX - 1024  # the worker's next request carries it
CHUNK_BYTES = 64 * 1024


class Packers(threading.local):
    """One for each thread: making a packer costs more than packing a small message."""

    def __init__(self):
        self.pack = msgpack.Packer(default=wire_form).pack
        self.for_any_reader = packer_for_any_reader(wire_form)


PACKERS = Packers()


@functools.lru_cache(maxsize=1024)
def type_number(message):
    """The number of a message type: the 32-bit FNV-1a hash of its name."""
    number = 2166136261
    for byte in message.encode():
        number = (number ^ byte) * 16777619 % 2**32
    return number


def hello(name, session, cluster="", incarnation=1, types=(), labels=None):
    """A client's first frame. `session` is a random number, not 0."""
    return bytes([HELLO]) + msgpack.packb([VERSION, VERSION, cluster, name, incarnation, "",
                                           "client", BOTH_LANES, session, types, labels or {}])


def batch(records=b"", sequence=0, acknowledgement=0, sent=0, lane=DATA_LANE):
    """Records for the node. `sequence` is 0 if there are none."""
    return BATCH_HEADER.pack(BATCH, lane, sequence, acknowledgement, sent) + records


def goodbye(reason):
    return bytes([GOODBYE]) + msgpack.packb([reason])


def record(kind, content):
    return struct.pack("<I", len(content) << 8 | kind) + content


def trace_record(traceparent: str) -> bytes:
    """The record that puts a request into this trace. Empty if the header is malformed."""
    if not (found := TRACEPARENT.fullmatch(traceparent)):
        return b""
    high, low, span, flags = (int(part, 16) for part in found.groups())
    if not span or not high | low:
        return b""
    depth = 0 if flags & 1 else DEPTH_OF_UNSAMPLED
    return record(TRACE, struct.pack("<4Q", high, low, span, depth))


def request(number, actor, message, fields, deadline, kind=REQUEST, trace=b""):
    """The records that send a message to a named actor. With OFFER, the answer is a receipt.

    `trace` is a `trace_record`. Raises ValueError if the name or the message is too long.
    """
    name = actor.encode()
    if not 1 <= len(name) <= 255:
        raise ValueError("the name of an actor has 1 to 255 bytes")
    body = PACKERS.pack(fields or {})
    if len(body) > BODY_BYTES_MAX:
        raise ValueError(f"a message has at most {BODY_BYTES_MAX} bytes, this one {len(body)}")
    if trace and actor.startswith("system/") and message not in TRACED_REQUESTS:
        trace = b""
    return (TO_NAME_START.pack(16 + len(name) << 8 | TO_NAME, type_number(message)) + name + trace +
            REQUEST_START.pack(16 + len(body) << 8 | kind, number, deadline) + body)


class Publication(dict[str, Any]):
    """The fields of `Publish`."""


def publication(topic, message, fields):
    check_message(topic, message, fields)
    packed = packer_for_any_reader(wire_form_with_zone)({} if fields is None else fields)
    return Publication(topic=topic, message=message, body=packed)


def fill_frames(requests):
    """The records of each frame, for many requests in their order."""
    if len(requests) == 1:
        return split(requests[0])
    frames: list[bytes] = []
    together: list[bytes] = []
    size = 0
    for records in requests:
        size += len(records)
        if together and size > RECORDS_BYTES_MAX:
            frames += split(b"".join(together))
            together, size = [], len(records)
        together.append(records)
    return frames + split(b"".join(together)) if together else frames


def split(records):
    """The records of each frame. Large ones travel in parts, and each frame repeats the receiver."""
    if len(records) <= RECORDS_BYTES_MAX:
        return [records]
    receiver_bytes = 4 + int.from_bytes(records[1:4], "little")
    receiver, rest = records[:receiver_bytes], records[receiver_bytes:]
    frames = []
    for at in range(0, len(rest), CHUNK_BYTES):
        part = rest[at:at + CHUNK_BYTES]
        frames.append(receiver + record(CHUNK, struct.pack("<I", len(rest) - at - len(part)) + part))
    return frames


def read(body):
    """The value of a body; a dictionary for a struct. Raises ValueError if it is unreadable."""
    try:
        if may_have_exact_values(body):
            body = with_plain_values(body)
        try:
            return msgpack.unpackb(body, strict_map_key=False, unicode_errors="surrogateescape")
        except TypeError:  # a key is a list or a map. That is rare, and the hook is slow
            return msgpack.unpackb(body, strict_map_key=False, unicode_errors="surrogateescape",
                                   object_pairs_hook=with_hashable_keys)
    except (ValueError, TypeError, OverflowError, RecursionError) as error:
        raise ValueError(f"Python cannot read this MessagePack: {error!r}") from error


def with_hashable_keys(pairs: Iterable[tuple[object, object]]) -> dict[object, object]:
    return {hashable(key): item for key, item in pairs}


def hashable(key: object) -> object:
    """A list as a tuple, and a dictionary as a tuple of its pairs."""
    if isinstance(key, dict):
        return tuple((name, hashable(item)) for name, item in key.items())
    return tuple(map(hashable, key)) if isinstance(key, list) else key


class ReplyCannotTravel(ValueError):
    """No request can carry the reply, so another run of its handler cannot help."""


def body(reply):
    """The body of a reply; empty for None. Raises ReplyCannotTravel."""
    try:
        packed = b"" if reply is None else PACKERS.for_any_reader(reply)
    except MemoryError:
        raise  # another attempt may have more
    except Exception as error:  # also from the reply's own code, such as its tolist()
        raise ReplyCannotTravel(f"the reply cannot travel: {describe(error)}") from error
    if len(packed) > REPLY_BYTES_MAX:
        raise ReplyCannotTravel(
            f"a reply has at most {REPLY_BYTES_MAX} bytes, this one {len(packed)}")
    return packed


def code(word_of_code):
    """The number of a refusal's code."""
    return CODES.index(word_of_code)


def read_struct(body, fields):
    """A struct as a dictionary. Nodes write it as a list or as a map."""
    value = read(body)
    return value if isinstance(value, dict) else dict(zip(fields, value))


@dataclass
class Batch:
    lane: int
    sequence: int
    acknowledgement: int
    sent: int
    records: list  # of pairs: kind, content


def read_batch(frame):
    """Raises ValueError if the records do not fill the frame."""
    if len(frame) < BATCH_HEADER.size:
        raise ValueError("a batch without a header")
    _, lane, sequence, acknowledgement, sent = BATCH_HEADER.unpack_from(frame)
    return Batch(lane, sequence, acknowledgement, sent, read_records(frame[BATCH_HEADER.size:]))


def read_records(data):
    """Pairs of kind and content."""
    records = []
    at, size = 0, len(data)
    while at < size:
        head = int.from_bytes(data[at:at + 4], "little")
        end = at + 4 + (head >> 8)
        if end > size:
            raise ValueError("a record goes beyond its frame")
        records.append((head & 0xFF, data[at + 4:end]))
        at = end
    return records


class Parts:
    """Puts large records together."""

    def __init__(self):
        self._parts = []

    def take(self, records):
        """The whole records among those of a frame, and those that are complete with it."""
        whole = []
        for kind, content in records:
            if kind != CHUNK:
                whole.append((kind, content))
                continue
            self._parts.append(content[4:])
            if content[:4] == bytes(4):
                whole += read_records(b"".join(self._parts))
                self._parts = []
        return whole


def answered_request(kind, content):
    """The number of the request that a record answers, or None."""
    return int.from_bytes(content[:8], "little") if kind in ANSWERS else None


def read_answer(kind, content):
    """The value of a reply. None for a receipt. Raises the error of a failure."""
    if kind == REPLY:
        return read(content[12:])
    if kind == RECEIPT:
        outcome = read_struct(content[8:], RECEIPT_FIELDS).get("outcome", 0)
        if outcome != 0:
            raise failure({"kind": 1, "outcome": outcome})
        return None
    raise failure(read_struct(content[8:], FAILURE_FIELDS))


def failure(fields) -> TroupeError:
    """The error that a failure reports."""
    reason = fields.get("reason") or ""
    if fields.get("kind") == 3:
        return Refused(word(CODES, fields.get("code", 7)), reason)
    kind = NotRun if fields.get("kind") == 1 else MayHaveRun
    outcome = word(OUTCOMES, fields.get("outcome", 0))
    error = kind(f"{outcome}: {reason}" if reason else outcome)
    error.outcome = outcome
    error.is_exception = fields.get("code") == CODES.index("internal")
    if kind is NotRun and outcome == "node_lost":
        error.is_turned_away = fields.get("code") == CODES.index("closed")
    return error


def word(words, number):
    return words[number] if 0 <= number < len(words) else f"unknown ({number})"
