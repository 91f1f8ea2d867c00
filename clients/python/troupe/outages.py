"""Logs why a worker or a subscription gets nothing."""

import time

from troupe.errors import TroupeError
from troupe.steps import REMINDER_S, log

QUIET_S = 3  # of an outage that is not logged, as while a name moves
REASONS_MAX = 4  # different ones within REMINDER_S


class Outage:
    """Logs a reason once the outage has lasted, and then once a minute."""

    def __init__(self, subject: str, complaint: str) -> None:
        self._subject, self._complaint = subject, complaint
        self._since: float | None = None
        self._logged: dict[str, float] = {}  # when, by text

    def note(self, error: TroupeError) -> float:
        """Returns how many seconds it has lasted."""
        now = time.monotonic()
        since = self._since = self._since or now
        self._logged = {text: at for text, at in [*self._logged.items()] if now < at + REMINDER_S}
        is_new = str(error) not in self._logged and len(self._logged) < REASONS_MAX
        if is_new and now >= since + QUIET_S:
            self._logged[str(error)] = now
            log.warning("%s %s: %s", self._subject, self._complaint, error)
        return now - since

    def end(self) -> None:
        if self._logged:
            log.warning("%s is connected again", self._subject)
        self._since, self._logged = None, {}
