"""A connection to a cluster."""
import contextlib
import os
import threading
import time
import traceback

from troupe import protocol, topics
from troupe.arguments import check_message, deadline_after
from troupe.connection import FRESH_S, IDLE_S
from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused
from troupe.schemas import Schemas
from troupe.servers import DIAL_STEP_S, Servers

STORED_JOB = 1 << 63  # in the number of a job of `deliver`
SIGN_OF_LIFE_S = 0.1  # between two looks for one, while an answer is awaited
RUNNING_S = 1  # while a handler runs
RETRY_S = 0.1  # of a worker whose request was not taken
WORK_S = 60  # how long a worker waits before it asks again


def read_keys(path):
    """The public key of the cluster, and a client's secret key.

    While the cluster's key is replaced, its other public key follows.

    `path` is a folder of `troupe keys`, or one of its files NAME.key.
    """
    file = os.path.join(path, "admin.key") if os.path.isdir(path) else path
    keys = []
    for name in (os.path.join(os.path.dirname(file), "cluster.pub"), file):
        with open(name, "rb") as key:
            keys.append(key.read().strip())
    try:
        with open(os.path.join(os.path.dirname(file), "rotation.pub"), "rb") as both:
            words = both.read().removeprefix(b"\xef\xbb\xbf").split()
            keys += [key for key in words if key != keys[0]]
    except FileNotFoundError:
        pass
    return keys


def as_utf8(text):
    """Escapes what is no UTF-8, as in some names of files."""
    return text.encode(errors="backslashreplace").decode()


def run(functions, job):
    """Calls the function for a job. Returns how it ended, in fields of `Work`."""
    try:
        if job["type"] not in functions:
            raise Refused("not_found", "the worker has no function for this message")
        return {"reply": protocol.body(functions[job["type"]](protocol.read(job["body"])))}
    except Refused as refused:
        return {"code": protocol.code(refused.code), "reason": as_utf8(str(refused))}
    except Exception as error:  # the worker goes on
        traceback.print_exc()
        return {"reason": as_utf8(f"{type(error).__name__}: {error}")}


class Client:
    """Sends messages to named actors, and waits for their answers.

    `servers` are addresses of nodes, such as "tcp://127.0.0.1:7400". The first one that answers is
    used. `keys` is a folder of `troupe keys`, or one of its files NAME.key. A broken connection is
    opened again by the next call, as is one from before fork(). A silent node is left for the next
    one. With `check`, a message that does not fit its actor raises Mistyped.

    Not thread-safe: give each thread a client of its own.
    """

    def __init__(self, *servers, cluster="", keys=None, check=True):
        self._servers = Servers(servers, cluster, read_keys(keys) if keys else None)
        self._schemas = Schemas() if check else None
        self._process = os.getpid()
        self._connection = None
        self._read_at = time.monotonic()
        self._in_use = threading.RLock()  # a worker's signs of life come from another thread
        self._last_request = 0
        self._running = 0  # the number of the job whose handler runs
        self._connect(float("inf"))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ask(self, actor, message, fields=None, timeout=5):
        """Sends a message and returns the reply: a value, or a dictionary for a struct.

        `message` is the name of the struct, `fields` a dictionary; missing fields have their
        default. `timeout` is in seconds. Raises Refused, NotRun or MayHaveRun.
        """
        return self._checked_request(protocol.REQUEST, actor, message, fields, timeout)

    def send(self, actor, message, fields=None, timeout=5):
        """Sends a message, and returns when it is in the actor's mailbox."""
        self._checked_request(protocol.OFFER, actor, message, fields, timeout)

    def subscribe(self, topic, timeout=5):
        """Subscribes, and returns an endless iterator of Published and Missed.

        It has what is published from now on, and goes on when a node is lost.
        """
        after = self._control("Listen", {"topic": topic}, timeout)["next"]
        return topics.follow(self._control, topic, after)

    def publish(self, topic, message, fields=None, timeout=5):
        """Sends a message to the subscribers of a topic. Its fields are not checked."""
        self._control("Publish", protocol.publication(topic, message, fields), timeout)

    def work(self, name, **handlers):
        """Handles the messages to a name, one after the other. Does not return.

            cluster.work("resizer", Resize=resize, Crop=crop)

        A handler gets a dictionary with the fields of the message. Its result is the reply: a
        value, a dictionary for a struct, or None. If it raises Refused, the asker gets that. After
        any other exception the asker gets MayHaveRun, and the worker goes on.

        If the worker dies, its asker gets MayHaveRun at once, unless the message is idempotent: then
        the next worker handles it. A job of `deliver` is begun again as its sender has said, and goes
        on if a node leaves meanwhile.

        Raises Refused if the name belongs to an actor. With keys, this needs the role `admin`.
        """
        functions = {protocol.type_number(message): function
                     for message, function in handlers.items()}
        end = threading.Event()
        threading.Thread(target=self._live_until, args=[end, name], daemon=True).start()
        try:
            self._work(name, functions)
        finally:
            end.set()

    def _work(self, name, functions):
        result = {}
        while True:
            try:
                job = self._control("Work", {"name": name, **result}, WORK_S)
            except MayHaveRun:
                continue  # no message came, or the node was lost
            except NotRun:
                time.sleep(RETRY_S)
                continue
            result = {}
            if job["number"]:
                self._running = job["number"]
                result = {"done": job["number"], **run(functions, job)}
                self._running = 0

    def _live_until(self, end, name):
        """Gives signs of life while a handler runs."""
        while not end.wait(RUNNING_S):
            if self._in_use.acquire(blocking=False):  # else a request gives them
                try:
                    running = self._running
                    if running & STORED_JOB:
                        self._control("Work", {"name": name, "running": running}, 2 * RUNNING_S)
                    else:
                        self._put(protocol.batch())
                except (MayHaveRun, NotConnected, NotRun, Refused):
                    pass  # the next sign may find a node
                finally:
                    self._in_use.release()

    def close(self):
        """Ends the connection. The next call opens another one."""
        self._notice_fork()
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _notice_fork(self):
        """The connection stays the parent's, and so does the thread that may hold the lock."""
        if self._process != os.getpid():
            self._process = os.getpid()
            self._connection = None
            self._in_use = threading.RLock()

    def _connect(self, deadline):
        with contextlib.closing(self._servers.dial()) as dial:
            while (connection := next(dial)) is None:
                if time.monotonic() >= deadline:
                    raise NotConnected("no node answered in time")
                time.sleep(DIAL_STEP_S)
        self._connection = connection

    def _control(self, message, fields, timeout):
        return self._request(protocol.REQUEST, protocol.CONTROL, message, fields,
                             deadline_after(timeout))

    def _checked_request(self, kind, actor, message, fields, timeout):
        check_message(actor, message, fields)
        deadline = deadline_after(timeout)
        if self._schemas and not self._schemas.is_known_to_fit(actor, message, fields):
            if description := self._describe(actor, deadline):
                self._schemas.check(description, actor, message, fields)
        return self._request(kind, actor, message, fields, deadline)

    def _describe(self, actor, deadline):
        while (left := deadline - time.monotonic()) > 0:
            try:
                return self._control("Describe", {"name": actor}, left)
            except MayHaveRun:
                continue  # the node was lost, or the time is over
            except NotConnected:
                raise
            except (NotRun, Refused):
                return None  # the answer to the message itself says what is wrong
        raise NotRun(f"the cluster did not describe '{actor}' in time")

    def _request(self, kind, actor, message, fields, deadline):
        self._notice_fork()
        with self._in_use:
            self._last_request += 1
            records = protocol.request(self._last_request, actor, message, fields,
                                       int(deadline * 1e6), kind)
            self._find_living_node(deadline)
            self._connection.write([records])
            return self._wait(self._last_request, deadline)

    def _find_living_node(self, deadline):
        """A request that is not yet written can still go to another node."""
        if self._connection is not None:
            self._connection.read()
            if time.monotonic() > self._connection.said_at + IDLE_S:
                self.close()
            elif time.monotonic() > self._read_at + FRESH_S:
                self._connection.forget_signs()
        while self._connection is None or not self._connection.is_fresh():
            if self._connection is None:
                self._connect(deadline)
            elif self._servers.reason_to_leave(self._connection, has_open_requests=False):
                self.close()
            elif time.monotonic() >= deadline:
                raise NotConnected("no node answered in time")
            else:
                self._receive(deadline)

    def _wait(self, number, deadline):
        while True:
            for kind, content in self._receive(deadline):
                if protocol.answered_request(kind, content) == number:
                    return protocol.read_answer(kind, content)
            if reason := self._servers.reason_to_leave(self._connection, has_open_requests=True):
                self.close()
                raise MayHaveRun(reason)
            if time.monotonic() >= deadline:
                raise MayHaveRun("no answer came in time")

    def _put(self, frame):
        """Returns whether a connection takes the frame."""
        return self._connection is not None and self._connection.put(frame)

    def _receive(self, deadline):
        """The records that arrive next; none if the node stays quiet for a moment."""
        self._connection.probe()
        seconds = min(deadline - time.monotonic(), SIGN_OF_LIFE_S)
        self._connection.socket.poll(max(0, int(seconds * 1000) + 1))
        self._read_at = time.monotonic()
        return self._connection.read()
