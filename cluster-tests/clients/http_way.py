"""The driver of HTTP, through nginx."""

import contextlib
import http.client
import json
import ssl
from collections.abc import Iterator
from typing import Any

from doors import next_event
from way import PATIENT_SECONDS, Failed, Fields, Way


class HttpWay(Way):
    name = "HTTP"

    def __init__(self, port: int) -> None:
        self._port = port
        self._tls = ssl.create_default_context(cafile="shop.pem")

    @contextlib.contextmanager
    def _open(
        self, path: str, body: Fields | None = None, key: str = ""
    ) -> Iterator[http.client.HTTPResponse]:
        headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": key} if key else {})
        connection = http.client.HTTPSConnection(
            "localhost", self._port, timeout=2 * PATIENT_SECONDS, context=self._tls
        )
        with contextlib.closing(connection):
            if body is None:
                connection.request("GET", f"/v1/{path}")
            else:
                connection.request("POST", f"/v1/{path}", json.dumps(body), headers)
            with connection.getresponse() as response:
                if response.status >= 300:
                    raise Failed(str(response.status), response.read().decode(errors="replace"))
                yield response

    def ask(self, actor: str, message: str, fields: Fields, seconds: float) -> Any:
        body = dict(fields)
        key = body.pop("id", "")
        with self._open(f"ask/{actor}/{message}?timeout={seconds}s", body, key) as response:
            if response.headers.get_content_type() != "text/event-stream":
                return json.loads(response.read() or "null")
            *items, (last, data) = iter(lambda: next_event(response), None)
            if last != "end":
                raise Failed(last, data)
            return [item for _, item in items]
