"""The calls of a client that need no worker."""

import math
import os
import threading
from collections.abc import Collection
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Self

from troupe import batches, pools, protocol, schedules, topics
from troupe.arguments import DEFAULT_TIMEOUT, check_message, deadline_after
from troupe.batches import Batch, BatchStatus
from troupe.caller import Caller, caller_of_process
from troupe.exchange_pool import ExchangePool
from troupe.job_sources import feed
from troupe.job_status import read_output
from troupe.node_link import Call
from troupe.orders import BatchOrder, ScheduleOrder, taking
from troupe.pages import Pages, read_by
from troupe.schedules import ScheduleStatus
from troupe.schemas import Schemas
from troupe.servers import Servers
from troupe.states import StoredState, read_states
from troupe.steps import Runner
from troupe.submission import Submission
from troupe.terms import patience_of


class CallsBase:
    """What both clients know."""

    _exchanges: Any  # an ExchangePool or LoopExchanges
    _patience: float | None = None
    _is_work_finished = False

    def __init__(
        self,
        *servers: str | Collection[str],
        cluster: str = "",
        keys: str | os.PathLike[str] | None = None,
        check: bool = True,
        patience: float | timedelta | None = None,
    ) -> None:
        self._patience = patience_of(patience)
        self._servers = Servers(servers, cluster, keys)
        self._schemas = Schemas() if check else None
        self._caller = caller_of_process()
        self._open()

    @classmethod
    def _lent(
        cls, servers: Servers, schemas: Schemas | None, exchanges: Any, caller: Caller
    ) -> Self:
        """One that acts for `caller`, on connections that exist."""
        client = cls.__new__(cls)
        client._servers, client._schemas = servers, schemas
        client._exchanges, client._caller = exchanges, caller
        return client

    def finish_work(self) -> None:
        """Lets `work` finish the messages in its hands, and return. Later calls return at once.

        Does not block. Any thread may call it, and so may a signal handler.
        """
        self._is_work_finished = True

    def _open(self) -> None:
        raise NotImplementedError

    def _ask(
        self, kind: int, actor: str, message: str, fields: Any, timeout: float, check: bool = True
    ) -> Any:
        check_message(actor, message, fields)
        is_given = timeout is not DEFAULT_TIMEOUT
        keeps_dialing = is_given or self._patience is not None
        deadline = deadline_after(timeout if is_given else self._servers.timeout)
        call = Call(kind, (actor, message, fields), deadline, keeps_dialing, self._caller)
        return self._exchanges.ask(call, self._schemas if check else None)

    def _control(self, message: str, fields: Any, timeout: float) -> Any:
        return self._ask(protocol.REQUEST, protocol.CONTROL, message, fields, timeout, check=False)


class Calls(CallsBase):
    """They block. `AsyncCalls` takes over those that only return the result of their runner."""

    def _open(self) -> None:
        self._exchanges = ExchangePool(self._servers)
        self._allow_waits()
        deadline = deadline_after(self._patience) if self._patience else math.inf
        self._exchanges.connect(deadline, keeps_dialing=bool(self._patience))

    def _allow_waits(self) -> None:
        self._waits_ended = threading.Event()
        self._caller = self._caller._replace(is_stopped=self._waits_ended.is_set)

    @property
    def _runner(self) -> Runner:
        return Runner(self._exchanges, self._caller, self._patience)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def ask(
        self, actor: str, message: str, fields: Any = None, timeout: float = DEFAULT_TIMEOUT
    ) -> Any:
        """Sends a message and returns the reply: a value, or a dictionary for a struct.

        `message` is the name of the struct, `fields` a dictionary; missing fields have their
        default. `timeout` is in seconds. Raises Refused, NotRun or MayHaveRun.
        After the loss of a node, a message with `once` or `idempotent` is sent again.
        A streamed reply is an iterator.
        """
        return self._ask(protocol.REQUEST, actor, message, fields, timeout)

    def send(
        self, actor: str, message: str, fields: Any = None, timeout: float = DEFAULT_TIMEOUT
    ) -> None:
        """Sends a message, and returns when it is in the actor's mailbox."""
        self._ask(protocol.OFFER, actor, message, fields, timeout)

    def subscribe(
        self, topic: str, timeout: float = DEFAULT_TIMEOUT
    ) -> Pages[topics.Published | topics.Missed]:
        """Subscribes, and returns an endless iterator of Published and Missed.

        It has what is published from now on, and goes on when a node is lost.
        """
        after = self._control("Listen", {"topic": topic}, timeout)["next"]
        return Pages(read_by(self._runner.run, topics.Listener(topic, self._caller).read), after)

    def publish(
        self, topic: str, message: str, fields: Any = None, timeout: float = DEFAULT_TIMEOUT
    ) -> None:
        """Sends a message to a topic's subscribers. Raises Mistyped if a value does not fit."""
        publication = protocol.publication(topic, message, fields)
        self._ask(protocol.REQUEST, protocol.CONTROL, "Publish", publication, timeout)

    @taking(BatchOrder)
    def submit(self, order: BatchOrder) -> Batch:
        """Gives a batch of jobs to a pool, and returns when all are stored.

            for done in cluster.submit("squares", "Square", ({"number": n} for n in range(1000))):
                print(done.index, done.reply if done.ok else done.why)

        Each dictionary or dataclass has the fields of one job. They are taken and sent in parts,
        and their jobs begin at once. With an `id` the call can be repeated, also after a break in
        the middle. A pool that has never had a worker raises NotRun, unless `wait_for_worker` is
        True or a time to wait. With `allow_unhosted`, the jobs are stored and wait instead.

        A job gives up after 25 failures, unless `attempts` is given. `timeout` is for each attempt,
        and 0 means no limit, as it does for `attempts`. The batch stays for `retention` after its
        last job: by default a day, or 30 days if a job has failed. Times are seconds or timedeltas.
        docs/job-options.md has all options.

        The batch starts after `delay` or at `start_at`, and once all jobs of `after` have replied:
        a batch, an id, or several of them. A job that has not begun `start_within` after that start
        ends as "not_started". At most `running_max` jobs of the batch run at a time (0: no limit).
        """
        submission, usual = Submission(order, self._schemas, self._caller), self._runner

        def send_parts(exchange: object) -> Any:
            runner = usual._replace(exchanges=exchange)
            runner.run(submission.begin())
            feed(submission, submission.encoder.jobs_in(order.jobs), runner)
            return runner.run(submission.finish())

        with submission.naming_the_batch():
            status = self._exchanges.call(send_parts)  # parts under way stay on one connection
        batch = Batch(usual, status, 0, submission.encoder.conversion.reply)
        batch.was_over = submission.was_over
        return batch

    def batch(self, id: str, position: int = 0) -> Batch:
        """A batch that any program has submitted. Raises Refused if there is none."""
        status, convert = self._runner.run(batches.find(id, position, bool(self._schemas)))
        return Batch(self._runner, status, position, convert.reply)

    def batches(self, prefix: str = "") -> Pages[BatchStatus]:
        """Those whose ids begin with `prefix`, sorted. None wakes."""
        return Pages(read_by(self._runner.run, partial(batches.read_list, prefix)), "")

    def logs(self, job_id: str) -> str:
        """The end of what the processes of a job have printed so far, the oldest attempt first."""
        return self._runner.run(read_output(job_id))

    def cancel_batches(self, prefix: str) -> list[str]:
        """Cancels the batches whose ids begin with `prefix`, also those that their jobs still add.

        Returns their ids. Raises MayHaveRun if some may go on; call it again then.
        """
        return self._runner.run(batches.cancel_all(prefix))

    @taking(ScheduleOrder)
    def set_schedule(self, order: ScheduleOrder) -> ScheduleStatus:
        """Creates or changes a schedule, which submits the jobs as a batch at each occurrence.

            cluster.set_schedule("nightly", "0 3 * * *", "reports", "Report", {}, zone="UTC")

        An occurrence is skipped while an earlier one's batch is not over, unless `overlap` is set.
        The other options are those of `submit`. Its pool and its message cannot change.
        """
        self._caller.check()
        return self._runner.run(schedules.set_up(order, self._schemas))

    def schedule(self, name: str) -> ScheduleStatus:
        """With its last 20 runs. Raises Refused if there is no such schedule."""
        return self._runner.run(schedules.show(name))

    def schedules(self, prefix: str = "") -> Pages[ScheduleStatus]:
        """Those whose names begin with `prefix`, sorted, each with its last 5 runs."""
        return Pages(read_by(self._runner.run, partial(schedules.read_page, prefix)), "")

    def run_schedule(self, name: str) -> ScheduleStatus:
        """Submits its batch now, which `runs[0].batch` names. The next time stays.

        Raises Refused while the last run is not over, unless runs may overlap.
        """
        self._caller.check()
        return self._runner.run(schedules.steer(name, "RunSchedule"))

    def pause_schedule(self, name: str) -> ScheduleStatus:
        """The occurrences until it is resumed are left out. Its batches go on."""
        return self._runner.run(schedules.steer(name, "PauseSchedule", resumes=False))

    def resume_schedule(self, name: str) -> ScheduleStatus:
        return self._runner.run(schedules.steer(name, "PauseSchedule", resumes=True))

    def remove_schedule(self, name: str) -> ScheduleStatus:
        """Returns it as it was. Its batches stay, and go on."""
        return self._runner.run(schedules.steer(name, "RemoveSchedule"))

    def count_pool(self, pool: str) -> pools.PoolCounts:
        """Raises Refused if the cluster knows no such pool."""
        return self._runner.run(pools.count(pool))

    def retry_failed(
        self,
        pool: str,
        *,
        failure: str = "",
        since: datetime | None = None,
        until: datetime | None = None,
    ) -> int:
        """Gives the failed jobs of a pool's batches new attempts, and returns their number.

        `failure` selects by a part of the failure's text, `since` and `until` by the job's end.
        Raises MayHaveRun if some may be left.
        """
        return self._runner.run(pools.retry_failed(pool, failure, since, until))

    def accept_failed(self, pool: str) -> int:
        """Accepts each batch of a pool that has ended with failed jobs. Counts those jobs."""
        return self._runner.run(pools.steer_failed(pool, accepts=True))

    def pause_pool(self, pool: str) -> pools.PoolRule:
        """No further job of a pool, or of a pattern such as "render/*", begins until its resume."""
        return self._runner.run(pools.steer(pool, pauses=True))

    def resume_pool(self, pool: str) -> pools.PoolRule:
        return self._runner.run(pools.steer(pool, pauses=False))

    def limit_pool(
        self,
        pool: str,
        *,
        running_jobs_max: int | None = None,
        jobs_per_second: float | None = None,
        reset: bool = False,
    ) -> pools.PoolRule:
        """Sets limits that win over the program's values. 0 means no limit, and None no change.

        `reset` first goes back to the program's values. Limits and pauses outlive a restart.
        """
        return self._runner.run(pools.limit(pool, running_jobs_max, jobs_per_second, reset))

    def states(self, pattern: str) -> Pages[StoredState]:
        """The stored states of a pattern such as "account/*", sorted by name. No actor wakes."""
        return Pages(read_by(self._runner.run, partial(read_states, pattern)), "")

    def close(self, *, end_waits: bool = False) -> None:
        """Ends the connection. The next call opens another one. Calls of other threads go on.

        With `end_waits` they raise instead, and so does each later wait of the batches,
        subscriptions and streams that the client has returned so far.
        """
        if end_waits:
            ended = self._waits_ended
            self._allow_waits()
            ended.set()
        self._exchanges.close()
