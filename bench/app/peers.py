"""The same work on other systems. Each transfer remembers an id, and is synced to the disk."""

import shutil
import tempfile
from pathlib import Path

from processes import (
    Figure,
    free_port,
    output,
    postgres,
    postgres_program,
    require,
    server,
    sql,
    timed,
    vacuum,
    wait_for,
)

TRANSFER_SQL = r"""\set payer random(1, {accounts})
\set payee {payee}
\set id random(1, 9000000000000000000)
WITH noted AS (INSERT INTO transfer VALUES(:id, 1))
UPDATE account SET cents=cents+(id=:payee)::int-(id=:payer)::int WHERE id IN (:payer, :payee);
"""
TRANSFER_LUA = """if redis.call('setnx', KEYS[1], 1) == 1 then
redis.call('incr', KEYS[3]) return redis.call('decr', KEYS[2]) end"""
SUM_LUA = """local sum = 0
for _, key in ipairs(redis.call('keys', 'a*')) do sum = sum + redis.call('get', key) end
return sum"""


def pgbench(accounts: int, seconds: int, is_hot: bool, counts_later: bool) -> Figure:
    """One prepared statement, on 32 connections."""
    script = TRANSFER_SQL.format(accounts=accounts, payee=0 if is_hot else f"random(1, {accounts})")
    with postgres() as url, tempfile.TemporaryDirectory() as folder:
        sql(
            url,
            "CREATE TABLE account(id int PRIMARY KEY, cents bigint) WITH (fillfactor=70);"
            "CREATE TABLE transfer(id bigint PRIMARY KEY, cents bigint);"
            f"INSERT INTO account SELECT generate_series(0, {accounts}), 0; ANALYZE account",
        )
        flags = ["-n", "-M", "prepared", "-c", 32, "-T", seconds, "-f", "-"]
        flags += ["--log", "--sampling-rate", 0.2, "--log-prefix", f"{folder}/times"]
        vacuum(url)
        with timed() as figure:
            output(postgres_program("pgbench"), *flags, url, text=script)
        if counts_later:
            with timed() as later:
                vacuum(url)
            figure.add_later(later.cpu)
        require(sql(url, "SELECT sum(cents) FROM account") == "0", "pgbench has lost money")
        figure.count = int(sql(url, "SELECT count(*) FROM transfer"))
        lines = next(Path(folder).iterdir()).read_text().splitlines()
        times = sorted(int(line.split()[2]) for line in lines)
        figure.p99_ms = times[len(times) * 99 // 100] / 1000
        return figure


def redis(accounts: int, count: int, counts_later: bool) -> Figure:
    """A script, 256 at a time."""
    port = free_port()
    place = ["-h", "127.0.0.1", "-p", port]
    settings = ["--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always"]
    with (
        tempfile.TemporaryDirectory() as folder,
        server(port, "redis-server", "--port", port, "--dir", folder, "--save", "", *settings),
    ):
        script = output("redis-cli", *place, "script", "load", TRANSFER_LUA).strip()
        keys = ["t__rand_int____rand_int__", "a__rand_int__", "a__rand_int__"]
        flags = ["--csv", "-c", 32, "-P", 8, "-n", count, "-r", accounts]
        with timed() as figure:
            table = output("redis-benchmark", *place, *flags, "evalsha", script, 3, *keys)
        if counts_later:
            with timed() as later:
                output("redis-cli", *place, "bgrewriteaof")
                info = ["redis-cli", *place, "info", "persistence"]
                wait_for(lambda: "aof_rewrite_in_progress:0" in output(*info), "Redis", 0.5)
            figure.add_later(later.cpu)
        require(int(output("redis-cli", *place, "eval", SUM_LUA, 0)) == 0, "Redis has lost money")
        figure.count, figure.p99_ms = count, float(table.split(",")[-2].strip('"'))
        return figure


def nats(topics: int, count: int) -> Figure:
    """The time of the server and of its clients, less that of subscribing."""
    port = free_port()
    program = shutil.which("nats-server") or "/usr/sbin/nats-server"
    with server(port, program, "-a", "127.0.0.1", "-p", port):
        with timed() as subscribing:
            output("bench-nats_topics", port, topics, 0)
        with timed() as figure:
            figure.seconds = float(output("bench-nats_topics", port, topics, count))
    return Figure(3 * count, figure.seconds, figure.cpu - subscribing.cpu)


def erlang(names: int, seconds: int) -> Figure:
    folder = Path(shutil.which("bench-app") or "").parent
    run = ["-run", "bench_names", "main", free_port(), names, seconds]
    return Figure(*map(float, output("erl", "-noshell", "-pa", folder, *run).split()))
