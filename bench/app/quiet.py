"""A trickle of reads, changes and single jobs, on Troupe and on plain PostgreSQL in turn.

Requests come at random times, one at a time. Troupe's node has keys, two workers and a PostgreSQL
of its own. Plain PostgreSQL runs prepared statements without encryption. The times are processor
times of the servers. A sleep is a voluntary context switch of a thread of the node.
"""

import argparse
import contextlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))

import troupe
from processes import cpu_of, free_port, output, postgres, postgres_pid, postgres_program, require

KEYS = 100
TABLES = f"""
CREATE TABLE counter(k int PRIMARY KEY, n bigint); CREATE TABLE job(id serial, k int, result int);
INSERT INTO counter SELECT k, 0 FROM generate_series(0, {KEYS}) k; CREATE INDEX ON job(id);
PREPARE read AS SELECT n FROM counter WHERE k=$1;
PREPARE change AS UPDATE counter SET n=n+1 WHERE k=$1 RETURNING n;
PREPARE submit AS INSERT INTO job(k) VALUES($1);
PREPARE finish AS UPDATE job SET result=k*k WHERE id=(SELECT lastval()) RETURNING result;
SELECT 'ready'"""


@dataclass
class Work:
    rate: int
    ours: Callable[[troupe.Client, int], object]
    plain: str


WORKS = {
    "read": Work(200, lambda to, k: to.ask(f"counter/{k}", "Get"), "EXECUTE read({})"),
    "change": Work(200, lambda to, k: to.ask(f"counter/{k}", "Increment"), "EXECUTE change({})"),
    "single job": Work(
        50,
        lambda to, k: list(to.submit("squares", "Square", [{"number": k}], attempts=3).replies()),
        "EXECUTE submit({}); EXECUTE finish",
    ),
}


@contextlib.contextmanager
def node() -> Iterator[tuple[troupe.Client, list[int]]]:
    """A client, and the processes of the node and of its database."""
    address = f"tcp://127.0.0.1:{free_port()}"
    with postgres() as store, tempfile.TemporaryDirectory() as keys:
        output("troupe", "keys", "init", "--keys", keys)
        line = ["trouped", "--listen", address, "--store", store, "--keys", keys, "--workers=2"]
        with subprocess.Popen([*line, "--troupe-lease=20s", "--log-level=error"]) as process:
            try:
                output("troupe", "wait", "--for=ready", "-q", "--server", address, "--keys", keys)
                with troupe.Client(address, keys=keys) as client:
                    yield client, [process.pid, postgres_pid(store)]
            finally:
                process.kill()


@contextlib.contextmanager
def plain_postgres() -> Iterator[tuple[Callable[[str, int], None], list[int]]]:
    """A function that runs statements for a key, and the process of the database."""
    pipe = subprocess.PIPE
    with postgres() as url:
        line = [postgres_program("psql"), "-qAtX", "-v", "ON_ERROR_STOP=1", url]
        with subprocess.Popen(line, stdin=pipe, stdout=pipe, text=True) as psql:

            def run(statements: str, key: int) -> None:
                assert psql.stdout
                print(statements.format(key) + ";", file=psql.stdin, flush=True)
                require(bool(psql.stdout.readline()), "psql has ended")

            run(TABLES, 0)
            yield run, [postgres_pid(url)]


def sleeps_of(pid: int) -> int:
    texts = (path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/status"))
    return sum(int(re.findall(r"\nvoluntary_ctxt_switches:\s*(\d+)", text)[0]) for text in texts)


def trickle(
    request: Callable[[int], object], pids: list[int], rate: int, count: int
) -> tuple[float, float]:
    """For one request: the µs of all these processes, and the sleeps of the first."""
    used, slept, due = cpu_of(pids), sleeps_of(pids[0]), time.monotonic()
    for number in range(count):
        due += random.expovariate(rate)
        time.sleep(max(0, due - time.monotonic()))
        request(number % KEYS)
    return (cpu_of(pids) - used) / count * 1e6, (sleeps_of(pids[0]) - slept) / count


def main() -> None:
    parser = argparse.ArgumentParser("troupe-bench quiet", description=__doc__)
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=3)
    parser.add_argument("--seconds", type=int, choices=range(1, 100), metavar="N", default=3)
    options = parser.parse_args()
    with node() as (client, our_pids), plain_postgres() as (run, plain_pids):
        print(f"{'':26}Troupe µs  plain µs  ratio  sleeps")
        for title, work in WORKS.items():
            ours = partial(trickle, partial(work.ours, client), our_pids)
            plain = partial(trickle, partial(run, work.plain), plain_pids)
            for warm_up in ours, plain:  # wakes the actors, and claims the slots of batches
                warm_up(100_000, 1000)
            sizes = work.rate, work.rate * options.seconds
            rounds = [(*ours(*sizes), plain(*sizes)[0]) for _ in range(options.rounds)]
            our_us, sleeps, plain_us = map(statistics.median, zip(*rounds, strict=True))
            ratio = statistics.median(first / last for first, _, last in rounds)
            figures = f"{our_us:9,.0f}{plain_us:10,.0f}{ratio:7.2f}{sleeps:8.1f}"
            print(f"{f'{title}, {work.rate} a second':26}{figures}", flush=True)


if __name__ == "__main__":
    main()
