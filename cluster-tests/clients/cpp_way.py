"""The driver of troupe::Client, which runs in till_client.cpp."""

import itertools
import json
import os
import subprocess
import threading
from collections.abc import Sequence
from concurrent.futures import Future
from typing import Any

from nodes import PROGRAMS, StoreTest
from way import PATIENT_SECONDS, Failed, Fields, Way


class CppWay(Way):
    name = "C++"

    def __init__(self, test: StoreTest, servers: str) -> None:
        self._process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", PROGRAMS / "till-client"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**os.environ, "TROUPE_SERVER": servers, "TROUPE_TIMEOUT": f"{PATIENT_SECONDS}s"},
        )
        self._tickets = itertools.count()
        self._open: dict[int, Future[Fields]] = {}
        reader = threading.Thread(target=self._read, daemon=True)
        reader.start()
        test.enterContext(self._process)
        test.addCleanup(reader.join)
        test.addCleanup(self._process.kill)

    def _read(self) -> None:
        for line in self._process.stdout or ():
            ticket, answer = line.split(b" ", 1)
            self._open.pop(int(ticket)).set_result(json.loads(answer))
        for future in list(self._open.values()):
            future.set_result({"error": "crash", "why": f"exit {self._process.wait()}"})

    def _call(self, call: str, name: str, message: str = "", *many: Fields, **more: str) -> Any:
        ticket = next(self._tickets)
        future = self._open[ticket] = Future()
        order = {"ticket": ticket, "call": call, "name": name, "message": message}
        order |= {"bodies": list(map(json.dumps, many)), "timeout": f"{PATIENT_SECONDS}s", **more}
        assert self._process.stdin
        self._process.stdin.write(json.dumps(order).encode() + b"\n")
        self._process.stdin.flush()
        answer = future.result(2 * PATIENT_SECONDS)
        if "error" in answer:
            raise Failed(answer["error"], answer["why"])
        return answer["value"]

    def ask(self, actor: str, message: str, fields: Fields, seconds: float) -> Any:
        return self._call("ask", actor, message, fields, timeout=f"{seconds}s")[0]

    def pipeline(self, actor: str, message: str, many: Sequence[Fields], gap: float) -> list[Any]:
        return list(self._call("ask", actor, message, *many, gap=f"{gap}s"))
