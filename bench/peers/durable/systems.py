"""Starts, asks and kills each system. wrk makes the load."""

import contextlib
import http.client
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self
from urllib.parse import urlsplit

from installation import HERE, MODULES, raise_file_limit
from processes import (
    cpu_of,
    free_port,
    listens,
    output,
    postgres,
    postgres_pid,
    require,
    sql,
    vacuum,
    wait_for,
)

BATCH_SIZE = 1000
SUBMITTERS = 4
DAY_SECONDS = 86_400


def exchange(link: http.client.HTTPConnection, path: str, body: object = None) -> Any:
    """A GET without a body, else a POST."""
    headers = {"Content-Type": "application/json", "Accept": "application/json"}
    text = None if body is None else json.dumps(body)
    link.request("GET" if body is None else "POST", path, text, headers)
    answer = link.getresponse()
    reply = answer.read()
    require(answer.status < 300, f"{path}: {answer.status} {reply[:200]!r}")
    return json.loads(reply or "null")


def connect(port: int) -> contextlib.closing[http.client.HTTPConnection]:
    return contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=90))


def request(port: int, path: str, body: object = None) -> Any:
    with connect(port) as link:
        return exchange(link, path, body)


class System:
    """Its servers live while `with` lasts."""

    name = ""  # for --only and --json
    title = ""
    works: tuple[str, ...] = ("counters", "transfers", "jobs", "restart")
    prefix = "/"
    keys = 10_000
    connections = 64
    job_load = "job"
    has_compiler = True  # which works while the program runs, and needs a warm-up
    has_awake_objects = False  # then each is woken before the clock runs
    deletes_results = True

    def __init__(self) -> None:
        self.port = free_port()
        self.stack = contextlib.ExitStack()
        self.servers: list[subprocess.Popen[bytes]] = []  # all but the database
        self.database_pids: list[int] = []
        self.database = ""
        self.folder = Path()
        self.tag = 0  # the ids of the last load begin with it
        self.retention = DAY_SECONDS  # of the next jobs, if the system needs it in advance

    def __enter__(self) -> Self:
        self.folder = Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        try:
            self.prepare()
            self.stack.callback(self.kill)
            self.start()
            self.await_answer(self.first_answer, "a first answer")
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        with self.stack:
            if error_type and (log := self.folder / "log").exists():
                print(log.read_text(errors="replace")[-2000:], file=sys.stderr)

    def prepare(self) -> None:
        """Makes what outlives kill()."""
        # Node.js looks for packages beside the script.
        (self.folder / "node_modules").symlink_to(MODULES)
        for script in HERE.glob("*.mjs"):
            shutil.copy(script, self.folder)

    def start(self) -> None:
        raise NotImplementedError

    def kill(self) -> None:
        for process in self.servers:
            process.kill()
        while self.servers:
            self.servers.pop().wait()

    def spawn(self, *words: object, **settings: object) -> subprocess.Popen[bytes]:
        """With an environment of its own, so that no setting of the user counts."""
        own = {"PATH": os.environ["PATH"], "HOME": self.folder, "TMPDIR": self.folder, **settings}
        environment = {key: str(value) for key, value in own.items()}
        with (self.folder / "log").open("a") as log:
            line = [str(word) for word in words]
            return subprocess.Popen(line, stdout=log, stderr=log, cwd=self.folder, env=environment)

    def start_script(self, script: str, port: int, **settings: object) -> None:
        self.servers.append(
            self.spawn("node", script, NODE_ENV="production", PORT=port, **settings)
        )

    def start_postgres(self, *settings: str) -> None:
        self.database = self.stack.enter_context(postgres(*settings))
        self.database_pids = [postgres_pid(self.database)]

    def vacuum(self) -> None:
        if self.database:
            vacuum(self.database)

    def vacuum_used_tables(self) -> None:
        """The statistics of a nearly empty table would mislead the server's planner."""
        if self.database:
            used = (
                "SELECT string_agg(oid::regclass::text, ',') FROM pg_class WHERE relkind='r'"
                " AND (relnamespace='pg_catalog'::regnamespace OR pg_relation_size(oid)>100000)"
            )
            sql(self.database, f"VACUUM {sql(self.database, used)}")
            sql(self.database, "CHECKPOINT")

    def start_lasting(self, port: int, *words: object) -> int:
        """A server that kill() spares. Returns its process id."""
        process = self.stack.enter_context(self.spawn(*words))
        self.stack.callback(process.kill)
        wait_for(lambda: listens(port), str(words[0]))
        return process.pid

    def await_answer(self, ask: Callable[[], object], what: str) -> None:
        def answers() -> bool:
            require(all(each.poll() is None for each in self.servers), "a server has ended")
            try:
                ask()
            except (OSError, RuntimeError, http.client.HTTPException):
                return False
            return True

        wait_for(answers, what, 0.002)

    def ask(self, path: str, **fields: object) -> Any:
        return request(self.port, self.prefix.rstrip("/") + path, fields)

    def first_answer(self) -> None:
        self.handled()

    def pids(self) -> list[int]:
        return self.database_pids + [process.pid for process in self.servers]

    def cpu(self) -> float:
        """Seconds of the servers and their database, without wrk and the proxy."""
        return float(cpu_of(self.pids()))

    def wrk_line(self, load: str, seconds: int, connections: int | None = None) -> list[str]:
        self.tag = random.randrange(10**8, 10**9)
        connections = connections or self.connections
        flags = f"-t1 -c{connections} -d{seconds} --timeout 60 http://127.0.0.1:{self.port}"
        arguments = [load, self.prefix, str(self.keys), str(self.tag), str(self.retention)]
        return ["wrk", "-s", str(HERE / "load.lua"), *flags.split(), "--", *arguments]

    def wrk(self, load: str, seconds: int = 120, connections: int | None = None) -> Any:
        """See load.lua."""
        result = json.loads(output(*self.wrk_line(load, seconds, connections)).splitlines()[-1])
        require(result["errors"] == 0, f"{result['errors']} requests of '{load}' have failed")
        require(result["count"] > 0, f"no request of '{load}' was answered")
        return result

    def handled(self) -> list[int]:
        """The deposits and the jobs since the start."""
        return list(self.ask("/handled/0/Get"))

    def progress(self, load: str) -> int:
        """Grows by one for each request of this load whose work is over."""
        return self.handled()[0 if load == "transfer" else 1]

    def sums(self, kind: str) -> list[int]:
        """Of all counters, or what all accounts have paid and got."""
        return list(self.wrk(f"sum-{kind}")["sums"])

    def check_results(self, load: str) -> None:
        """Of the jobs of the last load. The handlers have checked those that they count."""

    def delete_results(self, began: float, ended: float) -> None:
        """Of the single jobs, which ran between these times. Returns when all are gone."""
        require(self.ask("/results/0/Delete") == self.handled()[1], "results were not deleted")

    def submit_batches(self, seconds: int) -> int:
        """Returns the number of jobs, when all are done."""
        raise NotImplementedError


class Troupe(System):
    works: tuple[str, ...] = System.works
    prefix = "/v1/ask"
    job_load = "batch-job"
    has_compiler = False
    has_awake_objects = True
    nodes = 1
    store = ""

    def __init__(self) -> None:
        super().__init__()
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in range(self.nodes)]
        self.squares_seen = self.squares_stored = 0

    def prepare(self) -> None:
        self.store = str(self.folder / "store")

    def start(self) -> None:
        common = ["--store", self.store, "--log-level", "warn"]
        if self.nodes > 1:
            common += ["--seeds", ",".join(f"tcp://{address}" for address in self.addresses)]
        for number, address in enumerate(self.addresses):
            own = ["--name", f"n{number}", "--listen", f"tcp://{address}"]
            own += ["--http", f"127.0.0.1:{self.port}"] if number == 0 else []
            self.servers.append(self.spawn("bench-peers", "node", *own, *common))

    def handled(self) -> list[int]:
        counts = [self.ask(f"/handled-n{number}/Get") for number in range(self.nodes)]
        return [sum(same) for same in zip(*counts, strict=True)]

    def batches(self) -> list[Any]:
        """Those of the last load, as the store has them."""
        found, after = [], ""
        while True:
            page = request(self.port, f"/v1/batches?prefix={self.tag}-{after}")
            found += page["batches"]
            if not page["next"]:
                return found
            after = f"&after={page['next']}"

    def progress(self, load: str) -> int:
        if load != "batch-job":
            return super().progress(load)
        # A job counts when the store has its result. The store is asked only when no job has run
        # since the last look, because that takes time from the jobs.
        seen, self.squares_seen = self.squares_seen, self.handled()[2]
        if seen == self.squares_seen != self.squares_stored:
            shown = self.ask("/system/control/ListBatches", is_overview=True)["batches"]
            if all(batch["replied"] == batch["size"] for batch in shown):
                self.squares_stored = seen
        return self.squares_stored

    def check_results(self, load: str) -> None:
        batches = self.batches() if load == "batch-job" else []
        require(all(batch["replied"] == batch["size"] == 1 for batch in batches), "a job is open")
        for batch in random.sample(batches, min(len(batches), 200)):
            results = request(self.port, f"/v1/batches/{batch['id']}/results")["results"]
            require([result.get("reply") for result in results] == [49], "a result is wrong")

    def delete_results(self, began: float, ended: float) -> None:
        def are_gone() -> bool:
            page = request(self.port, "/v1/batches")
            return not page["batches"] and not page["next"]

        require(time.monotonic() < began + self.retention, "results have expired too soon to count")
        time.sleep(ended + self.retention + 1 - time.monotonic())
        wait_for(are_gone, "the expiry", 1)

    def submit_batches(self, seconds: int) -> int:
        sizes = (SUBMITTERS, BATCH_SIZE, seconds)
        return int(output("bench-peers", "batches", self.addresses[0], *sizes))


class OnFolder(Troupe):
    name, title = "folder", "Troupe, folder"
    works = (*Troupe.works, "actor-jobs", "batches")


class OnPostgres(Troupe):
    name, title = "postgresql", "Troupe, PostgreSQL"
    works = OnFolder.works
    settings: tuple[str, ...] = ()
    round_trip_ms = 0

    def prepare(self) -> None:
        self.start_postgres(*(f"--{setting}" for setting in self.settings))
        self.store = self.database
        if self.round_trip_ms:
            port, direct = free_port(), urlsplit(self.database).port
            self.start_lasting(
                port, "bench-peers", "proxy", port, direct, 1000 * self.round_trip_ms
            )
            self.store = self.database.replace(f":{direct}/", f":{port}/")


class ThreeNodes(OnPostgres):
    name, title = "three-nodes", "Troupe, 3 nodes"
    works = Troupe.works
    nodes = 3


class Distant(OnPostgres):
    name, title = "distant", "Troupe, 1 ms away"
    works = Troupe.works
    round_trip_ms = 1


class Workerd(System):
    name = title = "workerd"
    works = ("counters", "transfers", "restart")
    has_awake_objects = True

    def prepare(self) -> None:
        self.keys = min(2000, raise_file_limit() // 8)  # each object keeps three files open
        (self.folder / "objects").mkdir()

    def start(self) -> None:
        program = next(MODULES.glob("@cloudflare/workerd-linux-*/bin/workerd"))
        places = ["--directory-path=disk=objects", f"--socket-addr=http=127.0.0.1:{self.port}"]
        line = [program, "serve", HERE / "workerd.capnp", "-I", MODULES, *places]
        self.servers.append(self.spawn(*line))


class Restate(System):
    name, title = "restate", "Restate"
    job_load = "restate-job"
    deletes_results = False  # it does so each hour; more often would slow its other works

    def __init__(self) -> None:
        super().__init__()
        self.admin_port, self.node_port, self.handler_port = (free_port() for _ in range(3))
        self.is_registered = False

    def start(self) -> None:
        self.start_script("restate.mjs", self.handler_port, RESTATE_LOGGING="WARN")
        program = next(MODULES.glob("@restatedev/restate-server-linux-*/bin/restate-server"))
        settings = {
            "DO_NOT_TRACK": 1,
            "RESTATE_BIND_PORT": self.node_port,
            "RESTATE_ADMIN__BIND_ADDRESS": f"127.0.0.1:{self.admin_port}",
            "RESTATE_INGRESS__BIND_ADDRESS": f"127.0.0.1:{self.port}",
        }
        self.servers.append(
            self.spawn(program, "--no-logo", "-c", HERE / "restate.toml", **settings)
        )

    def first_answer(self) -> None:
        if not self.is_registered:
            handlers = {"uri": f"http://127.0.0.1:{self.handler_port}"}
            self.is_registered = bool(request(self.admin_port, "/deployments", handlers))
        super().first_answer()

    def sums(self, kind: str) -> list[int]:
        query = (
            "SELECT key, sum(value_utf8::bigint) AS n FROM state"
            f" WHERE service_name='{kind}' GROUP BY key"
        )
        rows = request(self.admin_port, "/query", {"query": query})["rows"]
        found = {row["key"]: int(row["n"]) for row in rows}
        return [found.get("count", 0) + found.get("paid", 0), found.get("got", 0)]


class Dbos(System):
    name, title = "dbos", "DBOS"

    def prepare(self) -> None:
        super().prepare()
        self.start_postgres()

    def start(self) -> None:
        self.start_script("dbos.mjs", self.port, DATABASE=self.database)

    def sums(self, kind: str) -> list[int]:
        row = sql(self.database, f"SELECT sum(a), sum(b) FROM object WHERE kind='{kind}'")
        return [int(part or 0) for part in row.split("|")]


class BullMq(System):
    name, title = "bullmq", "BullMQ, Redis"
    works = ("jobs", "batches")

    def __init__(self) -> None:
        super().__init__()
        self.redis_port = free_port()
        self.deleted = 0

    def prepare(self) -> None:
        super().prepare()
        place = ["--bind", "127.0.0.1", "--port", self.redis_port, "--dir", self.folder]
        synced = ["--save", "", "--appendonly", "yes", "--appendfsync", "always"]
        self.database_pids = [self.start_lasting(self.redis_port, "redis-server", *place, *synced)]

    def start(self) -> None:
        self.start_script("bullmq.mjs", self.port, REDIS_PORT=self.redis_port)

    def check_results(self, load: str) -> None:
        kept = self.ask("/results/0/Count")
        require(kept + self.deleted == self.handled()[1], "results are wrong or lost")

    def delete_results(self, began: float, ended: float) -> None:
        super().delete_results(began, ended)
        self.deleted = self.handled()[1]

    def submit_batches(self, seconds: int) -> int:
        sizes = {"submitters": SUBMITTERS, "size": BATCH_SIZE, "seconds": seconds}
        return sum(self.ask("/batches/0/Submit", **sizes))


class PostgresQueue(System):
    works = ("jobs",)
    script = ""

    def prepare(self) -> None:
        super().prepare()
        self.start_postgres()

    def start(self) -> None:
        self.start_script(self.script, self.port, DATABASE=self.database)

    def count(self, rows: str) -> int:
        return int(sql(self.database, f"SELECT count(*) FROM {rows}"))


class BullMqOnPostgres(PostgresQueue):
    name, title, script = "bullmq-postgresql", "BullMQ, PostgreSQL", "bullmq.mjs"

    def check_results(self, load: str) -> None:
        require(self.ask("/results/0/Count") == self.handled()[1], "results are wrong or lost")


class PgBoss(PostgresQueue):
    name, title, script = "pg-boss", "pg-boss", "pg-boss.mjs"

    def check_results(self, load: str) -> None:
        jobs = "pgboss.job WHERE name='jobs' AND"
        wait_for(lambda: self.count(f"{jobs} state<'completed'") == 0, "the last results", 0.2)
        right = self.count(f"{jobs} output->>'value'='49'")
        require(right == self.handled()[1], "results are wrong or lost")


class Graphile(PostgresQueue):
    name, title, script = "graphile", "Graphile Worker", "graphile.mjs"

    def check_results(self, load: str) -> None:
        wait_for(lambda: self.count("graphile_worker.jobs") == 0, "the end of all jobs", 0.2)

    def delete_results(self, began: float, ended: float) -> None:
        """It has kept none."""


QUEUES = (BullMqOnPostgres, PgBoss, Graphile)
SYSTEMS = (OnFolder, OnPostgres, ThreeNodes, Distant, Workerd, Restate, Dbos, BullMq, *QUEUES)
