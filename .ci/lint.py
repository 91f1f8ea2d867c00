"""Lints the files that were added after the first release. Every finding is an error."""

import argparse
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from new_files import is_test, language_of, new_files

ROOT = Path(__file__).resolve().parent.parent
BUILD = ROOT / "build/lint"
# The version that ./bootstrap installs. Versions differ in their findings and their layout.
LLVM_VERSION = 22
FINDING = re.compile(r"^(?=\S.*:\d+:\d+: (?:warning|error): )", re.MULTILINE)


class Check(NamedTuple):
    tool: str
    file: str
    flags: list[str]


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command,
        cwd=ROOT,
        check=False,
        errors="replace",
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )


def prepare(*command: str) -> None:
    result = run(*command)
    if result.returncode != 0:
        sys.exit(f"{result.stdout}lint: this command failed: {' '.join(command)}")


def install_ruff() -> str:
    prefix = ROOT / "build/ruff"
    if not (prefix / "bin/ruff").exists():
        if not shutil.which("micromamba"):
            sys.exit(
                "lint: ruff is missing, and Debian has no package of it. Put ruff on the PATH, "
                "or micromamba, with which this command installs ruff from conda-forge."
            )
        channel = ["--override-channels", "-c", "conda-forge"]
        prepare("micromamba", "create", "-y", "-p", str(prefix), *channel, "ruff")
    return str(prefix / "bin/ruff")


def find_program(tool: str) -> str:
    if program := shutil.which(f"{tool}-{LLVM_VERSION}") or shutil.which(tool):
        return program
    if tool == "ruff":
        return install_ruff()
    sys.exit(f"lint: {tool} is missing. Install it; on Debian, run ./bootstrap packages lint")


def checks_of(name: str, selected: list[str], reformat: bool) -> Iterator[Check]:
    language = language_of(ROOT / name)
    if language == "c++":
        yield Check("clang-format", name, ["-i"] if reformat else ["--dry-run", "--Werror"])
        source = str(Path(name).with_suffix(".cpp"))
        if source in selected and f'#include "{name}"' in (ROOT / source).read_text():
            return  # clang-tidy sees this header with its source
        # A header borrows the command of a source nearby, which may lack these folders.
        includes = [f"--extra-arg=-I{folder}" for folder in (ROOT, BUILD / "include")]
        flags = [f"-p={BUILD}", "--quiet", "--use-color=false", "--header-filter=.*"]
        yield Check("clang-tidy", name, [*flags, *includes])
    elif language == "python":
        yield Check("ruff", name, ["check", "--no-cache"])
        if not is_test(name):
            flags = ["--check-untyped-defs", "--follow-imports=silent", "--ignore-missing-imports"]
            yield Check("mypy", name, [*flags, f"--cache-dir={os.devnull}"])
    elif language == "shell":
        yield Check("shellcheck", name, ["--external-sources", "--source-path=SCRIPTDIR"])
    else:
        sys.exit(f"lint: nothing checks {name}. Add eslint and tsc to .ci/lint.py and ./bootstrap.")


def findings_of(check: Check, program: str, selected: list[str]) -> list[str]:
    result = run(program, *check.flags, check.file)
    if result.returncode != 0:
        return [f"{check.file}: {check.tool} failed\n{result.stdout}"]
    # clang-tidy succeeds with warnings. Its own filters would let a warning in an old header pass
    # whenever one of its notes points into a new file.
    paths = {ROOT / name for name in selected}
    warnings = FINDING.split(result.stdout)[1:]
    return [text for text in warnings if (ROOT / text.partition(":")[0]).resolve() in paths]


def select(paths: list[Path]) -> list[str]:
    new = new_files(ROOT)
    selected = set()
    for path in paths:
        if not path.exists():
            sys.exit(f"lint: there is no '{path}'. Name it from the top folder of the project.")
        found = {name for name in new if (ROOT / name).is_relative_to(path.resolve())}
        if not found:
            print(f"lint: '{path}' is left out: it is old, frozen or no source", file=sys.stderr)
        selected |= found
    return sorted(selected)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./bootstrap lint", description=__doc__)
    parser.add_argument("paths", nargs="*", type=Path, help="only these files and folders")
    parser.add_argument("--list", action="store_true", help="only print the names of the files")
    parser.add_argument("--format", action="store_true", help="only reformat the C++ files")
    arguments = parser.parse_args()
    selected = select(arguments.paths or [ROOT])
    if arguments.list:
        sys.stdout.writelines(f"{name}\n" for name in selected)
        return 0

    checks = [check for name in selected for check in checks_of(name, selected, arguments.format)]
    if arguments.format:
        checks = [check for check in checks if check.tool == "clang-format"]
    programs = {tool: find_program(tool) for tool in sorted({check.tool for check in checks})}
    if "clang-tidy" in programs:
        prepare("cmake", "--preset", "lint")

    findings = set()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for found in pool.map(lambda c: findings_of(c, programs[c.tool], selected), checks):
            for text in found:
                if text not in findings:
                    findings.add(text)
                    print(text.rstrip(), flush=True)
    print(f"lint: {len(selected)} files, {len(checks)} checks, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
