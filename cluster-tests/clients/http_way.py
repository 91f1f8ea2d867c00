"""The driver of HTTP, through nginx."""

import contextlib
import http.client
import json
import ssl
import time
from collections.abc import Iterator
from typing import Any

from doors import next_event
from nodes import authorization
from way import PATIENT_SECONDS, Failed, Fields, Way, as_json


class HttpWay(Way):
    name = "HTTP"

    def __init__(self, port: int, token: str = "") -> None:
        super().__init__()
        self._authorization = {"Authorization": f"Bearer {token}"} if token else authorization()
        self._port = port
        self._tls = ssl.create_default_context(cafile="shop.pem")

    @contextlib.contextmanager
    def _open(
        self, path: str, body: Fields | None = None, key: str = ""
    ) -> Iterator[http.client.HTTPResponse]:
        headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": key} if key else {})
        headers |= self._authorization
        connection = http.client.HTTPSConnection(
            "localhost", self._port, timeout=2 * PATIENT_SECONDS, context=self._tls
        )
        with contextlib.closing(connection):
            if body is None:
                connection.request("GET", f"/v1/{path}", headers=self._authorization)
            else:
                connection.request("POST", f"/v1/{path}", as_json(body), headers)
            with connection.getresponse() as response:
                if response.status >= 300:
                    raise Failed(str(response.status), response.read().decode(errors="replace"))
                yield response

    def _fetch(self, path: str, body: Fields | None = None, query: str = "") -> Any:
        with self._open(f"{path}?timeout={PATIENT_SECONDS}s{query}", body) as response:
            return json.loads(response.read() or "null")

    def ask(self, actor: str, message: str, fields: Fields, seconds: float | None) -> Any:
        body = dict(fields)
        key = body.pop("id", "")
        query = f"?timeout={seconds}s" if seconds else ""
        with self._open(f"ask/{actor}/{message}{query}", body, key) as response:
            if response.headers.get_content_type() != "text/event-stream":
                return json.loads(response.read() or "null")
            events: list[tuple[str, Any]] = list(iter(lambda: next_event(response), None))
            *items, (last, data) = events
            if last != "end":
                raise Failed(last, data)
            return [item for _, item in items]

    def send(self, actor: str, message: str, fields: Fields, seconds: float) -> None:
        with self._open(f"send/{actor}/{message}?timeout={seconds}s", fields):
            pass

    def publish(self, topic: str, message: str, fields: Fields) -> None:
        self._fetch(f"topics/{topic}/{message}", fields)

    def listen(self, topic: str) -> Any:
        with self._open(f"topics/{topic}") as response:
            event = next_event(response)
        return event and event[1]

    def state(self, actor: str) -> Any:
        return self._fetch("ask/system/control/ReadState", {"name": actor})["fields"]

    def submit(self, batch: str, pool: str, message: str, job: Fields, *flags: str) -> None:
        body = {"id": batch, "pool": pool, "message": message, "messages": [job], "attempts": 1}
        self._fetch("batches", body | dict.fromkeys(flags, True))

    def result(self, batch: str, message: str, seconds: float) -> Any:
        end = time.monotonic() + seconds
        while not (page := self._fetch(f"batches/{batch}/replies", query="&wait=true")["results"]):
            if time.monotonic() > end:
                return "nothing"
        if "reason" in page[0]:
            raise Failed("reason", page[0]["why"])
        return page[0]["reply"]

    def follow(self, batch: str) -> Any:
        """As events, for which the gateway reads the pages."""
        with self._open(f"batches/{batch}/events") as response:
            events: list[tuple[str, Any]] = list(iter(lambda: next_event(response), None))
        if events[-1][0] != "end":
            raise Failed(*events[-1])
        return [data["index"] for name, data in events if name == "result"]

    def batches(self, prefix: str) -> Any:
        return [each["id"] for each in self._fetch("batches", query=f"&prefix={prefix}")["batches"]]

    def accept(self, batch: str) -> Any:
        return self._fetch(f"batches/{batch}/accept", {})["is_accepted"]

    def logs(self, batch: str) -> Any:
        parts = self._fetch(f"batches/{batch}/jobs/0/output")["parts"]
        return "".join(part["text"] for part in parts)

    def count_failed(self, pool: str) -> Any:
        return self._fetch(f"pools/{pool}")["failed"]

    def retry_failed(self, pool: str) -> Any:
        return self._steer(f"pools/{pool}/retry")

    def accept_failed(self, pool: str) -> Any:
        return self._steer(f"pools/{pool}/accept")

    def order(self, verb: str, name: str) -> None:
        schedule = {"name": name, "cron": "@yearly", "pool": "say", "message": "Run"}
        routes: dict[str, tuple[str, Fields | None]] = {
            "show_job": (f"batches/{name}/jobs/0", None),
            "retry_job": (f"batches/{name}/jobs/0/retry", {}),
            "cancel_job": (f"batches/{name}/jobs/0/cancel", {}),
            "cancel_batch": (f"batches/{name}/cancel", {}),
            "cancel_batches": ("batches/cancel", {"prefix": name}),
            "set_schedule": ("schedules", schedule | {"messages": [{}]}),
            "remove_schedule": (f"schedules/{name}/remove", {}),
            "pause_pool": (f"pools/{name}/pause", {}),
        }
        self._fetch(*routes[verb])

    def _steer(self, path: str) -> Any:
        step = self._fetch(path, {})
        while step["next"]:
            step = self._fetch(path, {"after": step["next"]})
        return step["changed"]


class DashboardWay(HttpWay):
    """For one job, the dashboard asks the control service instead of the routes of its batch."""

    name = "dashboard"

    def logs(self, batch: str) -> Any:
        parts = self._fetch("ask/system/control/ReadOutput", {"id": f"{batch}/0"})["parts"]
        return "".join(part["text"] for part in parts)

    def order(self, verb: str, name: str) -> None:
        job = f"{name}/0"
        if verb == "show_job":
            self._fetch("ask/system/control/ShowWork", {"id": job})
        elif verb in ("retry_job", "cancel_job"):
            message = "RetryWork" if verb == "retry_job" else "CancelWork"
            self._fetch(f"ask/system/control/{message}", {"filter": {"ids": [job]}})
        else:
            super().order(verb, name)
