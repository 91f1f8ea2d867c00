"""check_symbols.py ARCHIVE…: lists the foreign symbols that these archives define.

It fails if the linker could mix one with that of a program's own version of a library.
"""

import re
import subprocess
import sys
from collections import defaultdict

# A process has one standard library and one cctz, both compiled. The names of fmt have a version.
HARMLESS = re.compile(r"troupe\w*|std|cctz|_\w+|fmt::v\d+")
# What precedes the first name of a symbol: marks of tables, guards, thunks, scopes and qualifiers.
FIRST_NAME = re.compile(r"_Z(?:T[VTISHWC]|G[VR]|T[hv][n\d_]+_|[ZNLKVROPFM])*(\d+)")
# The standard library's templates are as foreign as their arguments.
PRIVATE = ("boost", "asio", "CLI", "spdlog", "zmq", "toml", "msgpack", "nlohmann")
ARGUMENT = re.compile("N(" + "|".join(f"{len(name)}{name}" for name in PRIVATE) + ")")


def owner_of(symbol: str) -> str:
    """The outermost namespace of a mangled name, or the name itself."""
    symbol = symbol.removeprefix("DW.ref.")
    if argument := ARGUMENT.search(symbol):
        return argument[1].lstrip("0123456789")
    first = FIRST_NAME.match(symbol)
    if not first:
        return "std" if symbol.startswith("_Z") else symbol
    rest = symbol[first.end() :]
    version = re.match(r"fmt(?:2(v\d)|3(v\d\d))", rest)
    return f"fmt::{version[1] or version[2]}" if version else rest[: int(first[1])]


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    listing = subprocess.check_output(["nm", "-g", "--defined-only", *sys.argv[1:]], text=True)
    owners: dict[str, set[str]] = defaultdict(set)
    for symbol in set(re.findall(r"(?m)^\w+ \w (\S+)$", listing)):
        owners[owner_of(symbol)].add(symbol)
    if "troupe" not in owners:
        sys.exit("These archives have no symbol of Troupe.")
    for owner, symbols in sorted(owners.items()):
        verdict = "" if HARMLESS.fullmatch(owner) else f": CAN COLLIDE, as {min(symbols, key=len)}"
        print(f"{len(symbols):7} {owner}{verdict}")
    if not all(map(HARMLESS.fullmatch, owners)):
        sys.exit("Give each such library a name of Troupe's own, in cmake/sealed_libraries.cmake.")


if __name__ == "__main__":
    main()
