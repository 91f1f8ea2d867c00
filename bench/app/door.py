"""troupe-bench door [ASKS [WINDOW]] [--skip-later]: stored asks by HTTP, asyncio and --each-line.

Each keeps WINDOW asks open, to 1,000 actors of one node with keys and a store in a folder, as do
callers in C++. Without --skip-later, it then waits six minutes for what the asks leave for later.
"""

import asyncio
import contextlib
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))

import later
import troupe
from cluster import Load, Node
from processes import free_port, require, timed

ACCOUNTS = 1000
ROUNDS = 3
WRK_SECONDS = 3
WRK_SCRIPT = f"""local all = {{}}
init = function()
  wrk.headers["Content-Type"] = "application/json"
  wrk.headers["Authorization"] = "Bearer " .. os.getenv("TOKEN")
  for i = 1, {ACCOUNTS} do
    all[i] = wrk.format("POST", "/v1/ask/account/" .. (i - 1) .. "/Deposit", nil, '{{"cents": 1}}')
  end
end
request = function() return all[math.random(#all)] end"""


class Ways:
    """Each way to ask returns how many asks it has made."""

    def __init__(self, client: troupe.AsyncClient, http: str, count: int, window: int) -> None:
        self.client, self.http, self.window = client, http, window
        self.keys = random.choices(range(ACCOUNTS), k=count)
        Path("lines").write_text("".join(f'{{"key": {key}, "cents": 1}}\n' for key in self.keys))
        Path("asks.lua").write_text(WRK_SCRIPT)

    async def from_actors(self, node: Node) -> int:
        load = Load("deposit account", ACCOUNTS, count=len(self.keys), askers=self.window)
        require((await asyncio.to_thread(node.ask, load))["failed"] == 0, "an ask has failed")
        return len(self.keys)

    async def by_asyncio(self) -> int:
        keys = iter(self.keys)

        async def ask_on() -> None:
            for key in keys:
                await self.client.ask(f"account/{key}", "Deposit", {"cents": 1})

        await asyncio.gather(*(ask_on() for _ in range(self.window)))
        return len(self.keys)

    async def by_lines(self) -> int:
        flags = f"--each-line --name-from key --in-flight {self.window} -o jsonl"
        return (await output_of(f"troupe ask account/ Deposit @lines {flags}")).count("\n")

    async def by_http(self) -> int:
        flags = f"-t 1 -c {self.window} -d {WRK_SECONDS} -s asks.lua"
        report = await output_of(f"wrk {flags} http://{self.http}")
        if re.search("Non-2xx|Socket errors", report):
            sys.exit(report)
        return int(re.findall(r"(\d+) requests in", report)[0])

    async def total(self) -> int:
        asks = (self.client.ask(f"account/{key}", "Balance", timeout=60) for key in range(ACCOUNTS))
        return int(sum(await asyncio.gather(*asks)))

    async def rate(self, way: Callable[[], Awaitable[int]]) -> float:
        before = await self.total()
        start = time.monotonic()
        asks = await way()
        seconds = time.monotonic() - start
        # wrk does not count the asks that are open at its end.
        if not 0 <= await self.total() - before - asks <= self.window:
            sys.exit("the balances do not match the asks")
        return asks / seconds


async def output_of(command: str) -> str:
    return await asyncio.to_thread(lambda: subprocess.check_output(command.split(), text=True))


async def compare(nodes: list[Node], server: str, http: str, count: int, window: int) -> None:
    await output_of("troupe wait --for nodes=2")
    os.environ["TOKEN"] = (await output_of("troupe keys token admin")).strip()
    async with troupe.AsyncClient(server, keys="keys") as client:
        ways = Ways(client, http, count, window)
        named: dict[str, Callable[[], Awaitable[int]]] = {
            "C++, same node": lambda: ways.from_actors(nodes[0]),
            "C++, other node": lambda: ways.from_actors(nodes[1]),
            "HTTP": ways.by_http,
            "asyncio": ways.by_asyncio,
            "--each-line": ways.by_lines,
        }
        rounds = [[await ways.rate(way) for way in named.values()] for _ in range(ROUNDS)]
    rates = [statistics.median(column) for column in zip(*rounds, strict=True)]
    print(f"{'':16}  asks/s  of same  of other")
    for name, rate in zip(named, rates, strict=True):
        print(f"{name:16}{rate:8.0f}{rate / rates[0]:9.2f}{rate / rates[1]:10.2f}")


def main(count: str = "100000", window: str = "100") -> None:
    server, http = f"tcp://127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    os.environ.update(TROUPE_KEYS="keys", TROUPE_SERVER=server)
    flags = ["--store", "store", "--seeds", server, "--log-level", "error"]
    with contextlib.ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory()))
        subprocess.run(["troupe", "keys", "init", "-q"], check=True)
        near = Node(*flags, "--name", "n1", "--listen", server, "--http", http)
        stack.callback(near.kill)
        far = Node(*flags, "--name", "n2", "--listen", "tcp://127.0.0.1:0", "guest")
        stack.callback(far.kill)
        nodes = later.NodesOnFolder("store", [near.process.pid, far.process.pid])
        with timed(nodes.cpu) as figure:
            asyncio.run(compare([near, far], server, http, int(count), int(window)))
        if "--skip-later" not in sys.argv:
            later.count_and_print(nodes, figure)


numbers = [word for word in sys.argv[1:] if word != "--skip-later"]
if len(numbers) > 2 or not all(map(str.isdigit, numbers)):
    sys.exit(__doc__)
main(*numbers)
