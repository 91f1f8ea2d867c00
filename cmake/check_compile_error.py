#!/usr/bin/env python3
"""check_compile_error.py ROOT SOURCE CASE COMPILER…: holds what a compiler says first against the source.

SOURCE does not compile with the macro CASE. Its lines from `#ifdef CASE` to `#endif` begin with `// error: WORDS`:
all words, in this order, are part of the first line of the compiler's output that is an error; blanks do not count,
because compilers differ in them. Where that names something deleted, the output also shows the comment behind
`= delete;`, which says what to do. Each line that ends in `// refused` has an error of its own. An ignored result is
an error. After a line `// shows: TEXT`, the output has that text. If the compilers differ, there is one line
`// error of GNU: WORDS` and one `// error of Clang: WORDS`.
"""
import itertools
import os
import re
import subprocess
import sys


def main():
    root, source, case, compiler = sys.argv[1], sys.argv[2], sys.argv[3], sys.argv[4:]
    with open(source, encoding="utf-8") as file:
        lines = file.read().splitlines()
    begin = lines.index(f"#ifdef {case}")
    end = lines.index("#endif", begin)
    expected = list(itertools.takewhile(lambda line: line.startswith("// error"), lines[begin + 1:]))
    if len(expected) > 1:
        version = subprocess.run([compiler[0], "--version"], capture_output=True, text=True, check=True).stdout
        expected = [line for line in expected if ("of Clang" in line) == ("clang" in version)]
    said = re.fullmatch(r"// error(?: of [^:]*)?: (.*)", "".join(expected))
    if not said:
        sys.exit(f"{source}:{begin + 2}: no '// error: WORDS'")
    run = subprocess.run([*compiler, "-std=c++20", "-fsyntax-only", "-Werror=unused-result", f"-D{case}", "-I", root,
                          source], capture_output=True, text=True, check=False, env={**os.environ, "LC_ALL": "C"})
    if run.returncode == 0:
        sys.exit(f"{case}: it compiles")
    error = next((line for line in run.stderr.splitlines() if "error: " in line), "")
    print(error)
    rest = error.replace(" ", "")
    for word in said[1].split():
        _, found, rest = rest.partition(word)
        if not found:
            sys.exit(f"{case}: the first error does not say '{word}':\n{run.stderr[:4000]}")
    if "deleted" in error and not re.search(r"= delete;  // \S", run.stderr):
        sys.exit(f"{case}: the error does not show what to do:\n{run.stderr[:4000]}")
    reported = {int(line) for line in re.findall(re.escape(source) + r":(\d+):\d+: error: ", run.stderr)}
    for number, line in enumerate(lines[begin:end], begin + 1):
        if line.startswith("// shows: ") and line.removeprefix("// shows: ") not in run.stderr:
            sys.exit(f"{source}:{number}: the output lacks this:\n{run.stderr[:4000]}")
        if line.endswith("// refused") and number not in reported:
            sys.exit(f"{source}:{number}: it compiles")


main()
