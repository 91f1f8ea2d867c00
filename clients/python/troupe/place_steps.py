"""How a place of a worker gets jobs and tells their results, in threads and in an event loop."""

import math
import time
from collections.abc import Callable

from troupe import protocol
from troupe.errors import NotRun, Refused, TroupeError
from troupe.steps import Ask, Pause, Steps, Within, log
from troupe.work_plan import ANSWER_S, Fields, Requests, WorkPlan, is_large

WORK_S = 60  # how long a worker waits for a message before it asks again
HANDOVER_S = 1  # after a request for work, in which a message may be on its way
REPORT_S = 30  # for the answer to a result, and for all tries of a worker that finishes
RETRY_S, RETRY_MAX_S = 0.1, 1


def work(fields: Fields) -> Ask:
    return Ask(protocol.CONTROL, "Work", fields)


class PlaceSteps:
    def __init__(self, plan: WorkPlan, place: int, should_end: Callable[[], bool]) -> None:
        self._plan = plan
        self._place = place
        self._should_end = should_end
        self._requests = Requests()
        self._asked_at = 0.0

    def fetch(self, result: Fields) -> Steps[Fields]:
        """The next job, if one comes. Either way, the result has been told."""
        if not is_large(result):
            self._asked_at = time.monotonic()
            request = self._plan.request(self._place, {**result, **self._requests.begin()})
            try:
                job: Fields = yield Within(work(request), WORK_S, self._gives_up)
                self._requests.note_answer()
                return job
            except TroupeError as error:
                if not self._should_end() and time.monotonic() < self._asked_at + WORK_S / 2:
                    yield self._pause_after(error)
        yield from self.report(result)
        return {}

    def report(self, result: Fields) -> Steps[None]:
        """Tries until a node answers. A place that ends gives up after a while."""
        end = math.inf
        while True:
            if self._should_end():
                end = min(end, time.monotonic() + (REPORT_S if result else 0))
            request = self._plan.report(self._place, {**result, **self._requests.unanswered()})
            try:
                yield Within(work(request), REPORT_S if result else ANSWER_S)
                self._plan.outage.end()
                return
            except TroupeError as error:
                if time.monotonic() >= end:
                    if result:
                        log.warning(
                            "the worker of '%s' ends without telling its last result, for %s: %s",
                            *(self._plan.name, getattr(result, "title", "a message"), error),
                        )
                    return
                yield self._pause_after(error)

    def _pause_after(self, error: TroupeError) -> Pause:
        """Raises the error if no other try can help."""
        if isinstance(error, Refused):
            raise error
        if isinstance(error, NotRun) and error.outcome == "refused":
            error.args = (f"cannot work for '{self._plan.name}': {error}",)
            raise error
        return Pause(min(RETRY_S + self._plan.outage.note(error) / 10, RETRY_MAX_S))

    def _gives_up(self) -> bool:
        return self._should_end() and time.monotonic() > self._asked_at + HANDOVER_S
