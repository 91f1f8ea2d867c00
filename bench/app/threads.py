"""The processor time of each thread for one request, and the rate at which that thread is full.

The node has the threads of 16 cores, whatever this machine has, and its store in a folder.
Requests come by HTTP on 64 connections. Of several threads with one job, the busiest counts.
"""

import argparse
import contextlib
import http.client
import json
import re
import statistics
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from processes import free_port, listens, output, require, wait_for

# In the path, # becomes one of 1,000 keys, and @ a new one.
WRK_SCRIPT = """local sent, path, body = 0
init = function(words) path, body = words[1], words[2] end
request = function()
  sent = sent + 1
  local target = path:gsub("#", sent % 1000):gsub("@", "new-" .. sent)
  return wrk.format("POST", target, {["Content-Type"] = "application/json"}, body)
end"""
JOB = json.dumps({"pool": "squares", "message": "Square", "messages": [{"number": 7}]})
# A thread that needs less only does its periodic work.
MICROSECONDS_MIN = 1


@dataclass
class Work:
    path: str
    body: str = "{}"
    is_remote: bool = False


WORKS = {
    "ask": Work("/v1/ask/counter/#/Get"),
    "remote ask": Work("/v1/ask/counter/#/Get", is_remote=True),
    "stored ask": Work("/v1/ask/counter/#/Increment"),
    "new name": Work("/v1/ask/counter/@/Increment"),
    "single job": Work("/v1/batches", JOB),
}


@dataclass
class Node:
    pid: int
    port: int
    address: str

    def fetch(self, path: str) -> str:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as link:
            link.request("GET", path)
            return link.getresponse().read().decode()

    def ended_jobs(self) -> float:
        found = re.findall(r"(?m)^troupe_work_ended_total\S* (\S+)", self.fetch("/metrics"))
        return sum(map(float, found))

    def microseconds(self) -> dict[tuple[str, str], float]:
        """By the name and the id of each thread."""
        used = {}
        for task in Path(f"/proc/{self.pid}/task").iterdir():
            name = (task / "comm").read_text().strip()
            used[name, task.name] = int((task / "schedstat").read_text().split()[0]) / 1000
        return used


@contextlib.contextmanager
def started(*flags: str) -> Iterator[Node]:
    port, address = free_port(), f"tcp://127.0.0.1:{free_port()}"
    line = [*flags, "--listen", address, "--http", f"127.0.0.1:{port}", "--log-level", "error"]
    with subprocess.Popen(line) as process:
        try:
            node = Node(process.pid, port, address)
            wait_for(lambda: listens(port) and node.fetch("/readyz") == "ok\n", "a ready node")
            yield node
        finally:
            process.kill()


def send(door: Node, work: Work, script: Path, seconds: int) -> int:
    """Returns the number of requests, once their work is done."""
    flags = ["-t1", "-c64", f"-d{seconds}", "--timeout", "60", "-s", script]
    report = output("wrk", *flags, f"http://127.0.0.1:{door.port}", "--", work.path, work.body)
    require(not re.search("Non-2xx|Socket errors", report), report)
    count = int(re.findall(r"(\d+) requests in", report)[0])
    if work.body == JOB:
        wait_for(lambda: door.ended_jobs() >= count, "the end of the jobs", pause=0.2)
    return count


def measure(work: Work, program: list[str], seconds: int) -> tuple[float, dict[str, list[float]]]:
    """The rate, and the µs for a request of the threads with each job, on the actors' node."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        script = folder / "requests.lua"
        script.write_text(WRK_SCRIPT)
        line = [*program, "--store", str(folder / "store")]
        door = host = stack.enter_context(started(*line, "--name", "host"))
        if work.is_remote:
            guest = ["--name", "door", "--seeds", host.address, "--demo=false"]
            door = stack.enter_context(started(*line, *guest))
        if "#" in work.path:
            send(door, work, script, 1)  # wakes the actors
        before = host.microseconds()
        count = send(door, work, script, seconds)
        times: dict[str, list[float]] = {}
        for thread, used in host.microseconds().items():
            job = re.sub(r"[-/]\d+$", "", thread[0])
            times.setdefault(job, []).append((used - before.get(thread, 0)) / count)
    return count / seconds, times


def show_ceilings(title: str, options: argparse.Namespace) -> None:
    program = ["trouped", "--workers", "16", "--http-threads", "8"]
    rounds = [measure(WORKS[title], program, options.seconds)[1] for _ in range(options.rounds)]
    print(f"{title:18}threads  µs of all  µs of the busiest  its ceiling a second")
    busiest = {job: statistics.median(max(one[job]) for one in rounds) for job in rounds[0]}
    for job, threads in sorted(rounds[0].items()):
        total = statistics.median(sum(one[job]) for one in rounds)
        if total >= MICROSECONDS_MIN:
            # Idle workers take work from a busy one, so no single worker is a limit.
            own = "" if job == "worker" else f"{busiest[job]:19.1f}{1e6 / busiest[job]:22,.0f}"
            print(f"  {job:16}{len(threads):7}{total:11.1f}{own}", flush=True)
    if title == "stored ask":
        ratio = busiest["http"] / busiest["store-commit"]
        print(f"  the busiest HTTP thread ÷ the commit thread: {ratio:.2f} (goal: at most 1)")


def compare(title: str, options: argparse.Namespace) -> None:
    rates, costs = [], []
    for _ in range(options.rounds):
        rate, times = measure(WORKS[title], ["trouped"], options.seconds)
        other_rate, others = measure(WORKS[title], [f"{options.other}/trouped"], options.seconds)
        rates.append(rate / other_rate)
        costs.append(sum(chain(*times.values())) / sum(chain(*others.values())))
    rate, cost = statistics.median(rates), statistics.median(costs)
    print(f"{title:12}÷ the other: rate {rate:.2f} (goal: 0.95), processor time {cost:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser("troupe-bench threads", description=__doc__)
    parser.add_argument("--only", choices=WORKS, action="append", help="may be repeated")
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=3)
    parser.add_argument("--seconds", type=int, choices=range(1, 100), metavar="N", default=2)
    parser.add_argument(
        "--other",
        metavar="FOLDER",
        help="instead, compare in turn with the trouped in this folder, with default threads",
    )
    options = parser.parse_args()
    for title in options.only or WORKS:
        (compare if options.other else show_ceilings)(title, options)


main()
