"""The dashboard's types are those of the control service. TEST_REWRITES=1 makes them so."""

import os
import re
import textwrap
import unittest
from pathlib import Path

from doors import Door
from nodes import StoreTest

FILE = Path(__file__).resolve().parents[2] / "gateway/dashboard/protocol.d.ts"
HEAD = """\
// Generated from protocol/: the replies and filters, with the fields that the scripts name.
// To write it again: TEST_REWRITES=1 ctest --preset dev -R gateway.dashboard_types

"""
CONTAINERS = {"list": "Array<%s>", "map": "Record<string, %s>", "optional": "%s | null"}
TEXTS = ("string", "bytes", "duration", "time")
PLAIN = dict.fromkeys(TEXTS, "string") | {"bool": "boolean", "any": "unknown", "ref": "unknown"}


def typescript_of(kind):
    """`kind` is a type as in base::FieldSchema."""
    if container := re.fullmatch(r"(\w+)<(.+)>", kind):
        return CONTAINERS[container[1]] % typescript_of(container[2])
    return "number" if re.fullmatch(r"(u?int|float)\d*", kind) else PLAIN.get(kind, kind)


def interface(name, members):
    # A zero byte keeps a member on one line.
    text = " ".join(member.replace(" ", "\0") + ";" for member in members)
    lines = textwrap.wrap(text, 118, break_long_words=False)
    is_short = len(name) + len(text) < 100
    body = f" {text} " if is_short else "\n" + "".join(f"  {line}\n" for line in lines)
    return f"export interface {name} {{{body}}}\n".replace("\0", " ")


def declarations(service, scripts):
    asked = {one["name"] for one in service["messages"] if f'"{one["name"]}"' in scripts}
    words = set(re.findall(r"\w+", scripts))
    structs = {
        one["name"]: [field for field in one["fields"] if field["name"] in words]
        for one in service["structs"]
    }

    def reached(kinds):
        names = {re.sub(r".*<|>", "", kind) for kind in kinds} & structs.keys()
        inner = {field["type"] for name in names for field in structs[name]}
        return names | reached(inner) if names else names

    replies = {one["name"]: one["reply"] for one in service["messages"] if one["name"] in asked}
    replies = {name: reply for name, reply in sorted(replies.items()) if reply}
    answered = reached(replies.values())
    filters = {name for name in reached(asked) if name.endswith("Filter")}
    text = HEAD
    for name in sorted(answered | filters):
        colon = ": " if name in answered else "?: "  # a request may leave any field out
        fields = [field["name"] + colon + typescript_of(field["type"]) for field in structs[name]]
        text += interface(name, fields)
    members = [f"{name}: {typescript_of(reply)}" for name, reply in replies.items()]
    return text + interface("Replies", members)


class DashboardTypesTest(StoreTest):
    maxDiff = None

    def test_are_those_of_the_control_service(self):
        door = Door(self, "n1", program="trouped")
        service = door.ask("system/control/Describe", {"name": "system/control"}).value["kind"]
        scripts = "".join(path.read_text() for path in FILE.parent.glob("*.js"))
        text = declarations(service, scripts)
        if os.environ.get("TEST_REWRITES"):
            FILE.write_text(text)
        self.assertEqual(FILE.read_text(), text, HEAD)


unittest.main()
