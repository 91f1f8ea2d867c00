#!/usr/bin/env python3
"""Compiles a small program in turn with the headers of another release and with those of this tree.

Prints the median processor time of each, and fails if this tree takes longer.
"""

from __future__ import annotations

import argparse
import resource
import shlex
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

PROGRAM = """
#include "node/troupe.hpp"  // installed as <troupe/troupe.hpp>

struct Add {
  using Reply = int;
  int by = 0;
  TROUPE_MESSAGE(Add, by)
};
struct Counter : troupe::Actor {
  using Protocol = troupe::Protocol<Add>;
  int on(const Add& add) { return count += add.by; }
  int count = 0;
  TROUPE_STATE(count)
};
int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Counter>("counter/*");
  return node.run();
}
"""


def processor_seconds(command: list[str], folder: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, cwd=folder, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", type=Path, help="the source tree of the other release")
    parser.add_argument("--compiler", default="g++", help="with its flags, such as 'clang++ -O2'")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    trees = [options.other.resolve(), Path(__file__).resolve().parents[1]]
    command = [*shlex.split(options.compiler), "-std=c++20", "-I.", "-c", "main.cpp"]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "main.cpp").write_text(PROGRAM)
        Path(folder, "troupe").mkdir()
        Path(folder, "troupe/headers_hash.hpp").write_text(  # CMake would write it
            '#include "base/version.hpp"\n#define TROUPE_HEADERS_HASH "0123456789abcdef"\n'
        )
        rounds = [
            [processor_seconds([*command, f"-I{tree}"], folder) for tree in trees]
            for _ in range(options.rounds)
        ]
    other, own = (statistics.median(times[i] for times in rounds) for i in (0, 1))
    ratios = ", ".join(f"{times[1] / times[0]:.2f}" for times in rounds)
    print(f"{options.compiler}: other {other:.2f} s, this {own:.2f} s; ratios by round: {ratios}")
    return int(own > other)


if __name__ == "__main__":
    sys.exit(main())
