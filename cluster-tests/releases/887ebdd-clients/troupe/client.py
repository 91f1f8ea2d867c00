"""A connection to a cluster."""
import os
import random
import threading
import time
import traceback

import zmq

from troupe import protocol
from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused

CONNECT_S = 3  # for each server
SIGN_OF_LIFE_S = 5  # while an answer is awaited
IDLE_S = 20  # a node forgets a client after 30 s of silence
LINGER_MS = 200
WORK_S = 60  # how long a worker waits before it asks again


def read_keys(path):
    """The public key of the cluster, and a client's secret key.

    `path` is a folder of `troupe keys`, or one of its files NAME.key.
    """
    file = os.path.join(path, "admin.key") if os.path.isdir(path) else path
    keys = []
    for name in (os.path.join(os.path.dirname(file), "cluster.pub"), file):
        with open(name, "rb") as key:
            keys.append(key.read().strip())
    return keys


def run(functions, job):
    """Calls the function for a job. Returns how it ended, in fields of `Work`."""
    try:
        if job["type"] not in functions:
            raise Refused("not_found", "the worker has no function for this message")
        return {"reply": protocol.body(functions[job["type"]](protocol.read(job["body"])))}
    except Refused as refused:
        return {"code": protocol.code(refused.code), "reason": str(refused)}
    except Exception as error:  # the worker goes on
        traceback.print_exc()
        return {"reason": f"{type(error).__name__}: {error}"}


class Client:
    """Sends messages to named actors, and waits for their answers.

    `servers` are addresses of nodes, such as "tcp://127.0.0.1:7400". The first one that answers is
    used. `keys` is a folder of `troupe keys`, or one of its files NAME.key. A broken connection is
    opened again by the next call.

    Not thread-safe: give each thread a client of its own.
    """

    def __init__(self, *servers, cluster="", keys=None):
        self._servers = list(servers) or ["tcp://127.0.0.1:7400"]
        self._cluster = cluster
        self._keys = read_keys(keys) if keys else None
        self._name = f"py-{os.getpid()}-{random.getrandbits(32):08x}"
        self._socket = None
        self._in_use = threading.RLock()  # a worker's signs of life come from another thread
        self._last_request = 0
        self._connect()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ask(self, actor, message, fields=None, timeout=5):
        """Sends a message and returns the reply: a value, or a dictionary for a struct.

        `message` is the name of the struct, `fields` a dictionary; missing fields have their
        default. `timeout` is in seconds. Raises Refused, NotRun or MayHaveRun.
        """
        return self._request(protocol.REQUEST, actor, message, fields, timeout)

    def send(self, actor, message, fields=None, timeout=5):
        """Sends a message, and returns when it is in the actor's mailbox."""
        self._request(protocol.OFFER, actor, message, fields, timeout)

    def work(self, name, **handlers):
        """Handles the messages to a name, one after the other. Does not return.

            cluster.work("resizer", Resize=resize, Crop=crop)

        A handler gets a dictionary with the fields of the message. Its result is the reply: a
        value, a dictionary for a struct, or None. If it raises Refused, the asker gets that. After
        any other exception the asker gets MayHaveRun, and the worker goes on.

        If the worker dies, its asker gets MayHaveRun at once, unless the message is idempotent: then
        the next worker handles it.

        Raises Refused if the name belongs to an actor. With keys, this needs the role `admin`.
        """
        functions = {protocol.type_number(message): function
                     for message, function in handlers.items()}
        end = threading.Event()
        threading.Thread(target=self._live_until, args=[end], daemon=True).start()
        try:
            self._work(name, functions)
        finally:
            end.set()

    def _work(self, name, functions):
        result = {}
        while True:
            try:
                job = self.ask("system/control", "Work", {"name": name, **result}, timeout=WORK_S)
            except (MayHaveRun, NotRun):
                continue  # no message came, or the node was lost
            result = {}
            if job["number"]:
                result = {"done": job["number"], **run(functions, job)}

    def _live_until(self, end):
        """Gives signs of life while a handler runs."""
        while not end.wait(SIGN_OF_LIFE_S):
            if self._in_use.acquire(blocking=False):  # else a request gives them
                try:
                    if self._socket is not None:
                        self._put(protocol.batch())
                finally:
                    self._in_use.release()

    def close(self):
        """Ends the connection. The next call opens another one."""
        if self._socket is not None:
            self._put(protocol.goodbye("closed"))
            self._drop()

    def _drop(self):
        if self._socket is not None:
            self._socket.close(linger=LINGER_MS)
            self._socket = None

    def _connect(self):
        tried = []
        for server in list(self._servers):
            problem = self._try_server(server)
            if problem is None:
                return
            self._drop()
            tried.append(f"{server}: {problem}")
            self._servers.append(self._servers.pop(0))
        raise NotConnected("; ".join(tried))

    def _try_server(self, server):
        """Returns why the server cannot be used, or None."""
        self._socket = zmq.Context.instance().socket(zmq.DEALER)
        self._socket.reconnect_ivl = -1
        if self._keys:
            self._socket.curve_serverkey, self._socket.curve_secretkey = self._keys
            self._socket.curve_publickey = zmq.curve_public(self._keys[1])
        self._sequence = 0
        self._parts = protocol.Parts()
        session = random.getrandbits(63) + 1
        incarnation = random.getrandbits(62) + 1  # the node may still know the last connection
        try:
            self._socket.connect(server)
        except zmq.ZMQError as error:
            return str(error)
        self._put(protocol.hello(self._name, session, self._cluster, incarnation))
        frame = self._receive(time.monotonic() + CONNECT_S)
        if frame is None:
            return "no answer"
        if frame[0] == protocol.REFUSE:
            return protocol.read_struct(frame[1:], protocol.REFUSE_FIELDS).get("text", "refused")
        return None if frame[0] == protocol.WELCOME else "it is no node"

    def _request(self, kind, actor, message, fields, timeout):
        with self._in_use:
            return self._request_alone(kind, actor, message, fields, timeout)

    def _request_alone(self, kind, actor, message, fields, timeout):
        deadline = time.monotonic() + timeout
        self._last_request += 1
        records = protocol.request(self._last_request, actor, message, fields,
                                   int(deadline * 1e6), kind)
        if self._socket is None or time.monotonic() > self._said + IDLE_S:
            self._drop()
            self._connect()
        if not self._put_records(records):
            self._drop()
            self._connect()
            self._put_records(records)
        return self._wait(self._last_request, deadline)

    def _put_records(self, records):
        for part in protocol.split(records):
            self._sequence += 1
            now_us = int(time.monotonic() * 1e6)
            if not self._put(protocol.batch(part, self._sequence, sent=now_us)):
                return False
        return True

    def _wait(self, number, deadline):
        while True:
            frame = self._receive(min(deadline, self._said + SIGN_OF_LIFE_S))
            if frame is None:
                if time.monotonic() >= deadline:
                    raise MayHaveRun("no answer came in time")
                if not self._put(protocol.batch()):
                    self._drop()
                    raise MayHaveRun("the connection broke")
            elif frame[0] == protocol.GOODBYE:
                self._drop()
                raise MayHaveRun("the node ended the connection")
            elif frame[0] == protocol.BATCH:
                batch = protocol.read_batch(frame)
                if batch.sequence:
                    self._put(protocol.batch(acknowledgement=batch.sequence, lane=batch.lane))
                for kind, content in self._parts.take(batch.records):
                    if protocol.answered_request(kind, content) == number:
                        return protocol.read_answer(kind, content)

    def _put(self, frame):
        """Returns whether the connection takes the frame."""
        self._said = time.monotonic()
        try:
            self._socket.send(frame, zmq.DONTWAIT)
        except zmq.Again:
            return False
        return True

    def _receive(self, deadline):
        """The next frame, or None at the deadline."""
        wait_ms = max(0, int((deadline - time.monotonic()) * 1000) + 1)
        return self._socket.recv() if self._socket.poll(wait_ms) else None
