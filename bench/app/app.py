"""Measures an application on three nodes, and other systems in turn. Prints the median round."""

import argparse
import re
import subprocess
import sys
from pathlib import Path

from chart import against_gate, draw
from works import WORKS, Row


def show(row: Row) -> None:
    print(f"{row.title:54}{against_gate(row)}{'' if row.margin() >= 1 else '  MISSED'}")
    for figure in row.figures:
        cpu = f"{figure.cpu_us():10.2f} µs of processor time" if figure.cpu else ""
        p99 = f", p99 {figure.p99_ms:.1f} ms" if figure.p99_ms else ""
        print(f"{figure.rate():14,.0f}/s{cpu}{p99}")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser("troupe-bench app", description=__doc__)
    parser.add_argument("--only", default="|".join(WORKS), help="such as 'A1|A4'")
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=3)
    parser.add_argument("--chart", type=Path, help="an SVG file to write")
    options = parser.parse_args()
    wanted = set(re.findall(r"\w+", options.only.upper()))
    chosen = [name for name in WORKS if wanted.intersection(name.split())]
    if not chosen:
        parser.error("--only fits none of " + " ".join(WORKS))
    rows = []
    code = 0
    for name in chosen:
        try:
            rounds = [list(WORKS[name]()) for _ in range(options.rounds)]
        except (OSError, RuntimeError, subprocess.SubprocessError) as error:
            print(f"{name}: no figure: {error}", file=sys.stderr)
            code = 1
            continue
        for same in zip(*rounds, strict=True):
            rows.append(sorted(same, key=Row.margin)[(len(same) - 1) // 2])
            show(rows[-1])
    if options.chart:
        options.chart.write_text(draw(rows), encoding="utf-8")
    return code


sys.exit(main())
