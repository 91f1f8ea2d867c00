"""Selects the files to lint: those that the first release did not have. Needs no git history."""

import os
import re
import zlib
from collections.abc import Iterator
from pathlib import Path

SUFFIXES = {
    "c++": {".cpp", ".cc", ".cxx", ".c", ".hpp", ".hh", ".h", ".inl"},
    "python": {".py", ".pyi"},
    "shell": {".sh", ".bash"},
    "javascript": {".js", ".mjs", ".cjs", ".jsx", ".ts", ".mts", ".cts", ".tsx"},
}
INTERPRETERS = {"python": rb"python[\d.]*", "shell": rb"(ba|da)?sh", "javascript": rb"node"}
FROZEN = re.compile(r"cluster-tests/releases/[^/]+/")
# Moves that the content does not show: the file has changed much.
MOVED = {
    "node/actor.hpp": "actors/api/actor.hpp",
    "node/cluster_loop.hpp": "node/loop/cluster_loop.hpp",
    "node/control_protocol.hpp": "protocol/control_protocol.hpp",
    "node/process/http.cpp": "gateway/http/http.cpp",
}


def language_of(path: Path) -> str | None:
    """The language by the suffix or the `#!` line. None if the file is no source."""
    for language, suffixes in SUFFIXES.items():
        if path.suffix in suffixes:
            return language
    with path.open("rb") as file:
        first_line = file.readline(200)
    for language, interpreter in INTERPRETERS.items():
        if re.match(rb"#!.*\b" + interpreter + rb"\b", first_line):
            return language
    return None


def is_test(name: str) -> bool:
    return re.search(r"\.test\.\w+$|(^|/)(tests/|cluster-tests/|test_[^/]*$)", name) is not None


def line_hashes(path: Path) -> set[str]:
    """The CRC-32 of each line that is long enough to be typical of its file."""
    lines = (line.strip() for line in path.read_bytes().splitlines())
    return {
        f"{zlib.crc32(line):08x}"
        for line in lines
        if len(line) >= 20 and not re.match(rb"#include|#!|(}  // )?namespace", line)
    }


def sources(root: Path) -> Iterator[str]:
    for place, folders, files in os.walk(root):
        folder = Path(place)
        if folder == root:
            folders[:] = set(folders) - {".git", ".cache", "build", "node_modules"}
        elif "pyproject.toml" in files:
            folders[:] = set(folders) - {"build"}  # pip leaves copies there
        elif {"CMakeCache.txt", "pyvenv.cfg"} & set(files):
            folders.clear()
            continue
        for path in (folder / file for file in files):
            if path.is_file() and language_of(path):
                yield path.relative_to(root).as_posix()


def new_files(root: Path) -> list[str]:
    """The sources that are neither in .ci/old-files.txt, nor moved from there, nor frozen."""
    lines = (root / ".ci/old-files.txt").read_text().splitlines()
    rows = (line.split() for line in lines if line and not line.startswith("#"))
    old = {MOVED.get(name, name): set(sample) for name, *sample in rows}
    new = {
        name: line_hashes(root / name)
        for name in sorted(sources(root))
        if name not in old and not FROZEN.match(name)
    }
    for name, sample in old.items():
        if new and not (root / name).exists():
            shared, heir = max((len(sample & hashes), path) for path, hashes in new.items())
            if 2 * shared > len(sample):
                del new[heir]
    return list(new)
