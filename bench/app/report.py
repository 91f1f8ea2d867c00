"""Runs works for some rounds, and prints the median round of each row."""

import argparse
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from chart import against_bound
from works import Row

Works = Mapping[str, Callable[[], Iterator[Row]]]


def show(row: Row) -> None:
    verdict = "" if row.bound is None or row.margin() >= 1 else "  MISSED"
    print(f"{row.title:53} {against_bound(row)}{verdict}")
    for figure in row.figures:
        cpu = f"{figure.cpu_us():10.2f} µs of processor time" if figure.cpu else ""
        if figure.later_cpu:
            cpu += f" ({figure.later_cpu / figure.count * 1e6:.2f} of them later)"
        p99 = f", p99 {figure.p99_ms:.1f} ms" if figure.p99_ms else ""
        print(f"{figure.rate():14,.0f}/s{cpu}{p99}")
    sys.stdout.flush()


def report(
    command: str,
    works: Works,
    rounds: int,
    draw: Callable[[list[Row]], str],
    *flags: argparse.ArgumentParser,
) -> int:
    description = sys.modules["__main__"].__doc__
    parser = argparse.ArgumentParser(f"troupe-bench {command}", None, description, parents=flags)
    names = [name.partition(" (")[0] for name in works]
    parser.add_argument("--only", default="|".join(names), help="some of %(default)s")
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=rounds)
    parser.add_argument("--chart", type=Path, help="an SVG file to write")
    options = parser.parse_args()
    wanted = set(re.findall(r"\w+", options.only.upper()))
    chosen = [name for name in works if wanted.intersection(re.findall(r"\w+", name.upper()))]
    if not chosen:
        parser.error("--only fits none of " + " ".join(names))
    rows = []
    code = 0
    for name in chosen:
        try:
            runs = [list(works[name]()) for _ in range(options.rounds)]
        except (OSError, RuntimeError, subprocess.SubprocessError) as error:
            print(f"{name}: no figure: {error}", file=sys.stderr)
            code = 1
            continue
        for same in zip(*runs, strict=True):
            rows.append(sorted(same, key=Row.margin)[(len(same) - 1) // 2])
            show(rows[-1])
    if options.chart:
        options.chart.write_text(draw(rows), encoding="utf-8")
    return code
