"""Iterators over what is read in pages. Unlike generators, they outlive a broken wait."""

import weakref
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterable
from datetime import timedelta
from typing import Any, Generic, NamedTuple, TypeVar

from troupe.conversions import unchanged
from troupe.errors import Refused, TroupeError
from troupe.steps import Steps, end_of, until

T = TypeVar("T")
R = TypeVar("R")


class Page(NamedTuple):
    rows: Iterable[Any]
    following: Any  # the cursor of the next page; None behind the last one


class PageReader(Generic[T, R]):
    """What both iterators share. Not thread-safe.

    `read` takes a cursor and the end of the wait. It may be asked for the same cursor again.
    Python handles signals at calls, so no call stands inside a change of the position, or between
    that and the return of its item.
    """

    def __init__(
        self,
        read: Callable[[Any, float], R],
        cursor: Any,
        item_of: Callable[[Any], T] = unchanged,
        timeout: float | timedelta | None = None,
        close: Callable[[], None] | None = None,  # at the end, or when the iterator is dropped
    ) -> None:
        self._close = weakref.finalize(self, close) if close else None
        self._read = read
        self._cursor = cursor
        self._item_of = item_of
        self._timeout = timeout
        self._rows: deque[Any] = deque()

    def _keep(self, cursor: Any, page: Page) -> None:
        if cursor == self._cursor:  # else another task has read this page meanwhile
            self._rows, self._cursor = deque(page.rows), page.following

    def _first(self) -> T:
        try:
            return self._item_of(self._rows[0])
        except TroupeError:
            self._end()
            raise

    def _end(self) -> None:
        self._rows, self._cursor = deque(), None
        if self._close:
            self._close()


class Pages(PageReader[T, Page], Generator[T, None, None]):
    """Has the methods of a generator, because earlier releases returned one."""

    def next(self, timeout: float | timedelta | None = None) -> T:
        """The next item. Raises TimedOut, and StopIteration at the end."""
        if not self._rows:
            self._fill(end_of(self._timeout if timeout is None else timeout))
        item = self._first()
        del self._rows[0]
        return item

    __next__ = next

    def send(self, value: None) -> T:
        return self.next()

    def throw(self, error: Any, value: Any = None, traceback: Any = None) -> T:
        self._end()
        raise value if isinstance(value, BaseException) else error

    def _fill(self, end: float) -> None:
        while not self._rows:
            if (cursor := self._cursor) is None:
                raise StopIteration
            try:
                self._keep(cursor, self._read(cursor, end))
            except Refused:
                self._end()
                raise


class AsyncPages(PageReader[T, Awaitable[Page]], AsyncGenerator[T, None]):
    """Like `Pages`, for `async for`."""

    async def next(self, timeout: float | timedelta | None = None) -> T:
        """The next item. Raises TimedOut, and StopAsyncIteration at the end."""
        if not self._rows:
            await self._fill(end_of(self._timeout if timeout is None else timeout))
        item = self._first()
        del self._rows[0]
        return item

    __anext__ = next

    async def asend(self, value: None) -> T:
        return await self.next()

    async def athrow(self, error: Any, value: Any = None, traceback: Any = None) -> T:
        self._end()
        raise value if isinstance(value, BaseException) else error

    async def _fill(self, end: float) -> None:
        while not self._rows:
            if (cursor := self._cursor) is None:
                raise StopAsyncIteration
            try:
                self._keep(cursor, await self._read(cursor, end))
            except Refused:
                self._end()
                raise


def read_by(
    run: Callable[[Steps[Page]], R], read: Callable[[Any], Steps[Page]]
) -> Callable[[Any, float], R]:
    """The `read` of an iterator whose pages a runner fetches."""
    return lambda cursor, end: run(until(end, read(cursor)))
