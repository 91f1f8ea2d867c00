"""The form of the suite's data."""

from typing import Any, NamedTuple

# A timeout that is meant to pass. It is much longer than a stall that goes unnoticed.
SOON = 3.0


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
