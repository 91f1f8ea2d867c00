"""The drivers of Python's two clients."""

import asyncio
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from typing import Any

import troupe
from nodes import StoreTest
from way import PATIENT_SECONDS, Failed, Fields, Way


class PythonWay(Way):
    name = "Python"

    def __init__(self, test: StoreTest, servers: str) -> None:
        self._client = self._call(self._connect, test, servers)

    def _connect(self, test: StoreTest, servers: str) -> Any:
        return test.enterContext(troupe.Client(servers, patience=PATIENT_SECONDS))

    def _run(self, call: Callable[[], Any]) -> Any:
        return call()

    def _call(self, function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        try:
            return self._run(lambda: function(*arguments, **options))
        except (troupe.TroupeError, TimeoutError, ValueError, OverflowError) as error:
            raise Failed(type(error).__name__, str(error)) from error

    def _whole(self, reply: Any) -> Any:
        return list(reply) if isinstance(reply, Iterator) else reply

    def ask(self, actor: str, message: str, fields: Fields, seconds: float) -> Any:
        reply = self._call(self._client.ask, actor, message, fields, timeout=seconds)
        return self._call(self._whole, reply)


class AsyncioWay(PythonWay):
    """Each call is a task of one event loop."""

    name = "asyncio"

    def __init__(self, test: StoreTest, servers: str) -> None:
        self._loop = asyncio.new_event_loop()
        thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        thread.start()
        test.addCleanup(self._loop.close)
        test.addCleanup(thread.join)
        test.addCleanup(self._loop.call_soon_threadsafe, self._loop.stop)
        super().__init__(test, servers)

    async def _connect(self, test: StoreTest, servers: str) -> Any:
        client = troupe.AsyncClient(servers, patience=PATIENT_SECONDS)
        test.addCleanup(self._call, client.__aexit__, None, None, None)
        return await client.__aenter__()

    def _run(self, call: Callable[[], Any]) -> Any:
        async def task() -> Any:
            result = call()
            return await result if isinstance(result, Awaitable) else result

        return asyncio.run_coroutine_threadsafe(task(), self._loop).result()

    async def _whole(self, reply: Any) -> Any:
        return [item async for item in reply] if isinstance(reply, AsyncIterator) else reply

    def pipeline(self, actor: str, message: str, many: Sequence[Fields], gap: float) -> list[Any]:
        async def ask_all() -> list[Any]:
            tasks = []
            for fields in many:
                ask = self._client.ask(actor, message, fields, timeout=PATIENT_SECONDS)
                tasks.append(asyncio.ensure_future(ask))
                await asyncio.sleep(gap)
            await asyncio.wait(tasks)
            return await asyncio.gather(*tasks)

        return list(self._call(ask_all))
