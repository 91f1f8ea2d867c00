"""Asks for something that nodes of 0.2.0 lack, and says so if the node is one of those."""

from __future__ import annotations

from typing import Any

from troupe import protocol
from troupe.errors import NotRun, Refused
from troupe.steps import Ask, NextServer, Steps, repeated


def asked_of_new_node(
    ask: Ask, may_run_twice: bool = True, *, patience: float | None = None, is_served: bool = True
) -> Steps[Any]:
    """Like `repeated`, but passes over old nodes. Raises Refused if only those can answer."""
    old_nodes = 0
    while True:
        try:
            return (yield from repeated(ask, patience, may_run_twice, is_served))
        except NotRun as error:
            # An old node refuses an unknown message as it does a key that lacks the right. A new
            # node passes it on, perhaps to a batch on an old one, which cannot decode it.
            # An old node also hosts no schedule.
            is_suspect = error.outcome == "refused" or (
                error.outcome == "no_such_actor" and not is_served
            )
            is_old = is_suspect and (yield from is_old_node())
            if not is_old and error.outcome != "undecodable":
                raise
            old_nodes += 1
            if not is_old or old_nodes >= (yield NextServer()):
                why = f"{ask.message} needs nodes of 0.3.0 or later: upgrade all nodes first"
                raise Refused("version_mismatch", why) from error


def require_free_stops() -> Steps[None]:
    """A node of 0.3.0 would ignore the option, and let deployments use up the jobs' attempts."""
    if (yield from is_old_node(lacking="CancelMatchingWork")):
        why = "free_stops needs nodes of 0.4.0 or later: upgrade all nodes first"
        raise Refused("version_mismatch", why)


def is_old_node(lacking: str = "SteerPool") -> Steps[bool]:
    try:
        service = yield from repeated(Ask(protocol.CONTROL, "Describe", {"name": protocol.CONTROL}))
    except NotRun:  # as for a key with the role work
        return False
    return all(message["name"] != lacking for message in service["kind"]["messages"])
