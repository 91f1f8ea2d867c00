#!/usr/bin/env python3
"""twins.test.py TWINS TROUPE: no report is lost in a kill and a drain, and the daemons end."""
import json
import os
import re
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path

TWINS, TROUPE = sys.argv[1:]
WAIT_SECONDS = 90
VEHICLES = 8


def until(look):
    deadline = time.monotonic() + WAIT_SECONDS
    while not (found := look()):
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.05)
    return found


class Daemon:
    def __init__(self, stack, folder, name, seed=None, arguments=()):
        self.log, self.errors = folder / f"{name}.log", folder / f"{name}.err"
        self.log.touch()
        settings = {"TROUPE_NAME": name, "TROUPE_LISTEN": "tcp://127.0.0.1:0",
                    "TROUPE_STORE": str(folder / "store")}
        if seed:
            settings["TROUPE_SEEDS"] = seed.address
        stack.callback(lambda: print(self.log.read_text(), self.errors.read_text()))
        self.process = stack.enter_context(subprocess.Popen(
            [TWINS, self.log, folder / "fleet.db", *arguments], env=os.environ | settings,
            stderr=stack.enter_context(self.errors.open("w"))))
        stack.callback(self.process.kill)
        self.address = self.says(r"\[fleet\] \[info\] \[node\] .* connect to (\S+)\n")[1]

    def says(self, pattern):
        return until(lambda: re.search(pattern, self.log.read_text()))

    def feeds_on(self):
        wanted = len(re.findall(r"round \d+ is stored", self.log.read_text())) + 2
        self.says(f"round {wanted} is stored")
        return wanted

    def troupe(self, *words):
        return subprocess.check_output(
            [TROUPE, "-s", self.address, "--timeout", f"{WAIT_SECONDS}s", *words], text=True)

    def ends_in_order(self):
        assert self.process.wait(WAIT_SECONDS) == 0
        assert "left the cluster" in self.log.read_text()
        assert self.errors.read_text() == ""


def check(stack):
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    db = stack.enter_context(closing(sqlite3.connect(folder / "fleet.db", timeout=WAIT_SECONDS)))
    db.executescript("PRAGMA journal_mode = WAL; CREATE TABLE owners(vehicle PRIMARY KEY, owner);"
                     "CREATE TABLE seen(vehicle, owner, sequence, UNIQUE(vehicle, sequence))")
    db.executemany("INSERT INTO owners VALUES(?, 'acme')", [(str(n),) for n in range(VEHICLES)])
    db.commit()

    killed = Daemon(stack, folder, "killed")
    killed.troupe("wait", "--for", "nodes=1")
    killed.troupe("ask", "twin/1", "Desire", '{"patch": {"lights": [1, "on"]}, "volts": [11, 14]}')
    drained = Daemon(stack, folder, "drained", killed)
    feeder = Daemon(stack, folder, "feeder", killed, [str(VEHICLES)])
    feeder.troupe("wait", "--for", "nodes=3")
    feeder.process.send_signal(signal.SIGHUP)
    feeder.says("got SIGHUP")
    feeder.feeds_on()

    killed.process.kill()
    for daemon in (feeder, drained):
        daemon.says(r"killed#\d+ is down")  # before that, `events` waits for it in vain
    until(lambda: "killed" in feeder.troupe("events"))
    feeder.feeds_on()
    last = Daemon(stack, folder, "last", feeder)
    last.troupe("wait", "--for", "nodes=3")
    feeder.troupe("node", "drain", "drained")
    drained.ends_in_order()
    rounds = feeder.feeds_on()
    feeder.process.terminate()
    feeder.ends_in_order()

    count = "SELECT count(*) FROM seen WHERE owner = 'acme' AND sequence <= ?"
    until(lambda: db.execute(count, [rounds]).fetchall() == [(rounds * VEHICLES,)])
    assert json.loads(last.troupe("ask", "twin/1", "GetDesired")) == {"lights": [1, "on"]}
    state = json.loads(last.troupe("state", "get", "twin/1"))
    assert state["volts"] == [11, 14], state
    assert state["last"]["attitude"] == [0, 0, 0, 1], state
    assert state["last"]["fix"]["lat"] == 52.5, state
    assert state["last"]["tags"] == {"driver": {"string": "ada"}}, state
    print(f"all {rounds * VEHICLES} reports are in the database")


with ExitStack() as cleanup:
    check(cleanup)
