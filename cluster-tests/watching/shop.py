"""The shop of shop.hpp as three processes."""

import http.client
import json
import socket
from typing import Any

from nodes import Node, StoreTest, authorization

SLOW_COMMITS = """
CREATE FUNCTION slowly() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  PERFORM pg_sleep_until(now() + interval '0.5 s'); RETURN NULL; END $$;
CREATE TRIGGER slowly BEFORE UPDATE ON troupe.troupe_state EXECUTE FUNCTION slowly();
"""


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return f"127.0.0.1:{probe.getsockname()[1]}"


def fetch(address: str, path: str, body: object = None, **headers: str) -> str:
    """A GET, or with a body, a POST of JSON."""
    connection = http.client.HTTPConnection(address, timeout=60)
    headers = authorization() | headers
    try:
        if body is None:
            connection.request("GET", path, headers=headers)
        else:
            headers["Content-Type"] = "application/json"
            connection.request("POST", path, json.dumps(body), headers)
        return connection.getresponse().read().decode()
    finally:
        connection.close()


class Shop:
    def __init__(self, test: StoreTest, *flags: str, count: int = 3) -> None:
        self.nodes: list[Node] = []
        self.http: list[str] = []
        for number in range(1, count + 1):
            seeds = ["--seeds", self.nodes[0].address()] if self.nodes else []
            own = ["--http", "127.0.0.1:0", *seeds, *flags]
            self.nodes.append(Node(test, f"n{number}", *own, program="incidents-node").ready())
            self.http.append(self.nodes[-1].says(r"serving http://([0-9.:]+)/")[1])
        self.run("wait", "--for", f"nodes={count}")

    def run(self, *words: str) -> str:
        """What the command prints. On a loaded machine a node may be missing from it."""
        done = self.nodes[0].command(*words, seconds=500)
        assert done.returncode in (0, 2), done.stderr
        return str(done.stdout)

    def json(self, *words: str) -> Any:
        return json.loads(self.run("-o", "json", *words))

    def cause(self, what: str, key: int = 0) -> None:
        self.run("send", "load", "Cause", json.dumps({"what": what, "key": key}))

    def fill(self, count: int, is_lost: bool = False) -> int:
        fields = json.dumps({"count": count, "is_lost": is_lost})
        return int(self.run("ask", "load", "Fill", fields))
