"""The form of the suite's data."""

from typing import Any, NamedTuple

# A timeout that is meant to pass. If a stall spoils the case, it runs again with a longer one.
SOON = "soon"


class Case(NamedTuple):
    """A step names a method of Stage, Player or Way, and its arguments.

    A $ in a text stands for a word that is different for each way. A way's outcome is its first
    error, or else the value of its last call. That is "works" if it equals `gives`.
    Without a `row` of the manual, the case must work in all ways.
    """

    title: str
    steps: list[tuple[Any, ...]]
    gives: Any = None
    row: str = ""
