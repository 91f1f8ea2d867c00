"""Who may use which route."""

import re
import unittest
from pathlib import Path

from doors import PATIENT, Door, next_event
from nodes import Node, StoreTest, eventually, keys

ROLES = ["observe", "operate", "admin"]
SECURITY = Path(__file__).resolve().parents[2] / "docs/security.md"
ROUTES = [
    *((path, None, None) for path in ["/", "/livez", "/readyz", "/metrics"]),
    ("/openapi.json", None, "observe"),
    ("/v1/events", None, "observe"),
    ("/v1/topics/room", None, "operate"),
    ("/v1/topics/room/Line" + PATIENT, {}, "operate"),
    ("/v1/ask/desk/a/Note" + PATIENT, {}, "operate"),
    ("/v1/send/desk/a/Note" + PATIENT, {}, "operate"),
]


def bearer(name, *rights):
    keys("add", name, *rights)
    return "Bearer " + keys("token", name)


def edit_allow(pattern, replacement):
    allow, fresh = Path("keys/allow"), Path("keys/fresh")
    fresh.write_text(re.sub(pattern, replacement, allow.read_text(), flags=re.MULTILINE))
    fresh.chmod(0o644)
    fresh.replace(allow)


class AccessTest(StoreTest):
    def test_every_route_with_every_role(self):
        tokens = {role: bearer(f"{role}-key", role) for role in ROLES}
        tokens |= {"member": bearer("n9", "admin"), "none": "", "unknown": "Bearer " + "A" * 43}
        edit_allow("admin n9", "member n9")
        door = Door(self, "n1")
        table = re.findall(r"\| `(\w+)`.* \| (observe|operate|admin) \|", SECURITY.read_text())
        self.assertIn(("Drain", "admin"), table)
        # The body fits no message, so that nothing is stopped or drained.
        control = [
            (f"/v1/{verb}/system/control/{message}", {"?": 0}, least)
            for message, least in table
            for verb in ["ask", "send"]
        ]
        for path, body, least in ROUTES + control:
            for role, token in tokens.items():
                if least is None or role in ROLES[ROLES.index(least) :]:
                    wanted = [400, 404] if body else [200, 202]
                else:
                    wanted = [401] if role in ("none", "unknown") else [403]
                status = door.open(path, body, Authorization=token).status
                self.assertIn(status, wanted, f"{path} as {role}")

    def test_patterns_limit_both_protocols(self):
        bearer("shop", "operate", "desk/*:Note", "desk/own:*", "room/*:Publish")
        keys("rotate", "shop")
        token = "Bearer " + keys("token", "shop")
        door = Door(self, "n1")
        for verb, name, message, may in [
            ("ask", "desk/a", "Note", True),
            ("ask", "desk/a", "Increment", False),
            ("send", "desk/own", "Increment", True),
            ("send", "desk/owner", "Increment", False),
            ("ask", "narrow/a", "Note", False),
            ("ask", "system/control", "Status", True),
            ("ask", "system/control", "States", False),
            ("pub", "room/1", "Line", True),
            ("pub", "hall", "Line", False),
        ]:
            path = f"/v1/{verb.replace('pub', 'topics')}/{name}/{message}{PATIENT}"
            status = door.fetch(path, {}, Authorization=token).status
            self.assertIn(status, [200, 202] if may else [403], path)
            done = door.command("--keys", "keys/shop.key", verb, name, message, "{}")
            self.assertEqual(done.returncode, 0 if may else 77, path + done.stderr)
        self.assertEqual(door.open("/v1/topics/room/1", Authorization=token).status, 403)

    def test_a_key_that_is_commented_out_is_revoked(self):
        marks = {"ada": "#", "bob": "// ", "eve": None}
        tokens = {name: bearer(name, "operate") for name in marks}
        door = Door(self, "n1")
        for name, mark in marks.items():
            stream = door.open("/v1/topics/room", Authorization=tokens[name])
            edit_allow(rf"^(.* {name})$", mark + r"\1" if mark else "")
            self.assertEqual(next_event(stream)[1]["status"], 401)
            self.assertIsNone(next_event(stream))
            self.assertEqual(door.ask("desk/a/Note", Authorization=tokens[name]).status, 401)
            words = ["--keys", f"keys/{name}.key", "status"]
            eventually(lambda words=words: door.command(*words).returncode == 77, "the refusal")
        door.command("status").check_returncode()

    def test_a_foreign_page_cannot_use_a_browser(self):
        self.drop_keys()
        door = Door(self, "n1")
        for headers, status in [
            ({"Origin": f"http://127.0.0.1:{door.port}"}, 200),
            ({"Origin": "http://127.0.0.1:1"}, 403),
            ({"Origin": "null"}, 403),
            ({"Origin": "http://shop.invalid", "Host": "shop.invalid"}, 403),
            ({"Content_Type": "text/plain"}, 415),
        ]:
            self.assertEqual(door.ask("desk/a/Note", **headers).status, status, headers)

    def test_a_port_for_metrics_is_no_door(self):
        token = bearer("shop", "admin")
        door = Door(self, "n1", ip="0.0.0.0")
        for path, body, least in ROUTES:
            status = door.open(path, None if body is None else b"", Authorization=token).status
            self.assertEqual(status, 404 if least or path == "/" else 200, path)
        door.stop()
        door = Door(self, "n1", "--gateway", ip="0.0.0.0")
        self.assertEqual(door.ask("desk/a/Note", Authorization=token, Host="shop").status, 200)
        self.drop_keys()
        keyless = Node(self, "n2", "--http", "0.0.0.0:0", "--gateway")
        self.assertIn("without a key", keyless.refusal())


unittest.main()
