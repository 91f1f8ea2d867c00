"""busy_asker.py SERVER…: asks without a pause until its input ends.

It prints "asking" after the first replies, and at last the numbers of replies and of MayHaveRun.
"""

import asyncio
import contextlib
import sys
import threading
from collections.abc import Iterator

import troupe

ends: list[str] = []
is_over = threading.Event()


@contextlib.contextmanager
def counted() -> Iterator[None]:
    try:
        yield
        ends.append("reply")
    except troupe.NotRun:
        pass
    except troupe.MayHaveRun as error:
        print(error, file=sys.stderr)
        ends.append("unknown")


def ask_on(client: troupe.Client) -> None:
    while not is_over.is_set():
        with counted():
            client.ask("till/busy", "Add", {"takes": "2ms"}, timeout=120)


async def ask_on_in_task(client: troupe.AsyncClient) -> None:
    while not is_over.is_set():
        with counted():
            await client.ask("till/busy", "Add", {"takes": "2ms"}, timeout=120)


async def main() -> None:
    blocking = troupe.Client(*sys.argv[1:], keys="keys")
    async with troupe.AsyncClient(*sys.argv[1:], keys="keys") as client:
        askers = asyncio.gather(
            *(asyncio.to_thread(ask_on, blocking) for _ in range(2)),
            *(ask_on_in_task(client) for _ in range(4)),
        )
        await client.ask("till/busy", "Sum", timeout=120)
        print("asking", flush=True)
        await asyncio.to_thread(sys.stdin.read)
        is_over.set()
        await askers
    print(ends.count("reply"), ends.count("unknown"))


asyncio.run(main())
