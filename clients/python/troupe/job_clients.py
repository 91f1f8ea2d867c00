"""The clients that a worker lends to its jobs."""

from __future__ import annotations

import asyncio
import contextlib
from functools import partial
from typing import Any

from troupe.async_client import AsyncClient
from troupe.caller import Caller
from troupe.client import Client
from troupe.exchange_pool import ExchangePool
from troupe.jobs import JobContext
from troupe.protocol import trace_record
from troupe.schemas import Schemas
from troupe.servers import Servers
from troupe.steps import AsyncRunner

KEY_ADVICE = "job.client has the key of its worker; name another one with work(…, client_keys=)"


class JobClient(Client):
    """Acts for one job, on the connections of its worker's `JobClients`."""

    def close(self, *, end_waits: bool = False) -> None:
        """Does nothing, because other jobs use the same connections."""


class AsyncJobClient(AsyncClient):
    """Acts for one job, on the connections of `shared`."""

    def __init__(self, shared: AsyncClient, caller: Caller) -> None:
        self._attach(shared._servers, shared._check, caller)
        self._shared = shared
        self._schemas = shared._schemas

    @property
    def _runner(self) -> AsyncRunner:
        ask = partial(self._shared._take_step, trace=self._caller.trace)
        return self._shared._runner._replace(ask=ask, caller=self._caller)

    async def close(self) -> None:
        """Does nothing, because other jobs use the same connections."""

    def _is_closed(self) -> bool:
        return self._shared._is_closed()

    def _begin(
        self,
        kind: int,
        actor: str,
        message: str,
        fields: Any,
        timeout: float,
        check: bool,
        keeps_dialing: bool,
        trace: bytes = b"",
    ) -> asyncio.Future[Any]:
        return self._shared._begin(
            kind, actor, message, fields, timeout, check, keeps_dialing, trace or self._caller.trace
        )


class JobClients:
    """The connections that the jobs of one call of `work` share. Each opens at its first use.

    They have the worker's servers, and its key unless `keys` names another. Thread-safe.
    """

    def __init__(self, servers: Servers, check: bool, keys: str | None) -> None:
        self._servers = servers.with_keys(keys) if keys else servers.copy()
        self._key_advice = KEY_ADVICE if servers.has_keys() and not keys else ""
        self._schemas = Schemas() if check else None
        self._exchanges = ExchangePool(self._servers)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._async = AsyncClient.__new__(AsyncClient)
        self._async._attach(self._servers.copy(), check, Caller())

    def lend(self, job: JobContext) -> Client | AsyncClient:
        trace = trace_record(job.traceparent)
        caller = Caller(job.id, lambda: job.stop_requested, self._key_advice, True, trace)
        # A blocking call in the worker's event loop would stop the signs of life of all its jobs.
        with contextlib.suppress(RuntimeError):  # this thread runs no loop
            if asyncio.get_running_loop() is self._loop:
                return AsyncJobClient(self._async, caller)
        client = JobClient.__new__(JobClient)
        client._attach(self._servers, self._schemas, self._exchanges, caller)
        return client

    def __enter__(self) -> JobClients:
        return self

    def __exit__(self, *_: object) -> None:
        self._exchanges.close()

    async def __aenter__(self) -> JobClients:
        self._loop = asyncio.get_running_loop()
        return self

    async def __aexit__(self, *_: object) -> None:
        self._exchanges.close()
        await self._async.close()
