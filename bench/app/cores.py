"""Handlers that take time, one remote ask, and the processor time of nodes with little to do.

The programs of a row run in turn. Each figure is the median of its rounds. Handlers that sleep
let two cores stand for 64. A peer that was not built is left out.
"""

import argparse
import contextlib
import shutil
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
from processes import cpu_of, free_port, output, server

Measure = Callable[[], float]
QUIET_SECONDS = 2


@dataclass
class Row:
    """The goal bounds our figure divided by the best of the others."""

    title: str
    goal: float | None
    ours: Measure
    others: dict[str, Measure | None]


def figure(*words: object) -> Measure:
    return lambda: float(output(*words).split()[-2])


def peer(program: str, *words: object) -> Measure | None:
    return figure(program, *words) if shutil.which(program) else None


def erlang(folder: Path, module: str, *words: object) -> Measure | None:
    command = ["-noshell", "-noinput", "-pa", folder, "-run", module, "main", *words]
    return peer("erl", *command) if (folder / f"{module}.beam").exists() else None


def quiet_nodes(folder: Path, rate: int) -> float:
    """The microseconds that two nodes use in a second. Half of the asks pass both nodes."""
    with contextlib.ExitStack() as stack:
        store = stack.enter_context(tempfile.TemporaryDirectory())
        seed = ""
        for name in ["n1", "n2"]:
            port = free_port()
            address = f"tcp://127.0.0.1:{port}"
            seed = seed or address
            place = ["--name", name, "--listen", address, "--seeds", seed, "--store", store]
            stack.enter_context(server(port, folder / "trouped", *place, "--drain-timeout", "0s"))
        nodes = list(map(int, Path("/proc/thread-self/children").read_text().split()))
        output("troupe", "-s", seed, "wait", "--for", "nodes=2")
        client = stack.enter_context(troupe.Client(seed))
        names = [f"counter/{number}" for number in range(20)]
        for name in names:
            client.ask(name, "Get")
        used, began = cpu_of(nodes), time.monotonic()
        for number in range(rate * QUIET_SECONDS):
            time.sleep(max(0, began + number / rate - time.monotonic()))
            client.ask(names[number % len(names)], "Get")
        time.sleep(max(0, began + QUIET_SECONDS - time.monotonic()))
        share = (cpu_of(nodes) - used) / (time.monotonic() - began)
    return share * 1e6


def rows(folder: Path, other: Path | None) -> Iterator[Row]:
    ours = partial(figure, "bench-remote")
    for title, words in {
        "8 asks that sleep 0.5 ms, 64 workers": "200 64 8 500 sleep",
        "8 asks that sleep 0.5 ms, 64 workers, beside a flood": "200 64 8 500 sleep flood",
        "2 asks that compute 1 ms, 2 workers": "200 2 2 1000",
    }.items():
        work = ["fan-out", *words.split()]
        yield Row(title, 1.2, ours(*work), {"own threads": ours(*work, "own-thread")})
    yield Row(
        "an empty remote ask beside a handler of 1 ms",
        1.2,
        ours("ask-beside-handler", 200),
        {"own thread": ours("ask-beside-own-thread", 200)},
    )
    for micros, count in [(10, 4000), (100, 600), (1000, 60), (10000, 9)]:
        peers = {
            "CAF": peer("bench-caf_local", f"fan-out-{micros}", count),
            "Erlang": erlang(folder, "bench_local", f"fan-out-{micros}", count),
        }
        yield Row(
            f"fan-out of 8 times {micros} µs", 1.05, ours("fan-out", count, 0, 8, micros), peers
        )
    ask = ours("ask-p50", 4000)
    yield Row("one remote ask", 1.2, ask, {"ZeroMQ": peer("bench-zmq_ask", "p50", 4000)})
    yield Row(
        "one remote ask", None, ask, {"Erlang": erlang(folder, "bench_remote", "ask-p50", 4000)}
    )
    for rate in [0, 200]:
        yield Row(
            f"processor time of a second with {rate} asks",
            1.1,
            partial(quiet_nodes, folder, rate),
            {"--other": partial(quiet_nodes, other, rate) if other else None},
        )


def show(row: Row, rounds: int) -> None:
    measures = {"Troupe": row.ours} | {name: one for name, one in row.others.items() if one}
    figures: dict[str, list[float]] = {name: [] for name in measures}
    for number in range(rounds):
        for name in list(measures)[:: -1 if number % 2 else 1]:
            figures[name].append(measures[name]())
    medians = {name: statistics.median(some) for name, some in figures.items()}
    parts = [f"{name} {median:,.0f} µs" for name, median in medians.items()]
    parts += [f"no {name}" for name in row.others if name not in measures]
    ours = medians.pop("Troupe")
    ratio = f"{ours / min(medians.values()):.2f}" if medians else "-"
    goal = f"(goal {row.goal})" if row.goal else ""
    print(f"{row.title:53} {ratio:>5} {goal:12} {', '.join(parts)}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser("troupe-bench cores", description=__doc__)
    parser.add_argument("--only", default="", metavar="TEXT", help="rows whose title has this")
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=3)
    parser.add_argument("--other", type=Path, metavar="FOLDER", help="another build's programs")
    options = parser.parse_args()
    folder = Path(shutil.which("bench-remote") or ".").parent
    chosen = [row for row in rows(folder, options.other) if options.only in row.title]
    if not chosen:
        parser.error(f"no title has '{options.only}'")
    code = 0
    for row in chosen:
        try:
            show(row, options.rounds)
        except (OSError, RuntimeError, subprocess.SubprocessError) as error:
            print(f"{row.title}: no figure: {error}", file=sys.stderr)
            code = 1
    return code


if __name__ == "__main__":
    sys.exit(main())
