"""Names the message for which workers lack a function. Nodes may know only its number."""

from troupe.errors import Refused

# Nodes know this text: they let the job wait for another worker.
NO_FUNCTION = "the worker has no function for this message"


def name_in_refusal(refused: Refused, message: str) -> None:
    if refused.code == "not_found" and refused.args == (NO_FUNCTION,):
        refused.args = (f"{NO_FUNCTION}: {message}",)
