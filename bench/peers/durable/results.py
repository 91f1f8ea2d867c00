"""Keeps the values of all rounds, and shows their medians as a table, as ratios and as a chart."""

import statistics
from collections.abc import Iterator
from dataclasses import dataclass, field

from chart import LINE, label
from report import show
from store_costs import STATEMENT_KINDS
from systems import QUEUES, SYSTEMS, Troupe
from turn import Values
from works import Row

QUEUES_GOAL = 5.5
STORES = {"folder": "folder", "postgresql": "PostgreSQL"}
RATES = {
    "counters": "counters",
    "transfers": "transfers",
    "jobs": "jobs with a kept result",
    "actor-jobs": "jobs with an actor for each",
    "batches": "jobs in batches of 1,000",
}
PANELS = (
    ("counters", "rate", "counters a second"),
    ("transfers", "rate", "transfers a second *"),
    ("jobs", "rate", "jobs a second"),
    ("restart", "seconds", "restart in seconds (less is better)"),
)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


@dataclass
class Results:
    """`rounds` has a list of values for each work and system."""

    rounds: dict[str, dict[str, list[Values]]] = field(default_factory=dict)

    def add(self, work: str, system: str, values: Values) -> None:
        self.rounds.setdefault(work, {}).setdefault(system, []).append(values)

    def median(self, work: str, system: str, key: str) -> float:
        """0 if it was not measured."""
        found = [each[key] for each in self.rounds.get(work, {}).get(system, []) if key in each]
        return statistics.median(found) if found else 0

    def later_work(self) -> str:
        ratios = [
            f"{ratio:.2f} ({title})"
            for store, title in STORES.items()
            if (ratio := self.median("later", store, "ratio"))
        ]
        start = "Troupe's receivers forget their senders later. "
        if not ratios:
            return start + "That is left out; the row `later` measures it."
        return start + f"With that it takes {' and '.join(ratios)} times the processor time."


def print_table(results: Results) -> None:
    lines = [
        (title, work, key)
        for work, name in RATES.items()
        for title, key in ((f"{name}, a second", "rate"), ("… processor time, µs", "cpu_us"))
    ]
    behind_jobs = lines.index(("… processor time, µs", "jobs", "cpu_us")) + 1
    lines[behind_jobs:behind_jobs] = [
        ("… and for the later deleting, µs", "jobs", "deleting_us"),
        ("… a second with that", "jobs", "net_rate"),
    ]
    lines.append(("seconds from a new start to a change", "restart", "seconds"))
    lines = [line for line in lines if line[1] in results.rounds]
    kinds = [k for k in SYSTEMS if any(k.name in results.rounds[line[1]] for line in lines)]
    if not lines:
        return
    table = [["medians", *(kind.title for kind in kinds)]]
    for title, work, key in lines:
        values = [results.median(work, kind.name, key) for kind in kinds]
        table.append([title, *(number(value) if value else "" for value in values)])
    first, *widths = (max(map(len, column)) for column in zip(*table, strict=True))
    table.insert(1, ["-" * first, *("-" * (width - 1) + ":" for width in widths)])
    for title, *cells in table:
        print("|", " | ".join([title.ljust(first), *map(str.rjust, cells, widths)]), "|")
    if "transfers" in results.rounds:
        print(f"\n{results.later_work()}")
    print()


def ratios(results: Results) -> Iterator[tuple[Row, str]]:
    """Each row with the figures behind it."""
    median = results.median
    for store, title in STORES.items():
        if ratio := median("later", store, "ratio"):
            count, cpu, later = (
                number(median("later", store, key)) for key in ("count", "cpu_us", "later_cpu_us")
            )
            detail = f"{count} transfers: {cpu} µs each, {later} of them later"
            yield Row(f"a transfer with its later work ÷ without, {title}", ratio, None), detail
        if ratio := median("later-jobs", store, "ratio"):
            yield Row(f"a job with its later work ÷ without, {title}", ratio, None), ""
    if awake := median("round-trips", "postgresql", "awake"):
        first, beside = (median("round-trips", "postgresql", key) for key in ("first", "beside"))
        yield Row("round trips, first request to a name", first, None), ""
        yield Row("round trips, awake beside new names", beside, None), f"alone: {awake:.2f}"
    for kind in STATEMENT_KINDS:
        if before := median("pages", "postgresql", f"{kind}_before"):
            after, commits = (
                median("pages", "postgresql", k) for k in (f"{kind}_after", "commits")
            )
            detail = f"{number(before)} pages, and {number(after)} after {commits:,.0f} commits"
            yield Row(f"pages of a {kind} beside a snapshot ÷ before", after / before, 2), detail
    best, peer = max((median("jobs", kind.name, "net_rate"), kind.title) for kind in QUEUES)
    if best and (ours := median("jobs", "postgresql", "net_rate")):
        row = Row(
            "single jobs on PostgreSQL ÷ the best queue there", ours / best, QUEUES_GOAL, True
        )
        yield row, f"that is {peer}; the goal counts the later deleting"
    for work, name, key in (("jobs", "single jobs", "net_rate"), ("batches", "batches", "rate")):
        for store, title in STORES.items():
            ours, theirs = median(work, store, key), median(work, "bullmq", key)
            if ours and theirs:
                yield Row(f"{name} ÷ BullMQ on Redis, {title}", ours / theirs, None), ""
    for store, title in STORES.items():
        if restart := median("restart", store, "seconds"):
            yield Row(f"seconds from a new start to a change, {title}", restart, None), ""


def print_ratios(results: Results) -> None:
    for row, detail in ratios(results):
        show(row)
        if detail:
            print(f"     {detail}")


def draw(results: Results) -> str:
    """A panel for each work, with a bar for each system."""
    left, panel_width, bar_width = 150, 200, 130
    width, height = left + panel_width * len(PANELS) + 30, LINE * (len(SYSTEMS) + 3)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}"'
        ' font-family="sans-serif" font-size="13">',
        f'<rect width="{width}" height="{height}" fill="white"/>',
        label(10, height - 12, f"* {results.later_work()}"),
    ]
    parts += [label(10, LINE * (row + 2), kind.title) for row, kind in enumerate(SYSTEMS)]
    for column, (work, key, title) in enumerate(PANELS):
        x = left + panel_width * column
        values = [results.median(work, kind.name, key) for kind in SYSTEMS]
        parts.append(label(x, 20, title))
        for row, (kind, value) in enumerate(zip(SYSTEMS, values, strict=True)):
            y = LINE * (row + 2)
            if not value:
                parts.append(label(x, y, "–"))
                continue
            length = max(1, round(bar_width * value / max(values)))
            colour = "#2a78b5" if issubclass(kind, Troupe) else "#8a8a8a"
            parts.append(f'<path d="M{x} {y - 4}h{length}" stroke="{colour}" stroke-width="14"/>')
            parts.append(label(x + length + 5, y, number(float(f"{value:.3g}"))))
    return "\n".join([*parts, "</svg>\n"])
