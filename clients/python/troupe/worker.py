"""Runs the blocking handlers of `Client.work`."""

from __future__ import annotations

import contextlib
import math
import threading
import time
from collections.abc import Callable

from troupe import termination
from troupe.blocking_exchange import BlockingExchange
from troupe.errors import TroupeError
from troupe.interruptions import interruptible
from troupe.place_steps import PlaceSteps, work
from troupe.servers import Servers
from troupe.steps import Runner, log
from troupe.work_plan import ANSWER_S, LEFT_MAX, PROMPT_S, SIGN_S, Fields, Run, WorkPlan, left_runs

PLACE = 1  # each has a connection of its own
INTERRUPT_S = 10  # between two interruptions of a handler that keeps `work` from raising


class Place:
    """Handles one message after the other, in the thread that calls `serve`.

    A second thread gives signs of life meanwhile. If a handler must leave its place, that
    thread calls `on_left` for the run's result, tells it, and ends the connection.
    """

    def __init__(
        self, servers: Servers, plan: WorkPlan, on_left: Callable[[Place, Run], Fields]
    ) -> None:
        self.is_retiring = False
        self.is_left = False
        self._exchange = BlockingExchange(servers.copy(), plan.question)
        self._plan = plan
        self._on_left = on_left
        self._lock = threading.Lock()  # no sign follows the result of its run
        self._run: Run | None = None
        self._has_news = threading.Event()  # for the thread that gives the signs

    def serve(self) -> None:
        has_ended = threading.Event()
        threading.Thread(target=self._give_signs, args=[has_ended], daemon=True).start()
        try:
            steps, run = PlaceSteps(self._plan, PLACE, self._should_end), Runner(self._exchange).run
            result: Fields = {}
            while not self._should_end():
                job = run(steps.fetch(result))
                result = self._handle(job) if job.get("number") else {}
            if not self.is_left:
                run(steps.report(result))
            elif not self._plan.is_finishing():
                self._tell_return()
        finally:
            has_ended.set()
            self._has_news.set()
            with self._lock:
                self._exchange.close()

    def _should_end(self) -> bool:
        return self.is_left or self.is_retiring or self._plan.is_finishing()

    def _handle(self, job: Fields) -> Fields:
        run = self._run = self._plan.begin(job)
        run.checkpoints.on_news = self._has_news.set
        if self._plan.concurrency == 1:
            # Programs that are older than finish_work() leave work() this way.
            run.ends_work_with = (KeyboardInterrupt,)
        try:
            return run.result(run.call)
        finally:
            with self._lock:
                self._run = None
                left_runs.discard(run.number)

    def _tell_return(self) -> None:
        """Its job may wait for the left handler. Any later request says the same."""
        with contextlib.suppress(TroupeError):
            self._exchange.ask(work(self._plan.report(PLACE, {})), ANSWER_S)

    def _give_signs(self, has_ended: threading.Event) -> None:
        while not self.is_left and self._await_sign(has_ended):
            # The next sign may find a node, and the next request for work raises a refusal.
            with self._lock, contextlib.suppress(TroupeError):
                if self._run and self._run.must_leave(self._plan.is_finishing()):
                    self._leave(self._run)
                elif run := self._run:
                    run.stop_if_overdue(self._plan.is_overdue())  # also while no node answers
                    request = self._plan.request(PLACE, run.sign())
                    run.take_answer(self._exchange.ask(work(request), ANSWER_S))

    def _await_sign(self, has_ended: threading.Event) -> bool:
        """Until the next sign is due, or a checkpoint comes. Returns whether the place goes on."""
        began = time.monotonic()
        if self._has_news.wait(SIGN_S):
            has_ended.wait(began + PROMPT_S - time.monotonic())
            self._has_news.clear()
        return not has_ended.is_set()

    def _leave(self, run: Run) -> None:
        self.is_left = True
        left_runs.add(run.number)
        try:
            request = self._plan.report(PLACE, self._on_left(self, run))
            self._exchange.ask(work(request), ANSWER_S)
        finally:
            self._exchange.close()


class Abandoned(BaseException):
    """Ends a left handler in the main thread, which would keep `work` from returning."""


class Worker:
    """Keeps `concurrency` places, of which the calling thread serves one.

    A new thread replaces a place whose handler is left, unless LEFT_MAX handlers are. When the
    calling thread returns from such a handler, it takes a place back: handlers may rely on it.
    If no place has remained for `stuck_max`, the calling thread is interrupted, and raises.
    """

    def __init__(self, servers: Servers, plan: WorkPlan) -> None:
        self._servers = servers
        self._plan = plan
        self._changed = threading.Condition()
        self._places: set[Place] = set()
        self._left: set[Place] = set()
        self._own: Place | None = None
        self._own_left_title = ""  # of the last run in which the calling thread has lost its place
        self._has_ended = False
        self._error: BaseException | None = None
        self._full_since = math.inf
        self._interrupt: Callable[[], None] = lambda: None

    def run(self) -> None:
        try:
            # A left handler has no place, so it does not keep the process either.
            awaited = termination.awaited(lambda: bool(self._places))
            interruption = interruptible(self._abandon_if_full)
            with termination.handled(self._on_signal), awaited, interruption as self._interrupt:
                is_main = threading.current_thread() is threading.main_thread()
                if not is_main and self._plan.concurrency > 1:
                    self._supervise()
                while not self._is_finishing():
                    self._serve(self._take_own_place())
                with self._changed:
                    self._changed.wait_for(lambda: not self._places)
        except Abandoned:
            log.warning(
                "the worker of '%s' has interrupted a left handler of %s",
                *(self._plan.name, self._own_left_title),
            )
        finally:
            self._end()
        if self._error:
            raise self._error

    def _is_finishing(self) -> bool:
        return self._has_ended or self._plan.is_finishing()

    def _end(self) -> None:
        with self._changed:
            self._has_ended = True
            for place in self._places:
                place.is_retiring = True

    def _on_signal(self) -> None:
        if self._own in self._left and not self._places:
            self._own = None
            raise Abandoned

    def _is_full(self) -> bool:
        return not self._places and time.monotonic() >= self._full_since + self._plan.stuck_s

    def _supervise(self) -> None:
        """Serves no place: nothing could interrupt this thread in a handler, to let it raise."""
        with self._changed:
            self._fill()
            while not self._is_finishing():
                if self._is_full():
                    raise self._plan.full_error(len(self._left))
                self._changed.wait(SIGN_S)

    def _abandon_if_full(self) -> None:
        """Runs inside a signal's handler, so it takes no lock."""
        if self._own in self._left and self._is_full():
            # It is set first, because the handler may catch the interruption and return.
            self._error = self._error or self._plan.full_error(len(self._left))
            self._has_ended = True
            raise Abandoned

    def _watch_while_full(self) -> None:
        pause = self._plan.stuck_s
        with self._changed:
            # Again and again, because a handler may catch the interruption and block once more.
            while not self._changed.wait_for(
                lambda: self._places or self._own not in self._left, pause
            ):
                self._interrupt()
                pause = min(pause, INTERRUPT_S)

    def _take_own_place(self) -> Place:
        with self._changed:
            if len(self._places) >= self._plan.concurrency:
                next(iter(self._places)).is_retiring = True
            own = self._own = self._add_place()
            self._changed.wait_for(lambda: len(self._places) <= self._plan.concurrency)
            self._fill()
        return own

    def _add_place(self) -> Place:
        place = Place(self._servers, self._plan, self._on_left)
        place.is_retiring = self._has_ended
        self._places.add(place)
        return place

    def _fill(self) -> None:
        """Follows each change, under the lock."""
        self._changed.notify_all()
        if self._is_finishing():
            if self._own in self._left and not self._places:
                termination.repeat()
            return
        while len(self._places) < self._plan.concurrency and len(self._left) < LEFT_MAX:
            threading.Thread(
                target=self._serve_aside, args=[self._add_place()], daemon=True
            ).start()
        if not self._places:
            self._full_since = time.monotonic()
            threading.Thread(target=self._watch_while_full, daemon=True).start()

    def _serve(self, place: Place) -> None:
        try:
            place.serve()
        finally:
            with self._changed:
                self._places.discard(place)
                self._left.discard(place)

    def _serve_aside(self, place: Place) -> None:
        try:
            self._serve(place)
        except BaseException as error:  # the calling thread raises it
            self._error = self._error or error
            self._end()
        with self._changed:
            self._fill()

    def _on_left(self, place: Place, run: Run) -> Fields:
        with self._changed:
            self._places.discard(place)
            self._left.add(place)
            if place is self._own:
                self._own_left_title = run.title
            left = len(self._left)
            self._fill()
        return run.leave(self._plan.name, left)
