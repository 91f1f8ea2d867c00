"""Lints the files that were added after the first release. Every finding is an error."""

import argparse
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from changed_sources import changed_sources, edited_sources
from new_files import is_test, language_of, new_files

ROOT = Path(__file__).resolve().parent.parent
BUILD = ROOT / "build/lint"
# The version that ./bootstrap installs. Versions differ in their findings and their layout.
LLVM_VERSION = 22
NPM_TOOLS = ("eslint", "tsc")
SLOW_STARTERS = (*NPM_TOOLS, "clang-format")
TSC_FLAGS = "--noEmit --strict --allowJs --checkJs --target es2024 --module preserve".split()
FINDING = re.compile(r"^(?=\S.*:\d+:\d+: (?:warning|error): )", re.MULTILINE)
BATCH_SOURCES_MAX = 64
TEST_COPIES = BUILD / "test-copies"
USING = re.compile(r"^\s*using [\w:]*::(\w+);", re.MULTILINE)
COMMENT_OR_TEXT = re.compile(r'//.*|"(?:[^"\\\n]|\\.)*"')


class Check(NamedTuple):
    tool: str
    file: str
    flags: list[str]
    other_files: tuple[str, ...] = ()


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
    path = ROOT / "node_modules/.bin" if tool in NPM_TOOLS else None
    if program := shutil.which(f"{tool}-{LLVM_VERSION}") or shutil.which(tool, path=path):
        return program
    if tool == "ruff":
        return install_ruff()
    sys.exit(f"lint: {tool} is missing. Install it; on Debian, run ./bootstrap packages lint")


def included_by(selected: list[str]) -> set[str]:
    """An include names a header from the root or, in the examples, from its own folder."""
    sources = [Path(name) for name in selected if language_of(ROOT / name) == "c++"]
    pattern = re.compile(r'^#include "(.+\.hpp)"', re.MULTILINE)
    return {
        str(folder / name)
        for path in sources
        for name in pattern.findall((ROOT / path).read_text(errors="replace"))
        for folder in (Path(), path.parent)
    }


def checks_of(name: str, included: set[str], reformat: bool) -> Iterator[Check]:
    language = language_of(ROOT / name)
    if language == "c++":
        yield Check("clang-format", name, ["-i"] if reformat else ["--dry-run", "--Werror"])
        if name in included:
            return  # clang-tidy sees this header with the file that includes it
        # A header borrows the command of a source nearby, which may lack these folders.
        includes = [f"--extra-arg=-I{folder}" for folder in (ROOT, BUILD / "include")]
        flags = [f"-p={BUILD}", "--quiet", "--use-color=false", "--header-filter=.*"]
        yield Check("clang-tidy", name, [*flags, *includes])
    elif language == "python":
        yield Check("ruff", name, ["check", "--no-cache"])
        if not is_test(name):
            flags = ["--check-untyped-defs", "--follow-imports=silent", "--ignore-missing-imports"]
            yield Check("mypy", name, flags)
    elif language == "shell":
        yield Check("shellcheck", name, ["--external-sources", "--source-path=SCRIPTDIR"])
    else:
        is_typescript = Path(name).suffix in (".ts", ".mts", ".cts", ".tsx")
        if not is_typescript:
            yield Check("eslint", name, ["--max-warnings=0"])
        if is_typescript or not is_test(name):
            yield Check("tsc", name, TSC_FLAGS)


def gathered(checks: list[Check]) -> list[Check]:
    """Gives all files to one run of each tool whose start takes longer than a file."""
    groups: dict[tuple[str, str], list[Check]] = {}
    for check in checks:
        place = "" if check.tool in SLOW_STARTERS else check.file
        if check.tool == "mypy" and place.endswith(".py"):
            place = str(Path(place).parent)  # other folders have modules of the same names
        groups.setdefault((check.tool, place), []).append(check)
    return [
        first._replace(other_files=tuple(check.file for check in others))
        for first, *others in groups.values()
    ]


def is_program(text: str) -> bool:
    return "\nint main(" in text


def needs_own_run(text: str) -> bool:
    """clang-tidy finds unused using-declarations only in the file that it was given."""
    code = COMMENT_OR_TEXT.sub("", text)
    for using in USING.finditer(code):
        if not re.search(rf"(?<![:\w.>]){using[1]}\b", code[using.end() :]):
            return True
    # Such a program cannot be put into another namespace.
    is_inside = re.search(r'^(namespace|struct) troupe|^#include "', text, re.MULTILINE)
    return is_program(text) and bool(is_inside)


def path_for_batch(name: str) -> Path:
    """Tests and programs share many names. A copy has the same lines, in a namespace of its own."""
    own = re.sub(r"\W", "_", name)
    text = (ROOT / name).read_text(errors="replace")
    if is_program(text):
        head = [*re.finditer(r"^#include .*\n(?=\n)", text, re.MULTILINE)]
        at = head[-1].end() if head else 0
        text = f"{text[:at]}namespace {own} {{{text[at:]}}}\n"
    elif name.endswith(".test.cpp"):
        opening = f"namespace {{ namespace {own} {{"
        text = re.sub(r"^namespace \{$", opening, text, flags=re.MULTILINE)
        text = re.sub(r"^\}  // namespace$", "}}", text, flags=re.MULTILINE)
    else:
        return ROOT / name
    copy = TEST_COPIES / name
    copy.parent.mkdir(parents=True, exist_ok=True)
    copy.write_text(text)
    return copy


def batched(checks: list[Check]) -> list[Check]:
    """Gives clang-tidy the sources in batches: most of its time goes into headers."""
    commands = json.loads((BUILD / "compile_commands.json").read_text())
    # Tests and programs of one top folder are together if their options are the same.
    options = {row["file"]: re.sub(r" -o (\S+?/).*", r"\1", row["command"]) for row in commands}
    runs: list[Check] = []
    groups: dict[tuple[str, bool, bool], list[Check]] = {}
    for check in checks:
        path = ROOT / check.file
        is_source = check.tool == "clang-tidy" and str(path) in options
        if is_source and not needs_own_run(text := path.read_text(errors="replace")):
            group = (options[str(path)], check.file.endswith(".test.cpp"), is_program(text))
            groups.setdefault(group, []).append(check)
        else:
            runs.append(check)
    for same in groups.values():
        count = -(-len(same) // BATCH_SOURCES_MAX)
        for part in range(count):
            first, *others = same[part * len(same) // count : (part + 1) * len(same) // count]
            runs.insert(0, first._replace(other_files=tuple(check.file for check in others)))
    return runs


def parts_of(batch: Check, output: str) -> list[Check]:
    """Splits a failed batch: each source with an error runs alone, and the rest stays together."""
    names = (batch.file, *batch.other_files)
    failed = [name for name in names if re.search(rf"{re.escape(name)}:\d+:\d+: error", output)]
    rest = [name for name in names if name not in failed]
    if not failed:  # the error is in a header, which any of them may include
        failed, rest = rest, []
    groups = [[name] for name in failed] + ([rest] if rest else [])
    return [Check(batch.tool, first, batch.flags, tuple(others)) for first, *others in groups]


def findings_of(check: Check, program: str, selected: list[str]) -> list[str]:
    if check.tool == "clang-tidy" and check.other_files:
        others = [f"--extra-arg=-include{path_for_batch(name)}" for name in check.other_files]
        result = run(program, *check.flags, "--extra-arg=-ferror-limit=0", *others, check.file)
        if result.returncode != 0:  # an error, or two of the sources have a name in common
            why = re.findall(r".*error: .*", result.stdout)[:1]
            print(f"lint: the batch of {check.file} falls apart: {why}", file=sys.stderr)
            parts = parts_of(check, result.stdout)
            return [text for part in parts for text in findings_of(part, program, selected)]
    elif check.tool == "mypy":  # without a cache, most of its time goes into the standard library
        cache = BUILD / "mypy" / threading.current_thread().name
        result = run(program, *check.flags, f"--cache-dir={cache}", check.file, *check.other_files)
    else:
        result = run(program, *check.flags, check.file, *check.other_files)
    if result.returncode != 0:
        subject = "lint" if check.other_files else check.file
        return [f"{subject}: {check.tool} failed\n{result.stdout}"]
    # clang-tidy succeeds with warnings. Its own filters would let a warning in an old header pass
    # whenever one of its notes points into a new file.
    paths = {ROOT / name for name in selected}
    warnings = FINDING.split(result.stdout.replace(str(TEST_COPIES), str(ROOT)))[1:]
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


def without_unchanged(checks: list[Check], changed: set[str] | None) -> list[Check]:
    """Only clang-tidy is slow enough to be spared what an earlier commit has passed."""
    if changed is None:
        print("lint: no earlier commit with these settings, so clang-tidy reads all files")
        return checks
    return [check for check in checks if check.tool != "clang-tidy" or check.file in changed]


@contextlib.contextmanager
def timed(name: str, steps: Path | None) -> Iterator[None]:
    """Appends the time of the programs that end meanwhile to `steps`, as times.py reads it."""
    began, before = time.monotonic(), os.times()
    yield
    if steps:
        after = os.times()
        processor = after.children_user - before.children_user
        processor += after.children_system - before.children_system
        with steps.open("a") as file:
            file.write(f"{time.monotonic() - began:.1f} {processor:.1f} {name}\n")


def main() -> int:
    parser = argparse.ArgumentParser(prog="./bootstrap lint", description=__doc__)
    parser.add_argument("paths", nargs="*", type=Path, help="only these files and folders")
    parser.add_argument("--list", action="store_true", help="only print the names of the files")
    parser.add_argument("--format", action="store_true", help="only reformat the C++ files")
    parser.add_argument(
        "--changed", action="store_true", help="spare clang-tidy what the parent branch has too"
    )
    parser.add_argument(
        "--edited", metavar="COMMIT", help="give clang-tidy only the files edited since then"
    )
    parser.add_argument("--times", type=Path, help="append the time of each linter to this file")
    arguments = parser.parse_args()
    selected = select(arguments.paths or [ROOT])
    if arguments.list:
        sys.stdout.writelines(f"{name}\n" for name in selected)
        return 0

    included = included_by(selected)
    checks = [check for name in selected for check in checks_of(name, included, arguments.format)]
    if arguments.format:
        checks = [check for check in checks if check.tool == "clang-format"]
    if arguments.changed:
        checks = without_unchanged(checks, changed_sources(ROOT))
    if arguments.edited:
        checks = without_unchanged(checks, edited_sources(ROOT, arguments.edited, selected))
    programs = {tool: find_program(tool) for tool in sorted({check.tool for check in checks})}
    runs = gathered(checks)
    if "clang-tidy" in programs:
        prepare("cmake", "--preset", "lint")
        if any(name.startswith("examples/twins/") for name in selected):  # protoc writes a header
            prepare("cmake", "--build", str(BUILD), "--target", "examples/twins/telemetry.pb.h")
        runs = batched(runs)

    findings = set()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for tool in programs:  # one after the other, so that each has a time of its own
            own = [check for check in runs if check.tool == tool]
            with timed(f"lint: {tool}", arguments.times):
                for found in pool.map(lambda c: findings_of(c, programs[c.tool], selected), own):
                    for text in found:
                        if text not in findings:
                            findings.add(text)
                            print(text.rstrip(), flush=True)
    print(f"lint: {len(selected)} files, {len(checks)} checks, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
