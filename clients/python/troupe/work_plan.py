"""What the blocking worker and the asyncio worker share: the fields of `Work`, and its errors.

Nothing here waits or uses the network.
"""

import contextlib
import inspect
import math
import os
import secrets
import socket
import sys
import time
import traceback
from collections import deque
from collections.abc import Callable
from typing import Any

from troupe import checkpoints, protocol, termination
from troupe.arguments import checked_text
from troupe.caller import JobStopped
from troupe.errors import Refused, TroupeError
from troupe.failure_texts import describe, text_of
from troupe.interruptions import is_interruption
from troupe.jobs import JobContext, RetryAfter, no_client, seconds_of
from troupe.outages import Outage
from troupe.scout import Question
from troupe.steps import log
from troupe.terms import flag, strict_duration, whole_number

STORED_JOB = 1 << 63  # in the number of a job of `deliver`
NO_JOB = 1  # as `running`: the worker has no job, and wants none
SIGN_S = 0.5  # between two signs of life while a handler runs
PROMPT_S = 0.1  # the least time between two signs that checkpoints have brought forward
ANSWER_S = 2  # for the answer to a sign
STOP_GRACE_S = 2  # in which a handler has to return once it is asked to stop
LEFT_MAX = 4  # handlers that have not, and still run
STUCK_S = 600  # for which a worker without a place waits for one of them, unless it has stuck_max
STALL_S = 10  # without a sign of life, from which on the log names the cause
CONCURRENCY_MAX = 1024
REASON_LETTERS_MAX = 16 * 1024
UNANSWERED_MAX = 8  # requests for work that a place names
UNANSWERED_S = 60  # for which it names them once a node answers, because the name may still move
RIDING_BYTES_MAX = 256 * 1024  # of a reply that travels with the next request for work

UNEVALUATED: dict[str, Any] = {}  # keywords of inspect.signature
if sys.version_info >= (3, 14):  # an annotation may name what only type checkers import
    import annotationlib

    UNEVALUATED["annotation_format"] = annotationlib.Format.STRING

Fields = dict[str, Any]
_LIFE = secrets.token_hex(4)  # containers may have the same name and the same process id
left_runs: set[int] = set()  # of this process: their handlers have lost their places, and go on
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=left_runs.clear)


def nanoseconds(seconds: float) -> int:
    return int(seconds * 1e9)


def wants_context(function: Callable[..., Any]) -> bool:
    """Only a parameter that nothing else fills: `lambda m, i=i` and decorators keep theirs."""
    try:
        outer = inspect.signature(function, follow_wrapped=False, **UNEVALUATED)
        outer.bind(None, None)
        inner = list(inspect.signature(function, **UNEVALUATED).parameters.values())
    except (TypeError, ValueError):
        return False
    try:
        outer.bind(None)
    except TypeError:
        return True
    return len(inner) > 1 and (
        "JobContext" in str(inner[1].annotation)
        or (inner[1].name == "job" and inner[1].default is inspect.Parameter.empty)
    )


class Handler:
    def __init__(self, message: str, function: Callable[..., Any]) -> None:
        if not callable(function):
            raise TypeError(
                f"'{message}' is no option of work(), and {function!r} is no handler; the options "
                "are concurrency, running_jobs_max, jobs_per_second, silence_max, client_keys, "
                "stuck_max, stop_after and blame"
            )
        self.message = message
        self.function = function
        self.wants_context = wants_context(function)
        self.is_async = any(map(inspect.iscoroutinefunction, (function, type(function).__call__)))


class Result(Fields):
    """The fields of `Work` that tell how a run has ended, and that run's title for the log."""

    def __init__(self, fields: Fields, title: str) -> None:
        super().__init__(fields)
        self.title = title


class Run:
    """One message in the hands of a worker."""

    def __init__(self, job: Fields, handler: Handler | None, stall_s: float = STALL_S) -> None:
        self.context = JobContext(
            job.get("attempt", 0), job.get("key", ""), job.get("traceparent", ""), job.get("id", "")
        )
        self.context.last_checkpoint = checkpoints.unpack(job.get("checkpoint", b""))
        self.number: int = job["number"]
        # An ask has no next attempt, so the checkpoints of its context go nowhere.
        is_stored = self.number & STORED_JOB
        self.checkpoints = self.context._checkpoints if is_stored else checkpoints.Checkpoints()
        # For the log. The id is quoted, because that of a batch may have any characters.
        self.title = handler.message if handler else "a message"
        if self.context.id:
            self.title += f" (job {self.context.id!r}, attempt {self.context.attempt})"
        self.is_async = handler is None or handler.is_async
        self.ends_work_with: tuple[type[BaseException], ...] = ()  # if the handler raises one
        self._job = job
        self._process = os.getpid()
        self._stall_s = stall_s
        self._handler = handler
        self._began_at = self._signed_at = time.monotonic()
        self._stopped_at = math.inf
        self._ends_with_worker = False
        self._place_wanted_at = math.inf  # by a stop that is no recall

    def call(self) -> Any:
        if self._handler is None:
            raise Refused("not_found", protocol.NO_FUNCTION)
        try:
            fields = protocol.read(self._job["body"])
        except ValueError as error:  # another attempt cannot help
            raise Refused("malformed", str(error)) from error
        if self._handler.wants_context:
            return self._handler.function(fields, self.context)
        return self._handler.function(fields)

    def result(self, get_reply: Callable[[], Any]) -> Fields:
        """How the run has ended, in fields of `Work`."""
        result = self._outcome(get_reply)
        # The node that asked for the stop may have died, and the next one would take half a result.
        return self.failure("it was asked to stop") if self._stopped_at < math.inf else result

    def _outcome(self, get_reply: Callable[[], Any]) -> Fields:
        is_stored = self._job["number"] & STORED_JOB
        try:
            return self._end(reply=protocol.body(get_reply()))
        except Refused as refused:
            reason, code = text_of(refused), refused.code
            if code not in protocol.CODES:  # the wire has no room for the handler's own word
                reason, code = f"{code}: {reason}", "refused"
            return self.failure(reason, code=protocol.code(code))
        except RetryAfter as retry:
            if is_stored:
                reason = text_of(retry.reason) or "RetryAfter"
                return self.failure(reason, retry_after=nanoseconds(retry.seconds))
            return self.failure(text_of(retry), code=protocol.code("unavailable"))
        except JobStopped as stopped:  # no fault of the handler, so it gets no traceback
            return self.failure(str(stopped))
        except BaseException as error:  # also SystemExit: the worker goes on
            if not isinstance(error, Exception) and self.must_pass_on(error):
                raise
            with contextlib.suppress(OSError, ValueError):  # standard error may be broken or closed
                if self.context.id:
                    print(f"{self.title} has failed:", file=sys.stderr)
                traceback.print_exc()
            if is_stored and isinstance(error, protocol.ReplyCannotTravel):
                code = protocol.code("limit_exceeded")
                return self.failure(str(error), code=code, is_too_large=True)
            return self.failure(describe(error))

    def must_pass_on(self, error: BaseException) -> bool:
        """Whether a SystemExit, or the like, that has left the handler is no failure of its job."""
        if os.getpid() != self._process:
            return True  # a child that the handler has forked would become a second worker
        return isinstance(error, self.ends_work_with) or is_interruption(error)

    def failure(self, reason: str, **more: Any) -> Fields:
        # Escapes what is no UTF-8, as in some names of files.
        reason = reason[:REASON_LETTERS_MAX].encode(errors="backslashreplace").decode()
        if self._ends_with_worker:
            reason, more = "its worker was shut down", {"is_interrupted": True}
        return self._end(reason=reason, **self.checkpoints.for_end(), **more)

    def _end(self, **fields: Any) -> Fields:
        if self._job["number"] & STORED_JOB:  # the node cannot tell it from a delay on the way
            fields["age"] = nanoseconds(time.monotonic() - self._began_at)
        return Result({"done": self._job["number"], **fields}, self.title)

    def sign(self) -> Fields:
        """The fields of `Work` that say that it still runs."""
        now = time.monotonic()
        if now > self._signed_at + self._stall_s:
            log.warning(
                "the worker gave no sign of life for %.0f s during %s: the process was frozen, or "
                "a handler held the GIL or the event loop. A worker counts as lost after 30 s, or "
                "after the silence_max= of work(); raise that, or compute in another process",
                now - self._signed_at,
                self.title,
            )
        self._signed_at = now
        done, total = self.context.last_progress
        return {
            "running": self._job["number"],
            "ticket": self._job.get("ticket", b""),
            "age": nanoseconds(now - self._began_at),
            "progress_done": done,
            "progress_total": total,
            **self.checkpoints.for_sign(now),
        }

    def take_answer(self, answer: Fields) -> bool:
        """Takes the answer to a sign. Returns whether it is the first one that asks to stop."""
        self.checkpoints.note_answer()
        if not answer.get("is_stop_requested"):
            return False
        if not answer.get("keeps_place"):
            self._place_wanted_at = min(self._place_wanted_at, time.monotonic())
        return self._stop()

    def stop_if_overdue(self, is_worker_overdue: bool = False) -> bool:
        """Returns whether it has stopped the handler now. The place is freed by a node's answer."""
        if is_worker_overdue and self._stopped_at == math.inf:
            self._ends_with_worker = True
            return self._stop()
        limit_s: float = self._job.get("timeout_ms", 0) / 1000
        return 0 < limit_s < time.monotonic() - self._began_at and self._stop()

    def _stop(self) -> bool:
        if self._stopped_at < math.inf:
            return False
        self._stopped_at = time.monotonic()
        self.context.request_stop()
        return True

    def must_leave(self, is_finishing: bool) -> bool:
        """Whether the handler has ignored a stop for so long that it loses its place."""
        # A recalled handler keeps its place: its program may be bound to one thread, and has not
        # asked for stops. A worker that finishes begins nothing in that place, so it need not wait.
        since = self._stopped_at if is_finishing else self._place_wanted_at
        return time.monotonic() > since + STOP_GRACE_S

    def leave(self, name: str, left: int) -> Fields:
        """The result of a run that goes on without a place, as one of `left`."""
        log.warning(
            "a handler of %s for '%s' was asked to stop, and goes on; %d of at most %d do so",
            *(self.title, name, left, LEFT_MAX),
        )
        if left >= LEFT_MAX:
            log.error(
                "this worker of '%s' replaces no more handlers until one of them returns; "
                "let its handlers look at stop_requested",
                name,
            )
        return self.failure("its handler was asked to stop, and went on")


def take_option(keywords: Fields, option: str) -> Any:
    """A function is the handler of a message that has the option's name."""
    return None if callable(keywords.get(option)) else keywords.pop(option, None)


def take_seconds(keywords: Fields, option: str, default: float) -> float:
    value = take_option(keywords, option)
    return default if value is None else strict_duration(value, option) / 1e9


def limits_of(keywords: Fields) -> Fields:
    """Takes the options that nodes enforce, and returns them as fields of `Work`."""
    fields: Fields = {}
    if (running := take_option(keywords, "running_jobs_max")) is not None:
        fields["running_jobs_max"] = whole_number(running, "running_jobs_max", 1, 2**32 - 1)
    if (rate := take_option(keywords, "jobs_per_second")) is not None:
        if not isinstance(rate, (int, float)) or not 0 < rate < math.inf:
            raise ValueError(f"jobs_per_second is a number above 0, not {rate!r}")
        fields["jobs_per_second"] = float(rate)
    if (silence := take_option(keywords, "silence_max")) is not None:
        if (seconds := seconds_of(silence, "silence_max")) < ANSWER_S:
            raise ValueError(f"silence_max is at least {ANSWER_S} seconds, not {silence!r}")
        fields["silence_max"] = nanoseconds(seconds)
    return fields


class WorkPlan:
    """The checked arguments of one call of `work`, and whether it should finish."""

    def __init__(self, name: str, keywords: Fields, is_finished: Callable[[], bool]) -> None:
        self.name = checked_text(name, "the name to work for is a text")
        concurrency = take_option(keywords, "concurrency")
        concurrency = 1 if concurrency is None else concurrency
        self.concurrency = whole_number(concurrency, "concurrency", 1, CONCURRENCY_MAX)
        self.client_keys: str | None = take_option(keywords, "client_keys")
        self.stuck_s = take_seconds(keywords, "stuck_max", STUCK_S)
        if not self.stuck_s:
            raise ValueError("stuck_max is above 0 seconds, or math.inf for no limit")
        self._stop_after_s = take_seconds(keywords, "stop_after", math.inf)
        self._finishing_since = math.inf
        # A word of a place in use would end its job.
        self.question = Question("Work", lambda: self.report(self.concurrency + 1, {}))
        self.lend_client: Callable[[JobContext], Any] = no_client
        self._fields: Fields = {"name": name, **limits_of(keywords)}
        if (blame := take_option(keywords, "blame")) is not None:
            self._fields["blame"] = flag(blame, "blame")
        self._began_at = time.monotonic()
        self.handlers = {
            protocol.type_number(message): Handler(message, function)
            for message, function in keywords.items()
        }
        self._types = list(self.handlers)
        self._fields["process"] = f"{socket.gethostname()[:64]}:{os.getpid()}#{_LIFE}"
        self._is_finished = is_finished
        self.outage = Outage(f"the worker of '{name}'", "gets no work, and keeps trying")

    def is_finishing(self) -> bool:
        return termination.is_requested or self._is_finished()

    def is_overdue(self) -> bool:
        """Whether `stop_after` is over. It counts from the first call after the order to finish."""
        if self.is_finishing():
            self._finishing_since = min(self._finishing_since, time.monotonic())
        return time.monotonic() >= self._finishing_since + self._stop_after_s

    def full_error(self, left: int) -> TroupeError:
        """Ends a worker that has had no place for `stuck_s`, so that it gets restarted."""
        return TroupeError(
            f"the worker of '{self.name}' can take no more jobs: {left} handlers were asked to "
            f"stop, and still run after {self.stuck_s:g} s. Restart its process, and let its "
            "handlers look at stop_requested, or raise stuck_max"
        )

    def begin(self, job: Fields) -> Run:
        stall_s = self._fields.get("silence_max", 0) / 1e9 or STALL_S
        run = Run(job, self.handlers.get(job["type"]), stall_s)
        run.context._lend_client = self.lend_client
        return run

    def request(self, place: int, fields: Fields) -> Fields:
        """Asks for the next message, unless `fields` has `running`."""
        types = [] if is_large(fields) else self._types  # the largest reply leaves no room
        own: Fields = {"uptime": nanoseconds(time.monotonic() - self._began_at)}
        if left_runs:
            own["left"] = list(left_runs)
        if self.is_finishing():  # if SIGKILL follows, the jobs count as stopped, and not as lost
            own["is_stopping"] = True
        return {**self._fields, "place": place, "types": types, **own, **fields}

    def report(self, place: int, result: Fields) -> Fields:
        """Tells a result, if there is one, and asks for nothing. It is answered at once."""
        return self.request(place, {"running": NO_JOB, **result})


class Requests:
    """Numbers one place's requests for work, and names those that had no answer.

    A job that was on its way to one of them then uses no attempt.
    """

    def __init__(self) -> None:
        self._last = secrets.randbits(62)
        self._is_open = False
        self._unanswered: deque[int] = deque(maxlen=UNANSWERED_MAX)
        self._named_until = math.inf

    def begin(self) -> Fields:
        """The fields of `Work` for the next request. The place has given up the last one."""
        fields = self.unanswered()
        self._last += 1
        self._is_open = True
        return {"request": self._last, **fields}

    def unanswered(self) -> Fields:
        if self._is_open:
            self._is_open = False
            self._unanswered.append(self._last)
            self._named_until = math.inf
        return {"unanswered": list(self._unanswered)} if self._unanswered else {}

    def note_answer(self) -> None:
        self._is_open = False
        self._named_until = min(self._named_until, time.monotonic() + UNANSWERED_S)
        if time.monotonic() > self._named_until:
            self._unanswered.clear()


def is_large(result: Fields) -> bool:
    return len(result.get("reply", b"")) > RIDING_BYTES_MAX
