"""Asks for something that earlier nodes lack, and says so if the node is one of those."""

from __future__ import annotations

from typing import Any, NamedTuple

from troupe import protocol
from troupe.errors import NotRun, Refused
from troupe.steps import Ask, NextServer, Steps, repeated


class Release(NamedTuple):
    name: str
    new_message: str  # of "system/control", by which a client tells it from earlier ones


V0_3 = Release("0.3.0", "SteerPool")
V0_4 = Release("0.4.0", "CancelMatchingWork")


def asked_of_new_node(
    ask: Ask,
    may_run_twice: bool = True,
    *,
    patience: float | None = None,
    is_served: bool = True,
    release: Release = V0_3,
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
            is_old = is_suspect and (yield from is_old_node(release))
            if not is_old and error.outcome != "undecodable":
                raise
            old_nodes += 1
            if not is_old or old_nodes >= (yield NextServer()):
                raise too_old(ask.message, release) from error


def too_old(feature: str, release: Release) -> Refused:
    why = f"{feature} needs nodes of {release.name} or later: upgrade all nodes first"
    return Refused("version_mismatch", why)


def require_free_stops() -> Steps[None]:
    """A node of 0.3.0 would ignore the option, and let deployments use up the jobs' attempts."""
    if (yield from is_old_node(V0_4)):
        raise too_old("free_stops", V0_4)


def is_old_node(release: Release) -> Steps[bool]:
    try:
        service = yield from repeated(Ask(protocol.CONTROL, "Describe", {"name": protocol.CONTROL}))
    except NotRun:  # as for a key with the role work
        return False
    return all(message["name"] != release.new_message for message in service["kind"]["messages"])
