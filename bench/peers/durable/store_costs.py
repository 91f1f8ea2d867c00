"""What Troupe's stores cost besides a rate: work that comes later, round trips, and pages."""

import contextlib
import random
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median

import later
from processes import Figure, postgres_program, require, sql, timed
from systems import OnPostgres, Troupe, connect, exchange
from turn import Measured, Tally, Values, measure

# A statement belongs to the first kind that fits its text.
PAGES_BY_KIND = """SELECT kind, sum(shared_blks_hit+shared_blks_read)/sum(calls)
  FROM (SELECT *, CASE
    WHEN query ~ 'pg_stat_' THEN NULL
    WHEN query ~ 'troupe_state_save' THEN 'save'
    WHEN query ~ 'ORDER BY due|troupe_due' THEN 'search'
    WHEN query ~ 'troupe_log' THEN 'renewal' END AS kind
  FROM pg_stat_statements) AS statement WHERE kind IS NOT NULL GROUP BY kind"""
STATEMENT_KINDS = ("save", "renewal", "search")


def transfer_between_new_pairs(system: Troupe, seconds: int) -> later.Run:
    system.wrk("fill-account")  # a name that was never saved leaves work of its own
    system.vacuum()
    before = system.cpu()
    figure = measure(system, "transfer", seconds, Tally())
    figure.add_later(system.cpu() - before - figure.cpu)
    require(later.remembered_senders(system.store) > 0, "the store's rows show no sender")
    return later.Run(system, figure)


def run_jobs(system: Troupe, seconds: int) -> later.Run:
    """Half of the time singly, and half in batches. Their results are still kept at the end."""
    half = max(1, seconds // 2)
    with timed(system.cpu) as figure:
        figure.count = measure(system, system.job_load, half, Tally()).count
        figure.count += system.submit_batches(half)
    return later.Run(system, figure)


def later_values(figure: Figure) -> Values:
    return {
        "ratio": figure.cpu / (figure.cpu - figure.later_cpu),
        "count": figure.count,
        "cpu_us": figure.cpu_us(),
        "later_cpu_us": figure.later_cpu / figure.count * 1e6,
    }


def later_work(kinds: list[type[Troupe]], seconds: int, rounds: int) -> Measured:
    """Each run has a cluster of its own. They work in turn, and then wait together."""
    with contextlib.ExitStack() as stack:
        queues = [stack.enter_context(kind()) for kind in kinds]
        banks = [stack.enter_context(kind()) for kind in kinds * rounds]
        jobs = {system: run_jobs(system, seconds) for system in queues}
        transfers = {system: transfer_between_new_pairs(system, seconds) for system in banks}
        later.count([*jobs.values(), *transfers.values()])
        for system, run in transfers.items():
            paid, got = system.sums("account")
            got -= system.keys
            require(run.figure.count <= paid == got, f"{paid} cents were paid, and {got} arrived")
    return [
        (work, system.name, later_values(run.figure))
        for work, runs in (("later", transfers), ("later-jobs", jobs))
        for system, run in runs.items()
    ]


class FarAway(OnPostgres):
    """The round trip is so long that all other time hardly counts."""

    round_trip_ms = 100
    keys = 1024  # enough for nearly all slots to get their node


def trips_to_add(system: FarAway, key: str, expected: int, pause_trips_max: float) -> float:
    """After a random pause, so that requests do not fall into step."""
    round_trip = system.round_trip_ms / 1000
    time.sleep(round_trip * random.uniform(0, pause_trips_max))
    began = time.monotonic()
    require(system.ask(f"/counter/{key}/Add", by=1) == expected, "a counter is wrong")
    return float((time.monotonic() - began) / round_trip)


@contextlib.contextmanager
def clients_at_new_names(system: FarAway, count: int) -> Iterator[None]:
    stop = threading.Event()

    def use_new_names(client: int) -> None:
        number = 0
        while not stop.is_set():
            number += 1
            trips_to_add(system, f"other{client}-{number}", 1, 1)

    with ThreadPoolExecutor(count) as threads:
        clients = threads.map(use_new_names, range(count))
        try:
            yield
        finally:
            stop.set()
        list(clients)  # throws their errors


def round_trips() -> Values:
    with FarAway() as system:
        system.wrk("fill", connections=512)
        awake = [trips_to_add(system, "0", 2 + number, 2) for number in range(5)]
        first = [trips_to_add(system, f"new{number}", 1, 2) for number in range(9)]
        with clients_at_new_names(system, 8):
            beside = [trips_to_add(system, "1", 2 + number, 3) for number in range(15)]
    return {"awake": median(awake), "first": median(first), "beside": median(beside)}


class CountingPages(OnPostgres):
    settings = ("fsync=off", "shared_preload_libraries=pg_stat_statements")


def commit_singly(system: Troupe, count: int, pause: float = 0) -> None:
    """Each request adds 1 to a counter. Each tenth does so by a reminder, a second later."""
    with connect(system.port) as link:
        for number in range(count):
            message = "Add" if number % 10 else "AddLater"
            exchange(link, f"/v1/ask/counter/{random.randrange(system.keys)}/{message}", {"by": 1})
            time.sleep(pause)
    time.sleep(1.2)


def pages_for_each_statement(system: Troupe, requests: int) -> Values:
    commit_singly(system, requests, pause=0.03)  # so that no search looks back on a higher rate
    sql(system.database, "SELECT pg_stat_statements_reset()")
    commit_singly(system, requests, pause=0.03)
    rows = (row.split("|") for row in sql(system.database, PAGES_BY_KIND).splitlines())
    found = {kind: float(count) for kind, count in rows}
    for kind in STATEMENT_KINDS:
        require(found.get(kind, 0) > 0, f"no statement looks like a {kind}")
    return found


@contextlib.contextmanager
def open_snapshot(url: str) -> Iterator[None]:
    pipe = subprocess.PIPE
    line = [postgres_program("psql"), "-qAtX", url]
    with subprocess.Popen(line, stdin=pipe, stdout=pipe, text=True) as psql:
        print("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1;", file=psql.stdin, flush=True)
        require(psql.stdout is not None and psql.stdout.readline() == "1\n", "psql has failed")
        yield


def pages(commits: int) -> Values:
    probes = 300
    with CountingPages() as system:
        sql(system.database, "CREATE EXTENSION pg_stat_statements")
        system.wrk("fill")
        before = pages_for_each_statement(system, probes)
        with open_snapshot(system.database):
            commit_singly(system, commits)
            after = pages_for_each_statement(system, probes)
            age = sql(system.database, "SELECT max(age(backend_xmin)) FROM pg_stat_activity")
            require(int(age) >= commits, f"the snapshot has seen only {age} commits")
        added = system.sums("counter")[0] - system.keys
        require(added == commits + 4 * probes, "changes or reminders are lost")
    values = {"commits": float(commits)}
    for kind in STATEMENT_KINDS:
        values |= {f"{kind}_before": before[kind], f"{kind}_after": after[kind]}
    return values
