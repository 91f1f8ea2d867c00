"""Measures Troupe beside durable runtimes and job queues, which take turns, and prints medians.

The first run installs the peers into build/peers, or into the folder that PEERS_CACHE names.
"""

import argparse
import http.client
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "app"))

import store_costs
from installation import PACKAGES, enter_own_network, install_peers, require_programs
from results import Results, draw, print_ratios, print_table
from systems import QUEUES, SYSTEMS, BullMq, OnFolder, OnPostgres, System, Troupe
from turn import Measured, Turn, Values

Choice = set[tuple[str, str]]  # works with their systems

FAILURES = (OSError, RuntimeError, subprocess.SubprocessError, http.client.HTTPException)
TABLE = {(work, kind.name) for kind in SYSTEMS for work in kind.works}
ROWS: dict[str, Choice] = {
    **{work: {pair for pair in TABLE if pair[0] == work} for work in OnFolder.works},
    "queues": {("jobs", kind.name) for kind in (OnPostgres, *QUEUES)},
    "later": {("later", "folder"), ("later", "postgresql")},
    "round-trips": {("round-trips", "postgresql")},
    "pages": {("pages", "postgresql")},
}
# --only also takes the names of earlier releases.
ALL_ROWS: dict[str, Choice] = {
    **ROWS,
    "p1": ROWS["later"],
    "p2": ROWS["round-trips"],
    "p3": ROWS["pages"],
    "p4": {("jobs", "folder"), ("jobs", "postgresql"), ("jobs", "bullmq")},
    "p5": ROWS["batches"],
    "p6": {("restart", "folder"), ("restart", "postgresql")},
}
# A machine's speed drifts, so the systems of a ratio run one after the other.
TURNS = list(dict.fromkeys([OnFolder, BullMq, OnPostgres, *QUEUES, *SYSTEMS]))
SLOW_ROWS = {"later", "pages"}
TROUPES = {kind.name for kind in SYSTEMS if issubclass(kind, Troupe)}
GROUPS = {**{kind.name: {kind.name} for kind in SYSTEMS}, "troupe": TROUPES}


def choose(text: str) -> Choice:
    words = set(re.findall(r"[\w-]+", text.lower()))
    if unknown := words - ALL_ROWS.keys() - GROUPS.keys():
        raise argparse.ArgumentTypeError(f"'{min(unknown)}' is no row and no system; see --help")
    rows = words & ALL_ROWS.keys() or ROWS.keys() - SLOW_ROWS
    systems = {name for word in words & GROUPS.keys() or GROUPS for name in GROUPS[word]}
    if chosen := {pair for row in rows for pair in ALL_ROWS[row] if pair[1] in systems}:
        return chosen
    raise argparse.ArgumentTypeError("none of these systems has one of these rows")


def at_least(least: int) -> Callable[[str], int]:
    def count(text: str) -> int:
        if int(text) < least:
            raise argparse.ArgumentTypeError(f"it must be at least {least}")
        return int(text)

    return count


def earlier_rounds(file: str) -> dict[str, dict[str, list[Values]]]:
    try:
        return dict(json.loads(Path(file).read_text(encoding="utf-8"))["rounds"])
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise argparse.ArgumentTypeError(f"{file} is no file of --json: {error}") from error


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("troupe-bench peers", description=__doc__)
    add = parser.add_argument
    names = f"rows ({' '.join(ROWS)}) and systems ({' '.join(GROUPS)})"
    slow = "`later` and `pages` take minutes, and run only if named"
    add("--only", type=choose, default="", metavar="WORDS", help=f"{names}; {slow}")
    for flag, least, default, meaning in (
        ("--rounds", 0, 3, "0 only shows what --include has"),
        ("--seconds", 1, 3, "of each measurement"),
        ("--connections", 1, System.connections, "of wrk, to all nodes together"),
        ("--warm-up", 1, 3, "seconds before each measurement of a peer; Troupe gets one"),
        ("--transfer-seconds", 1, 10, "of the transfers of `later`"),
        ("--commits", 1, 100_000, "beside the snapshot of `pages`"),
    ):
        add(flag, type=at_least(least), default=default, metavar="N", help=f"{meaning} [{default}]")
    add("--json", type=Path, metavar="FILE", help="write the values of all rounds")
    add("--chart", type=Path, metavar="FILE", help="write an SVG file")
    earlier = "take what this run does not measure from a file of --json; may be repeated"
    add("--include", type=earlier_rounds, action="append", default=[], metavar="FILE", help=earlier)
    options = parser.parse_args()
    for file in (options.json, options.chart):
        if file and not os.access(file.parent, os.W_OK):
            parser.error(f"{file} cannot be written: its folder is missing or read-only")
    return options


def set_up(chosen: Choice) -> None:
    systems = {system for _, system in chosen}
    require_programs("wrk")
    if os.getuid() == 0:
        require_programs("strace")
    if systems & TROUPES:
        require_programs("bench-peers", "troupe")
    if "bullmq" in systems:
        require_programs("redis-server")
    if systems - TROUPES:
        install_peers()
    enter_own_network()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are ended


def steps(options: argparse.Namespace, number: int) -> Iterator[tuple[str, Callable[[], Measured]]]:
    """Those of one round, each with its title."""

    def take_turn(turn: Turn, works: list[str]) -> Measured:
        return [(work, turn.system.name, values) for work, values in turn.run(works).items()]

    def wait_for_later_work(kinds: list[type[Troupe]]) -> Measured:
        return store_costs.later_work(kinds, options.transfer_seconds, options.rounds)

    for kind in TURNS:
        if works := [work for work in kind.works if (work, kind.name) in options.only]:
            warm_up = options.warm_up if kind.has_compiler else 1
            turn = Turn(kind(), options.seconds, warm_up, checks_syncs=number == 1)
            yield kind.title, partial(take_turn, turn, works)
    if ROWS["round-trips"] <= options.only:
        yield "round trips", lambda: [("round-trips", "postgresql", store_costs.round_trips())]
    if ROWS["pages"] <= options.only:
        yield "pages", lambda: [("pages", "postgresql", store_costs.pages(options.commits))]
    stores = [kind for kind in (OnFolder, OnPostgres) if ("later", kind.name) in options.only]
    if stores and number == options.rounds:  # all rounds share one wait
        yield "later work of all rounds", partial(wait_for_later_work, stores)


def main() -> int:
    options = read_options()
    System.connections = options.connections
    try:
        if options.rounds:
            set_up(options.only)
    except FAILURES as error:
        sys.exit(f"troupe-bench peers: {error}")
    results, code = Results(), 0
    for number in range(1, options.rounds + 1):
        for title, step in steps(options, number):
            began = time.monotonic()
            try:
                for work, system, values in step():
                    results.add(work, system, values)
                outcome = f"{time.monotonic() - began:.0f} s"
            except FAILURES as error:
                outcome, code = f"no figure: {error}", 1
            print(f"round {number}, {title}: {outcome}", file=sys.stderr)
    for earlier in options.include:
        for work, systems in earlier.items():
            results.rounds[work] = systems | results.rounds.get(work, {})
    print_table(results)
    print_ratios(results)
    if options.json:
        text = json.dumps({"versions": PACKAGES, "rounds": results.rounds}, indent=1)
        options.json.write_text(text + "\n", encoding="utf-8")
    if options.chart:
        options.chart.write_text(draw(results), encoding="utf-8")
    return code


sys.exit(main())
