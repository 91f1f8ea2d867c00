"""The driver of the command line."""

import json
import subprocess
import time
from collections.abc import Sequence
from subprocess import PIPE
from typing import Any

from nodes import PROGRAMS
from way import PATIENT_SECONDS, Failed, Fields, Way


class CommandWay(Way):
    name = "command line"

    def __init__(self, servers: str) -> None:
        self._servers = servers

    def _start(self, *words: str, seconds: float = PATIENT_SECONDS) -> subprocess.Popen[bytes]:
        line = [str(PROGRAMS / "troupe"), "-s", self._servers, f"--timeout={seconds}s", "-ojsonl"]
        return subprocess.Popen([*line, *words], stdin=PIPE, stdout=PIPE, stderr=PIPE, bufsize=0)

    def _finish(self, process: subprocess.Popen[bytes]) -> list[Any]:
        output, errors = process.communicate()
        if process.returncode:
            raise Failed(f"exit {process.returncode}", errors.decode(errors="replace"))
        return [json.loads(line) for line in output.splitlines()]

    def _run(self, *words: str, seconds: float = PATIENT_SECONDS) -> Any:
        lines = self._finish(self._start(*words, seconds=seconds))
        return lines[0] if len(lines) == 1 else lines

    def ask(self, actor: str, message: str, fields: Fields, seconds: float) -> Any:
        return self._run("ask", actor, message, json.dumps(fields), seconds=seconds)

    def pipeline(self, actor: str, message: str, many: Sequence[Fields], gap: float) -> list[Any]:
        process = self._start("ask", actor, message, "--each-line", "--input-format=json", "-")
        assert process.stdin
        for fields in many:
            try:
                process.stdin.write(json.dumps(fields).encode() + b"\n")
            except BrokenPipeError:
                break  # its exit code says why
            time.sleep(gap)
        return self._finish(process)
