"""After any change of a program, each value is read as meant, or is refused with the cure."""

import collections
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor

from meeting import Stored, Travelling
from nodes import StoreTest
from table import CLIENTS, NODES, SCRIPTS, STATES, WORK, Cell, cells_of

REPLIES = ("node-reply", "client-reply")
REQUESTS = tuple(place for place in NODES + CLIENTS + SCRIPTS if place not in REPLIES)


def travelling_cells(new: str, is_forward: bool) -> list[Cell]:
    """Those for which the writer of this direction is the caller.

    A caller reads the reply. But with a renamed or dropped message, it is the request that matters.
    """
    return cells_of(new, is_forward, REQUESTS) + [
        cell
        for direction in (True, False)
        for cell in cells_of(new, direction, REPLIES)
        if (direction == is_forward) == bool(cell.change.new_message or not cell.change.backward)
    ]


class Table(StoreTest):
    def test_no_cell_is_wrong(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore"))  # only a refusal counts
        meetings: list[Stored | Travelling] = []
        for new in ("new", "renumbered"):
            for writer, reader in (("old", new), (new, "old")):
                stored = cells_of(new, writer == "old", STATES + WORK)
                travelling = travelling_cells(new, writer == "old")
                meetings += [Stored(self, writer, reader, stored)]
                meetings += [Travelling(self, writer, reader, travelling)]
        with ThreadPoolExecutor(len(meetings)) as pool:
            list(pool.map(lambda meeting: meeting.run(), meetings))

        cells = [cell for meeting in meetings for cell in meeting.cells]
        verdicts = collections.Counter(cell.verdict() for cell in cells)
        print(f"{len(cells)} cells:", dict(verdicts.most_common()))
        faults = [
            f"{cell.name} {'forward' if cell.is_forward else 'backward'}: {cell.verdict()}; "
            f"read {sorted(cell.values)}, refusal {cell.refusal!r}, check {cell.finding!r}"
            for cell in cells
            if cell.verdict()[0].isupper()
        ]
        self.assertFalse(len(faults), "\n" + "\n".join(faults))


if __name__ == "__main__":
    unittest.main()
