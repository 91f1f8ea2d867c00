"""Talk to a Troupe cluster from Python.

    import troupe

    with troupe.Client("tcp://127.0.0.1:7400") as cluster:
        cluster.send("counter/hits", "Increment", {"by": 2})
        print(cluster.ask("counter/hits", "Get"))
"""
from troupe.batches import (AsyncBatch, AwaitedBatch, Batch, BatchProgress, BatchResult,
                            BatchStart, BatchStatus, JobFailed)
from troupe.client import AsyncClient, Client
from troupe.errors import (MayHaveRun, Mistyped, NotConnected, NotRun, Refused, TroupeError,
                           TimedOut)
from troupe.job_status import JobAttempt, JobFailures, JobStatus
from troupe.jobs import JobContext, RetryAfter
from troupe.pools import PoolCounts, PoolRule
from troupe.schedules import ScheduleRun, ScheduleStatus
from troupe.states import StoredState
from troupe.topics import Missed, Published

__all__ = ["AsyncBatch", "AsyncClient", "Batch", "BatchProgress", "BatchResult", "Client",
           "JobAttempt", "JobContext", "JobFailures", "JobStatus", "MayHaveRun", "Missed", "Mistyped",
           "NotConnected", "NotRun", "PoolRule", "Published", "Refused", "RetryAfter", "StoredState",
           "TroupeError", "AwaitedBatch", "BatchStart", "JobFailed",
           "ScheduleRun", "ScheduleStatus", "TimedOut", "BatchStatus",
           "PoolCounts"]
