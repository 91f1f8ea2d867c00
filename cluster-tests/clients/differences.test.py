"""The five ways differ as the tables of docs/clients.md say: in no other case, and in each row."""

import os
import re
import unittest

from nginx import MANUAL
from nodes import StoreTest
from scenarios import SCENARIOS
from stage import Stage
from stalls import Unanswered, run_despite_stalls
from values import VALUES

ALIKE = {way: {"works"} for way in ("command line", "HTTP", "Python", "asyncio", "C++")}
# The manual's "an integer" is for msgpack-cxx before version 7, as on Debian 12.
KEEPS_WHOLE_FLOATS = int(os.environ.get("TROUPE_MSGPACK_MAJOR", "4")) >= 7


def rows_of_manual():
    """For each row and way, the outcomes that its cell names. Remarks in brackets do not count."""
    rows = {}
    text = (MANUAL / "clients.md").read_text()
    for table in re.findall(r"(?m)^\|.*\| command line \|.*\n(?:\|.*\n)+", text):
        (_, *ways), _, *lines = (line.strip("| ").split(" | ") for line in table.splitlines())
        for title, *cells in lines:
            assert title not in rows, f"two rows are called '{title}'"
            row = {
                way: set(re.sub(r"`| \(.*\)", "", cell).split(" or "))
                for way, cell in zip(ways, cells, strict=True)
                if cell != "-"
            }
            rows[title] = row | {"asyncio": row["Python"]}
    return rows


def play(stage, case, row):
    try:
        players = stage.play(case, row)
    except Exception as error:
        raise AssertionError(f"{stage.shop.logs()}\nFAULT {case.title}: {error!r}") from error
    stage.shop.check_nodes()
    return players


def text_of(stage, faults):
    return stage.shop.logs() + "".join(f"\nFAULT {fault}" for fault in faults)


class Differences(StoreTest):
    def test_the_manual_lists_exactly_the_differences(self):
        run_despite_stalls(self, self.compare)

    def compare(self):
        rows = rows_of_manual()
        cases = VALUES + SCENARIOS
        self.assertEqual({case.row for case in cases if case.row}, set(rows))
        self.assertNotIn(ALIKE, rows.values())
        if KEEPS_WHOLE_FLOATS:
            rows["get `2.0` in the reply of a C++ actor"] = ALIKE
        unseen = {(row, way, each) for row in rows for way in rows[row] for each in rows[row][way]}
        stage = Stage(self)
        faults, unanswered = [], []
        for case in cases:
            row = rows.get(case.row, ALIKE)
            for player in play(stage, case, row):
                way, outcome = player.way.name, player.outcome(case.gives)
                unseen.discard((case.row, way, outcome))
                if outcome not in row[way]:
                    faults += [f"{case.title}: {way}: {outcome}, not {row[way]} {player.details()}"]
                    if player.failure and player.failure.is_unanswered:
                        unanswered.append(player.failure)
            # The later cases build on this one, so their values would say nothing.
            if faults and len(unanswered) == len(faults):
                raise Unanswered(text_of(stage, faults), unanswered)
        faults += [f"no case shows this cell of the manual: {each}" for each in sorted(unseen)]
        if faults:
            self.fail(text_of(stage, faults))
        print(f"{len(cases)} cases agree with {len(rows)} rows")


if __name__ == "__main__":
    unittest.main()
