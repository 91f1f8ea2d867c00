#!/usr/bin/env python3
"""check_layers.py LAYERS_TXT ROOT: names every include and call that layers.txt does not allow.

Prints one line a violation, `file:line: what`, and exits with 1 if there is any.
"""
import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path

SOURCE_SUFFIXES = {".hpp", ".cpp", ".h", ".cc", ".inl"}
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^">]+)[">]')
# Comments, raw strings, strings and characters: where nothing is called.
NOT_CODE = re.compile("|".join([
    r"//[^\n]*", r"/\*.*?\*/", r'R"([^()\\ ]{0,16})\(.*?\)\1"', r'"(?:\\.|[^"\\\n])*"',
    r"'(?:\\.|[^'\\\n])'"]), re.S)



class Rules:
    def __init__(self, path):
        self.layers, self.libraries, self.forbidden, self.testing = {}, [], [], []
        self.frozen, self.with_node, self.private = [], [], []
        self.orders, self.entries = {}, {}
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if line.strip() and not line.startswith("#"):
                try:
                    self.read(line)
                except ValueError as error:
                    sys.exit(f"{path}:{number}: {error}")

    def read(self, line):
        kind, _, rest = line.partition(" ")
        if kind == "layer":
            name, colon, allowed = rest.partition(":")
            if not colon:
                raise ValueError("expected 'layer FOLDER: FOLDERS'")
            self.layers[name.strip()] = allowed.split()
        elif kind == "order":
            folder, _, stems = rest.partition(":")
            self.orders[folder.strip()] = [stem.rstrip("+") for stem in stems.split()]
            self.entries[folder.strip()] = [stem[:-1] for stem in stems.split() if stem[-1] == "+"]
        elif kind == "library":
            what, _, homes = rest.partition(" in ")
            name, *headers = what.split()
            self.libraries.append((name, headers, homes.split()))
        elif kind == "private":
            folder, _, insiders = rest.partition(" to ")
            self.private.append((folder, insiders.split()))
        elif kind == "forbid":
            match = re.fullmatch(r"(.+) in (.+) except (.*) ?: (.+)", rest)
            if not match:
                raise ValueError("expected 'forbid REGEX in FILES except FILES : REASON'")
            pattern, where, homes, reason = match.groups()
            self.forbidden.append((re.compile(pattern), where.split(), homes.split(), reason))
        elif kind == "testing":
            self.testing = rest.removeprefix("in ").split()
        elif kind == "with-node":
            self.with_node = rest.removeprefix("in ").split()
        elif kind == "frozen":
            self.frozen = rest.removeprefix("in ").split()
        else:
            raise ValueError(f"unknown rule '{kind}'")


def matches(name, patterns):
    return any(fnmatchcase(name, pattern) for pattern in patterns)


def layer_of(rules, name):
    """The innermost layer that a file lies in."""
    folders = name.split("/")[:-1]
    layers = ("/".join(folders[:depth]) for depth in range(len(folders), 0, -1))
    return next((layer for layer in layers if layer in rules.layers), None)


def may_include(rules, name, header):
    if matches(name, rules.testing):  # a test may use all that its folder and the rooms in it may
        top = "node" if matches(name, rules.with_node) else name.split("/")[0]
        inside = [layer for layer in rules.layers if layer.split("/")[0] == top]
        allowed = [top] + [entry for layer in inside for entry in rules.layers[layer]]
    else:
        layer = layer_of(rules, name)
        if layer_of(rules, header) == layer:
            return True
        allowed = rules.layers[layer]
    return any(header == entry or header.startswith(entry + "/") for entry in allowed)


def check_order(rules, name, header):
    source, wanted = Path(name), Path(header)
    stems = rules.orders.get(wanted.parent.as_posix(), [])
    if wanted.stem not in stems or matches(name, rules.testing):
        return
    if source.parent != wanted.parent:
        if wanted.stem not in [stems[-1], *rules.entries[wanted.parent.as_posix()]]:
            yield f"'{header}' is inside: include '{wanted.parent}/{stems[-1]}.hpp'"
    elif source.stem not in stems[stems.index(wanted.stem):]:
        yield f"'{source.stem}' comes before '{wanted.stem}', and must not include it"


def check_include(rules, name, header):
    yield from check_order(rules, name, header)
    top = header.split("/")[0]
    if top in rules.layers or top == "troupe":
        if not may_include(rules, name, header):
            yield f"'{layer_of(rules, name)}' must not include '{header}'"
        if "testing" in header.split("/")[:-1] and not matches(name, rules.testing):
            yield f"'{header}' is for tests only"
    for folder, insiders in rules.private:
        if header.startswith(folder + "/") and not matches(name, insiders):
            yield f"'{header}' is private: see {folder}/README.md"
    for library, headers, homes in rules.libraries:
        if matches(header, headers) and not matches(name, homes):
            yield f"'{header}': the home of {library} is {', '.join(homes)}"


def check_file(rules, root, path):
    name = path.relative_to(root).as_posix()
    text = path.read_text(encoding="utf-8", errors="replace")
    for number, line in enumerate(text.splitlines(), 1):
        include = INCLUDE.match(line)
        if include:
            for problem in check_include(rules, name, include.group(2)):
                yield f"{name}:{number}: {problem}"
    code = NOT_CODE.sub(lambda match: "\n" * match.group().count("\n"), text)
    for number, line in enumerate(code.splitlines(), 1):
        for pattern, where, homes, reason in rules.forbidden:
            match = pattern.search(line)
            if match and matches(name, where) and not matches(name, homes):
                yield f"{name}:{number}: '{match.group().strip()}': {reason}"


def main():
    rules, root = Rules(Path(sys.argv[1])), Path(sys.argv[2])
    folders = {layer.split("/")[0] for layer in rules.layers}
    files = sorted(path for folder in folders for path in (root / folder).rglob("*")
                   if path.suffix in SOURCE_SUFFIXES
                   and not matches(path.relative_to(root).as_posix(), rules.frozen))
    problems = [problem for path in files for problem in check_file(rules, root, path)]
    print("\n".join(problems) if problems else f"{len(files)} files follow {sys.argv[1]}")
    sys.exit(1 if problems else 0)


main()
