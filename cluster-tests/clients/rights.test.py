"""Each key may do just what the table says, by each way, and the log names it."""

import itertools
import json
import re
import subprocess
import sys
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import troupe
from doors import Door
from nodes import Node, StoreTest, eventually, keys
from shop import Shop
from troupe import protocol
from way import PATIENT_SECONDS, Failed, Way

KEYS = {
    "worker": ["work", "say"],
    "observer": ["observe"],
    "stranger": ["operate", "till/other:*", "elsewhere:Run", "say:Other"],
    "narrow": ["operate", "till/mine:*", "say:Run"],
    "operator": ["operate"],
    "admin": ["admin"],
}
WAYS = ["command line", "HTTP", "dashboard", "Python", "asyncio", "C++"]
REFUSALS = {"exit 77", "403", "NotRun", "not_run"}
POOL = "--troupe-pool=say=sh -c 'echo hello >&2'"


@dataclass
class Row:
    """`call` gets a way and a name that no other cell has."""

    least: str  # the first of KEYS that may do it
    call: Callable[[Way, str], Any]
    gives: Any = None
    needs: str = ""  # a batch, a schedule or a pool of that name
    is_change: bool = False


def order(verb: str) -> Callable[[Way, str], Any]:
    return lambda way, name: way.order(verb, name)


def draw(way: Way, _: str) -> Any:
    return len(way.ask("till/mine", "Draw", {"count": 600}, PATIENT_SECONDS))  # several pages


TABLE = {
    "list batches": Row("observer", lambda way, name: way.batches(name)),
    "count a pool": Row("observer", lambda way, _: way.count_failed("say")),
    "ask": Row("narrow", lambda way, _: way.ask("till/mine", "Sum", {}, PATIENT_SECONDS)),
    "read a stream": Row("narrow", draw, gives=600),
    "send": Row("narrow", lambda way, _: way.send("till/mine", "Stock", {}, PATIENT_SECONDS)),
    "publish": Row("narrow", lambda way, _: way.publish("till/mine", "Stock", {})),
    "listen": Row("narrow", lambda way, _: way.listen("till/mine"), needs="publisher"),
    "submit": Row("narrow", lambda way, name: way.submit(name, "say", "Run", {})),
    "read a result": Row(
        "narrow", lambda way, name: way.result(name, "Run", PATIENT_SECONDS), needs="batch"
    ),
    "read output": Row("narrow", lambda way, name: way.logs(name), gives="hello\n", needs="batch"),
    "show a job": Row("narrow", order("show_job"), needs="batch"),
    "retry a job": Row("narrow", order("retry_job"), needs="cancelled", is_change=True),
    "cancel a job": Row("narrow", order("cancel_job"), needs="delayed", is_change=True),
    "cancel a batch": Row("narrow", order("cancel_batch"), needs="delayed", is_change=True),
    "set a schedule": Row("narrow", order("set_schedule"), is_change=True),
    "remove a schedule": Row("narrow", order("remove_schedule"), needs="schedule", is_change=True),
    "read a state": Row("operator", lambda way, _: way.state("till/mine")),
    "cancel by a prefix": Row("operator", order("cancel_batches"), needs="delayed", is_change=True),
    "pause a pool": Row("operator", order("pause_pool"), needs="pool", is_change=True),
    "retry a pool": Row(
        "operator", lambda way, name: way.retry_failed(name), needs="pool", is_change=True
    ),
}


def key_name(holder: str, way: str) -> str:
    """A key for each way, so that none uses up the lines that the log has for its refusals."""
    return f"{holder}-{WAYS.index(way)}"


def audit(node: Node) -> list[str]:
    return [line.partition("[audit] ")[2] for line in node.log().splitlines() if "[audit]" in line]


class Table(StoreTest):
    def setUp(self) -> None:
        super().setUp()
        for (holder, rights), way in itertools.product(KEYS.items(), WAYS):
            keys("add", key_name(holder, way), *rights)
        self.shop = Shop(self, "--store=store", "--lease=60s", POOL)
        self.shop.start(None)
        self.entry = self.shop.start(0, TILL_IS_ENTRY="1")
        client = troupe.Client(self.shop.addresses[0], keys="keys", patience=PATIENT_SECONDS)
        self.admin = self.enterContext(client)
        self.admin.ask("till/mine", "Add", {}, timeout=PATIENT_SECONDS)

    def prepare(self, needs: str, name: str) -> None:
        if needs == "schedule":
            self.admin.set_schedule(name, "@yearly", "say", "Run", {})
        elif needs == "pool":
            self.admin.submit(name, "Run", {}, allow_unhosted=True)
        elif needs == "batch":
            self.admin.submit("say", "Run", {}, id=name).reply(timeout=PATIENT_SECONDS)
        elif needs in ("delayed", "cancelled"):
            batch = self.admin.submit("say", "Run", {}, id=name, delay=3600)
            if needs == "cancelled":
                batch.cancel_job(0)

    def call(self, row: Row, way: Way, name: str) -> Any:
        if row.needs != "publisher":
            return row.call(way, name)
        with ThreadPoolExecutor(1) as thread:
            heard = thread.submit(row.call, way, name)
            publish = partial(self.admin.publish, "till/mine", "Stock", {})
            eventually(lambda: publish() or heard.done(), "the listener", pause=0.05)
            return heard.result()

    def faults_of(self, holder: str, way: Way, row: Row, name: str) -> list[str]:
        self.prepare(row.needs, name)
        key = f'key="{key_name(holder, way.name)}"'
        earlier = len(audit(self.entry))
        may = list(KEYS).index(holder) >= list(KEYS).index(row.least)
        try:
            value = self.call(row, way, name)
            if not may or row.gives not in (None, value):
                return [f"gives {value!r}"]
        except Failed as failure:
            if may or failure.sign not in REFUSALS:
                return [str(failure)]
        lines = [line for line in audit(self.entry)[earlier:] if key in line]
        if may:
            is_right = len(lines) == row.is_change
            is_right &= all(line.startswith("allowed") and name in line for line in lines)
        else:
            # A worker may not even look the receiver up, which some clients try first.
            is_right = len(lines) == 1 or (holder == "worker" and len(lines) > 1)
            is_right &= all(line.startswith("refused") for line in lines)
        return [] if is_right else [f"the log has {lines}"]

    def test_holds_for_each_way(self) -> None:
        names = (f"cell{number}x" for number in itertools.count())
        faults = []
        for holder in KEYS:
            for way in self.shop.ways_with_keys(partial(key_name, holder)):
                for title, row in TABLE.items():
                    found = self.faults_of(holder, way, row, next(names))
                    faults += [f"{holder}, {way.name}, {title}: {fault}" for fault in found]
        self.shop.check_nodes()
        self.assertFalse(faults, "\n".join(["", *faults]))


class Limits(StoreTest):
    """What a key gets beyond the clients' own calls, and what the log then says."""

    def setUp(self) -> None:
        super().setUp()
        keys("add", "shop", *KEYS["narrow"])
        keys("add", "twin", *KEYS["narrow"])
        keys("add", "parrot", "operate", "mirror:Echo")  # a running node reads new keys only later
        flags = ["--log-format=text", POOL, "--troupe-pool=pay=true"]
        self.start = partial(Door, self, program="till-node")
        self.flags = flags
        self.node = self.start("n1", *flags)

    def client(self, key: str, node: Node | None = None) -> troupe.Client:
        address = (node or self.node).address()
        made = troupe.Client(address, keys=f"keys/{key}.key", check=False, patience=PATIENT_SECONDS)
        return self.enterContext(made)

    def control(self, client: troupe.Client, message: str, **fields: Any) -> Any:
        return client.ask(protocol.CONTROL, message, fields, timeout=PATIENT_SECONDS)

    def assert_refused(self, client: troupe.Client, message: str, **fields: Any) -> None:
        with self.assertRaisesRegex(troupe.NotRun, "limited to"):
            self.control(client, message, **fields)

    def test_only_the_asker_reads_a_stream_and_through_any_node(self) -> None:
        other = self.start("n2", *self.flags, "--seeds", self.node.address())
        self.node.command("wait", "--for", "nodes=2").check_returncode()
        handle = self.client("shop").ask("till/mine", "Draw", {"count": 600}, timeout=60)
        stream = protocol.PACKERS.pack(handle)
        for node in (self.node, other):
            self.assert_refused(self.client("twin", node), "ReadStream", stream=stream)
            self.assert_refused(self.client("twin", node), "ReadStream", stream=stream, close=True)
        shop = self.client("shop", other)
        page = self.control(shop, "ReadStream", stream=stream)
        self.assert_refused(self.client("twin", other), "ReadStream", reader=page["reader"])
        items = len(page["items"])
        while not page["is_over"]:
            page = self.control(shop, "ReadStream", reader=page["reader"])
            items += len(page["items"])
        self.assertEqual(items, 600)

    def test_a_reply_that_repeats_a_foreign_handle_opens_no_stream(self) -> None:
        other = self.start("n2", *self.flags, "--seeds", self.node.address())
        self.node.command("wait", "--for", "nodes=2").check_returncode()
        code = "import sys, troupe\n"
        code += "troupe.Client(sys.argv[1], keys='keys', patience=60).work('mirror', Echo=dict)"
        worker = self.enterContext(subprocess.Popen([sys.executable, "-c", code, other.address()]))
        self.addCleanup(worker.kill)
        eventually(
            lambda: self.node.command("ask", "mirror", "Echo", "{}").returncode == 0,
            "the worker",
        )
        shop = self.client("shop")
        handle = shop.ask("till/mine", "Draw", {"count": 3}, timeout=60)
        stream = protocol.PACKERS.pack(handle)
        self.assertEqual(self.client("parrot").ask("mirror", "Echo", handle, timeout=60), handle)
        for node in (self.node, other):
            self.assert_refused(self.client("parrot", node), "ReadStream", stream=stream)
        self.assertTrue(self.control(shop, "ReadStream", stream=stream)["items"])

    def test_ids_reach_only_the_jobs_of_allowed_batches(self) -> None:
        admin, shop = self.client("admin"), self.client("shop")
        admin.pause_pool("say")
        admin.pause_pool("pay")
        mine = admin.submit("say", "Run", [{}, {}], id="mine")
        theirs = admin.submit("pay", "Run", {}, id="theirs")

        def listed() -> dict[str, str]:
            rows = self.control(admin, "ListWork")["rows"]
            return {row["job"]: row["id"] for row in rows} if len(rows) == 3 else {}

        long_ids = eventually(listed, "the jobs in their outboxes")
        for ids in (["mine/0", "theirs/0"], [long_ids["theirs/0"]], ["till/mine@Stock/0"], []):
            for message in ("CancelWork", "RetryWork"):
                self.assert_refused(shop, message, filter={"ids": ids}, all=True)
        self.assert_refused(shop, "CancelWork", filter={"receiver": "say"})
        self.assert_refused(shop, "RetryWork", filter={"ids": ["mine/0"]}, runs_now=True)
        for job in ("theirs/0", long_ids["theirs/0"], "till/mine@1.1"):
            self.assert_refused(shop, "ShowWork", id=job)
            self.assert_refused(shop, "ReadOutput", id=job)
        with self.assertRaises(troupe.NotRun):
            self.control(shop, "LimitedRequest", key="admin", patterns=["*:*"])
        self.assertEqual([mine.job(0).state, theirs.job(0).state], ["paused", "paused"])

        self.assertEqual(self.control(shop, "ShowWork", id=long_ids["mine/1"])["body"], "{}")
        for job in ("mine/0", long_ids["mine/1"]):
            changed = self.control(shop, "CancelWork", filter={"ids": [job, "none/0"]})
            self.assertEqual(changed["changed"], 1, job)
        self.assertEqual(theirs.job(0).state, "paused")

    def test_a_removal_counts_in_a_list_that_is_too_open(self) -> None:
        shop = {"Authorization": f"Bearer {keys('token', 'shop')}"}
        self.assertEqual(self.node.ask("till/mine/Sum", **shop).status, 200)
        edited = Path("keys/edited")
        edited.write_text(re.sub(r".* shop .*\n", "", Path("keys/allow").read_text()))
        edited.chmod(0o664)
        edited.replace("keys/allow")
        eventually(lambda: self.node.ask("till/mine/Sum", **shop).status == 401, "the removal")
        self.node.says('removed="shop"')
        ignored = 'troupe_condition{code="keys_ignored"} 1'
        eventually(lambda: ignored in self.node.fetch("/metrics").text, "the condition")
        self.assertIn("chmod 644", self.node.command("status").stdout)
        Path("keys/allow").chmod(0o644)
        self.node.says("condition keys_ignored ends")

    def test_the_log_has_no_secret_and_no_flood(self) -> None:
        token = keys("token", "shop")
        shop = {"Authorization": f"Bearer {token}"}
        self.node.ask("system/control/Drain", {"node": "n9\nforged"}, **shop)
        self.node.ask("till/theirs/Act", {"how": "private"}, **shop)
        self.node.ask("till/mine/Act", {"how": "private"}, Authorization="Bearer private")
        self.node.ask("till/mine/Act", {}, Authorization=f"Bearer {keys('token', 'twin')}")
        state = json.dumps({"sum": 31337})
        self.node.command("state", "set", "till/idle", state).check_returncode()
        lines = [re.sub(r" client=.*", "", line) for line in audit(self.node)]
        expected = [
            r'refused key="shop" operation="Drain" target="n9\u000aforged"',
            'refused key="shop" operation="Act" target="till/theirs"',
            'refused operation="Act" target="till/mine"',
            'allowed key="admin" operation="SetState" target="till/idle"',
        ]
        self.assertEqual(lines, expected)
        self.assertNotRegex("\n".join(audit(self.node)), f"private|: ?31337|{re.escape(token)}")

        client = self.client("shop")
        for number in range(300):
            self.assert_refused(client, "ReadState", name=f"till/{number}")
            self.node.ask(f"till/{number}/Sum", Authorization="Bearer none")
        self.assert_refused(self.client("twin"), "ReadState", name="till/last")
        self.assertLess(len(audit(self.node)), 300)
        self.assertRegex(audit(self.node)[-1], 'key="twin".*till/last')


if __name__ == "__main__":
    unittest.main()
