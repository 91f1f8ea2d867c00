"""The driver of the command line."""

import json
import re
import subprocess
import tempfile
import time
from collections.abc import Sequence
from subprocess import PIPE
from typing import Any

from nodes import PROGRAMS
from way import PATIENT_SECONDS, Failed, Fields, Way, as_json


def payload_of(fields: Fields) -> str:
    """An argument, or a file if the system would refuse so long an argument."""
    text = as_json(fields)
    if len(text) < 100_000:
        return text
    with tempfile.NamedTemporaryFile("w", dir=".", delete=False) as file:
        file.write(text)
    return f"@{file.name}"


class CommandWay(Way):
    name = "command line"

    def __init__(self, servers: str, key: str = "") -> None:
        super().__init__()
        self._keys = ["--keys", key] if key else []
        self._servers = servers

    def _start(
        self, *words: str, seconds: float | None = PATIENT_SECONDS
    ) -> subprocess.Popen[bytes]:
        line = [str(PROGRAMS / "troupe"), "-s", self._servers, *self._keys]
        line += [f"--timeout={seconds}s"] if seconds else []
        line += words if "-ojson" in words else ["-ojsonl", *words]
        return subprocess.Popen(line, stdin=PIPE, stdout=PIPE, stderr=PIPE, bufsize=0)

    def _finish(self, process: subprocess.Popen[bytes]) -> bytes:
        output, errors = process.communicate()
        if process.returncode:
            raise Failed(f"exit {process.returncode}", errors.decode(errors="replace"))
        self.warnings += re.findall(r"warning: .*", errors.decode())
        return output

    def _run(self, *words: str, seconds: float | None = PATIENT_SECONDS) -> Any:
        output = self._finish(self._start(*words, seconds=seconds))
        lines = [json.loads(line) for line in output.splitlines()]
        return lines[0] if len(lines) == 1 else lines

    def ask(self, actor: str, message: str, fields: Fields, seconds: float | None) -> Any:
        return self._run("ask", actor, message, payload_of(fields), seconds=seconds)

    def pipeline(
        self, actor: str, message: str, many: Sequence[Fields], gap: float, seconds: float | None
    ) -> list[Any]:
        flags = ["--each-line", "--input-format=json", "-"]
        process = self._start("ask", actor, message, *flags, seconds=seconds)
        assert process.stdin
        for fields in many:
            try:
                process.stdin.write(as_json(fields).encode() + b"\n")
            except BrokenPipeError:
                break  # its exit code says why
            time.sleep(gap)
        try:
            return [json.loads(line) for line in self._finish(process).splitlines()]
        except Failed as failure:
            failure.is_unanswered |= failure.sign == "exit 2"  # only some lines have got a reply
            raise

    def send(self, actor: str, message: str, fields: Fields, seconds: float) -> None:
        self._run("send", actor, message, payload_of(fields), seconds=seconds)

    def publish(self, topic: str, message: str, fields: Fields) -> None:
        self._run("pub", topic, message, payload_of(fields))

    def listen(self, topic: str) -> Any:
        return self._run("sub", topic, "--count=1")["fields"]

    def state(self, actor: str) -> Any:
        return self._run("state", "get", actor)

    def submit(self, batch: str, pool: str, message: str, job: Fields, *flags: str) -> None:
        options = ["--" + flag.replace("_", "-") for flag in flags]
        options += ["--id", batch, "--attempts=1"]
        self._run("work", "submit", pool, message, payload_of(job), *options)

    def result(self, batch: str, message: str, seconds: float) -> Any:
        return self._run("work", "results", batch, seconds=seconds)["reply"]

    def follow(self, batch: str) -> Any:
        return [result["index"] for result in self._run("work", "wait", batch)]

    def batches(self, prefix: str) -> Any:
        ids = sorted(each["id"] for each in self._list("--limit=1000")["batches"])
        return [each for each in ids if each.startswith(prefix)]

    def accept(self, batch: str) -> Any:
        return self._run("work", "accept", "--batch", batch)["is_accepted"]

    def logs(self, batch: str) -> Any:
        return "".join(part["text"] for part in self._run("work", "logs", f"{batch}/0")["parts"])

    def count_failed(self, pool: str) -> Any:
        return sum(each["failed"] for each in self._list("--receiver", pool)["receivers"])

    def retry_failed(self, pool: str) -> Any:
        return self._run("work", "retry", "--failed", "--receiver", pool)["changed"]

    def accept_failed(self, pool: str) -> Any:
        return self._run("work", "accept", "--failed", "--receiver", pool)["changed"]

    def order(self, verb: str, name: str) -> None:
        words = {
            "show_job": ["work", "show", f"{name}/0"],
            "retry_job": ["work", "retry", f"{name}/0"],
            "cancel_job": ["work", "cancel", f"{name}/0"],
            "cancel_batch": ["work", "cancel", "--batch", name],
            "cancel_batches": ["work", "cancel", "--prefix", name],
            "set_schedule": ["schedule", "set", name, "@yearly", "say", "Run", "{}"],
            "remove_schedule": ["schedule", "rm", name],
            "pause_pool": ["work", "pause", name],
        }[verb]
        process = self._start(*words)
        output, errors = process.communicate()
        # `work show` falls back to what an observer may see.
        if process.returncode or b"are hidden" in errors:
            raise Failed(f"exit {process.returncode or 77}", (output + errors).decode())

    def _list(self, *flags: str) -> Any:
        return json.loads(self._finish(self._start("work", "ls", "-ojson", *flags)))
