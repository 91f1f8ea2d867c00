"""A connection to a cluster."""
from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import Callable, Collection
from datetime import datetime, timedelta
from functools import partial
from typing import Any

from troupe import batches, pools, protocol, repeats, schedules, topics
from troupe.arguments import DEFAULT_TIMEOUT, check_message, deadline_after
from troupe.async_worker import AsyncWorker
from troupe.batches import Batch, BatchStatus
from troupe.blocking_exchange import BlockingExchange
from troupe.caller import Caller, caller_of_process
from troupe.errors import MayHaveRun, NotConnected, NotRun, Refused
from troupe.exchange_pool import ExchangePool
from troupe.job_output import read_output
from troupe.job_sources import feed
from troupe.missing_functions import name_in_refusal
from troupe.orders import BatchOrder, ScheduleOrder, taking
from troupe.pages import Pages, read_by
from troupe.schedules import ScheduleStatus
from troupe.schemas import AS_IS, Schemas
from troupe.servers import Servers
from troupe.states import StoredState, read_states
from troupe.steps import Runner
from troupe.streams import Stream, StreamReader
from troupe.submission import Submission
from troupe.terms import patience_of
from troupe.work_plan import WorkPlan
from troupe.worker import Worker


class Client:
    """Sends messages to named actors, and waits for their answers.

    `servers` are addresses of nodes, such as "tcp://127.0.0.1:7400". The first one that answers is
    used. `keys` is a folder of `troupe keys`, or one of its files NAME.key. A broken connection is
    opened again by the next call, as is one from before fork(). A silent node is left for the next
    one. With `check`, a message that does not fit its actor raises Mistyped. Missing
    arguments come from TROUPE_SERVER, TROUPE_CLUSTER, TROUPE_KEYS and TROUPE_TIMEOUT.
    `patience` is how long `submit`, and the other calls without a timeout, wait in an outage: by
    default about a minute. A wait for results has only its own `timeout`.

    Thread-safe: calls that overlap get a connection each. Only one thread may loop over a batch.
    """

    def __init__(
        self,
        *servers: str | Collection[str],
        cluster: str = "",
        keys: str | os.PathLike[str] | None = None,
        check: bool = True,
        patience: float | timedelta | None = None,
    ) -> None:
        patience = patience_of(patience)
        known = Servers(servers, cluster, keys)
        schemas = Schemas() if check else None
        self._waits_ended = threading.Event()
        caller = caller_of_process()._replace(is_stopped=self._waits_ended.is_set)
        self._attach(known, schemas, ExchangePool(known), caller, patience)
        deadline = deadline_after(patience) if patience else float("inf")
        self._exchanges.call(BlockingExchange.connect, deadline, lambda: not patience)

    def _attach(
        self,
        servers: Servers,
        schemas: Schemas | None,
        exchanges: ExchangePool,
        caller: Caller,
        patience: float | None = None,
    ) -> None:
        self._servers = servers
        self._schemas = schemas
        self._exchanges = exchanges
        self._caller = caller
        self._runner = exchanges.runner(caller, patience)
        self._is_work_finished = False

    def __enter__(self) -> Client:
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
        try:
            return self._checked_request(protocol.REQUEST, actor, message, fields, timeout)
        except Refused as refused:
            name_in_refusal(refused, message)
            raise

    def send(
        self, actor: str, message: str, fields: Any = None, timeout: float = DEFAULT_TIMEOUT
    ) -> None:
        """Sends a message, and returns when it is in the actor's mailbox."""
        self._checked_request(protocol.OFFER, actor, message, fields, timeout)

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
        """Sends a message to the subscribers of a topic. Its fields are not checked."""
        self._control("Publish", protocol.publication(topic, message, fields), timeout)

    @taking(BatchOrder)
    def submit(self, order: BatchOrder) -> Batch:
        """Gives a batch of jobs to a pool, and returns when all are stored.

            for done in cluster.submit("squares", "Square", ({"number": n} for n in range(1000))):
                print(done.index, done.reply if done.ok else done.why)

        Each dictionary or dataclass has the fields of one job. They are taken and sent in parts, and
        their jobs begin at once. With an `id` the call can be repeated, also after a break in the
        middle. A pool that has never had a worker raises NotRun, unless `wait_for_worker` is True
        or a time to wait for one. With `allow_unhosted`, the jobs are stored and wait instead.

        A job gives up after 25 failures, unless `attempts` is given. `timeout` is for each attempt,
        and 0 means no limit, as it does for `attempts`. The batch stays for `retention` after its
        last job: by default a day, or 30 days if a job has failed. Times are seconds or timedeltas.
        docs/job-options.md has all options.

        The batch starts after `delay` or at `start_at`, and once all jobs of `after` have replied:
        a batch, an id, or several of them. A job that has not begun `start_within` after that start
        ends as "not_started". At most `running_max` jobs of the batch run at a time (0: no limit).
        """
        submission = Submission(order, self._schemas, self._caller)
        usual = self._runner
        # The parts that are under way stay on one connection.
        with self._exchanges.reserved() as hold, submission.naming_the_batch():

            def runner_until(is_over: Callable[[], bool]) -> Runner:
                caller = usual.caller.until(is_over)
                return self._exchanges.runner(caller, usual.patience)._replace(hold=hold)

            runner = usual._replace(hold=hold)
            runner.run(submission.begin())
            feed(submission, submission.encoder.jobs_in(order.jobs), runner, runner_until)
            status = runner.run(submission.finish())
        batch = Batch(usual, status, 0, submission.encoder.conversion.reply)
        batch.was_over = submission.was_over
        return batch

    def batch(self, id: str, position: int = 0) -> Batch:
        """A batch that any program has submitted. Raises Refused if there is none."""
        status = self._runner.run(batches.find(id, position))
        convert = self._runner.run(batches.conversion_of(status)) if self._schemas else AS_IS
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

            cluster.set_schedule("nightly", "0 3 * * *", "reports", "Report", {}, zone="Asia/Tokyo")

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
        """No further job of a pool, or of a pattern such as "render/*", begins until it is resumed."""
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

    def work(self, name: str, **handlers: Any) -> None:
        """Handles the messages to a name, until SIGTERM or `finish_work`.

            cluster.work("resizer", Resize=resize, Crop=crop)

        A handler gets a dictionary with the fields of the message, and a JobContext if it has a
        second parameter. Its result is the reply: a value, a dictionary for a struct, or None. If it
        raises Refused, the asker gets that. After any other exception the asker gets MayHaveRun, and
        the worker goes on. Handlers may be `async`.

        These keywords are options:

        - `concurrency`: how many messages this worker handles at once. With the default of 1,
          handlers run in the calling thread.
        - `running_jobs_max`, `jobs_per_second`: limits for the jobs of all workers of the name.
        - `silence_max`: the seconds without a sign of life after which this worker counts as lost.
        - `client_keys`: the key of `job.client`, given as `keys` is. By default, the worker's.
        - `stop_after`: so long after SIGTERM or `finish_work`, running handlers are asked to stop.
        - `stuck_max`: see below; 10 minutes by default.
        - `blame=False`: turns the pool's rules for bad jobs and bad workers off.

        If the worker dies, its asker gets MayHaveRun at once, unless the message is idempotent: then
        the next worker handles it. A job of `deliver` is begun again as its sender has said, and goes
        on if a node leaves meanwhile.

        Raises Refused if the name belongs to an actor, and NotRun if the key may not work for it.
        Raises TroupeError if handlers that ignore a stop have left it no place for `stuck_max`.
        Other reasons for getting no work go to the logger "troupe".
        """
        from troupe.job_clients import JobClients  # which imports both clients

        plan = WorkPlan(name, handlers, lambda: self._is_work_finished)
        clients = JobClients(self._servers, self._schemas is not None, plan.client_keys)
        plan.lend_client = clients.lend
        self.close()  # the worker has connections of its own
        if any(handler.is_async for handler in plan.handlers.values()):
            asyncio.run(AsyncWorker(self._servers, plan, clients).run())
        else:
            with clients:
                Worker(self._servers, plan).run()

    def finish_work(self) -> None:
        """Lets `work` finish the messages that it has begun, and return. Later calls return at once.

        Does not block. Any thread may call it, and so may a signal handler.
        """
        self._is_work_finished = True

    def close(self, *, end_waits: bool = False) -> None:
        """Ends the connection. The next call opens another one. Calls of other threads go on.

        With `end_waits` they raise instead, and so does each later wait of the batches,
        subscriptions and streams that the client has returned so far.
        """
        if end_waits:
            ended, self._waits_ended = self._waits_ended, threading.Event()
            self._caller = self._caller._replace(is_stopped=self._waits_ended.is_set)
            self._runner = self._exchanges.runner(self._caller, self._runner.patience)
            ended.set()
        self._exchanges.close()

    def _keeps_dialing(self, timeout: float) -> bool:
        return timeout is not DEFAULT_TIMEOUT or self._runner.patience is not None

    def _control(self, message, fields, timeout):
        deadline = deadline_after(self._servers.seconds_for(timeout))
        return self._request(message, fields, deadline, self._keeps_dialing(timeout))

    def _request(self, message: str, fields: Any, deadline: float, keeps_dialing: bool) -> Any:
        ask = (protocol.REQUEST, protocol.CONTROL, message, fields)
        trace = self._caller.trace
        request = partial(BlockingExchange.request, keeps_dialing=keeps_dialing, trace=trace)
        return self._exchanges.call(request, *ask, deadline, self._caller.gives_up())

    def _checked_request(self, kind, actor, message, fields, timeout):
        check_message(actor, message, fields)
        deadline = deadline_after(self._servers.seconds_for(timeout))
        keeps_dialing = self._keeps_dialing(timeout)
        convert = self._schemas.known_fit(actor, message, fields) if self._schemas else AS_IS
        if convert is None:
            convert = AS_IS
            if description := self._describe(actor, deadline, keeps_dialing):
                convert = self._schemas.check(description, actor, message, fields)
        fields = convert.fields(fields)
        ask = (kind, actor, message, fields)
        reply = self._repeated_request(ask, deadline, convert.may_run_twice(fields), keeps_dialing)
        if convert.is_stream and kind == protocol.REQUEST:
            return Stream(StreamReader(self._servers, self._caller, reply))
        return convert.reply(reply)

    def _repeated_request(
        self,
        ask: tuple[int, str, str, Any],
        deadline: float,
        may_run_twice: bool,
        keeps_dialing: bool,
    ) -> Any:
        repeats_until = time.monotonic() + repeats.REPEAT_S_MAX
        gives_up = self._caller.gives_up()
        terms = (gives_up, may_run_twice, keeps_dialing, self._caller.trace)
        may_have_run = False
        while True:
            try:
                return self._exchanges.call(BlockingExchange.request, *ask, deadline, *terms)
            except (NotRun, MayHaveRun) as error:
                deadline = min(deadline, repeats_until)
                goes_on = repeats.should_repeat(error, may_run_twice, may_have_run, deadline)
                if gives_up() or not goes_on:
                    if may_have_run and isinstance(error, NotRun):
                        raise repeats.after_possible_run(error) from error
                    raise
                may_have_run = may_have_run or isinstance(error, MayHaveRun)
            time.sleep(repeats.PAUSE_S)

    def _describe(self, actor, deadline, keeps_dialing):
        gives_up = self._caller.gives_up()
        while time.monotonic() < deadline and not gives_up():
            try:
                return self._request("Describe", {"name": actor}, deadline, keeps_dialing)
            except MayHaveRun:
                continue  # the node was lost, or the time is over
            except NotConnected:
                raise
            except (NotRun, Refused):
                return None  # the answer to the message itself says what is wrong
        raise NotRun(f"the cluster did not describe '{actor}' in time")
