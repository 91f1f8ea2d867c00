"""Both clients. Each can work, and a worker lends each kind to its jobs."""

import asyncio
import contextlib
from typing import Any

from troupe.async_calls import AsyncCalls
from troupe.async_worker import AsyncWorker
from troupe.caller import Caller
from troupe.calls import Calls, CallsBase
from troupe.exchange_pool import ExchangePool
from troupe.jobs import JobContext
from troupe.loop_exchanges import LoopExchanges
from troupe.protocol import trace_record
from troupe.schemas import Schemas
from troupe.work_plan import WorkPlan
from troupe.worker import Worker

KEY_ADVICE = "job.client has the key of its worker; name another one with work(…, client_keys=)"


class Client(Calls):
    """Sends messages to named actors, and waits for their answers.

    `servers` are addresses of nodes, such as "tcp://127.0.0.1:7400". The first one that answers is
    used. `keys` is a folder of `troupe keys`, or one of its files NAME.key. A broken connection is
    opened again by the next call, as is one from before fork(). A silent node is left for the next
    one. With `check`, a message that does not fit its actor raises Mistyped. Missing
    arguments come from TROUPE_SERVER, TROUPE_CLUSTER, TROUPE_KEYS and TROUPE_TIMEOUT.
    `patience` is how long `submit`, and the other calls without a timeout, wait in an outage: by
    default about a minute. A wait for results has only its own `timeout`.

    Thread-safe: calls that overlap get a connection each. Only one thread may loop over a batch.
    """

    def work(self, name: str, **handlers: Any) -> None:
        """Handles the messages to a name, until SIGTERM or `finish_work`.

            cluster.work("resizer", Resize=resize, Crop=crop)

        A handler gets a dictionary with the fields of the message, and a JobContext if it has a
        second parameter. Its result is the reply: a value, a dictionary for a struct, or None. If
        it raises Refused, the asker gets that. After any other exception the asker gets MayHaveRun,
        and the worker goes on. Handlers may be `async`.

        These keywords are options:

        - `concurrency`: how many messages this worker handles at once. With the default of 1,
          handlers run in the calling thread.
        - `running_jobs_max`, `jobs_per_second`: limits for the jobs of all workers of the name.
        - `silence_max`: the seconds without a sign of life after which this worker counts as lost.
        - `client_keys`: the key of `job.client`, given as `keys` is. By default, the worker's.
        - `stop_after`: so long after SIGTERM or `finish_work`, running handlers are asked to stop.
        - `stuck_max`: see below; 10 minutes by default.
        - `blame=False`: turns the pool's rules for bad jobs and bad workers off.

        If the worker dies, its asker gets MayHaveRun at once, unless the message is idempotent:
        then the next worker handles it. A job of `deliver` is begun again as its sender has said,
        and goes on if a node leaves meanwhile.

        Raises Refused if the name belongs to an actor, and NotRun if the key may not work for it.
        Raises TroupeError if handlers that ignore a stop have left it no place for `stuck_max`.
        Other reasons for getting no work go to the logger "troupe".
        """
        work = Work(self, name, handlers)
        self.close()  # the worker has connections of its own
        if any(handler.is_async for handler in work.plan.handlers.values()):
            asyncio.run(work.run_in_loop())
        else:
            work.run_in_threads()


class AsyncClient(AsyncCalls):
    """Like `Client`, with any number of open asks on one connection.

    Messages to one name leave in the order in which their calls began. One event loop at a time
    may use the client. In another loop, as after fork(), it opens a new connection. A cancelled
    ask may have run.
    """

    async def work(self, name: str, **handlers: Any) -> None:
        """Like `Client.work`. Handlers that are not `async` run in threads.

        Cancelling this call cancels the handlers, and their jobs count as lost.
        """
        await Work(self, name, handlers).run_in_loop()


class JobClient(Client):
    def close(self, *, end_waits: bool = False) -> None:
        """Does nothing, because other jobs use the same connections."""


class AsyncJobClient(AsyncClient):
    async def close(self) -> None:
        """Does nothing, because other jobs use the same connections."""


class Work:
    """One call of `work`, with the connections that its jobs share. Each opens at its first use.

    They have the worker's servers, and its key unless `client_keys` names another.
    """

    def __init__(self, client: CallsBase, name: str, handlers: dict[str, Any]) -> None:
        self.plan = WorkPlan(name, handlers, lambda: client._is_work_finished)
        self.plan.lend_client = self._lend
        own, keys = client._servers, self.plan.client_keys
        self._own_servers, self._servers = own, own.with_keys(keys) if keys else own.copy()
        self._key_advice = KEY_ADVICE if own.has_keys() and not keys else ""
        self._schemas = Schemas() if client._schemas else None
        self._pool = ExchangePool(self._servers)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._of_loop = LoopExchanges(self._servers.copy())

    def run_in_threads(self) -> None:
        with contextlib.closing(self._pool):
            Worker(self._own_servers, self.plan).run()

    async def run_in_loop(self) -> None:
        self._loop = asyncio.get_running_loop()
        with contextlib.closing(self._pool), contextlib.closing(self._of_loop):
            await AsyncWorker(self._own_servers, self.plan).run()

    def _lend(self, job: JobContext) -> Client | AsyncClient:
        """Any thread may call it."""
        trace = trace_record(job.traceparent)
        caller = Caller(job.id, lambda: job.stop_requested, self._key_advice, True, trace)
        # A blocking call in the worker's event loop would stop the signs of life of all its jobs.
        with contextlib.suppress(RuntimeError):  # this thread runs no loop
            if asyncio.get_running_loop() is self._loop:
                return AsyncJobClient._lent(self._servers, self._schemas, self._of_loop, caller)
        return JobClient._lent(self._servers, self._schemas, self._pool, caller)
