"""run_page.py PAGE PATH…: types the commands of a page's `console` blocks into one shell.

The shell begins in a new folder. A PATH that is a file is linked into it, and a folder is searched
for programs. Each command must print the lines that follow it on the page, and exit with 0. Blanks
between words do not count, and `…` stands for any text within a line. A line that has only `…`
stands for any number of lines. A comment after a command changes the rule:

    # exits with N      the exit code
    # a moment later    the command is repeated until its output fits, but never after a crash

A command that prints an actor's answer, such as `ask`, is repeated only while its exit code says
that it got none. So a wrong value fails at once. If a value has yet to change, the page names the
earlier one: `# a moment later; 0 until then`.

A `python`, `sh` or `toml` block whose first line is a comment such as `# count.py` is saved under
that name first. Python finds the package of clients/python.

Free ports take the place of 7400 to 7409 and of 8400, so that several pages can run at once.
Of Troupe's variables, only TROUPE_LEASE is passed on.
"""

import os
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

WAIT_SECONDS = 60
PORT = re.compile(r"(?<=:)(740\d|8400)\b")
END = re.compile(r"(.*)\x1e(\d+)")
SCRIPT = re.compile(
    r"^```(?:python|sh|toml)\n(# (\w+\.(?:py|sh|toml))\n.*?)^```", re.DOTALL | re.MULTILINE
)
JOB_NOTICE = re.compile(r"bash: line \d+: +\d+ (Killed|Terminated)\b.*")
CRASH_NOTICE = re.compile(r"bash: line \d+: +\d+ (Segmentation|Aborted|Bus|Illegal|Floating|Trace)")
LATER = re.compile(r"# a moment later(?:; (.+) until then)?$")
PRINTS_ANSWER = re.compile(r"\b(ask|state get|work submit|work results)\b")
# The name is not hosted yet, no node answers, the ask was lost, or the key is not known yet.
NO_ANSWER_CODES = (68, 69, 75, 77)
SIGNAL_CODES_FROM = 128


class Step(NamedTuple):
    line: int
    command: str
    output: list[str]


def steps_of(page: str) -> Iterator[Step]:
    for block in re.finditer(r"^```console\n(.*?)^```", page, re.DOTALL | re.MULTILINE):
        for step in re.finditer(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block[1], re.MULTILINE):
            line = page.count("\n", 0, block.start(1) + step.start()) + 1
            yield Step(line, step[1], step[2].splitlines())


def pattern_of(line: str) -> str:
    if line.strip() == "…":
        return r"(?:.*\n)*"
    return ".*".join(map(re.escape, " ".join(line.split()).split("…"))) + r"\n"


def fits(wanted: list[str], printed: list[str]) -> bool:
    text = "".join(" ".join(line.split()) + "\n" for line in printed)
    return re.fullmatch("".join(map(pattern_of, wanted)), text) is not None


class Shell:
    """A bash in a process group of its own. close() ends it and all its jobs."""

    def __init__(self, folder: str, environment: dict[str, str]) -> None:
        self.unread = b""
        self.output, writer = os.pipe()
        reader, self.input = os.pipe()
        self.process = subprocess.Popen(
            ["bash", "--norc"],
            cwd=folder,
            env=environment,
            stdin=reader,
            stdout=writer,
            stderr=writer,
            start_new_session=True,
        )
        os.close(reader)
        os.close(writer)

    def close(self) -> None:
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        os.close(self.input)
        os.close(self.output)

    def run(self, command: str, lines_min: int, deadline: float) -> tuple[int | None, list[str]]:
        """Returns the exit code and the output. The code is None if the time was not enough."""
        os.write(self.input, f"{{ {command}\n}} </dev/null; printf '\\36%d\\n' $?\n".encode())
        code, lines = None, list[str]()
        while code is None or len(lines) < lines_min:
            line = self.read_line(deadline)
            if line is None:
                return None, lines
            if end := END.fullmatch(line):
                code = int(end[2])
                lines += [end[1]] if end[1] else []
            elif not JOB_NOTICE.fullmatch(line):
                lines.append(line)
        return code, lines

    def read_line(self, deadline: float) -> str | None:
        while b"\n" not in self.unread:
            ready, _, _ = select.select([self.output], [], [], max(0, deadline - time.monotonic()))
            if not ready or not (more := os.read(self.output, 65536)):
                return None
            self.unread += more
        line, _, self.unread = self.unread.partition(b"\n")
        return line.decode(errors="replace")


def is_too_early(step: Step, code: int | None, lines: list[str]) -> bool:
    """Whether a command that has printed something else than the page may be repeated."""
    later = LATER.search(step.command)
    if not later or code is None or code >= SIGNAL_CODES_FROM:
        return False
    if not PRINTS_ANSWER.search(step.command):
        return True
    if code != 0:
        return code in NO_ANSWER_CODES
    # The value is one line. What surrounds it, such as a trace, may still be incomplete.
    return any(line == later[1] or fits(step.output[:1], [line]) for line in lines)


def problem_of(step: Step, shell: Shell) -> str | None:
    exits = re.search(r"# exits with (\d+)$", step.command)
    wanted_code = int(exits[1]) if exits else 0
    is_job = re.search(r"&\s*(#.*)?$", step.command)
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        code, lines = shell.run(step.command, len(step.output) if is_job else 0, deadline)
        has_crashed = any(map(CRASH_NOTICE.search, lines))  # `…` must not stand for that
        if code == wanted_code and fits(step.output, lines) and not has_crashed:
            return None
        if has_crashed or not is_too_early(step, code, lines) or time.monotonic() > deadline:
            ending = "does not end" if code is None else f"exits with {code}"
            return "\n".join(
                [f"`{step.command}` {ending}, and prints:", *lines, "The page has:", *step.output]
            )


def reserve_port(stack: ExitStack) -> str:
    """While the socket is bound, the kernel gives its port to nobody else. A node may listen."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return str(holder.getsockname()[1])


def main() -> int:
    page, *paths = map(Path, sys.argv[1:])
    with ExitStack() as stack:
        ports = {str(port): reserve_port(stack) for port in [*range(7400, 7410), 8400]}
        text = PORT.sub(lambda port: ports[port[0]], page.read_text("utf-8"))
        steps = list(steps_of(text))
        if not steps:
            print(f"{page}: there is no command in a `console` block")
            return 1
        work = stack.enter_context(tempfile.TemporaryDirectory())
        for script, name in SCRIPT.findall(text):
            Path(work, name).write_text(script, "utf-8")
        for file in filter(Path.is_file, paths):
            Path(work, file.name).symlink_to(file.resolve())
        folders = [path for path in paths if path.is_dir()]
        folders.append(Path("/usr/bin"))  # Debian's own Python, for which its packages are
        default_address = f"tcp://127.0.0.1:{ports['7400']}"
        environment = {
            "PATH": os.pathsep.join([*(str(f.resolve()) for f in folders), os.environ["PATH"]]),
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": str(Path(__file__).resolve().parents[2] / "clients/python"),
            "TMPDIR": work,
            "TROUPE_TIMEOUT": f"{WAIT_SECONDS}s",
            "TROUPE_LISTEN": default_address,
            "TROUPE_SERVER": default_address,
        }
        if lease := os.environ.get("TROUPE_LEASE"):
            environment["TROUPE_LEASE"] = lease
        shell = Shell(work, environment)
        stack.callback(shell.close)
        for step in steps:
            if problem := problem_of(step, shell):
                print(f"{page}:{step.line}: {problem}")
                for log in sorted(Path(work).glob("*.log")):
                    print(f"\nThe end of {log.name}:")
                    print(*log.read_text("utf-8").splitlines()[-10:], sep="\n")
                return 1
    print(f"{page.name}: {len(steps)} commands print what the page says")
    return 0


if __name__ == "__main__":
    sys.exit(main())
