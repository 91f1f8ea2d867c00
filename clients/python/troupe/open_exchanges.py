"""Closes the connections of an asyncio client that the program has dropped."""

import contextlib
import os
from weakref import WeakKeyDictionary, finalize

from troupe.async_exchange import AsyncExchange
from troupe.servers import Servers


class OpenExchanges:
    """Its exchanges end with it. Their event loop would keep them for as long as it runs."""

    def __init__(self) -> None:
        self._processes: WeakKeyDictionary[AsyncExchange, int] = WeakKeyDictionary()
        finalize(self, drop_all, self._processes).atexit = False

    def add(self, servers: Servers) -> AsyncExchange:
        """For the running loop. Ends those of closed loops, as after each asyncio.run()."""
        for old in list(self._processes):
            if old.loop.is_closed():
                drop(old, self._processes.pop(old))
        exchange = AsyncExchange(servers)
        self._processes[exchange] = os.getpid()
        return exchange


def drop_all(processes: WeakKeyDictionary[AsyncExchange, int]) -> None:
    for exchange, process in list(processes.items()):
        drop(exchange, process)


def drop(exchange: AsyncExchange, process: int) -> None:
    """The garbage collector may call this in any thread."""
    if process != os.getpid():
        return  # a child of fork() shares the loop's selector with its parent
    with contextlib.suppress(RuntimeError):  # a closed loop takes no callbacks
        if exchange.loop.is_closed():
            exchange.drop()
        else:
            exchange.loop.call_soon_threadsafe(exchange.drop)
