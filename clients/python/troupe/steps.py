"""Calls of several requests, written once for both clients.

Such a call is a generator. It yields what it wants done, and gets the reply or the error back.
"""

import asyncio
import functools
import logging
import math
import time
from collections.abc import Callable, Coroutine, Generator
from datetime import timedelta
from enum import Enum, auto
from typing import Any, Concatenate, NamedTuple, ParamSpec, TypeVar

from troupe.caller import Caller, JobStopped, never
from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused, TimedOut, TroupeError
from troupe.jobs import seconds_of

REQUEST_S = 30
PATIENCE_S = 60  # for a cluster that does not answer, as while it restarts
DOUBT_S = 60  # for an error that is repeated briefly
RETRY_S = 0.2
START_S = 5  # for the connection of a Start, whose request can be sent again
ANSWER_S = 0.2  # even a timeout of 0 lets the node say what it has
EARLY_S = 0.05  # a node may end a request so long before its deadline, by its own clock
QUIET_S = 10  # of trouble, before the log tells of it
REMINDER_S = 60

log = logging.getLogger("troupe")


class Ask(NamedTuple):
    actor: str
    message: str
    fields: dict[str, Any]


class Within(NamedTuple):
    """An Ask that has another time than REQUEST_S."""

    ask: Ask
    seconds: float
    gives_up: Callable[[], bool] | None = None  # in place of the caller's reasons


class Start(NamedTuple):
    """Sends a request. The reply is a handle for Finish."""

    ask: Ask
    seconds: float


class Finish(NamedTuple):
    """Waits for the answer to a request of Start, for at most REQUEST_S or the patience."""

    handle: Any


class Pause(NamedTuple):
    seconds: float


class NextServer:
    """Leaves the present node. The reply is the number of servers."""


class Patience:
    """The reply is the client's option of that name, in seconds, or None."""


P = ParamSpec("P")
T = TypeVar("T")
Step = Ask | Within | Start | Finish | Pause | NextServer | Patience
Steps = Generator[Step, Any, T]


class Repetition(Enum):
    NEVER = auto()
    AT_ANOTHER_NODE = auto()  # this node lacks the service, and the whole cluster may
    BRIEFLY = auto()  # the error will probably come again
    PATIENTLY = auto()  # for as long as the call waits for a cluster that is away


def repetition_after(error: TroupeError, *, may_run_twice: bool, is_served: bool) -> Repetition:
    """The rule of protocol/repetition.hpp. docs/repeat-vectors.txt checks both.

    `is_served`: the receiver has answered before, so the cluster has it.
    """
    if isinstance(error, Refused):
        may_pass = error.code in ("unavailable", "timed_out", "closed")
        return Repetition.PATIENTLY if may_pass else Repetition.NEVER
    if isinstance(error, MayHaveRun) and not may_run_twice:
        return Repetition.NEVER
    if error.outcome in ("refused", "undecodable") or isinstance(error, JobStopped):
        return Repetition.NEVER
    if error.is_exception:
        return Repetition.BRIEFLY
    if error.outcome == "no_such_actor" and not is_served:
        return Repetition.AT_ANOTHER_NODE
    return Repetition.PATIENTLY


def repeated(
    ask: Ask,
    patience: float | None = None,
    may_run_twice: bool = True,
    is_served: bool = False,
    waited: float = 0,
) -> Steps[Any]:
    """Asks until a reply or a lasting error comes, or `patience` seconds have passed.

    By default that is the client's patience, of which the call has already used `waited`.
    """
    began = doubted_since = time.monotonic()
    end = math.inf  # only a patience that the program has chosen cuts a request short
    if patience is None:
        if (chosen := (yield Patience())) is not None:
            end = began + chosen - waited
        patience = PATIENCE_S if chosen is None else end - began
    log_at = began + QUIET_S if patience == math.inf else math.inf
    nodes_tried = 0
    may_have_run = False
    while True:
        try:
            left = max(end - time.monotonic(), RETRY_S)
            return (yield ask if left >= REQUEST_S else Within(ask, left))
        except TroupeError as error:
            may_have_run = may_have_run or isinstance(error, MayHaveRun)
            repetition = repetition_after(error, may_run_twice=may_run_twice, is_served=is_served)
            if repetition is Repetition.NEVER:
                raise
            if repetition is Repetition.AT_ANOTHER_NODE:
                nodes_tried += 1
                if nodes_tried < (yield NextServer()):
                    continue
                error.args = (f"the nodes keep no batches or schedules without --store ({error})",)
                raise
            if error.outcome == "no_such_actor":  # this node has not joined, but another may have
                yield NextServer()
            if repetition is Repetition.PATIENTLY:
                doubted_since = time.monotonic()
            # Even a loop over results, whose patience has no end, gives up on a batch that throws.
            if time.monotonic() >= min(began + patience, doubted_since + DOUBT_S):
                if may_have_run and isinstance(error, NotRun):
                    raise MayHaveRun(str(error)) from error
                raise
            if time.monotonic() >= log_at:
                log_at += REMINDER_S
                log.warning("'%s' does not answer; trying on: %s", ask.actor, error)
        try:
            yield Pause(RETRY_S)
        except JobStopped as stopped:
            if may_have_run:
                raise MayHaveRun(str(stopped)) from stopped
            raise


def end_of(timeout: float | timedelta | None) -> float:
    if timeout is None:
        return math.inf
    return time.monotonic() + max(seconds_of(timeout, "timeout"), ANSWER_S)


def until(end: float, steps: Steps[T]) -> Steps[T]:
    """Raises TimedOut at `end`. The steps must only read, because they are broken off."""
    if end == math.inf:
        return (yield from steps)
    reply: Any = None
    why = ""
    while True:
        try:
            step = steps.throw(reply) if isinstance(reply, TroupeError) else steps.send(reply)
        except StopIteration as over:
            result: T = over.value
            return result
        if (left := end - time.monotonic()) <= 0:
            break
        if isinstance(step, Ask):
            step = Within(step, REQUEST_S)
        if isinstance(step, (Within, Pause)):
            step = step._replace(seconds=min(step.seconds, left))
        try:
            reply = yield step
        except TroupeError as error:
            reply, why = error, f": {error}" if isinstance(error, NotConnected) else ""
            if not isinstance(error, Refused) and (left := end - time.monotonic()) < EARLY_S:
                yield Pause(max(left, 0))  # the steps would take this error for an outage
                break
    raise TimedOut(f"no result came in time{why}")


def at_most(seconds: float, patience: float | None) -> float:
    return seconds if patience is None else min(seconds, patience)


class Runner(NamedTuple):
    """Takes steps for a blocking client."""

    exchanges: Any  # an ExchangePool, or one BlockingExchange. All steps of a call use the same
    caller: Caller = Caller()
    patience: float | None = None

    def run(self, steps: Steps[T]) -> T:
        result: T = self.exchanges.call(self._run, steps)
        return result

    def _run(self, exchange: Any, steps: Steps[T]) -> T:
        reply: Any = None
        while True:
            try:
                step = steps.throw(reply) if isinstance(reply, TroupeError) else steps.send(reply)
            except StopIteration as end:
                result: T = end.value
                return result
            try:
                reply = self._take(exchange, step)
            except TroupeError as error:
                self.caller.add_advice(error)
                reply = error

    def _take(self, exchange: Any, step: Step) -> Any:
        caller = self.caller
        if isinstance(step, (Ask, Within)):
            ask, seconds, gives_up = step if isinstance(step, Within) else Within(step, REQUEST_S)
            gives_up = gives_up or caller.gives_up()
            return exchange.ask(ask, seconds, caller.trace, gives_up)
        if isinstance(step, Pause):
            caller.check()
            return time.sleep(step.seconds)
        if isinstance(step, Start):
            return exchange.start(*step, at_most(START_S, self.patience), caller.trace)
        if isinstance(step, Finish):
            seconds = at_most(REQUEST_S, self.patience)
            return exchange.finish(step.handle, seconds, caller.gives_up())
        return self.patience if isinstance(step, Patience) else exchange.next_server()


class AsyncRunner(NamedTuple):
    """Takes steps for an asyncio client. A call fails if the client is closed meanwhile."""

    exchange: Callable[[], Any]  # gives the AsyncExchange of the running loop
    count_closings: Callable[[], int] = lambda: 0
    caller: Caller = Caller()
    patience: float | None = None

    async def run(self, steps: Steps[T]) -> T:
        closings = self.count_closings()
        reply: Any = None
        while True:
            try:
                step = steps.throw(reply) if isinstance(reply, TroupeError) else steps.send(reply)
            except StopIteration as end:
                result: T = end.value
                return result
            try:
                reply = await self._take(step)
            except TroupeError as error:
                self.caller.add_advice(error)
                reply = error
            if self.count_closings() != closings:
                raise MayHaveRun("the client was closed")

    async def _take(self, step: Step) -> Any:
        trace = self.caller.trace
        if isinstance(step, (Ask, Within)):
            ask, seconds, gives_up = step if isinstance(step, Within) else Within(step, REQUEST_S)
            return await self.exchange().ask(ask, seconds, trace, gives_up or never)
        if isinstance(step, Start):
            answer = self.exchange().ask(*step, trace)
            # An error is no news if nobody waits for the answer any more.
            answer.add_done_callback(lambda done: done.cancelled() or done.exception())
            await asyncio.sleep(0)  # it leaves now, although the caller may not await for long
            return answer
        if isinstance(step, Finish):
            seconds = at_most(REQUEST_S, self.patience)
            if not (await asyncio.wait([step.handle], timeout=seconds))[0]:
                raise MayHaveRun("no answer came in time")
            return step.handle.result()
        if isinstance(step, Pause):
            self.caller.check()
            return await asyncio.sleep(step.seconds)
        return self.patience if isinstance(step, Patience) else self.exchange().next_server()


def awaited(
    method: Callable[Concatenate[Any, P], T],
) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Makes a method for asyncio of a blocking one, with the same signature and documentation.

    That method must end by returning what its runner or its exchanges give, which here is awaited.
    """

    async def call(self: Any, *arguments: Any, **keywords: Any) -> Any:
        pending: Any = method(self, *arguments, **keywords)
        return await pending

    return functools.update_wrapper(call, method)
