"""Long jobs, as commands and in Python, go through a kill and then a rolling restart.

Each of three machines has a node and a Python worker. With three attempts, no job fails.
TROUPE_JOB_SECONDS is the length of a job. No job ends before the restart does, so short ones meet
the same faults on a machine of any speed.
"""

import os
import time
import unittest
from pathlib import Path

import troupe
from nodes import WAIT_SECONDS, Node, StoreTest, eventually
from workers import start_worker

JOB_SECONDS = float(os.environ.get("TROUPE_JOB_SECONDS", "1"))
IS_LONG = JOB_SECONDS >= 30
GRACE_SECONDS = max(1, int(JOB_SECONDS / 18))  # for running jobs, at each stop
MACHINES = (1, 2, 3)
JOBS = 8  # of each pool. Two machines have just enough workers for them
# Each run notes its machine in the file of its job.
COMMAND = f"""
echo "$MACHINE" >>"commands-$1"
sleep {JOB_SECONDS}
until [ -e rolled ]; do sleep 0.5; done
echo "$1"
"""
WORKER = f"""
import os, sys, troupe
servers, machine, stop_after = sys.argv[1:]
def run(message, job):
    with open("python-" + message["n"], "a") as runs:
        print(machine, file=runs)
    job.wait({JOB_SECONDS})
    while not os.path.exists("rolled") and not job.wait(0.2):
        pass
    return message["n"]
client = troupe.Client(servers, keys="keys")
client.work("python", Run=run, concurrency=4, stop_after=float(stop_after))
"""
POOLS = ("commands", "python")


def runs():
    """The lives of machines in which each job has begun."""
    files = [Path(f"{pool}-{n}") for pool in POOLS for n in range(JOBS)]
    return {file.name: file.read_text().split() if file.exists() else [] for file in files}


def address_of(machine):
    """It outlives a restart, and no other test has it."""
    process = os.getpid()
    return f"tcp://127.{1 + process // 65536}.{process // 256 % 256}.{process % 256}:1748{machine}"


def servers_of(machine):
    return ",".join(map(address_of, sorted(MACHINES, key=machine.__ne__)))


def meets_sigkill(machine):
    """Then its jobs wait 15 s for their worker, which the short trial spends only on the kill."""
    return IS_LONG and machine == 2


class Deployment(StoreTest):
    def setUp(self):
        super().setUp()
        Path("job.sh").write_text(COMMAND)
        self.nodes, self.workers, self.lives = {}, {}, {}

    def start(self, machine, life):
        name = self.lives[machine] = f"{machine}-{life}"
        flags = ["--store", "state", "--listen", address_of(machine), "--seeds", servers_of(1)]
        flags += ["--pool", "commands=sh job.sh {n}", "--pool-option", "commands.workers=4"]
        flags += ["--pool-option", f"commands.env=MACHINE={name}"]
        flags += ["--drain-timeout", f"{GRACE_SECONDS}s"]
        self.nodes[machine] = Node(self, f"n{machine}", *flags).ready()
        stop_after = "inf" if meets_sigkill(machine) else str(GRACE_SECONDS)
        self.workers[machine] = start_worker(self, WORKER, servers_of(machine), name, stop_after)

    def stop(self, machine):
        worker = self.workers[machine]
        worker.terminate()
        self.nodes[machine].stop()
        if meets_sigkill(machine):
            worker.kill()
        worker.wait(WAIT_SECONDS)

    def let_jobs_run(self):
        def is_each_running():
            return all(lives and lives[-1] in self.lives.values() for lives in runs().values())

        eventually(is_each_running, "all jobs to run")
        time.sleep(JOB_SECONDS / 12)

    def test_no_job_fails(self):
        self.addCleanup(lambda: print(runs()))
        for machine in MACHINES:
            self.start(machine, "first")
        cluster = self.enterContext(troupe.Client(servers_of(1), keys="keys"))
        jobs = [{"n": str(n)} for n in range(JOBS)]
        batches = [
            cluster.submit(pool, "Run", jobs, attempts=3, wait_for_worker=True) for pool in POOLS
        ]
        self.let_jobs_run()

        self.workers[1].kill()
        self.nodes[1].kill()
        self.start(1, "rebooted")
        self.let_jobs_run()

        for machine in MACHINES:
            self.stop(machine)
            self.start(machine, "deployed")
            time.sleep(JOB_SECONDS / 12)
        Path("rolled").touch()

        for batch in batches:
            self.assertEqual([int(reply) for reply in batch.replies()], list(range(JOBS)))
        for job, lives in runs().items():
            self.assertEqual(len(lives), 3 if lives[0] == "1-first" else 2, job)


if __name__ == "__main__":
    unittest.main()
