"""Names the message for which workers lack a function. Nodes may know only its number."""

from __future__ import annotations

from typing import Any

from troupe import protocol
from troupe.errors import Refused, TroupeError
from troupe.steps import Ask, Steps

# Nodes know this text: they let the job wait for another worker.
NO_FUNCTION = "the worker has no function for this message"


def name_in_refusal(refused: Refused, message: str) -> None:
    if refused.code == "not_found" and refused.args == (NO_FUNCTION,):
        refused.args = (f"{NO_FUNCTION}: {message}",)


def failure_of(status: dict[str, Any]) -> Steps[str]:
    """The `failure` of a batch. If it has none and nothing runs, its pool may know a reason."""
    failure: str = status["failure"]
    is_waiting = status["replied"] + status["failed"] < status["size"] and not status["running"]
    if failure or not is_waiting or status["is_cancelled"]:
        return failure
    try:
        why = yield Ask(protocol.CONTROL, "Why", {"name": status["to"]})
    except TroupeError:  # as for a key that may not ask this; the batch goes on all the same
        return ""
    message, lack = status["message"], "no connected worker has a function for "
    known_as = (f"{lack}#{protocol.type_number(message)}", lack + message)
    is_lacking = any(part in known_as for part in why["verdict"].split("; "))
    return f"jobs wait for '{status['to']}': {lack}{message}" if is_lacking else ""
