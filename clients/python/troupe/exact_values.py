"""Turns the far times and nested optionals of C++ into texts and None.

docs/wire-protocol.md describes their bytes. Only the widths of its headers tell a far time from a
list of three numbers, so this happens before a body is unpacked.
"""

import math
import re
from datetime import datetime, timedelta
from decimal import Context, Decimal
from fractions import Fraction

import msgpack

FAR_DURATION, FAR_TIME = b"\xdc\0\3", b"\xdd\0\0\0\3"
FAR = re.compile(rb"(?:\xdc|\xdd\0\0)\0\x03[\xd3\xcb].{8}([\xd3\xcf]).{8}\xd3.{8}", re.DOTALL)
INNER_EMPTY = b"\xc1 empty optional "
NIL = b"\xc0"
UNITS = {(1, 10**9): "ns", (1, 10**6): "us", (1, 1000): "ms"}
UNITS.update({(1, 1): "s", (60, 1): "m", (3600, 1): "h", (86400, 1): "d"})
FIRST_SECOND, LAST_SECOND = -62_135_596_800, 253_402_300_799  # of the years 1 and 9999


def may_have_exact_values(body: bytes) -> bool:
    """A quick look. False if there surely is none."""
    if len(body) <= len(INNER_EMPTY):
        return False
    # The search for one byte is the fastest, and rules out most bodies.
    has_head = (0xDC in body and FAR_DURATION in body) or (0xDD in body and FAR_TIME in body)
    return (has_head and FAR.search(body) is not None) or (0xC1 in body and INNER_EMPTY in body)


def time_text(count: float, unit: Fraction) -> str:
    """The nearest time within the years 1 to 9999."""
    seconds = Fraction(0 if math.isnan(count) else max(-1e300, min(count, 1e300))) * unit
    if not FIRST_SECOND <= seconds < LAST_SECOND + 1:
        seconds = Fraction(FIRST_SECOND if seconds < 0 else LAST_SECOND)
    whole, ns = divmod(math.floor(seconds * 10**9), 10**9)
    time = datetime.min + timedelta(seconds=whole - FIRST_SECOND)
    return time.isoformat() + f".{ns:09}".rstrip("0").rstrip(".") + "Z"


def duration_text(count: float, unit: Fraction) -> str:
    if not math.isfinite(count):
        return "0s" if math.isnan(count) else f"{2**63 - 1 if count > 0 else -(2**63)}ns"
    name = UNITS.get(unit.as_integer_ratio())
    length = Fraction(count) * (1 if name else unit)
    number = Context(prec=40).divide(Decimal(length.numerator), length.denominator)
    return f"{number:f}{name or 's'}"


def plain_value(value: bytes) -> bytes:
    if far := FAR.fullmatch(value):
        count, numerator, denominator = msgpack.unpackb(value)
        if numerator > 0 and denominator > 0:
            text = time_text if value.startswith(FAR_TIME) else duration_text
            count += 2**64 if far[1] == b"\xcf" and count < 0 else 0
            return bytes(msgpack.packb(text(count, Fraction(numerator, denominator))))
    return NIL if value[0] >> 5 == 0b101 and value.startswith(INNER_EMPTY, 1) else value


def with_plain_values(body: bytes) -> bytes:
    """Raises ValueError if the body is unreadable."""
    reader = msgpack.Unpacker(max_buffer_size=len(body))
    reader.feed(body)
    plain = bytearray()
    try:
        while (at := reader.tell()) < len(body):
            first = body[at]
            if first >> 4 == 0x8 or first in (0xDE, 0xDF):
                reader.read_map_header()
            elif (first >> 4 == 0x9 or first in (0xDC, 0xDD)) and not FAR.match(body, at):
                reader.read_array_header()
            else:
                reader.skip()
            plain += plain_value(body[at : reader.tell()])
    except msgpack.OutOfData as error:
        raise ValueError("the body ends within a value") from error
    return bytes(plain)
