"""Runs the works A, B and C of YCSB on Troupe, on plain PostgreSQL and on Redis.

A record has ten fields of 100 bytes. A request reads all of them, or replaces one. Each write is
synced before its answer. Troupe stores its records in a PostgreSQL of its own, and its node has
memory for only a part of them. The figures are the processor time of the servers, without clients.
"""

import argparse
import contextlib
import itertools
import random
import shutil
import socket
import statistics
import string
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial

from processes import (
    cpu_of,
    free_port,
    output,
    postgres,
    postgres_pid,
    postgres_program,
    require,
    server,
    sql,
    timed,
    vacuum,
)

WRITE_PERCENTS = {"A": 50, "B": 5, "C": 0}
FIELDS, FIELD_BYTES = 10, 100
CONNECTIONS = 16  # each has one open request
WINDOW = 64  # open requests of a single connection
# YCSB's exponent is 0.99, but that of pgbench must exceed 1. The prime scatters the hot keys.
ZIPF, SCATTER = 1.001, 7919
SEEDS = itertools.count(1)
PGBENCH = r"""\set k random_zipfian(1, {records}, {zipf}) * {scatter} % {records}
\if random(0, 99) < {write_percent}
UPDATE record SET f3=:value WHERE k=:k;
\else
SELECT * FROM record WHERE k=:k;
\endif
"""

# Makes so many requests, of which so many in 100 write. Returns the seconds of processor time.
Run = Callable[[int, int], float]


def any_field() -> str:
    return "".join(random.choices(string.ascii_lowercase, k=FIELD_BYTES))


@dataclass
class Troupe:
    address: str
    store: str
    pids: list[int]
    records: int
    woken_shares: list[float] = field(default_factory=list)

    def run(self, connections: int, window: int, count: int, write_percent: int) -> float:
        vacuum(self.store)
        sizes = self.records, connections, window, count, write_percent, next(SEEDS)
        with timed(partial(cpu_of, self.pids)) as figure:
            woken = int(output("bench-records", "run", self.address, *sizes))
        self.woken_shares.append(woken / count)
        return figure.cpu


@contextlib.contextmanager
def troupe(records: int, memory: str) -> Iterator[Troupe]:
    address = f"127.0.0.1:{free_port()}"
    with postgres() as store:
        line = ["bench-records", f"--listen=tcp://{address}", f"--store={store}", "--workers=2"]
        line += [f"--troupe-memory={memory}", "--troupe-lease=20s", "--log-level=error"]
        with subprocess.Popen(line) as node:
            try:
                output("troupe", "wait", "--for=ready", "-q", f"--server={address}")
                output("bench-records", "fill", address, records)
                yield Troupe(address, store, [node.pid, postgres_pid(store)], records)
            finally:
                node.kill()


@contextlib.contextmanager
def plain_postgres(records: int) -> Iterator[Run]:
    """Prepared statements, each a transaction."""
    digests = " || ".join(["md5(random()::text)"] * 4)
    columns = ", ".join(f"left({digests}, {FIELD_BYTES}) f{i}" for i in range(FIELDS))
    with postgres() as url:
        rows = f"SELECT k, {columns} FROM generate_series(0, {records - 1}) k"
        sql(url, f"CREATE TABLE record WITH (fillfactor=70) AS {rows}")  # as Troupe's table
        sql(url, "ALTER TABLE record ADD PRIMARY KEY(k); ANALYZE record")
        used = partial(cpu_of, [postgres_pid(url)])

        def pgbench(count: int, write_percent: int) -> float:
            script = PGBENCH.format(
                records=records, zipf=ZIPF, scatter=SCATTER, write_percent=write_percent
            )
            flags = ["-n", "-M", "prepared", "-c", CONNECTIONS, "-t", count // CONNECTIONS]
            flags += ["-D", f"value={any_field()}", "-f", "-"]
            with timed(used) as figure:
                output(postgres_program("pgbench"), *flags, url, text=script)
            return figure.cpu

        def run(count: int, write_percent: int) -> float:
            """Leaves out the start of the server's processes, and their first plans."""
            first = 10 * CONNECTIONS
            connecting = pgbench(first, write_percent)
            vacuum(url)
            return pgbench(first + count, write_percent) - connecting

        yield run


def command(*words: object) -> bytes:
    parts = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
    return f"*{len(words)}\r\n{parts}".encode()


@dataclass
class Redis:
    """A hash for each record."""

    port: int
    pid: int
    records: int

    def exchange(self, connections: int, window: int, requests: list[tuple[bytes, bytes]]) -> None:
        """Each request comes with the first line of its right answer."""
        with contextlib.ExitStack() as stack:
            place = "127.0.0.1", self.port
            links = [
                stack.enter_context(socket.create_connection(place, 60)) for _ in range(connections)
            ]
            readers = [stack.enter_context(link.makefile("rb")) for link in links]
            for first in range(0, len(requests), connections * window):
                starts = range(first, first + connections * window, window)
                parts = [requests[start : start + window] for start in starts]
                for link, part in zip(links, parts, strict=True):
                    link.sendall(b"".join(request for request, _ in part))
                for reader, part in zip(readers, parts, strict=True):
                    for _, wanted in part:
                        require(reader.readline() == wanted, "Redis has given a wrong answer")
                        if wanted.startswith(b"*"):
                            reader.read(FIELDS * len(f"${FIELD_BYTES}\r\n{'':{FIELD_BYTES}}\r\n"))

    def fill(self) -> None:
        fields = [word for i in range(FIELDS) for word in (f"f{i}", any_field())]
        added = f":{FIELDS}\r\n".encode()
        self.exchange(1, 256, [(command("HSET", k, *fields), added) for k in range(self.records)])

    def run(self, connections: int, window: int, count: int, write_percent: int) -> float:
        ranks = range(1, self.records + 1)
        requests = []
        for rank in random.choices(ranks, [rank**-ZIPF for rank in ranks], k=count):
            key = rank * SCATTER % self.records
            if random.randrange(100) < write_percent:
                name = f"f{random.randrange(FIELDS)}"
                requests.append((command("HSET", key, name, any_field()), b":0\r\n"))
            else:
                requests.append((command("HVALS", key), f"*{FIELDS}\r\n".encode()))
        with timed(partial(cpu_of, [self.pid])) as figure:
            self.exchange(connections, window, requests)
        return figure.cpu


@contextlib.contextmanager
def redis(records: int) -> Iterator[Redis]:
    port = free_port()
    settings = ["--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always"]
    settings += ["--save", "", "--auto-aof-rewrite-percentage", "0"]  # later work counts for none
    with (
        tempfile.TemporaryDirectory() as folder,
        server(port, "redis-server", "--port", port, "--dir", folder, *settings),
    ):
        info = output("redis-cli", "-h", "127.0.0.1", "-p", port, "info", "server")
        peer = Redis(port, int(info.partition("process_id:")[2].split()[0]), records)
        peer.fill()
        yield peer


def measure(runs: dict[str, Run], count: int, rounds: int) -> dict[str, list[float]]:
    """The median microseconds of a request in each work. The systems take turns."""
    for run in runs.values():
        run(count // 2, 0)  # fills the caches
    medians: dict[str, list[float]] = {name: [] for name in runs}
    for write_percent in WRITE_PERCENTS.values():
        all_rounds = [[run(count, write_percent) for run in runs.values()] for _ in range(rounds)]
        for name, seconds in zip(runs, zip(*all_rounds, strict=True), strict=True):
            medians[name].append(statistics.median(seconds) / count * 1e6)
    return medians


def print_table(medians: dict[str, list[float]]) -> None:
    """In the form of docs/benchmarks.md."""
    titles = [f"{name}: {percent} % write" for name, percent in WRITE_PERCENTS.items()]
    print("| µs of processor time for a request |", " | ".join(titles), "|")
    print("|---" * (1 + len(titles)) + "|")
    for name, times in medians.items():
        print(f"| {name} |", " | ".join(f"{time:.1f}" for time in times), "|")


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("troupe-bench records", description=__doc__)
    add = partial(parser.add_argument, metavar="N", type=int)
    add("--records", default=50_000, help="default: %(default)s")
    add("--requests", default=16_000, help="of one run; default: %(default)s")
    add("--rounds", default=3, help="default: %(default)s")
    parser.add_argument("--memory", default="64M", help="of Troupe's node; default: %(default)s")
    options = parser.parse_args()
    if min(options.records - 1, options.requests // (2 * CONNECTIONS), options.rounds) < 1:
        parser.error(f"it needs 2 records, {2 * CONNECTIONS} requests and a round at least")
    options.requests -= options.requests % (2 * CONNECTIONS)
    for program in ("redis-server", postgres_program("pgbench")):
        if not shutil.which(program):
            parser.exit(69, f"there is no {program}: `./bootstrap packages bench` installs it\n")
    return options


def main() -> int:
    options = read_options()
    many, one = f"{CONNECTIONS} connections", f"{WINDOW} open requests on one connection"
    try:
        with (
            troupe(options.records, options.memory) as ours,
            plain_postgres(options.records) as plain,
            redis(options.records) as cache,
        ):
            runs: dict[str, Run] = {
                f"Troupe with PostgreSQL, {many}": partial(ours.run, CONNECTIONS, 1),
                f"plain PostgreSQL, {many}": plain,
                f"Redis, {many}": partial(cache.run, CONNECTIONS, 1),
                f"Troupe with PostgreSQL, {one}": partial(ours.run, 1, WINDOW),
                f"Redis, {one}": partial(cache.run, 1, WINDOW),
            }
            print_table(measure(runs, options.requests, options.rounds))
            woken = statistics.median(ours.woken_shares)
            print(f"\n{woken:.0%} of Troupe's requests wake a record.")
    except (OSError, RuntimeError, subprocess.SubprocessError) as error:
        print(f"troupe-bench records: no figure: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
