"""times.py SECONDS STEPS REPORT…: prints where a run that took SECONDS has spent its time.

STEPS has a line for each step: its seconds, its processor seconds and its name. Each REPORT is a
file that `ctest --output-junit` wrote. A run that has failed may lack some, or have cut one off.
"""

import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

SLOWEST_TESTS = 20


def tests_of(report: str) -> Iterator[tuple[float, str]]:
    try:
        tests = list(ElementTree.parse(report).iter("testcase"))
    except (OSError, ElementTree.ParseError):
        return
    for test in tests:
        yield float(test.get("time", "0")), test.get("name", "")


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    seconds, listing, *reports = sys.argv[1:]
    rows = (line.split(maxsplit=2) for line in Path(listing).read_text().splitlines())
    steps = [(float(wall), float(processor), name) for wall, processor, name in rows]
    # The step "lint" includes the line of each linter.
    total = sum(processor for _, processor, name in steps if not name.startswith("lint: "))
    steps.append((float(seconds), total, "all; steps overlap"))
    print(f"\n{'wall s':>8}{'processor s':>13}  step")
    for wall, processor, name in steps:
        print(f"{wall:8.0f}{processor:13.0f}  {name}")
    if tests := sorted((test for report in reports for test in tests_of(report)), reverse=True):
        print(f"\n{'wall s':>8}  the slowest tests")
        for wall, name in tests[:SLOWEST_TESTS]:
            print(f"{wall:8.1f}  {name}")


if __name__ == "__main__":
    main()
