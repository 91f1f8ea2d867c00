"""Starts programs on loopback, and reads what they have used."""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path


@dataclass
class Figure:
    """One timed run. `cpu` is the processor time of all its processes, in seconds.

    `later_cpu` is the part of it that they needed after the run, for work that it left behind.
    """

    count: float = 0
    seconds: float = 0
    cpu: float = 0
    p99_ms: float = 0
    later_cpu: float = 0

    def rate(self) -> float:
        return self.count / self.seconds

    def cpu_us(self) -> float:
        return self.cpu / self.count * 1e6

    def add_later(self, cpu: float) -> None:
        self.cpu += cpu
        self.later_cpu += cpu


def require(holds: bool, problem: str) -> None:
    if not holds:
        raise RuntimeError(problem)


def wait_for(holds: Callable[[], bool], what: str, pause: float = 0.02) -> None:
    end = time.monotonic() + 120
    while not holds():
        require(time.monotonic() < end, f"waited in vain for {what}")
        time.sleep(pause)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return int(server.getsockname()[1])


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def cpu_of(roots: Sequence[int]) -> float:
    """The seconds of these processes and of all below them, with those that have ended."""
    children: dict[int, list[int]] = {}
    ended: dict[int, float] = {}
    for path in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            fields = (path / "stat").read_text().rpartition(")")[2].split()
            ended[int(path.name)] = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
            children.setdefault(int(fields[1]), []).append(int(path.name))
    seconds = 0.0
    found = list(roots)
    for pid in found:
        found.extend(children.get(pid, []))
        with contextlib.suppress(OSError, KeyError):
            seconds += ended[pid] + time.clock_gettime(~pid << 3 | 2)  # see clock_getcpuclockid(3)
    return seconds


def used_cpu() -> float:
    """Of all that this process has started. So only one system may run at a time."""
    return cpu_of([os.getpid()]) - time.process_time()


@contextlib.contextmanager
def timed(used: Callable[[], float] = used_cpu) -> Iterator[Figure]:
    figure = Figure()
    cpu, began = used(), time.monotonic()
    yield figure
    figure.seconds = figure.seconds or time.monotonic() - began
    figure.cpu = used() - cpu


def output(*words: object, text: str = "") -> str:
    return subprocess.check_output([str(w) for w in words], input=text, text=True, timeout=300)


@contextlib.contextmanager
def server(port: int, *words: object, user: str | None = None) -> Iterator[None]:
    quiet = subprocess.DEVNULL
    command = [str(word) for word in words]
    with subprocess.Popen(command, stdout=quiet, stderr=quiet, user=user, cwd="/") as process:
        try:
            wait_for(lambda: listens(port), command[0])
            yield
        finally:
            process.send_signal(signal.SIGINT)


@contextlib.contextmanager
def running(*words: str) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


def postgres_program(name: str) -> str:
    return str(max(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"), default=name))


def sql(url: str, script: str) -> str:
    return output(postgres_program("psql"), "-qAtX", url, "-c", script).strip()


def postgres_pid(url: str) -> int:
    return int(sql(url, "SELECT pg_read_file('postmaster.pid')").split()[0])


def vacuum(url: str) -> None:
    """Does now what the server would do later."""
    sql(url, "VACUUM")
    sql(url, "CHECKPOINT")


@contextlib.contextmanager
def postgres(*settings: str) -> Iterator[str]:
    """The URL of a new server with default settings: each commit is synced."""
    user = "postgres" if os.getuid() == 0 else None
    port = free_port()
    url = f"postgresql://postgres@127.0.0.1:{port}/postgres"
    with tempfile.TemporaryDirectory() as folder:
        if user:
            shutil.chown(folder, user)
        create = [postgres_program("initdb"), "-N", "-A", "trust", "-U", "postgres", folder]
        subprocess.check_output(create, user=user, cwd="/")
        flags = ["-D", folder, "-p", port, "-h", "127.0.0.1", "-k", "", *settings]
        with server(port, postgres_program("postgres"), *flags, user=user):
            probe = [postgres_program("pg_isready"), "-q", "-d", url]
            wait_for(lambda: subprocess.call(probe) == 0, "PostgreSQL")
            yield url
