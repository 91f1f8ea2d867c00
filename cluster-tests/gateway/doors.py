"""Nodes with an HTTP port, and clients for them."""

import http.client
import json
import socket
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from nodes import WAIT_SECONDS, Node, StoreTest, authorization

PATIENT = f"?timeout={WAIT_SECONDS}s"


@dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def value(self) -> Any:
        return json.loads(self.text)


def next_event(stream: http.client.HTTPResponse) -> tuple[str, Any] | None:
    """The type and the data of a server-sent event. None at the end."""
    fields = {}
    for line in stream:
        name, _, value = line.decode().rstrip("\n").partition(": ")
        fields[name] = value
        if line == b"\n" and "data" in fields:
            return fields["event"], json.loads(fields["data"])
    return None


def own_headers() -> str:
    """The lines that each request on a bare connection needs."""
    headers = {"Host": "localhost"} | authorization()
    return "".join(f"{name}: {value}\r\n" for name, value in headers.items())


class Door(Node):
    """A ready node with three HTTP threads. Keyword arguments of its requests are headers."""

    def __init__(
        self,
        test: StoreTest,
        name: str,
        *flags: str,
        program: str = "desk",
        ip: str = "127.0.0.1",
        parent: Sequence[str] = (),
    ) -> None:
        own = ["--store", "s", "--http", f"{ip}:0"]
        super().__init__(
            test, name, *own, *flags, program=program, parent=parent, TROUPE_HTTP_THREADS="3"
        )
        self._test = test
        self.port = int(self.ready().says(r"serving http://[0-9.]+:(\d+)/")[1])

    def connect(self) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), WAIT_SECONDS)
        self._test.addCleanup(connection.close)
        return connection

    def open(self, path: str, body: object = None, **headers: str) -> http.client.HTTPResponse:
        """A GET without a body, else a POST. Bytes are sent as they are."""
        sent = authorization() | {name.replace("_", "-"): value for name, value in headers.items()}
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=WAIT_SECONDS)
        self._test.addCleanup(connection.close)
        if body is None:
            connection.request("GET", path, headers=sent)
        else:
            data = body if isinstance(body, bytes) else json.dumps(body).encode()
            connection.request("POST", path, data, {"Content-Type": "application/json", **sent})
        response = connection.getresponse()
        self._test.addCleanup(response.close)
        return response

    def fetch(self, path: str, body: object = None, **headers: str) -> Answer:
        response = self.open(path, body, **headers)
        return Answer(response.status, response.headers, response.read().decode())

    def ask(self, path: str, body: object = b"", **headers: str) -> Answer:
        return self.fetch(f"/v1/ask/{path}{PATIENT}", body, **headers)

    def reply(self, path: str, *body: Any) -> Any:
        """None if the actor does not exist yet, or was not reached."""
        answer = self.ask(path, *body)
        return None if answer.status in (404, 503, 504) else answer.value

    def why(self, name: str) -> Any:
        return self.ask("system/control/Why", {"name": name}).value

    def desk_on(self, node: str) -> str:
        """A name that runs on this node."""
        for number in range(500):
            self.ask(f"desk/{number}/Note")
            if self.why(f"desk/{number}")["where"]["node"] == node:
                return f"desk/{number}"
        raise AssertionError(f"no desk runs on {node}")
