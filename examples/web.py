"""A web service that hands slow work to the workers of senders.cpp. TROUPE_SERVER names the nodes.

    python3 web.py 8080        or, with several processes: gunicorn -w 3 --threads 2 web:app

    POST /jobs/Email {"to": "ada@example.org", "subject": "Hi", "delay": 3600, "dedupe": "cart-7"}
    GET /jobs/cart-7           its state, from "scheduled" to "succeeded"
    DELETE /jobs/cart-7        cancels it

Each job is a batch of one, so any process of the service can answer for it. This is a plain WSGI
application; the three functions for the routes look the same in Flask or Django.
"""

import json
import socketserver
import sys
from collections.abc import Callable
from http import HTTPStatus
from typing import Any
from wsgiref.simple_server import WSGIServer, make_server

import troupe

Answer = tuple[int, dict[str, Any]]
STATUS_OF_REFUSAL = {"not_found": 404, "already_exists": 409, "invalid_argument": 400}

cluster = troupe.Client()  # for all threads


def enqueue(message: str, fields: dict[str, Any]) -> Answer:
    # A repeated submit with the same id adds nothing, also if it has a delay.
    job_id, delay = fields.pop("dedupe", None), fields.pop("delay", 0)
    batch = cluster.submit(
        "senders", message, fields, id=job_id, delay=delay, attempts=5, timeout=30
    )
    return 202, {"id": batch.id}


def state(job_id: str) -> Answer:
    job = cluster.batch(job_id).job(0)
    shown = ("state", "attempt", "next_time", "reply", "reason", "why")
    return 200, {name: getattr(job, name) for name in shown}


def cancel(job_id: str) -> Answer:
    cluster.batch(job_id).cancel()
    return 200, {}


def route(request: dict[str, Any]) -> Answer:
    method, name = request["REQUEST_METHOD"], request["PATH_INFO"].removeprefix("/jobs/")
    if request["PATH_INFO"].startswith("/jobs/"):
        if method == "POST":
            body = request["wsgi.input"].read(int(request.get("CONTENT_LENGTH") or 0))
            return enqueue(name, {**json.loads(body)})
        if method == "GET":
            return state(name)
        if method == "DELETE":
            return cancel(name)
    return 404, {"error": "there is no such route"}


def app(request: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    try:
        status, body = route(request)
    except (troupe.Mistyped, TypeError, ValueError) as error:
        status, body = 400, {"error": str(error)}
    except troupe.Refused as refusal:
        status, body = STATUS_OF_REFUSAL.get(refusal.code, 503), {"error": str(refusal)}
    except troupe.TroupeError as error:
        status, body = 503, {"error": str(error)}
    start_response(f"{status} {HTTPStatus(status).phrase}", [("Content-Type", "application/json")])
    return [json.dumps(body, default=str).encode()]


class Server(socketserver.ThreadingMixIn, WSGIServer):
    request_queue_size = 128


if __name__ == "__main__":
    with make_server("127.0.0.1", int(sys.argv[1]), app, Server) as server:
        print(f"serving http://127.0.0.1:{server.server_port}/jobs/", flush=True)
        server.serve_forever()
