"""troupe-bench in-turn OTHER [JOBS [ROUNDS]]: the processor time of short jobs, against a release.

OTHER is the folder with the programs of another build, made with -DTROUPE_BENCH=ON. Both builds
run the same empty jobs in turn, on a folder. The time is that of all their processes, without
later work. Gate: this build takes at most 1.05 times as much.
"""

import ctypes
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

RATIO_MAX = 1.05
JOBS, ROUNDS = 100_000, 7
PR_SET_CHILD_SUBREAPER = 36
WORKS = {
    "a batch on three nodes": ["batches", "growth"],
    "deliver() on one node": ["durable", "jobs"],
}


def processor_seconds(program: str, work: list[str], jobs: int) -> float:
    before = os.times()
    with tempfile.TemporaryDirectory() as store:
        command = [program, *work, store, str(jobs), "--skip-later"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        try:
            while True:  # its nodes end after it, as children of this process
                os.wait()
        except ChildProcessError:
            after = os.times()
    return sum(after[2:4]) - sum(before[2:4])


def main(words: list[str]) -> int:
    if not 1 <= len(words) <= 3 or not all(word.isdecimal() and int(word) for word in words[1:]):
        print(__doc__, file=sys.stderr)
        return 64
    other = Path(words[0]) / "bench-nodes"
    if not other.exists():
        print(f"there is no {other}: build it with -DTROUPE_BENCH=ON", file=sys.stderr)
        return 69
    jobs, rounds = [*map(int, words[1:]), *[JOBS, ROUNDS][len(words) - 1 :]]
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    is_met = True
    for name, work in WORKS.items():
        ratios = []
        for number in range(rounds):
            programs = ["bench-nodes", str(other)]
            order = programs if number % 2 == 0 else programs[::-1]  # each goes first in turn
            seconds = {program: processor_seconds(program, work, jobs) for program in order}
            ratios.append(seconds[programs[0]] / seconds[programs[1]])
        median = statistics.median(ratios)
        is_met &= median <= RATIO_MAX
        each = " ".join(f"{ratio:.2f}" for ratio in ratios)
        print(f"{name}: {median:.3f} times the other (gate: {RATIO_MAX}; rounds: {each})")
    return 0 if is_met else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
