"""The works of `troupe-bench app`. Each yields the rows of one round."""

import contextlib
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial

import later
import peers
from cluster import Cluster, Load, three_nodes
from processes import Figure, require, timed

ACCOUNTS = 100_000
TRANSFERS = 200_000  # so many that they cost far more than the idle minutes after them
STORES = ("folder", "PostgreSQL")


@dataclass
class Row:
    title: str
    value: float
    bound: float | None  # None: only a figure
    is_minimum: bool = False
    figures: list[Figure] = field(default_factory=list)

    def margin(self) -> float:
        """At least 1 if the bound holds. Without a bound it only orders the rounds."""
        if self.bound is None:
            return self.value
        if self.is_minimum:
            return self.value / self.bound
        return max(self.bound, 1e-9) / max(self.value, 1e-9)


def by_cpu(title: str, bound: float | None, ours: Figure, other: Figure) -> Row:
    return Row(title, ours.cpu_us() / other.cpu_us(), bound, figures=[ours, other])


def by_rate(title: str, ours: Figure, other: Figure) -> Row:
    return Row(title, ours.rate() / other.rate(), None, True, [ours, other])


def ask_names(cluster: Cluster, names: int, seconds: int) -> Figure:
    cluster.run(Load("ask plain", count=names))
    cluster.run(Load("ask plain", count=names))
    return cluster.measure(Load("ask plain", names, seconds=seconds))


def asks() -> Iterator[Row]:
    with three_nodes() as cluster:
        remote = 0
        while cluster.run(Load("ask plain", first=remote, count=1))["awake"] > remote:
            remote += 1
        many = ask_names(cluster, 1000, 2)
        one = cluster.measure(Load("burst plain", 1, remote, askers=1, seconds=1))
    yield by_cpu("256 askers to 1,000 names ÷ one to one", None, many, one)
    yield by_rate("the same, rate ÷ Erlang", many, peers.erlang(1000, 2))


def million() -> Iterator[Row]:
    with three_nodes() as cluster:
        few = ask_names(cluster, 1000, 2)
        yield by_cpu("a million names ÷ 1,000", 3, ask_names(cluster, 10**6, 5), few)


def open_accounts(cluster: Cluster, accounts: int) -> None:
    cluster.run(Load("deposit account", count=accounts, askers=2000))
    cluster.vacuum()


def pair_on_two_nodes(cluster: Cluster) -> int:
    """The first of two accounts in a row, of which only one is on the first node."""
    awake = [0.0]
    for key in range(1000):
        awake.append(cluster.run(Load("read account", first=key, count=1))["awake"])
        if key > 0 and awake[-1] - awake[-2] != awake[-2] - awake[-3]:
            return key - 1
    raise RuntimeError("all accounts are on one node")


def banks(counts_later: bool) -> dict[str, Figure]:
    """Each bank has its own cluster. They work in turn, and then share one wait."""
    plans = {
        "PostgreSQL": ("PostgreSQL", "pay", ACCOUNTS),
        "hot": ("PostgreSQL", "pay-one", ACCOUNTS),
        "folder": ("folder", "pay", ACCOUNTS),
        "small": ("folder", "pay", 1000),
        "pair": ("folder", "pay-next", 1000),
    }
    clusters, runs = {}, {}
    with contextlib.ExitStack() as stack:
        for name, (store, verb, accounts) in plans.items():
            cluster = clusters[name] = stack.enter_context(three_nodes(store))
            load = Load(f"{verb} account", accounts, count=TRANSFERS)
            if name == "pair":
                load.keys, load.first = 1, pair_on_two_nodes(cluster)
            open_accounts(cluster, accounts)
            runs[name] = later.Run(cluster, cluster.measure(load, arrivals=1))
        if counts_later:
            later.count(list(runs.values()))
        for name, (_, _, accounts) in plans.items():
            cents = clusters[name].run(Load("read account", count=accounts))["sum"]
            require(cents == accounts, "money is lost")
    return {name: run.figure for name, run in runs.items()}


def transfers(counts_later: bool) -> Iterator[Row]:
    note = "" if counts_later else ", without later work"
    uniform, hot = (peers.pgbench(ACCOUNTS, 4, is_hot, counts_later) for is_hot in (False, True))
    redis = peers.redis(ACCOUNTS, 100_000, counts_later)
    ours = banks(counts_later)
    yield by_cpu(f"bank ÷ pgbench, uniform{note}", None, ours["PostgreSQL"], uniform)
    yield by_cpu(f"bank ÷ pgbench, one hot account{note}", None, ours["hot"], hot)
    yield by_cpu(f"bank on a folder ÷ Redis{note}", None, ours["folder"], redis)
    yield by_cpu(f"one pair ÷ random pairs of 1,000{note}", None, ours["pair"], ours["small"])
    for store in STORES if counts_later else ():
        bank = ours[store]
        ratio = bank.cpu / (bank.cpu - bank.later_cpu)
        yield Row(f"a transfer with later work ÷ without, {store}", ratio, None)


def start_names(cluster: Cluster, kind: str, keys: range) -> Figure:
    """`keys.step` at a time."""
    awake = cluster.total("awake")
    with timed() as figure:
        for first in keys:
            cluster.nodes[0].ask(f"start {kind} {keys.step} {first}")
            figure.count += keys.step
            time.sleep(0.002)
            cluster.reach("awake", awake + figure.count, 0.002)
    return figure


def starts() -> Iterator[Row]:
    with three_nodes() as cluster:
        start = partial(start_names, cluster, "plain")
        start(range(0, 1000, 1000))
        few = start(range(1000, 2000, 1000))
        start(range(2000, 30_000, 28_000))
        yield by_cpu("a start at 30,000 ÷ at 1,000", 3, start(range(30_000, 31_000, 1000)), few)
    with three_nodes() as cluster:
        cluster.nodes[0].ask("start plant")
        cluster.reach("awake", 1)
        start = partial(start_names, cluster, "plant")
        start(range(0, 900, 900))
        few = start(range(900, 950))
        start(range(950, 9000, 8050))
        yield by_cpu("a child at 9,000 ÷ at 900", 3, start(range(9000, 9050)), few)


def growth(work: str, count: int, size: Callable[[Cluster], float]) -> float:
    """For each name of a second batch, so that caches and pools have their size before."""
    sizes = []
    with three_nodes() as cluster:
        for first in (0, count):
            cluster.run(Load(work, first=first, count=count, askers=500))
            time.sleep(32)
            sizes.append(size(cluster))
    return (sizes[1] - sizes[0]) / count


def memory() -> Iterator[Row]:
    awake = growth("deposit account", 200_000, lambda c: sum(n.resident_bytes() for n in c.nodes))
    yield Row("bytes of an awake stored actor", awake, 1000)
    asleep = growth("read session", 200_000, lambda c: c.total("heap", "heap"))
    yield Row("bytes of a sleeping name", asleep, 16)


def wake_receiver(cluster: Cluster, senders: int) -> Figure:
    cluster.measure(Load("pay-one account", count=senders, askers=1000), arrivals=1)
    figures = []
    for _ in range(9):
        cluster.nodes[0].ask("stop account/0")
        cluster.reach("awake", senders - 1)
        answer = cluster.run(Load("read account", count=1, askers=1))
        figures.append(Figure(1, answer["p99"] / 1000))
    return sorted(figures, key=Figure.rate)[4]


def senders() -> Iterator[Row]:
    for store in STORES:
        with three_nodes(store) as cluster:
            few, many = wake_receiver(cluster, 1000), wake_receiver(cluster, 100_000)
        title = f"waking with 100,000 senders ÷ 1,000, {store}"
        yield Row(title, many.seconds / few.seconds, 2, figures=[many, few])


def neighbours() -> Iterator[Row]:
    small = Load("deposit account", 12, askers=12, seconds=2)
    for store in STORES:
        with three_nodes(store) as cluster:
            cluster.run(Load("deposit account", count=12))
            cluster.run(Load("deposit document", count=1))
            alone = cluster.measure(small, arrivals=1)
            cluster.nodes[1].tell(Load("deposit document", 1, askers=1, seconds=2.2))
            with timed() as beside:
                answer = cluster.run(small)
            beside.count, beside.p99_ms = answer["done"], answer["p99"]
            large = cluster.nodes[1].answer()
            require(large["done"] > 5 and large["failed"] == 0, "the large actor starves")
        yield by_rate(f"rate beside 900 KB ÷ alone, {store}", beside, alone)


def topics() -> Iterator[Row]:
    with three_nodes() as cluster:
        cluster.total("lost", "subscribe t 10000")
        time.sleep(10)  # a topic keeps the messages of its first seconds
        ours = cluster.measure(Load("publish t", 10_000, count=300, askers=1), arrivals=3)
    ours.p99_ms = 0  # nothing waits for a copy
    yield by_cpu("a copy, 10,000 topics ÷ nats-server", None, ours, peers.nats(10_000, 300_000))


def all_works(counts_later: bool) -> dict[str, Callable[[], Iterator[Row]]]:
    return {  # --only also takes the labels that releases had
        "asks (A1 A2)": asks,
        "million (A3)": million,
        "transfers (A4 A5 P1)": partial(transfers, counts_later),
        "starts (A6)": starts,
        "memory (A7)": memory,
        "senders (A8)": senders,
        "neighbours (A9)": neighbours,
        "topics (A10)": topics,
    }
