"""times.py SECONDS STEPS REPORT…: prints where a run that took SECONDS has spent its time,
and why its first tests have failed.

STEPS has a line for each step: its seconds, its processor seconds and its name. Each REPORT is a
file that `ctest --output-junit` wrote. A run that has failed may lack some, or have cut one off.
"""

import re
import sys
from pathlib import Path
from xml.etree import ElementTree

SLOWEST_TESTS = 20
FAILED_TESTS = 3
FAILURE_LINES = 10
TELLING = re.compile(r"^(FAIL|ERROR|SUMMARY|\w*Error):|: Failure|, in test_")


def tests_of(report: str) -> list[ElementTree.Element]:
    try:
        return list(ElementTree.parse(report).iter("testcase"))
    except (OSError, ElementTree.ParseError):
        return []


def print_failures(tests: list[ElementTree.Element]) -> None:
    """Last, because only the end of a run's output may be kept."""
    failed = [test for test in tests if test.find("failure") is not None]
    for test in failed[:FAILED_TESTS]:
        lines = test.findtext("system-out", "").splitlines()
        telling = [line for line in lines[:-FAILURE_LINES] if TELLING.search(line)]
        print(f"\nfrom the output of {test.get('name')}:")
        for line in telling[:FAILURE_LINES] + lines[-FAILURE_LINES:]:
            print(f"  {line:.300}")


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
    tests = [test for report in reports for test in tests_of(report)]
    if times := [(float(test.get("time", "0")), test.get("name", "")) for test in tests]:
        print(f"\n{'wall s':>8}  the slowest tests")
        for wall, name in sorted(times, reverse=True)[:SLOWEST_TESTS]:
            print(f"{wall:8.1f}  {name}")
    print_failures(tests)


if __name__ == "__main__":
    main()
