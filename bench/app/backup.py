"""troupe-bench backup STORE [STATES]: time and memory of `troupe store import` and `export`.

It measures STATES (a million) and a tenth of them, and leaves the clusters bench-backup-* in the
store. Bounds: at most 100 MB, and at most 12 times the time of the tenth.
"""

import itertools
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

MEGABYTES_MAX = 100
RATIO_MAX = 12
ROUNDS = 3


def write_accounts(path: Path, count: int) -> None:
    with path.open("w") as file:
        file.write('{"troupe_export":1}\n')
        for number in range(count):
            name = f'"account/{number:09}"'
            file.write(f'{{"state":{name},"epoch":1,"version":1,"fields":{{"cents":{number}}}}}\n')
            file.write(f'{{"entry":"from/account/0","of":{name},"value":[1,{number}]}}\n')
        file.write(f'{{"end":true,"states":{count},"entries":{count},"records":0}}\n')


def measure(*words: str) -> tuple[float, float]:
    """Seconds, and the most megabytes in memory."""
    begin = time.monotonic()
    _, status, usage = os.wait4(os.posix_spawnp(words[0], words, os.environ), 0)
    if status != 0:
        sys.exit(f"troupe store {words[2]} has failed")
    return time.monotonic() - begin, usage.ru_maxrss * 1024 / 1e6


def round_trip(store: str, count: int) -> dict[str, tuple[float, float]]:
    place = ("-q", "--store", store, "--cluster", f"bench-backup-{time.time_ns()}")
    with tempfile.TemporaryDirectory() as folder:
        files = {verb: Path(folder, verb) for verb in ("import", "export")}
        write_accounts(files["import"], count)
        costs = {verb: measure("troupe", "store", verb, *place, str(files[verb])) for verb in files}
        with files["import"].open() as given, files["export"].open() as taken:
            if any(a != b for a, b in itertools.islice(zip(given, taken, strict=True), 1, None)):
                sys.exit("the export differs from what was imported")
    return costs


def main() -> int:
    match sys.argv[1:]:
        case [store] if not store.startswith("-"):
            count = 1_000_000
        case [store, states] if states.isdigit():
            count = int(states)
        case _:
            sys.exit(__doc__)
    runs = [round_trip(store, size) for size in (count // 10, count) * ROUNDS]
    has_passed = True
    for verb in ("import", "export"):
        tenth, whole = (statistics.median(run[verb][0] for run in runs[i::2]) for i in (0, 1))
        megabytes = max(run[verb][1] for run in runs)
        print(f"{verb}: {whole:.1f} s, {whole / tenth:.1f} times a tenth, {megabytes:.0f} MB")
        has_passed &= whole <= RATIO_MAX * tenth and megabytes <= MEGABYTES_MAX
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
