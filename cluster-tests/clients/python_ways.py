"""The drivers of Python's two clients."""

import asyncio
import builtins
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from typing import Any

import troupe
from nodes import StoreTest
from way import PATIENT_SECONDS, Failed, Fields, Way


def timeout_of(seconds: float | None) -> dict[str, float]:
    return {"timeout": seconds} if seconds else {}


def failure_of(error: Exception) -> Failed:
    names = [kind.__name__ for kind in type(error).__mro__]
    sign = next(name for name in names if hasattr(troupe, name) or hasattr(builtins, name))
    return Failed(sign, str(error), False if getattr(error, "is_exception", False) else None)


class PythonWay(Way):
    name = "Python"

    def __init__(self, test: StoreTest, servers: str, key: str = "") -> None:
        super().__init__()
        self._client = self._call(self._connect, test, servers, key)

    def _connect(self, test: StoreTest, servers: str, key: str) -> Any:
        return test.enterContext(troupe.Client(servers, keys=key, patience=PATIENT_SECONDS))

    def _run(self, call: Callable[[], Any]) -> Any:
        return call()

    def _call(self, function: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        try:
            return self._run(lambda: function(*arguments, **options))
        except (troupe.TroupeError, TimeoutError, ValueError, OverflowError) as error:
            raise failure_of(error) from error

    def _whole(self, reply: Any) -> Any:
        return list(reply) if isinstance(reply, Iterator) else reply

    def ask(self, actor: str, message: str, fields: Fields, seconds: float | None) -> Any:
        reply = self._call(self._client.ask, actor, message, fields, **timeout_of(seconds))
        return self._call(self._whole, reply)

    def send(self, actor: str, message: str, fields: Fields, seconds: float) -> None:
        self._call(self._client.send, actor, message, fields, timeout=seconds)

    def publish(self, topic: str, message: str, fields: Fields) -> None:
        self._call(self._client.publish, topic, message, fields, timeout=PATIENT_SECONDS)

    def listen(self, topic: str) -> Any:
        subscription = self._call(self._client.subscribe, topic)
        return self._call(subscription.next, timeout=PATIENT_SECONDS).fields

    def state(self, actor: str) -> Any:
        states = self._call(lambda: self._whole(self._client.states("till/*")))
        return next(state.fields for state in states if state.name == actor)

    def submit(self, batch: str, pool: str, message: str, job: Fields, *flags: str) -> None:
        options = dict.fromkeys(flags, True)
        self._call(self._client.submit, pool, message, job, id=batch, attempts=1, **options)

    def result(self, batch: str, message: str, seconds: float) -> Any:
        return self._call(self._call(self._client.batch, batch).reply, timeout=seconds)

    def follow(self, batch: str) -> Any:
        results = self._call(self._client.batch, batch).results(timeout=PATIENT_SECONDS)
        return [result.index for result in self._call(self._whole, results)]

    def batches(self, prefix: str) -> Any:
        return [each.id for each in self._call(lambda: self._whole(self._client.batches(prefix)))]

    def accept(self, batch: str) -> Any:
        return self._call(self._call(self._client.batch, batch).accept).is_accepted

    def logs(self, batch: str) -> Any:
        return self._call(self._client.logs, f"{batch}/0")

    def count_failed(self, pool: str) -> Any:
        return self._call(self._client.count_pool, pool).failed

    def retry_failed(self, pool: str) -> Any:
        return self._call(self._client.retry_failed, pool)

    def accept_failed(self, pool: str) -> Any:
        return self._call(self._client.accept_failed, pool)

    def order(self, verb: str, name: str) -> None:
        if verb == "set_schedule":
            self._call(self._client.set_schedule, name, "@yearly", "say", "Run", {})
        elif verb == "cancel_batch":
            self._call(self._call(self._client.batch, name).cancel)
        elif verb.endswith("_job"):
            batch = self._call(self._client.batch, name)
            self._call(getattr(batch, verb.removeprefix("show_")), 0)
        else:
            self._call(getattr(self._client, verb), name)


class AsyncioWay(PythonWay):
    """Each call is a task of one event loop."""

    name = "asyncio"

    def __init__(self, test: StoreTest, servers: str, key: str = "") -> None:
        self._loop = asyncio.new_event_loop()
        thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        thread.start()
        test.addCleanup(self._loop.close)
        test.addCleanup(thread.join, PATIENT_SECONDS)
        test.addCleanup(self._loop.call_soon_threadsafe, self._loop.stop)
        super().__init__(test, servers, key)

    async def _connect(self, test: StoreTest, servers: str, key: str) -> Any:
        client = troupe.AsyncClient(servers, keys=key, patience=PATIENT_SECONDS)
        test.addCleanup(self._call, client.__aexit__, None, None, None)
        return await client.__aenter__()

    def _run(self, call: Callable[[], Any]) -> Any:
        async def task() -> Any:
            result = call()
            return await result if isinstance(result, Awaitable) else result

        return asyncio.run_coroutine_threadsafe(task(), self._loop).result(2 * PATIENT_SECONDS)

    async def _whole(self, reply: Any) -> Any:
        return [item async for item in reply] if isinstance(reply, AsyncIterator) else reply

    def pipeline(
        self, actor: str, message: str, many: Sequence[Fields], gap: float, seconds: float | None
    ) -> list[Any]:
        async def ask_all() -> list[Any]:
            tasks = []
            for fields in many:
                ask = self._client.ask(actor, message, fields, **timeout_of(seconds))
                tasks.append(asyncio.ensure_future(ask))
                await asyncio.sleep(gap)
            await asyncio.wait(tasks)
            return await asyncio.gather(*tasks)

        return list(self._call(ask_all))
