#!/usr/bin/python3 -B
"""door.py BIN [COUNT [WINDOW]]: stored asks by HTTP, asyncio and --each-line, and from C++.

Each keeps WINDOW asks open, to 1,000 actors of one node with keys and a store in a folder.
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

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "clients/python"))

import troupe
from processes import free_port, running

TALLIES = 1000
ROUNDS = 3
WRK_SECONDS = 3
WRK_SCRIPT = f"""local all = {{}}
init = function()
  wrk.headers["Content-Type"] = "application/json"
  wrk.headers["Authorization"] = "Bearer " .. os.getenv("TOKEN")
  for i = 1, {TALLIES} do
    all[i] = wrk.format("POST", "/v1/ask/tally/" .. (i - 1) .. "/Add", nil, '{{"by": 1}}')
  end
end
request = function() return all[math.random(#all)] end"""


class Ways:
    """Each way to ask returns how many asks it has made."""

    def __init__(self, client: troupe.AsyncClient, http: str, count: int, window: int) -> None:
        self.client, self.http, self.window = client, http, window
        self.each = count // window
        self.keys = random.choices(range(TALLIES), k=self.each * window)
        Path("lines").write_text("".join(f'{{"key": {key}, "by": 1}}\n' for key in self.keys))
        Path("asks.lua").write_text(WRK_SCRIPT)

    async def from_actors(self, kind: str) -> int:
        go = {"asks": self.each, "tallies": TALLIES}
        names = [f"{kind}/{number}" for number in range(self.window)]
        await asyncio.gather(*(self.client.ask(name, "Go", go, timeout=600) for name in names))
        return len(self.keys)

    async def by_asyncio(self) -> int:
        keys = iter(self.keys)

        async def ask_on() -> None:
            for key in keys:
                await self.client.ask(f"tally/{key}", "Add", {"by": 1})

        await asyncio.gather(*(ask_on() for _ in range(self.window)))
        return len(self.keys)

    async def by_lines(self) -> int:
        flags = f"--each-line --name-from key --in-flight {self.window}"
        return (await output_of(f"troupe ask tally/ Add @lines {flags}")).count("\n")

    async def by_http(self) -> int:
        flags = f"-t 1 -c {self.window} -d {WRK_SECONDS} -s asks.lua"
        report = await output_of(f"wrk {flags} http://{self.http}")
        if re.search("Non-2xx|Socket errors", report):
            sys.exit(report)
        return int(re.findall(r"(\d+) requests in", report)[0])

    async def total(self) -> int:
        asks = (self.client.ask(f"tally/{key}", "Add", timeout=60) for key in range(TALLIES))
        return int(sum(await asyncio.gather(*asks)))

    async def rate(self, way: Callable[[], Awaitable[int]]) -> float:
        before = await self.total()
        start = time.monotonic()
        asks = await way()
        seconds = time.monotonic() - start
        # wrk does not count the asks that are open at its end.
        if not 0 <= await self.total() - before - asks <= self.window:
            sys.exit("the tallies do not match the asks")
        return asks / seconds


async def output_of(command: str) -> str:
    return await asyncio.to_thread(lambda: subprocess.check_output(command.split(), text=True))


async def compare(server: str, http: str, count: int, window: int) -> None:
    await output_of("troupe wait --for nodes=2")
    os.environ["TOKEN"] = (await output_of("troupe keys token admin")).strip()
    async with troupe.AsyncClient(server, keys="keys") as client:
        ways = Ways(client, http, count, window)
        named: dict[str, Callable[[], Awaitable[int]]] = {
            "C++, same node": lambda: ways.from_actors("near"),
            "C++, other node": lambda: ways.from_actors("far"),
            "HTTP": ways.by_http,
            "asyncio": ways.by_asyncio,
            "--each-line": ways.by_lines,
        }
        rounds = [[await ways.rate(way) for way in named.values()] for _ in range(ROUNDS)]
    rates = [statistics.median(column) for column in zip(*rounds, strict=True)]
    print(f"{'(gate: 0.5)':16}  asks/s  of same  of other")
    for name, rate in zip(named, rates, strict=True):
        print(f"{name:16}{rate:8.0f}{rate / rates[0]:9.2f}{rate / rates[1]:10.2f}")


def main(programs: str = "build/release/bin", count: str = "100000", window: str = "100") -> None:
    server, http = f"tcp://127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    path = f"{Path(programs).resolve()}:{os.environ['PATH']}"
    os.environ.update(PATH=path, TROUPE_KEYS="keys", TROUPE_SERVER=server)
    node = ["bench-door", "--store", "store", "--seeds", server, "--log-level", "error"]
    with contextlib.ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory()))
        subprocess.run(["troupe", "keys", "init", "-q"], check=True)
        stack.enter_context(running(*node, "--name", "n1", "--listen", server, "--http", http))
        stack.enter_context(running(*node, "--name", "n2", "--listen", "tcp://127.0.0.1:0", "far"))
        asyncio.run(compare(server, http, int(count), int(window)))


main(*sys.argv[1:])
