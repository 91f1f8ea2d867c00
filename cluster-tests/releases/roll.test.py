"""Nodes of the last release and of today in one cluster, with keys; see `./bootstrap roll`.

OLD_NODE is roll_node.cpp, built with that release. OLD_PYTHON holds its Python package.
"""

import contextlib
import functools
import itertools
import json
import os
import random
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.request import Request, urlopen

import troupe
from nodes import PROGRAMS, WAIT_SECONDS, Node, StoreTest, authorization, becomes, eventually
from servers import Server

OLD, NEW = "old", "new"
NODES = {OLD: Path(os.environ["OLD_NODE"]).resolve(), NEW: PROGRAMS / "roll-node"}
PACKAGES = {OLD: Path(os.environ["OLD_PYTHON"]).resolve(), NEW: Path(troupe.__file__).parents[1]}
WORKER = Path(__file__).resolve().parent / "roll_worker.py"
# A node keeps its address when it starts again, so that workers find it. Each run has its own host.
HOST = f"127.{1 + (os.getpid() >> 14) % 250}.{os.getpid() >> 7 & 127}.{1 + (os.getpid() & 127)}"
ADDRESSES = {f"n{number}": f"tcp://{HOST}:{17500 + number}" for number in (1, 2, 3)}
ACCOUNTS = [str(number) for number in range(60)]
CENTS = 1_000_000
CLIENTS = 6
SLEEPERS = int(os.environ.get("TROUPE_TEST_SLEEPERS", "20"))  # thousands exceed the memory
TELLS = int(os.environ.get("TROUPE_TEST_TELLS", "30000"))
TRANSFERS_A_STEP = 20  # of each client


def start_node(test, name, build, *flags):
    return Node(test, name, "--label", f"build={build}", *flags, program=NODES[build]).ready()


def version_of(program):
    return subprocess.check_output([program, "--version"], text=True).split()[-1]


class Cluster:
    """Three nodes on one store."""

    def __init__(self, test, store, builds):
        self.test, self.store = test, store
        self.nodes, self.builds, self.versions = {}, {}, {}
        for name, build in zip(ADDRESSES, builds, strict=True):
            self.start(name, build)

    def connect(self, turn=0):
        addresses = [ADDRESSES[name] for name in list(self.nodes)]
        turn %= len(addresses)
        return troupe.Client(addresses[turn:] + addresses[:turn])

    def ask(self, *request):
        """Repeats a request until it is answered."""

        def attempt():
            with contextlib.suppress(troupe.NotRun, troupe.MayHaveRun), self.connect() as client:
                return [client.ask(*request)]

        return eventually(attempt, f"the answer to {request}")[0]

    def start(self, name, build):
        seeds = ",".join(ADDRESSES[other] for other in self.nodes or [name])
        flags = ["--listen", ADDRESSES[name], "--seeds", seeds, "--store", self.store]
        node = start_node(self.test, name, build, *flags, "--data", name)
        self.nodes[name], self.builds[name] = node, build
        self.versions[name] = version_of(NODES[build])

        def are_all_up():
            rows = self.ask("system/control", "Status")["members"]
            return self.versions == {r["name"]: r["version"] for r in rows if r["state"] == "up"}

        eventually(are_all_up, f"the nodes {self.versions}")

    def conditions(self):
        rows = self.ask("system/control", "Status")["members"]
        return {condition["code"] for row in rows for condition in row["conditions"]}

    def forget(self, name):
        del self.versions[name], self.builds[name]
        return self.nodes.pop(name)

    def drain(self, name):
        node = self.forget(name)
        node.stop()
        self.test.assertEqual(node.process.returncode, 0, node.log())

    def kill(self, name):
        self.forget(name).kill()

    def rebalance(self):
        """A node that has just joined gets its share of the actors now, not a while later."""
        done = next(iter(self.nodes.values())).command("rebalance")
        self.test.assertEqual(done.returncode, 0, done.stderr)

    def node_of(self, build):
        return next(name for name in self.nodes if self.builds[name] == build)


class Bank:
    """Accounts, and the book of all transfers that the cluster has acknowledged."""

    def __init__(self, cluster):
        self.test, self.store = cluster.test, cluster.store
        self.connect, self.ask = cluster.connect, cluster.ask
        self.books = [[] for _ in range(CLIENTS)]
        self.repeats = []
        self.is_rushed = threading.Event()
        for account in ACCOUNTS:
            with self.connect() as client:
                client.ask(f"account/{account}", "Deposit", {"cents": CENTS}, WAIT_SECONDS)

    def transfer_until(self, is_over, number):
        """One client. It repeats each transfer until it is acknowledged."""
        choices, book = random.Random(number), self.books[number]
        client, deadline, payer = None, 0, None
        while payer or not is_over.is_set():
            if not payer:
                self.is_rushed.wait(0.1)
                payer, payee = choices.sample(ACCOUNTS, 2)
                cents = choices.randint(1, 99)
                order = {"id": f"{number}/{len(book)}", "to": payee, "cents": cents}
                deadline = time.monotonic() + WAIT_SECONDS
            client = client or self.connect(number)
            try:
                book.append((payer, order, client.ask(f"account/{payer}", "Transfer", order)))
                payer = None
            except (troupe.NotRun, troupe.MayHaveRun):
                client.close()
                client = None
                if time.monotonic() > deadline:
                    raise
        if client:
            client.close()

    @contextlib.contextmanager
    def under_load(self):
        is_over = threading.Event()
        with ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.transfer_until, is_over, i) for i in range(CLIENTS)]
            try:
                with self.rush():
                    self.serves()
                yield
            finally:
                is_over.set()
                for each in clients:
                    each.result()
        self.audit()

    @contextlib.contextmanager
    def rush(self):
        """The clients make no pauses. At other times they leave the processors to the batches."""
        self.is_rushed.set()
        yield
        self.is_rushed.clear()

    def serves(self):
        """Transfers from before the last step are not made again, and each client gets answers."""
        for payer, order, answer in self.repeats:
            self.test.assertEqual(self.ask(f"account/{payer}", "Transfer", order), answer)
        goals = [(book, len(book) + TRANSFERS_A_STEP) for book in self.books]
        eventually(lambda: all(len(book) >= goal for book, goal in goals), "answers to all clients")
        self.repeats = [book[-1] for book in self.books]

    def audit(self):
        balances = dict.fromkeys(ACCOUNTS, CENTS)
        transfers = [transfer for book in self.books for transfer in book]
        for payer, order, _ in transfers:
            balances[payer] -= order["cents"]
            balances[order["to"]] += order["cents"]
        for account in ACCOUNTS:  # this wakes nobody: deliveries must leave by themselves
            read = ("system/control", "ReadState", {"name": f"account/{account}"})
            eventually(lambda r=read: not self.ask(*r)["pending"]["deliveries"], "deliveries")
        found = {account: self.ask(f"account/{account}", "GetBalance") for account in ACCOUNTS}
        self.test.assertEqual(found, balances)
        check = [PROGRAMS / "troupe", "store", "check", "--store", self.store]
        subprocess.run(check, check=True, stdout=subprocess.DEVNULL)
        print(f"{len(transfers)} transfers, every balance is right", end=" ", flush=True)


class Firm:
    """A supervision tree whose children have state."""

    CHILDREN = ("db", "cache", "web")

    def __init__(self, cluster):
        self.cluster, self.visits = cluster, 0
        next(iter(cluster.nodes.values())).command("start", "firm").check_returncode()
        self.check()

    def visit(self):
        self.visits += 1
        for child in self.CHILDREN:
            found = self.cluster.ask(f"firm/{child}", "Visit", {"id": str(self.visits)})
            self.cluster.test.assertEqual(found, self.visits, child)

    def check(self):
        """A crash of the first child restarts all in order, and they keep their state."""
        journal = Path("firm.starts")
        eventually(lambda: journal.exists() and "web" in journal.read_text("utf-8"), "the tree")
        self.visit()
        journal.write_text("", "utf-8")
        with self.cluster.connect() as client:
            client.send("firm/db", "Stumble")

        def have_started_in_order():
            starts = iter(journal.read_text("utf-8").split())  # a move may add further ones
            return all(child in starts for child in self.CHILDREN)

        eventually(have_started_in_order, "the restart of the tree")
        self.visit()


class Batch:
    """One job for each of the words `hows`, which roll_worker.py explains."""

    def __init__(self, cluster, pool, name, hows, **options):
        self.cluster, self.pool, self.name, self.hows = cluster, pool, name, hows
        self.title = f"the batch {name} for {pool}"
        self.journals = {how: f"{name}.{how}" for how in hows}
        self.gate = Path(f"{name}.gate")
        jobs = [{"how": how, "journal": self.journals[how], "gate": str(self.gate)} for how in hows]
        with cluster.connect() as client:
            client.submit(pool, "Perform", jobs, id=name, backoff=0.05, **options)

    def runs(self, how):
        journal = Path(self.journals[how])
        return journal.read_text().split() if journal.exists() else []

    def await_runs(self, how, count):
        try:
            eventually(lambda: len(self.runs(how)) >= count, f"{count} of {how} in {self.title}")
        except AssertionError as error:
            job = f"{self.name}/{self.hows.index(how)}"
            node = next(iter(self.cluster.nodes.values()))
            for words in ["work", "show", job], ["why", self.pool], ["status"]:
                shown = node.command(*words)
                error.add_note(shown.stdout + shown.stderr)
            error.add_note(Path("workers.log").read_text("utf-8")[-2_000:])
            raise

    def cancel(self):
        with self.cluster.connect() as client:
            client.batch(self.name).cancel()

    def expect(self, **ends):
        """Each job has one result: "ok" for its own reply, or else the reason of its failure."""
        with self.cluster.connect() as client:
            batch = client.batch(self.name)
            eventually(lambda: batch.progress().is_over, f"the end of {self.title}")
            results = sorted(batch, key=lambda done: done.index)
        found = [done.reply if done.ok else done.reason for done in results]
        wanted = [self.journals[how] if ends[how] == "ok" else ends[how] for how in self.hows]
        self.cluster.test.assertEqual(found, wanted, f"{self.title}: {results}")


class Work:
    """Batches for the pools of the nodes, and for workers in Python."""

    def __init__(self, cluster):
        self.cluster, self.test = cluster, cluster.test
        self.numbers = itertools.count()
        for package in (OLD, NEW):
            self.start_worker("helpers", package)

        def is_known():
            with contextlib.suppress(troupe.Refused):
                return cluster.ask("system/control", "Describe", {"name": "helpers"})

        eventually(is_known, "a worker in Python")

    def start_worker(self, name, package):
        line = ["setpriv", "--pdeathsig", "KILL", sys.executable, "-B", WORKER, name]
        with open("workers.log", "a", encoding="utf-8") as log:
            env = {**os.environ, "PYTHONPATH": str(PACKAGES[package])}
            worker = subprocess.Popen([*line, *ADDRESSES.values()], env=env, stderr=log)
        self.test.addCleanup(worker.wait)
        self.test.addCleanup(worker.kill)
        return worker

    @contextlib.contextmanager
    def worker_on(self, build, package):
        """The name of a new worker in Python, whose jobs a node of this build queues."""
        name, node = f"helpers-{next(self.numbers)}", self.cluster.node_of(build)
        queue = {"kind": "system/worker", "name": name, "node": node}
        self.test.assertEqual(self.cluster.ask("system/control", "Spawn", queue)["node"], node)
        worker = self.start_worker(name, package)
        yield name
        worker.kill()

    def ids_on(self, build, count):
        """New ids for batches that nodes of this build will hold."""
        found = []

        def are_enough(client):
            name = f"on-{build}-{next(self.numbers)}"
            actor = f"system/batch/{name}"
            with contextlib.suppress(troupe.Refused):  # but now its slot has a node
                client.ask(actor, "ShowBatch", timeout=WAIT_SECONDS)
            where = client.ask("system/control", "Describe", {"name": actor}, WAIT_SECONDS)["where"]
            if self.cluster.builds.get(where["node"]) == build:
                found.append(name)
            return len(found) == count

        with self.cluster.connect() as client:
            eventually(lambda: are_enough(client), f"{count} batches on nodes that are {build}")
        return found

    @contextlib.contextmanager
    def in_flight(self):
        """Jobs that fail, pause and time out until the block ends. Then each ends as it should."""
        ways, step = ["fine", "throws", "postpones", "hangs"], next(self.numbers)
        batches = [
            (
                Batch(self.cluster, pool, f"{pool}-going-{step}", ways, attempts=0, timeout=0.5),
                Batch(
                    self.cluster,
                    pool,
                    f"{pool}-unwanted-{step}",
                    ["throws", "postpones"],
                    attempts=0,
                ),
            )
            for pool in ("performers", "helpers")
        ]
        for batch in itertools.chain(*batches):
            for how in batch.hows:
                batch.await_runs(how, 1)
        yield
        for going, unwanted in batches:
            # This takes a run that begins after the block, and is stopped by the stored time limit.
            going.await_runs("hangs", len(going.runs("hangs")) + 3)
            going.gate.touch()
            unwanted.cancel()
        for going, unwanted in batches:
            going.expect(**dict.fromkeys(ways, "ok"))
            unwanted.expect(throws="cancelled", postpones="cancelled")

    def check_each_pair_of_builds(self):
        """A batch on an old and on a new node gives jobs to each kind of worker."""
        # Each package of Python meets the nodes of the other build.
        with self.worker_on(OLD, NEW) as on_old, self.worker_on(NEW, OLD) as on_new:
            pools = [f"performers-{OLD}", f"performers-{NEW}", on_old, on_new]
            checks = [self.check_attempts, self.check_time_limit, self.check_cancel]
            cases = list(itertools.product(checks, pools))
            ids = self.ids_on(OLD, len(cases)) + self.ids_on(NEW, len(cases))
            with ThreadPoolExecutor(len(ids)) as threads:
                ends = [
                    threads.submit(check, pool, name)
                    for (check, pool), name in zip(cases * 2, ids, strict=True)
                ]
            for end in ends:
                end.result()

    def check_attempts(self, pool, name):
        hows = ["fine", "flaky", "broken", "refuses", "postpones"]
        batch = Batch(self.cluster, pool, name, hows, attempts=2)
        batch.await_runs("postpones", 3)  # more than it has attempts
        batch.gate.touch()
        batch.expect(
            fine="ok", flaky="ok", broken="attempts_used", refuses="refused", postpones="ok"
        )
        attempts = [batch.runs(how) for how in hows[:-1]] + [set(batch.runs("postpones"))]
        self.test.assertEqual(attempts, [["1"], ["1", "2"], ["1", "2"], ["1"], {"1"}], batch.title)

    def check_time_limit(self, pool, name):
        batch = Batch(self.cluster, pool, name, ["hangs"], attempts=2, timeout=0.5)
        batch.expect(hangs="timed_out")
        batch.await_runs("hangs", 4)
        runs = sorted(batch.runs("hangs"))
        self.test.assertEqual(runs, ["1", "2", "stopped", "stopped"], batch.title)

    def check_cancel(self, pool, name):
        batch = Batch(self.cluster, pool, name, ["hangs"])
        batch.await_runs("hangs", 1)
        batch.cancel()
        batch.expect(hangs="cancelled")
        batch.await_runs("hangs", 2)
        self.test.assertEqual(batch.runs("hangs"), ["1", "stopped"], batch.title)


class Promises:
    """A subclass gives `store()`."""

    def test_rolls_to_this_build_and_back(self):
        cluster = Cluster(self, self.store(), [OLD] * 3)
        bank, work, firm = Bank(cluster), Work(cluster), Firm(cluster)
        with bank.under_load():
            for build in (NEW, OLD):
                for name in ADDRESSES:
                    with work.in_flight(), bank.rush():
                        cluster.drain(name)
                        cluster.start(name, build)
                        cluster.rebalance()
                        bank.serves()
                    firm.check()
                    if name == "n2":  # one node of one build, two of the other
                        work.check_each_pair_of_builds()
                    self.assertNotIn("old_member", cluster.conditions())

    def test_outlives_a_kill_of_each_of_one_old_and_two_new_nodes(self):
        builds = [OLD, NEW, NEW]
        cluster = Cluster(self, self.store(), builds)
        bank, work = Bank(cluster), Work(cluster)
        with bank.under_load(), work.in_flight(), bank.rush():
            for name, build in zip(ADDRESSES, builds, strict=True):
                cluster.kill(name)
                bank.serves()
                cluster.start(name, build)
                bank.serves()

    def test_counts_the_sleepers_of_each_time_with_the_old_release(self):
        flags, jobs = ["--store", self.store(), "--memory", "48M"], [{}] * 2
        truth = dict.fromkeys(["waiting", "scheduled", "blocked", "behind_failure", "failed"], 0)

        def is_counted(client):
            load = client.ask("system/control", "WorkLoad", {"receiver": "nobody"}, WAIT_SECONDS)
            found = [{state: pool[state] for state in truth} for pool in load["receivers"]]
            return not load["partial"] and found == [truth]

        for turn in range(2):
            old = start_node(self, "n1", OLD, *flags)
            with troupe.Client(old.address()) as client:
                submit = functools.partial(client.submit, "nobody", "Run", allow_unhosted=True)
                if turn:  # the new build has counted these
                    client.batch("delayed0").cancel()
                    client.batch("failed0").retry()
                submit(jobs, id=f"delayed{turn}", delay=3600)
                submit(jobs, id=f"failed{turn}", start_within=0.01)
                submit(jobs, id=f"second{turn}", after=[f"failed{turn}"])
                submit(jobs, id=f"third{turn}", after=[f"second{turn}"])
                for _ in range(SLEEPERS):
                    submit({})
                time.sleep(2)  # a batch that waits for its start sleeps after a second
            old.stop()
            truth["waiting"] += SLEEPERS + 2 * turn
            truth.update(scheduled=2, blocked=4 + 4 * turn, behind_failure=4, failed=2)
            new = start_node(self, "n1", NEW, *flags)
            with troupe.Client(new.address()) as client:
                eventually(lambda: is_counted(client), f"the counts {truth}")
            shown = new.command("state", "get", f"system/batch/failed{turn}")
            self.assertEqual((shown.returncode, "queue/" in shown.stdout), (0, False), shown)
            new.stop()
        for verb, store in ("export", flags[1]), ("import", "copy"):
            line = [PROGRAMS / "troupe", "store", verb, "all.jsonl", "--store", store]
            subprocess.run(line, check=True, stdout=subprocess.DEVNULL)
        copy = start_node(self, "n1", NEW, "--store", "copy")
        with troupe.Client(copy.address()) as client:
            eventually(lambda: is_counted(client), f"the counts {truth} after an import")


class OnAFolder(Promises, StoreTest):
    def store(self):
        return "store"


class OnPostgres(Promises, StoreTest):
    def store(self):
        return Server(self).url()


class BesideAnOldNode(StoreTest):
    def test_the_shell_and_http_take_delays_schedules_and_free_stops(self):
        old = start_node(self, "n1", OLD, "--store", "s")
        flags = ["--store", "s", "--seeds", old.address(), "--http", "127.0.0.1:0"]
        new = start_node(self, "n2", NEW, *flags)
        door = new.says(r"serving (http://[0-9.:]+)/")[1]
        jobs = {"pool": "performers", "message": "Perform", "messages": [{}], "free_stops": True}
        words = ["performers", "Perform", "{}", "--free-stops"]
        # Some of these names fall to each node.
        for name in "abcdef":
            for node, line in itertools.product(
                (old, new),
                (
                    ["work", "submit", *words, "--id", name, "--delay", "1h"],
                    ["schedule", "set", name, "0 3 * * *", *words],
                ),
            ):
                done = node.command(*line)
                self.assertEqual(done.returncode, 0, done.stderr)
            for route, fields in [
                ("batches", {"id": f"web-{name}", "delay": "1h"}),
                ("schedules", {"name": f"web-{name}", "cron": "0 3 * * *"}),
            ]:
                body = json.dumps(jobs | fields)
                headers = {"Content-Type": "application/json", **authorization()}
                request = Request(f"{door}/v1/{route}?timeout=30s", body.encode(), headers)
                with urlopen(request) as answer:
                    self.assertIn(f"web-{name}", answer.read().decode())

    def test_each_node_lists_and_cancels_the_work_of_both(self):
        old = start_node(self, "n1", OLD, "--store", "s")
        new = start_node(self, "n2", NEW, "--store", "s", "--seeds", old.address())
        new.command("work", "pause", "performers").check_returncode()
        for number, node in enumerate((old, new)):
            names = [f"batch-{number}{letter}" for letter in "abcdefgh"]
            for name in names:
                submit = ["work", "submit", "performers", "Perform", "{}", "--id", name]
                node.command(*submit).check_returncode()
            listed = node.command("work", "ls", "--pool", "performers")
            self.assertEqual(listed.returncode, 0, listed.stderr)
            self.assertEqual([name for name in names if name in listed.stdout], names)
            done = node.command("work", "cancel", *(f"{name}/0" for name in names))
            self.assertEqual(done.returncode, 0, done.stderr)


class WithoutAStore(StoreTest):
    """The last release has made a temporary store, for which nobody has asked."""

    def roll_and_ask(self, *flags):
        old = start_node(self, "n1", OLD)
        new = start_node(self, "n2", NEW, "--seeds", old.address(), *flags)
        old.stop()
        return new.command("ask", "account/1", "GetBalance", seconds=20)

    def test_a_new_node_confirms_nothing_in_it(self):
        self.assertIn("--store temporary:", self.roll_and_ask().stderr)

    def test_the_upgrade_step_keeps_it_in_use(self):
        self.roll_and_ask("--store", "temporary:").check_returncode()


class BetweenReleases(StoreTest):
    """The actors of roll_node.cpp, on one node of each build."""

    def setUp(self):
        super().setUp()
        self.old = start_node(self, "n1", OLD, "--store", "s")
        flags = ["--store", "s", "--seeds", self.old.address()]
        self.new = start_node(self, "n2", NEW, *flags)
        self.client = self.enterContext(troupe.Client(self.new.address()))

    def ask(self, actor, message, **fields):
        return self.client.ask(actor, message, fields, WAIT_SECONDS)

    def exchange(self, sender, receiver, how):
        return self.ask(f"visitor-{sender}/1", "Exchange", to=f"partner-{receiver}/{how}", how=how)

    def test_values_arrive_exactly(self):
        terms, order = [9999, 100, 1, 0], [9999, 7, 3, 4, 0]
        for sender, receiver in (OLD, NEW), (NEW, OLD):
            for how in "terms", "self", "reply":
                self.assertEqual(self.exchange(sender, receiver, how), terms, how)
            self.assertEqual(self.exchange(sender, receiver, "order"), order)
            self.exchange(sender, receiver, "deliver")
            partner = f"partner-{receiver}/deliver"
            seen = eventually(lambda p=partner: self.ask(p, "GetSeen"), "the delivery")
            self.assertEqual(seen, order)
            self.assertEqual(self.exchange(sender, receiver, "picture")[-1], 1_300_000)
            self.assertEqual(self.exchange(sender, receiver, "namesake")[-1], 2)

    def test_clients_of_both_releases_get_texts_for_far_times(self):
        terms = self.ask("partner-new/1", "GetTerms")
        self.assertEqual((terms["until"], terms["discount"]), ("9999-12-31T00:00:00Z", None))
        self.assertEqual(self.ask("partner-new/1", "Terms", **terms), [9999, 100, 0, 0])
        script = (
            "import troupe\n"
            f"with troupe.Client('{self.new.address()}', use_environment=True) as client:\n"
            "  print(*(client.ask(f'partner-{b}/1', 'GetTerms', {}, 30) for b in ('old', 'new')), "
            "sep='\\n')"
        )
        environment = os.environ | {"PYTHONPATH": str(PACKAGES[OLD])}
        replies = subprocess.check_output([sys.executable, "-Bc", script], env=environment)
        of_old_node, of_new_node = replies.splitlines()
        self.assertEqual(of_new_node, of_old_node)

    def test_a_watcher_gets_one_notice_unless_it_has_unwatched(self):
        wanted = {}
        for (watcher, watched), name, unwatches in itertools.product(
            ((OLD, NEW), (NEW, OLD)), ("partner-{}/1", "singleton-{}"), (True, False)
        ):
            visitor = f"visitor-{watcher}/{len(wanted)}"
            wanted[visitor] = [] if unwatches else ["stopped"]
            self.ask(visitor, "WatchEnd", to=name.format(watched), unwatches=unwatches)
            if not unwatches:
                eventually(lambda v=visitor: self.ask(v, "GetEnds"), f"the notice of {visitor}")
        self.assertEqual({visitor: self.ask(visitor, "GetEnds") for visitor in wanted}, wanted)
        self.assertNotIn('"part":"wire"', self.new.log())  # no type of Troupe's own loses data

    def test_streams_end_in_each_way_in_both_directions(self):
        ends = [(False, 20, "enough"), (False, 999, "300, the end"), (True, 999, "300, no paper")]
        for reader, writer in (OLD, NEW), (NEW, OLD):
            # The pool has a worker on each node.
            for press, (refuses, wanted, end) in itertools.product(
                (f"press-{writer}", "presses"), ends
            ):
                order = {"from": press, "request": {"count": 300, "refuses": refuses}}
                found = self.ask(f"courier-{reader}", "ReadLines", wanted=wanted, **order)
                self.assertEqual(found, end, (reader, press))

    def test_a_slow_consumer_gets_every_line_in_both_directions(self):
        count = 1500  # beyond what a node may send without credit

        def has_all(press):
            with contextlib.suppress(troupe.NotRun):  # its mailbox is full
                return self.ask(press, "CountLines") == count

        for sender, receiver in (OLD, NEW), (NEW, OLD):
            press = f"press-{receiver}"
            sent = self.ask(f"courier-{sender}", "FeedLines", to=press, count=count)
            self.assertEqual(sent, count)
            eventually(lambda p=press: has_all(p), f"all lines at {press}")

    def check_tells_to_the_old_node(self, sizes):
        readers, portion = [f"reader-{OLD}/{key}" for key in range(20)], 5000

        def totals():
            counts = (self.ask(reader, "CountTexts") for reader in readers)
            return [sum(column) for column in zip(*counts, strict=True)]

        self.assertEqual(totals(), [0, 0])  # now the readers run, and the link is up
        for first in range(0, len(sizes), portion):
            some = sizes[first : first + portion]
            accepted = self.ask(f"writer-{NEW}", "WriteTexts", readers=readers, sizes=some)
            self.assertEqual(accepted, len(some), self.new.log()[-3000:])
        eventually(lambda: totals()[0] >= len(sizes), f"{len(sizes)} texts")
        self.assertEqual(totals(), [len(sizes), sum(sizes)])
        for node in self.old, self.new:
            self.assertNotIn("broke", node.log())

    def test_small_tells_that_fill_frames_reach_the_old_node(self):
        self.check_tells_to_the_old_node(random.Random(1).choices(range(1000, 3001), k=TELLS))

    def test_tells_of_each_size_near_the_limit_of_a_frame_reach_the_old_node(self):
        self.check_tells_to_the_old_node([*range(256 * 1024 - 300, 256 * 1024 + 50)])

    def open_rooms(self):
        """Returns the key of a room on n1, and of one on n2."""
        keys = {}
        for number in range(100):
            self.ask(f"room/r{number}", "SetSize", size=304)
            keys[Path(f"r{number}").read_text().split()[-1]] = f"r{number}"
            if len(keys) == 2:
                break
        return keys["n1"], keys["n2"]

    def test_a_state_with_a_codec_of_the_program_opens(self):
        key, _ = self.open_rooms()
        self.old.stop()
        self.assertEqual(self.ask(f"room/{key}", "SetSize"), [3, 4])

    def check_failover(self, key, victim, heir):
        starts = Path(key).read_text()
        victim.kill()
        eventually(lambda: Path(key).read_text() != starts, "a start without a message")
        with troupe.Client(heir.address()) as client:
            self.assertEqual(client.ask(f"room/{key}", "SetSize", {}, WAIT_SECONDS), [3, 4])

    def test_an_actor_fails_over_to_the_old_node(self):
        _, key = self.open_rooms()
        self.check_failover(key, victim=self.new, heir=self.old)

    def test_an_actor_fails_over_to_the_new_node(self):
        key, _ = self.open_rooms()
        self.check_failover(key, victim=self.old, heir=self.new)

    def test_an_actor_leaves_a_topic_and_comes_back(self):
        def sees(room, numbers):
            becomes(lambda: self.ask(room, "GetSeen"), numbers, earlier=[numbers[:-1]])

        # Some of these topics fall to each node.
        for letter, builds in itertools.product("abcdef", ((OLD, NEW), (NEW, OLD))):
            stays, leaves = (f"room-{build}/{letter}-{builds[0]}" for build in builds)
            self.ask(stays, "Listen", listens=True)
            for number, wanted in enumerate([[0], [0], [0, 2]]):
                self.ask(leaves, "Listen", listens=number in wanted)
                self.ask(leaves, "GetSeen")  # waits until that is in effect
                self.ask(stays, "Say", number=number)
                sees(stays, [*range(number + 1)])
                sees(leaves, wanted)


class RequestsWithOnce(StoreTest):
    """One node of each build asks. A third one holds the till, and changes its build."""

    def setUp(self):
        super().setUp()
        self.holder, self.clients, self.doors = None, {}, {}
        self.flags = ["--store", "s"]
        for name, build in ("n1", OLD), ("n2", NEW):
            node = start_node(self, name, build, *self.flags, "--http", "127.0.0.1:0")
            self.flags = ["--store", "s", "--seeds", node.address()]
            self.clients[build] = self.enterContext(troupe.Client(node.address()))
            self.doors[build] = node.says(r"serving (http://[0-9.:]+)/")[1]

    def hold_by(self, build, end=Node.stop):
        if self.holder:
            end(self.holder)
        self.holder = start_node(self, "n3", build, *self.flags, "--label", "tills=yes")

        def answers(client):
            with contextlib.suppress(troupe.NotRun, troupe.MayHaveRun):
                return [client.ask("till/1", "CountRuns")]

        for client in self.clients.values():
            eventually(lambda c=client: answers(c), "the till")

    def ask(self, message, via=NEW, seconds=WAIT_SECONDS, **fields):
        return self.clients[via].ask("till/1", message, fields, seconds)

    def assert_open(self, message, runs, **fields):
        for via in OLD, NEW:
            with self.assertRaises(troupe.MayHaveRun):
                self.ask(message, via, seconds=0.5, **fields)
        self.assertEqual(self.ask("CountRuns"), runs)

    def add_answers(self, count):
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda number: self.ask("Charge", id=f"c{number}"), range(count)))

    def reserve_by_delivery(self, build):
        runs = self.ask("CountRuns")
        self.clients[build].ask(f"customer-{build}/1", "Reserve", {"id": build}, WAIT_SECONDS)
        becomes(lambda: self.ask("CountRuns"), runs + 1, earlier=[runs])

    def ends_of(self, build):
        return self.clients[build].ask(f"customer-{build}/1", "GetEnds", {}, WAIT_SECONDS)

    def test_an_old_holder_runs_no_open_request_again(self):
        self.hold_by(NEW)
        self.assert_open("Reserve", 1, id="asked")
        for build in OLD, NEW:
            self.reserve_by_delivery(build)
        self.clients[NEW].send("till/1", "Linger", {"id": "begun"})
        eventually(Path("lingers").exists, "the stored part")

        newer = 1300  # beyond the 1,000 in memory, and a batch of the archive
        self.hold_by(OLD, Node.kill)
        self.add_answers(newer)
        for build in OLD, NEW:  # each loads what the one before has stored
            self.hold_by(build)
            self.assert_open("Reserve", 4 + newer, id="asked")
            self.assert_open("Linger", 4 + newer, id="begun")
            self.assertEqual([self.ends_of(OLD), self.ends_of(NEW)], [[], []])

        answers = {"asked": 70, OLD: 71, NEW: 72}
        for request, answer in answers.items():
            self.ask("Release", id=request, answer=answer)
        for build in OLD, NEW:
            becomes(lambda b=build: self.ends_of(b), [str(answers[build])], earlier=[[]])
        for build in NEW, OLD:
            self.hold_by(build)
            self.assertEqual({key: self.ask("Reserve", id=key) for key in answers}, answers)
            self.assertEqual(self.ask("CountRuns"), 4 + newer)

    def test_an_old_sender_gets_the_answer_of_a_stored_reply_to(self):
        self.hold_by(NEW)
        self.reserve_by_delivery(OLD)
        self.hold_by(NEW, Node.kill)
        self.assertEqual(self.ends_of(OLD), [])
        self.ask("Release", id=OLD, answer=7)
        becomes(lambda: self.ends_of(OLD), ["7"], earlier=[[]])
        self.assertEqual(self.ask("CountRuns"), 1)

    def charge_in_each_way(self, prefix, via):
        body = json.dumps({"cents": 5}).encode()
        headers = {"Content-Type": "application/json", "Idempotency-Key": f"{prefix}-http"}
        url = f"{self.doors[via]}/v1/ask/till/1/Charge?timeout=30s"
        with urlopen(Request(url, body, headers | authorization())) as answer:
            by_http = json.load(answer)
        with self.assertRaises(troupe.Refused) as refusal:
            self.ask("Charge", via, id=f"{prefix}-refused", cents=-1)
        return by_http, str(refusal.exception), self.ask("Charge", via, id=prefix, cents=5)

    def test_each_release_repeats_the_answers_of_the_other(self):
        first = {}
        for holder in OLD, NEW, OLD:
            self.hold_by(holder)
            for via in OLD, NEW:
                answers = self.charge_in_each_way(f"{holder}-{via}", via)
                first.setdefault(f"{holder}-{via}", answers)
            for (prefix, answers), via in itertools.product(first.items(), (OLD, NEW)):
                self.assertEqual(self.charge_in_each_way(prefix, via), answers, (holder, prefix))
            self.assertEqual(self.ask("CountRuns"), 2 * len(first))

        # The old holder has kept what the new one compares.
        self.hold_by(NEW)
        with self.assertRaisesRegex(troupe.Refused, "another body"):
            self.ask("Charge", id=f"{NEW}-{NEW}", cents=6)


unittest.main()
