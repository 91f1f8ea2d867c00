"""/openapi.json, as the tools of others read it."""

import shutil
import subprocess
import unittest
from pathlib import Path

from doors import Door
from nodes import StoreTest, authorization, becomes

HERE = Path(__file__).resolve().parent
MODULES = HERE.parents[1] / "node_modules"


def tool(name, words):
    subprocess.run([MODULES / ".bin" / name, *words.split()], check=True)


class GeneratedClientTest(StoreTest):
    def test_moves_money_once_for_each_key_through_a_kill(self):
        desk = Door(self, "n0", "--demo")
        banks = {
            name: Door(self, name, "--seeds", desk.address(), program="examples/bank")
            for name in ["n1", "n2"]
        }
        Path("openapi.json").write_text(banks["n2"].fetch("/openapi.json").text)
        Path("node_modules").symlink_to(MODULES)
        shutil.copy(HERE / "bank_client.js", "client.mjs")
        tool("validate-api", "openapi.json")
        tool("openapi-typescript", "openapi.json -o bank.d.ts")
        tool("tsc", "--noEmit --strict --checkJs --target es2022 --module preserve client.mjs")

        self.assertEqual(desk.ask("account/ada/Deposit", {"cents": 500}).status, 204)
        holder = banks[desk.why("account/ada")["where"]["node"]]
        urls = [f"http://127.0.0.1:{bank.port}" for bank in banks.values()]
        script = (
            f"import('./client.mjs').then((client) => client.payAll({urls}, {authorization()}))"
        )
        with subprocess.Popen(["node", "-e", script], stdout=subprocess.PIPE, text=True) as client:
            answers = [client.stdout.readline() for _ in range(20)]
            holder.kill()
            answers += client.stdout
        self.assertEqual(answers, [f"{cents} {cents}\n" for cents in range(499, 299, -1)])
        becomes(lambda: desk.reply("account/bob/GetBalance"), 200, earlier=[None, *range(200)])
        self.assertEqual(desk.ask("account/ada/GetBalance").value, 300)

    def test_orval_writes_a_client_that_compiles(self):
        door = Door(self, "n1", "--demo")
        Path("openapi.json").write_text(door.fetch("/openapi.json").text)
        tool("orval", "--input openapi.json --output client.ts --client fetch")
        tool("tsc", "--noEmit --strict --target es2022 --module preserve client.ts")


unittest.main()
