"""A streamed reply, for both clients. protocol/stream_protocol.hpp has the messages."""

import asyncio
import contextlib
import os
import queue
import threading
import time
from typing import Any

from troupe import protocol
from troupe.async_exchange import AsyncExchange
from troupe.blocking_exchange import BlockingExchange
from troupe.caller import Caller, never
from troupe.errors import MayHaveRun, NotRun, TimedOut
from troupe.exchange import TICK_S
from troupe.node_link import Pin
from troupe.open_exchanges import OpenExchanges
from troupe.pages import AsyncPages, Page, Pages
from troupe.servers import Servers
from troupe.steps import REQUEST_S

UNREAD_S_MAX = 30  # after which the node has ended the stream


def page_of(number: int, reply: dict[str, Any]) -> Page:
    items = [protocol.read(body) for body in reply["items"]]
    return Page(items, None if reply["is_over"] else number + 1)


def error_of_stream(error: BaseException) -> BaseException:
    """The stream's handler has begun, whatever became of one read (G7)."""
    return MayHaveRun(f"the stream has broken off: {error}") if isinstance(error, NotRun) else error


class StreamReader:
    """Reads the first page at once, and each further one when it is wanted.

    A node gives each page only once. So the reader has a thread and a connection of its own, where
    no interrupt can drop one. Both end with the stream.
    """

    def __init__(self, servers: Servers, caller: Caller, handle: Any) -> None:
        self._exchange = BlockingExchange(servers)
        self._pin = Pin()  # on another node, the reader's number is another actor's
        self._caller = caller
        self._process = os.getpid()
        self._wishes: queue.SimpleQueue[int | None] = queue.SimpleQueue()  # None closes
        self._news: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._number, self._page = -1, Page((), 0)
        self._error: BaseException | None = None
        threading.Thread(target=self._run, args=[handle], daemon=True).start()

    def items(self) -> Pages[Any]:
        """Closing or dropping them ends the stream."""
        return Pages(self.read, 0, close=self.close)

    def read(self, number: int, end: float) -> Page:
        if self._process != os.getpid():
            raise MayHaveRun("the stream belongs to the process that has asked for it")
        self._wishes.put(number)
        while self._number != number:
            self._caller.check()
            if self._error:
                raise self._error
            if (left := end - time.monotonic()) <= 0:
                raise TimedOut("no item came in time")
            with contextlib.suppress(queue.Empty):
                self._news.get(timeout=min(left, TICK_S))
        return self._page

    def close(self) -> None:
        self._wishes.put(None)

    def _run(self, handle: Any) -> None:
        try:
            self._read_pages(handle)
        except Exception as error:  # nobody joins this thread, so the next read must tell
            self._error = error_of_stream(error)
        finally:
            self._news.put(None)
            self._exchange.close()

    def _read_pages(self, handle: Any) -> None:
        reply = self._ask(stream=protocol.PACKERS.pack(handle))
        while True:
            self._page = page_of(self._number + 1, reply)
            self._number += 1
            self._news.put(None)
            if reply["is_over"]:
                return
            if not self._await_wish():
                self._ask(reader=reply["reader"], close=True)
                raise MayHaveRun("the stream was closed")
            reply = self._ask(reader=reply["reader"])

    def _ask(self, **fields: Any) -> Any:
        ask = (protocol.CONTROL, "ReadStream", fields)
        return self._exchange.ask(ask, REQUEST_S, b"", never, self._pin)

    def _await_wish(self) -> bool:
        """Returns False if the stream is closed."""
        try:
            while (wish := self._wishes.get(timeout=UNREAD_S_MAX)) is not None:
                if wish > self._number:
                    return True
        except queue.Empty:
            raise MayHaveRun(f"the stream was not read for {UNREAD_S_MAX} s") from None
        return False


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
