"""A streamed reply, for the asyncio client."""

import asyncio
import contextlib
import time
from typing import Any

from troupe import protocol
from troupe.async_exchange import AsyncExchange
from troupe.caller import never
from troupe.errors import TimedOut
from troupe.node_link import Pin
from troupe.open_exchanges import OpenExchanges
from troupe.pages import AsyncPages, Page
from troupe.steps import REQUEST_S
from troupe.streams import error_of_stream, page_of


class AsyncStreamReader:
    """Reads the first page at once, and each further one when it is wanted.

    A node gives each page only once, so its request outlives a cancelled wait. All requests use
    the connection of the first: on another node, the reader's number is another actor's.
    """

    def __init__(self, owner: OpenExchanges, exchange: AsyncExchange, handle: Any) -> None:
        self._owner = owner  # the program may keep the stream, and drop its client
        self._exchange = exchange
        self._pin = Pin()
        self._number = 0
        self._answer = self._ask(stream=protocol.PACKERS.pack(handle))

    def items(self) -> AsyncPages[Any]:
        """Closing or dropping them ends the stream."""
        return AsyncPages(self.read, 0, close=self.close)

    async def read(self, number: int, end: float) -> Page:
        if number > self._number:
            self._number, self._answer = number, self._ask(reader=self._answer.result()["reader"])
        answer = self._answer
        while not answer.done():
            if (left := end - time.monotonic()) <= 0:
                raise TimedOut("no item came in time")
            await asyncio.wait([answer], timeout=min(left, REQUEST_S))
        if error := answer.exception():
            raise error_of_stream(error)
        return page_of(number, answer.result())

    def close(self) -> None:
        """The garbage collector may call this in any thread, and after the loop's end."""
        with contextlib.suppress(RuntimeError):
            self._exchange.loop.call_soon_threadsafe(self._answer.add_done_callback, self._end)

    def _end(self, last: asyncio.Future[Any]) -> None:
        if not last.exception() and not last.result()["is_over"]:
            self._ask(reader=last.result()["reader"], close=True)

    def _ask(self, **fields: Any) -> asyncio.Future[Any]:
        ask = (protocol.CONTROL, "ReadStream", fields)
        answer = self._exchange.ask(ask, REQUEST_S, b"", never, self._pin)
        answer.add_done_callback(self._note_end)
        return answer

    def _note_end(self, answer: asyncio.Future[Any]) -> None:
        """As a method, it keeps the owner alive until the node has the stream's last request."""
        answer.exception()  # nobody may wait for it
