"""check_skips.py ALLOWED REPORT…: fails if ctest skipped a test that ALLOWED does not list.

Each REPORT is a file that `ctest --output-junit` wrote. A disabled test counts as skipped.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree


def problems_of(report: str, allowed: set[str]) -> Iterator[str]:
    try:
        tests = list(ElementTree.parse(report).iter("testcase"))
    except (OSError, ElementTree.ParseError) as error:
        sys.exit(f"{report}: cannot read this report of ctest: {error}")
    if not tests:
        sys.exit(f"{report}: ctest ran no test")
    for test in tests:
        name, output = test.get("name", ""), test.findtext("system-out", "")
        # A program with many cases succeeds although GoogleTest or unittest skipped some of them.
        is_partial = re.search(r"^(\[  SKIPPED \]|OK \(skipped=)", output, re.MULTILINE)
        is_skipped = is_partial or test.get("status") not in ("run", "fail")
        if is_skipped and re.sub(r"^[at]san:", "", name) not in allowed:
            yield "\n    ".join([f"{name} was skipped", *output.splitlines()[-15:]])


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    listing, *reports = sys.argv[1:]
    allowed = {line.partition("#")[0].strip() for line in Path(listing).read_text().splitlines()}
    problems = [problem for report in reports for problem in problems_of(report, allowed)]
    if problems:
        advice = f"Give this machine what these tests need. Only those in {listing} may be skipped."
        sys.exit("\n".join([*problems, advice]))
    print(f"No test was skipped but those in {listing}.")


if __name__ == "__main__":
    main()
