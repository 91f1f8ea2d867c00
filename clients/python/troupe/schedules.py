"""Schedules, which submit a batch at each occurrence. See protocol/batch_protocol.hpp."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from troupe import protocol, steps
from troupe.arguments import checked_text
from troupe.job_encoder import BAD_JOB, JobEncoder
from troupe.job_status import record_of
from troupe.orders import ScheduleOrder
from troupe.pages import Page
from troupe.schemas import Schemas
from troupe.steps import Ask, Steps, repeated

PREFIX = "system/schedule/"
NAME_BYTES_MAX = 200
MESSAGES_MAX = 10_000
BYTES_MAX = 512 * 1024  # of its messages together


@dataclass(frozen=True)
class ScheduleRun:
    """One occurrence.

    `outcome` is "working", "succeeded", "failed" or "cancelled", as its batch is. Or "skipped" (the
    last run was not over), "refused" (its submit was), or "unknown" (its batch was removed early).
    """

    due: datetime
    outcome: str
    batch: str  # its id; empty if it was skipped
    why: str
    ended: datetime | None
    is_run_by_operator: bool


@dataclass(frozen=True)
class ScheduleStatus:
    name: str
    pool: str
    message: str
    cron: str
    zone: str
    overlap: bool
    size: int  # the jobs of each batch
    is_paused: bool
    next_time: datetime | None  # None while it is paused
    runs: tuple[ScheduleRun, ...]  # the latest first
    skipped: int  # occurrences since it last submitted one
    created: datetime


def actor_of(name: object) -> str:
    name = checked_text(name, "the name of a schedule is a text")
    if not 1 <= len(name.encode()) <= NAME_BYTES_MAX or name.endswith("/"):
        raise ValueError(f"a schedule's name has 1 to {NAME_BYTES_MAX} bytes, and no / at its end")
    return PREFIX + name


def status_of(row: dict[str, Any]) -> ScheduleStatus:
    runs = tuple(record_of(ScheduleRun, run, "due", "ended") for run in row["runs"])
    others = {"pool": row["to"], "overlap": row["options"]["overlaps"], "runs": runs}
    return record_of(ScheduleStatus, row, "next_time", "created", **others)


def encoded(encoder: JobEncoder, jobs: Any) -> list[bytes]:
    messages: list[bytes] = []
    size = 0
    for job in encoder.jobs_in(jobs):
        try:
            messages.append(encoder.encode(job))
        except BAD_JOB as error:
            error.args = (f"message {len(messages)}: {error}",)
            raise
        size += len(messages[-1])
        if len(messages) > MESSAGES_MAX or size > BYTES_MAX:
            raise ValueError(
                f"a schedule has at most {MESSAGES_MAX} jobs of {BYTES_MAX} bytes together; give "
                "it one job that submits the others with job.client"
            )
    return messages


def set_up(order: ScheduleOrder, schemas: Schemas | None) -> Steps[ScheduleStatus]:
    actor, cron, zone = actor_of(order.name), order.cron, order.zone
    checked_text(cron, "cron is a text such as '0 3 * * *'")
    checked_text(zone, "zone is a text such as 'Europe/Berlin'")
    fields: dict[str, Any] = {"to": order.pool, "message": order.message, "cron": cron}
    fields |= {"zone": zone, "options": order.options()}
    encoder = JobEncoder(order.pool, order.message, schemas, order.allow_unhosted)
    yield from encoder.begin(order.wait_for_worker)
    fields["messages"] = encoded(encoder, order.jobs)
    done = yield from repeated(Ask(actor, "SetSchedule", fields))
    return status_of(done["status"])


def show(name: str) -> Steps[ScheduleStatus]:
    row = yield from repeated(Ask(actor_of(name), "ShowSchedule", {}))
    return status_of(row)


def steer(name: str, message: str, **fields: Any) -> Steps[ScheduleStatus]:
    # The node checks the key's patterns against the pool and the message, so they come first.
    status = yield from show(name)
    ask = Ask(PREFIX + name, message, {"to": status.pool, "message": status.message, **fields})
    done = yield from repeated(ask, may_run_twice=message == "PauseSchedule", is_served=True)
    return status_of(done["status"])


def read_page(prefix: str, after: str) -> Steps[Page]:
    checked_text(prefix, "the prefix of names is a text")
    fields = {"prefix": prefix, "after": after}
    page = yield from repeated(Ask(protocol.CONTROL, "ListSchedules", fields), is_served=True)
    for sentence in page["unknown"]:
        steps.log.warning("the list of schedules is incomplete: %s", sentence)
    return Page([status_of(row) for row in page["schedules"]], page["next"] or None)
