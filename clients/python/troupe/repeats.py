"""When an ask is sent again (G7). The rule is that of protocol/repetition.hpp."""

import time
from collections.abc import Callable, Sequence
from typing import Any

from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused, TroupeError
from troupe.wire_forms import unwrapped

PAUSE_S = 0.1  # for the next holder of the name to start
REPEAT_S_MAX = 3600  # an answer of `once` is certain to be kept only for that long


def is_never_safe(fields: object) -> bool:
    return False


def safety_of(row: dict[str, Any], names: Sequence[str]) -> Callable[[Any], bool]:
    """Tells by its fields whether a message may run twice. `names` are those of all its fields."""
    if row.get("is_idempotent"):
        return lambda _: True
    if not (once := row.get("once")):
        return is_never_safe

    def has_id(given: Any) -> bool:
        fields = unwrapped(given)
        if isinstance(fields, (list, tuple)):
            fields = {names[place]: item for place, item in enumerate(fields[: len(names)])}
        return isinstance(fields, dict) and bool(unwrapped(fields.get(once)))

    return has_id


def should_repeat(error: Exception, may_run_twice: bool, may_have_run: bool, until: float) -> bool:
    """`may_have_run` is about the earlier tries."""
    if not isinstance(error, TroupeError) or isinstance(error, Refused) or error.is_exception:
        return False
    if time.monotonic() + PAUSE_S >= until:
        return False
    if isinstance(error, NotConnected):
        return may_have_run
    if isinstance(error, NotRun):
        return error.outcome == "node_lost"
    # Without an outcome, the client has lost its own connection.
    return may_run_twice and error.outcome in ("", "node_lost", "stopped")


def after_possible_run(error: NotRun) -> MayHaveRun:
    """If one of the tries may have run, the ask never ends as NotRun."""
    result = MayHaveRun(f"an earlier try may have run; the last one did not: {error}")
    result.outcome = error.outcome
    return result
