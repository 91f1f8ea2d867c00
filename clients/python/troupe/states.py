"""Reading the stored states of a pattern."""

from dataclasses import dataclass, field
from typing import Any

from troupe import protocol
from troupe.pages import Page
from troupe.steps import Ask, Steps, repeated

PAGE_STATES = 1000


@dataclass(frozen=True)
class StoredState:
    """The stored fields of an actor. Unreadable ones are None, and `damage` says why.

    `is_converted` is False while a node has a higher `state_version` than the stored `version`.
    """

    name: str
    fields: dict[str, Any] | None
    damage: str = ""
    version: int = field(default=1, compare=False, repr=False)
    is_converted: bool = field(default=True, compare=False, repr=False)


def state_of(row: dict[str, Any]) -> StoredState:
    if row["damage"]:
        return StoredState(row["name"], None, row["damage"])
    try:
        fields = protocol.read(row["fields"])
    except ValueError as error:
        return StoredState(row["name"], None, str(error))
    stored = fields.get("$version") if isinstance(fields, dict) else None
    version = stored if isinstance(stored, int) else 1
    return StoredState(row["name"], fields, "", version, version >= row["hosted_version"])


def read_states(pattern: str, after: str) -> Steps[Page]:
    if not isinstance(pattern, str) or not pattern.endswith("*") or "*" in pattern[:-1]:
        raise ValueError(f"a pattern has one * at its end, as 'account/*' has; got {pattern!r}")
    fields = {"prefix": pattern[:-1], "count_max": PAGE_STATES, "with_fields": True, "after": after}
    page = yield from repeated(Ask(protocol.CONTROL, "States", fields))
    return Page([state_of(row) for row in page["states"]], page["next"] or None)
