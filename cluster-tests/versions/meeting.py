"""Lets one program read what another one has written, and notes in each cell what happens."""

import http.client
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from pathlib import Path

import troupe
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, authorization, eventually
from table import CLIENTS, NODES, SCRIPTS, STATES, Cell

# Each version of the Python client has these. A mistake that it finds itself is a ValueError.
FAILURES = (troupe.Refused, troupe.NotRun, troupe.MayHaveRun, ValueError, TypeError)


def names(cells: Iterable[Cell]) -> str:
    return " ".join(cell.name for cell in cells)


def as_json(fields: dict[str, object]) -> str:
    return json.dumps(fields, default=lambda time: f"{time // timedelta(milliseconds=1)}ms")


class Meeting:
    """Two programs and their store. Several meetings may run at once in the folder of one test."""

    def __init__(self, test: StoreTest, writer: str, reader: str, cells: Sequence[Cell]) -> None:
        self.test, self.writer, self.reader, self.cells = test, writer, reader, cells
        self.store = f"{writer}-{reader}-{type(self).__name__}"
        self._steps = 0
        self.next_step()

    def next_step(self) -> None:
        self._steps += 1
        self._notes = Path(f"{self.store}.{self._steps}.notes")
        self._notes.touch()

    def notes(self, outcome: str) -> dict[str, set[str]]:
        """The texts of this step, by the names of their cells."""
        found: dict[str, set[str]] = {}
        for line in self._notes.read_text(encoding="utf-8").split("\n")[:-1]:
            cell, noted, text = line.split("\t")
            if noted == outcome:
                found.setdefault(cell, set()).add(text)
        return found

    def variables(self, role: str, cells: Iterable[Cell]) -> dict[str, str]:
        return {"ROLE": role, "CELLS": names(cells), "NOTES": str(self._notes)}

    def start(self, program: str, role: str, cells: Iterable[Cell] = (), *flags: str) -> Node:
        """Returns when the node is ready, or has refused to start."""
        flags = ("--store", self.store, *flags)
        variables = self.variables(role, cells)
        node = Node(self.test, role, *flags, program=f"versions-{program}", parent=(), **variables)
        eventually(lambda: "ready: " in node.log() or node.process.poll() is not None, "a node")
        return node

    def run_client(self, program: str, node: Node, cells: Iterable[Cell]) -> None:
        line = [str(PROGRAMS / f"versions-{program}"), node.address()]
        subprocess.run(line, env=os.environ | self.variables("client", cells), check=True)

    def check(self, program: str) -> subprocess.CompletedProcess[str]:
        line = [str(PROGRAMS / f"versions-{program}"), "--store", self.store]
        return subprocess.run(
            [*line, "--troupe-check-states"],
            env=os.environ | self.variables("node", self.cells),
            capture_output=True,
            text=True,
            check=False,
        )

    def events(self, node: Node) -> dict[str, str]:
        """What the node tells operators, by the names of the cells."""
        found: dict[str, str] = {}
        for row in json.loads(node.command("events", "--output", "json").stdout):
            for cell in {row[key].rpartition("/")[2] for key in ("actor", "sender")}:
                found[cell] = found.get(cell, "") + f"{row['message']}: {row['text']}\n"
        return found

    def take_notes(self, cells: Iterable[Cell], events: dict[str, str]) -> None:
        values, refusals = self.notes("read"), self.notes("refused")
        for cell in cells:
            cell.values |= values.get(cell.name, set())
            if cell.name in refusals or cell.name in events:
                # A caller has to get the reason. Stored work and subscribers have only the events.
                told = "".join(refusals.get(cell.name, ()))
                cell.refusal = cell.refusal or told or events.get(cell.name, "")


class Stored(Meeting):
    """The reader replaces the writer. Then the writer returns, for all that was refused."""

    def run(self) -> None:
        self.states = [cell for cell in self.cells if cell.place in STATES]
        self.repeats = [cell for cell in self.cells if cell.place == "once"]
        self.work = [cell for cell in self.cells if cell not in self.states + self.repeats]
        written = self.write()
        self.judge_check()
        self.read()
        refused = [cell for cell in self.cells if not cell.values]
        self.next_step()
        node = self.start(self.writer, "node", self.states).ready()
        found = self.look(self.writer, node, refused)
        for cell in refused:
            cell.is_damaged = found.get(cell.name) != written[cell.name]
        node.kill()

    def write(self) -> dict[str, set[str]]:
        """Returns what each cell means to the writer."""
        node = self.start(self.writer, "hold", self.states).ready()
        with troupe.Client(node.address(), keys="keys") as client:
            for cell in self.states + self.work:
                kind = "shelf" if cell in self.states else "desk"
                client.ask(f"{kind}/{cell.name}", "Fill", {}, WAIT_SECONDS)
        written = self.look(self.writer, node, self.states + self.repeats)
        eventually(lambda: len(self.notes("held")) == len(self.work), "the work to be held")
        node.stop()
        return written | self.notes("held")

    def judge_check(self) -> None:
        check = self.check(self.reader)
        assert check.returncode in (0, 1, 2), check.stderr
        report = check.stdout if check.returncode != 0 else ""
        # A finding that is about the whole program comes last.
        general = "".join(re.findall(r"(?s)a node would not start.*", report))
        for cell in self.cells:
            lines = re.search(rf"(?m)^\w+/{re.escape(cell.name)}: .*\n((?:  .*\n)*)", report)
            own = re.findall(r"(?m)^  (?:refused|risk).*\n", lines[1] if lines else "")
            cell.finding = general + "".join(own)

    def read(self) -> None:
        self.next_step()
        node = self.start(self.reader, "node", self.states)
        if node.process.poll() is not None:
            for cell in self.cells:
                cell.refusal = node.refusal()
            return
        self.look(self.reader, node, self.cells)
        self.take_notes(self.cells, self.events(node))
        node.stop()

    def look(self, program: str, node: Node, cells: Sequence[Cell]) -> dict[str, set[str]]:
        """Waits until each of the cells has an outcome, and returns the values."""
        with troupe.Client(node.address(), keys="keys") as client, self._notes.open("a") as notes:
            for cell in (cell for cell in cells if cell.place in STATES):
                try:
                    outcome = "read\t" + client.ask(f"shelf/{cell.name}", "Show", {}, WAIT_SECONDS)
                except FAILURES as error:
                    outcome = "refused\t" + str(error).replace("\n", " ")
                print(f"{cell.name}\t{outcome}", file=notes, flush=True)
        # A program that has dropped a request cannot repeat it, so an old client does.
        for cell_program in {program, self.writer}:
            self.run_client(
                cell_program,
                node,
                [
                    cell
                    for cell in cells
                    if cell.place == "once"
                    and cell_program == (program if cell.change.backward else self.writer)
                ],
            )
        work = {cell.name for cell in cells if cell in self.work}
        eventually(
            lambda: not work - self.notes("read").keys() - self.events(node).keys(),
            "the stored work",
            pause=0.2,
        )
        return self.notes("read")


class Travelling(Meeting):
    """The reader runs. A node, a client and the scripts of the writer's version call it."""

    def run(self) -> None:
        node = self.start(self.reader, "node", (), "--http", "127.0.0.1:0").ready()
        topics = [cell for cell in self.cells if cell.place.endswith("topic")]
        with troupe.Client(node.address(), keys="keys") as client:
            for cell in topics:
                client.ask(f"desk/{cell.name}", "Fill", {}, WAIT_SECONDS)
            for cell in (cell for cell in self.cells if cell.place in SCRIPTS):
                cell.refusal = self.run_script(node, client, cell)
                if cell in topics:
                    client.publish(cell.name, "Mark", {})
        self.run_client(self.writer, node, [cell for cell in self.cells if cell.place in CLIENTS])
        called = [cell for cell in self.cells if cell.place in NODES]
        caller = self.start(self.writer, "caller", called)
        eventually(lambda: self.notes("done") or caller.process.poll() is not None, "the caller")
        if caller.process.poll() is not None:
            for cell in called:
                cell.refusal = caller.refusal()
            topics = [cell for cell in topics if cell not in called]
        eventually(lambda: len(self.notes("marked")) == len(topics), "the marks of the topics")
        self.take_notes(self.cells, self.events(node))
        caller.kill()
        node.kill()

    def run_script(self, node: Node, client: troupe.Client, cell: Cell) -> str | None:
        """Returns the refusal."""
        way, use = cell.place.split("-")
        to = f"desk/{cell.name}" if use == "ask" else cell.name
        fields = {"cell": cell.name, **cell.direction.fields}
        if way == "python":
            send: Callable[..., object] = client.ask if use == "ask" else client.publish
            try:
                send(to, cell.message, fields, WAIT_SECONDS)
            except FAILURES as error:
                return str(error)
            return None
        if way == "command":
            done = node.command("ask" if use == "ask" else "pub", to, cell.message, as_json(fields))
            return done.stderr if done.returncode != 0 else None
        port = int(node.says(r"serving http://[0-9.]+:(\d+)/")[1])
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_SECONDS)
        path = f"/v1/{'ask' if use == 'ask' else 'topics'}/{to}/{cell.message}"
        headers = {"Content-Type": "application/json"} | authorization()
        connection.request("POST", path, as_json(fields), headers)
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        return text if response.status >= 300 else None
