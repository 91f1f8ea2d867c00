"""Reading the stored states of a pattern."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from troupe import protocol
from troupe.steps import Ask, Steps, repeated

PAGE_STATES = 1000


@dataclass(frozen=True)
class StoredState:
    """The stored fields of an actor. Unreadable ones are None, and `damage` says why."""

    name: str
    fields: dict[str, Any] | None
    damage: str = ""


def state_of(row: dict[str, Any]) -> StoredState:
    if row["damage"]:
        return StoredState(row["name"], None, row["damage"])
    try:
        return StoredState(row["name"], protocol.read(row["fields"]))
    except ValueError as error:
        return StoredState(row["name"], None, str(error))


class StateScan:
    """The position of a scan between its pages."""

    def __init__(self, pattern: str) -> None:
        if not isinstance(pattern, str) or not pattern.endswith("*") or "*" in pattern[:-1]:
            raise ValueError(f"a pattern has one * at its end, as 'account/*' has; got {pattern!r}")
        self.is_over = False
        self._fields = {"prefix": pattern[:-1], "count_max": PAGE_STATES, "with_fields": True}

    def read_page(self) -> Steps[list[StoredState]]:
        page = yield from repeated(Ask(protocol.CONTROL, "States", self._fields))
        self._fields["after"] = page["next"]
        self.is_over = not page["next"]
        return [state_of(row) for row in page["states"]]
