"""Finds the C++ files in which clang-tidy can find something that the parent branch lacks."""

import re
import subprocess
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from new_files import SUFFIXES, sources

PARENTS = ("refs/remotes/origin/main", "refs/heads/main")
# These decide which files are read, with which options, and what is a finding.
SETTINGS = re.compile(
    r"(.*/)?\.clang-tidy|\.ci/(lint\.py|new_files\.py|changed_sources\.py|old-files\.txt)"
    r"|CMakePresets\.json|cmake/(toolchain|dependencies|build_dependencies|public_face)\.cmake"
)
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)


def git(root: Path, *arguments: str) -> str | None:
    """None if the command fails, or there is no git."""
    try:
        done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return None
    return done.stdout.decode(errors="surrogateescape").rstrip("\n")


def changed_files(root: Path) -> set[str] | None:
    """Since this branch has left its parent, committed or not. None if it has no parent."""
    if git(root, "rev-parse", "--show-toplevel") != str(root):
        return None  # an archive, perhaps inside another repository
    base = next(filter(None, (git(root, "merge-base", "HEAD", name) for name in PARENTS)), None)
    # In a fresh clone HEAD is the parent branch, and nothing says that anybody has linted it.
    if base is None or base == git(root, "rev-parse", "HEAD"):
        return None
    return files_since(root, base)


def files_since(root: Path, base: str) -> set[str] | None:
    """None if git lacks that commit."""
    edited = git(root, "diff", "--name-only", "--no-renames", "-z", base, "--")
    added = git(root, "ls-files", "--others", "--exclude-standard", "-z")
    if edited is None or added is None:
        return None
    return set(f"{edited}\0{added}".split("\0")) - {""}


def includes_of(root: Path, names: Iterable[str]) -> dict[str, list[str]]:
    return {
        name: INCLUDE.findall((root / name).read_text(errors="replace"))
        for name in names
        if PurePosixPath(name).suffix in SUFFIXES["c++"]
    }


def edited_sources(root: Path, base: str, among: list[str]) -> set[str] | None:
    """The files edited since `base`, and one includer of each such header. None stands for all."""
    is_checkout = git(root, "rev-parse", "--show-toplevel") == str(root)
    edited = files_since(root, base) if is_checkout else None
    if edited is None:
        return None
    includers: dict[str, set[str]] = {}
    for name, headers in includes_of(root, among).items():
        for header in headers:
            for path in (header, str(PurePosixPath(name).parent / header)):
                includers.setdefault(path, set()).add(name)
    chosen = edited & set(among)
    pending = sorted(chosen)
    for header in pending:
        if (found := includers.get(header)) and not found & chosen:
            # Tests take longest, and a header needs an includer in turn.
            first = min(found, key=lambda name: (name.endswith(".hpp"), ".test." in name, name))
            chosen.add(first)
            pending.append(first)
    return chosen


def changed_sources(root: Path) -> set[str] | None:
    """The files whose text or headers differ from the parent branch. None stands for all."""
    changed = changed_files(root)
    if changed is None or any(map(SETTINGS.fullmatch, changed)):
        return None
    includes = includes_of(root, sources(root))
    # A header is known by its name without folders. That may take a file too many, but never too
    # few, however its include is spelled.
    known = {PurePosixPath(name).name for name in includes}
    while True:
        differing = {PurePosixPath(name).name for name in changed}
        has_header = any(name.endswith(".hpp") for name in differing)
        reached = {
            name
            for name, headers in includes.items()
            for header in map(PurePosixPath, headers)
            # The build writes some headers of <troupe/…>, which may lead to any other.
            if header.name in differing
            or (has_header and header.parts[0] == "troupe" and header.name not in known)
        }
        if reached <= changed:
            return changed
        changed |= reached
