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
from way import PATIENT_SECONDS, Failed, Fields, Way, as_json


class CppWay(Way):
    name = "C++"

    def __init__(self, test: StoreTest, servers: str, has_defaults: bool, key: str = "") -> None:
        super().__init__()
        patience = {} if has_defaults else {"TROUPE_TIMEOUT": f"{PATIENT_SECONDS}s"}
        keys = {"TROUPE_KEYS": key} if key else {}
        self._process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", PROGRAMS / "till-client"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**os.environ, "TROUPE_SERVER": servers, **patience, **keys},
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

    def _call(self, call: str, name: str, *many: Fields, **more: str) -> Any:
        ticket = next(self._tickets)
        future = self._open[ticket] = Future()
        order = {"ticket": ticket, "call": call, "name": name}
        order |= {"bodies": list(map(as_json, many)), "timeout": f"{PATIENT_SECONDS}s", **more}
        assert self._process.stdin
        self._process.stdin.write(as_json(order).encode() + b"\n")
        self._process.stdin.flush()
        answer = future.result(2 * PATIENT_SECONDS)
        if "error" in answer:
            raise Failed(answer["error"], answer["why"], False if answer.get("threw") else None)
        return answer["value"]

    def ask(self, actor: str, message: str, fields: Fields, seconds: float | None) -> Any:
        return self._call(f"ask {message}", actor, fields, timeout=f"{seconds or 0}s")[0]

    def pipeline(
        self, actor: str, message: str, many: Sequence[Fields], gap: float, seconds: float | None
    ) -> list[Any]:
        """The replies set its pace."""
        return list(self._call(f"ask {message}", actor, *many, timeout=f"{seconds or 0}s"))

    def send(self, actor: str, message: str, fields: Fields, seconds: float) -> None:
        self._call(f"send {message}", actor, fields, timeout=f"{seconds}s")

    def publish(self, topic: str, message: str, fields: Fields) -> None:
        self._call(f"publish {message}", topic, fields)

    def listen(self, topic: str) -> Any:
        return self._call("listen Note" if topic.startswith("notes/") else "listen Stock", topic)

    def state(self, actor: str) -> Any:
        return self._call("state", actor)

    def submit(self, batch: str, pool: str, message: str, job: Fields, *flags: str) -> None:
        self._call(f"submit {message}", pool, job, id=batch)

    def result(self, batch: str, message: str, seconds: float) -> Any:
        return self._call(f"result {message}", batch, timeout=f"{seconds}s")

    def follow(self, batch: str) -> Any:
        return self._call("follow", batch)

    def batches(self, prefix: str) -> Any:
        return self._call("batches", prefix)

    def accept(self, batch: str) -> Any:
        return self._call("accept", batch)

    def logs(self, batch: str) -> Any:
        return self._call("logs", batch)

    def count_failed(self, pool: str) -> Any:
        return self._call("count_failed", pool)

    def retry_failed(self, pool: str) -> Any:
        return self._call("retry_failed", pool)

    def accept_failed(self, pool: str) -> Any:
        return self._call("accept_failed", pool)

    def order(self, verb: str, name: str) -> None:
        self._call("order", name, id=verb)
