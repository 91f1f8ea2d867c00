"""No client sees or sends a private message, at the actor's node or through another one."""

import asyncio
import os
import unittest
from pathlib import Path

import troupe
from doors import Door
from nodes import WAIT_SECONDS, StoreTest, eventually

PROGRAM = "private-messages-node"
PRIVATE = "Mint|Pour|Bullion"
UNKNOWN = "the actor's protocol has no message"
CASES = [("vault/a", "Mint"), ("vault/a", "Pour"), ("presses", "Mint")]


def runs() -> list[str]:
    return Path("ran").read_text().splitlines() if Path("ran").exists() else []


class PrivateMessages(StoreTest):
    def start(self) -> list[Door]:
        holder = Door(self, "n1", "--gateway", program=PROGRAM)
        entry = Door(
            self, "n2", "--label", "role=entry", "--seeds", holder.address(), "--gateway",
            program=PROGRAM,
        )  # fmt: skip
        entry.command("wait", "--for", "nodes=2").check_returncode()
        return [entry, holder]

    def options(self) -> dict[str, object]:
        return {"check": False, "patience": WAIT_SECONDS, "keys": os.environ.get("TROUPE_KEYS")}

    def try_python(self, node: Door) -> None:
        client = self.enterContext(troupe.Client(node.address(), **self.options()))
        for name, message in CASES:
            for call in (client.ask, client.send):
                with self.assertRaisesRegex(troupe.NotRun, f"{UNKNOWN} '{message}'"):
                    call(name, message, {}, timeout=WAIT_SECONDS)
        client.publish("mints", "Mint", {}, timeout=WAIT_SECONDS)
        client.set_schedule(f"at-{node.port}", "0 3 1 7 *", "presses", "Mint", [{}])
        batches = [client.submit(name, "Mint", [{}]) for name in ("presses", "vault/a")]
        run = client.run_schedule(f"at-{node.port}").runs[0].batch
        eventually(lambda: list(client.batches(run)), "the schedule to submit its batch")
        batches.append(client.batch(run))
        for batch in batches:
            self.assertIn(UNKNOWN, batch.next(WAIT_SECONDS).why)

    async def try_asyncio(self, node: Door) -> None:
        async with troupe.AsyncClient(node.address(), **self.options()) as client:
            for name, message in CASES:
                for call in (client.ask, client.send):
                    with self.assertRaisesRegex(troupe.NotRun, UNKNOWN):
                        await call(name, message, {}, timeout=WAIT_SECONDS)

    def try_commands(self, node: Door) -> None:
        for verb, name in [("ask", "vault/a"), ("send", "vault/a"), ("submit", "presses")]:
            private, unknown = (node.command(verb, name, one, "{}") for one in ("Mint", "Lacks"))
            self.assertNotEqual(private.returncode, 0)
            self.assertEqual(private.returncode, unknown.returncode)
            self.assertEqual(private.stderr, unknown.stderr.replace("Lacks", "Mint"))
        self.assertNotRegex(node.command("ask", "vault/a", "Mintt").stderr, r"\bMint\b")
        node.command("pub", "mints", "Mint", "{}").check_returncode()
        for words in (["types"], ["types", "vault/*"], ["types", "presses"]):
            shown = node.command(*words).stdout
            self.assertIn("Look", shown)
            self.assertNotRegex(shown, PRIVATE)

    def try_http(self, node: Door) -> None:
        for name, message in CASES:
            for verb in ("ask", "send"):
                self.assertEqual(node.fetch(f"/v1/{verb}/{name}/{message}", {}).status, 404)
        jobs = {"pool": "presses", "message": "Mint", "messages": [{}]}
        self.assertEqual(node.fetch("/v1/batches", jobs).status, 404)
        plan = {"name": "yearly", "cron": "0 3 1 7 *"}
        self.assertEqual(node.fetch("/v1/schedules", jobs | plan).status, 404)
        for answer in (
            node.fetch("/openapi.json"),
            node.ask("system/control/Types"),
            node.ask("system/control/Describe", {"name": "vault/a"}),
            node.ask("system/control/Describe", {"name": "presses"}),
        ):
            self.assertIn("Look", answer.text)
            self.assertNotRegex(answer.text, PRIVATE)
        # The gateway has no schema of a topic's actor, so only the subscriber's node can refuse.
        self.assertLess(node.ask("system/topic/mints/Mint", {}).status, 300)

    def try_each_way(self) -> Door:
        entry, holder = self.start()
        for node in (entry, holder):
            self.try_python(node)
            asyncio.run(self.try_asyncio(node))
            self.try_commands(node)
            self.try_http(node)
        holder.says(f'"dead_letter","actor":"vault/a".*{UNKNOWN} \'Mint\'')
        for name in ("vault/a", "presses"):
            entry.command("ask", name, "Look").check_returncode()
        self.assertEqual(runs(), [])
        entry.command("ledger").check_returncode()
        return entry

    def test_an_administrator_cannot_send_one_but_sees_it_as_stored_work(self) -> None:
        node = self.try_each_way()
        node.command("ask", "vault/a", "Plan", "{}").check_returncode()
        eventually(lambda: "Mint" in node.command("why", "vault/a").stdout, "the reminder")
        wanted = {"filter": {"kind": "reminder", "sender": "vault/a"}}
        [row] = node.ask("system/control/ListWork", wanted).value["rows"]
        self.assertEqual(row["message"], "Mint")
        order = {"filter": {"ids": [row["id"]]}, "runs_now": True}
        self.assertEqual(node.ask("system/control/RetryWork", order).status, 200)
        eventually(lambda: runs() == ["vault", "press"], "the reminder, and then its job")

    def test_nobody_can_send_one_without_keys(self) -> None:
        self.drop_keys()
        self.try_each_way()


if __name__ == "__main__":
    unittest.main()
