"""The tries to connect to one numeric address."""

import errno
import math
import os
import socket
import time
from collections.abc import Callable

import zmq

from troupe.connection import Connection
from troupe.lookups import host_and_port

REDIAL_S = 0.2


class EndpointDial:
    """Dials until something answers, and knows why nothing has. Never blocks. Not thread-safe."""

    def __init__(self, endpoint: str, connect: Callable[[], Connection]) -> None:
        self.endpoint = endpoint
        self.problem = ""  # of the last try that has failed
        self.is_over = False  # for this round
        self.may_pass = True  # a later round may succeed
        self._connect = connect
        self._connection: Connection | None = None
        self._probe: socket.socket | None = None
        self._dial_at = -math.inf

    def begin(self) -> None:
        self._dial_at = time.monotonic() + REDIAL_S
        try:
            self._connection = self._connect()
        except (OSError, zmq.ZMQError) as error:
            self.problem, self.is_over = str(error), True
            self.may_pass = error.errno in (errno.EMFILE, errno.ENFILE)

    def advance(self) -> Connection | None:
        """Gives the connection away once it is welcome."""
        if self._probe and (code := self._probe.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)):
            self.problem = os.strerror(code)
        if not self._connection and not self.is_over and time.monotonic() >= self._dial_at:
            self.begin()
        return self._read(self._connection) if self._connection else None

    def close(self) -> None:
        for one in (self._connection, self._probe):
            if one:
                one.close()
        self._connection = self._probe = None

    def _read(self, connection: Connection) -> Connection | None:
        connection.read()
        if connection.is_unreached:
            self.close()
            self.problem = self.problem or connection.problem
            self._find_reason()
        elif connection.problem:
            self.close()
            self.problem, self.is_over = connection.problem, True
            self.may_pass = not connection.is_rejected
        elif connection.is_welcome:
            self._connection = None
            return connection
        return None

    def _find_reason(self) -> None:
        """ZeroMQ does not tell why its connect has failed, so a plain socket repeats that."""
        if not self.endpoint.startswith("tcp://") or ";" in self.endpoint:
            return
        try:
            host, port = host_and_port(self.endpoint)
            self._probe = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
            self._probe.setblocking(False)
            self._probe.connect((host, port))
        except BlockingIOError:
            pass
        except (OSError, ValueError, OverflowError) as error:
            self.problem = str(error)
