"""What the cluster tells of one job, and of the failures of a batch."""

from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, TypeVar

from troupe import protocol
from troupe.arguments import checked_text
from troupe.conversions import Convert
from troupe.steps import Ask, Steps, log, repeated

Record = TypeVar("Record")


@dataclass(frozen=True)
class JobAttempt:
    """One attempt that has ended.

    `outcome` is "succeeded", "failed", "refused", "timed_out", "lost" or "cancelled". `node` may
    also be the process of a worker in Python. `output` is the end of what a command has printed.
    """

    number: int  # from 1, and again after a retry
    outcome: str
    node: str
    began: datetime | None
    ended: datetime
    why: str
    output: str
    is_before_retry: bool


@dataclass(frozen=True)
class JobStatus:
    """One job of a batch, in any state.

    `state` is "scheduled" or "blocked" (see `BatchStart`), "waiting", "running", "failing" (it will
    be tried again) or "paused", and at the end "succeeded", "failed" or "cancelled". `node` and
    `began` are those of the attempt that runs, or else of the last one. `reply`, `reason`, `why`
    and `code` are as in `BatchResult`.
    """

    id: str
    state: str
    key: str
    attempt: int
    attempts_max: int  # 0: no limit
    node: str
    began: datetime | None
    ended: datetime | None
    next_time: datetime | None  # the end of its delay or backoff
    progress_done: int
    progress_total: int
    is_cancelled: bool  # but it has not ended yet
    attempts: tuple[JobAttempt, ...]  # the first one and the last four
    omitted_attempts: int
    input: Any  # the fields of its message; None once it has succeeded
    is_input_cut: bool  # its large fields are left out
    reply: Any
    reason: str
    why: str
    code: str
    checkpoint_bytes: int = 0

    @property
    def has_ended(self) -> bool:
        return self.state in ("succeeded", "failed", "cancelled")


@dataclass(frozen=True)
class JobFailures:
    """The failed attempts of a batch's ended jobs whose texts differ at most in their numbers."""

    text: str  # with "#" for the numbers, if they differ
    example: str
    job: str  # the id of the example
    attempts: int
    jobs: int  # that have failed for good with it
    last: str  # a time of ISO 8601. As a text, it lets json.dumps() take asdict() of a progress
    nodes: dict[str, int] = field(hash=False)  # the attempts by node, the most first


def record_of(kind: type[Record], row: dict[str, Any], *times: str, **others: Any) -> Record:
    """Fills a dataclass from a row and from `others`. `times` name the texts to be parsed."""
    parsed = {name: datetime.fromisoformat(row[name]) if row[name] else None for name in times}
    fields = row | parsed | others
    return kind(**{name: fields[name] for name in vars(kind)["__dataclass_fields__"]})


def outcome_of(row: dict[str, Any], convert: Convert) -> dict[str, Any]:
    """The fields that a result and a job share."""
    reason, why, reply = row["reason"], row["why"], None
    try:
        if row["reply"] and not reason:
            reply = convert(protocol.read(row["reply"]))
    except (ValueError, RecursionError) as error:  # a loop goes on with the other results
        reason, why = "reply_dropped", str(error)
    code = protocol.word(protocol.CODES, row["code"]) if reason == "refused" else ""
    return {"reply": reply, "reason": reason, "why": why, "code": code}


def job_of(row: dict[str, Any], convert: Convert) -> JobStatus:
    fields = row | outcome_of(row, convert)
    fields.setdefault("checkpoint_bytes", 0)
    fields |= {"progress_done": row["done"], "progress_total": row["total"]}
    fields["attempts"] = tuple(
        record_of(JobAttempt, one, "began", "ended") for one in row["attempts"]
    )
    try:
        fields["input"] = protocol.read(row["input"]) if row["input"] else None
    except ValueError:  # that may be why the job has failed, so its attempts must still be shown
        fields |= {"input": None, "is_input_cut": True}
    return record_of(JobStatus, fields, "began", "ended", "next_time")


def failures_of(row: dict[str, Any]) -> JobFailures:
    return record_of(JobFailures, row, nodes={one["node"]: one["count"] for one in row["nodes"]})


def read_output(job_id: str) -> Steps[str]:
    """What the processes of a job have printed. Gaps are logged."""
    checked_text(job_id, "the id of a job is a text such as 'night/7'")
    read = yield from repeated(Ask(protocol.CONTROL, "ReadOutput", {"id": job_id}), is_served=True)
    gaps = [f"{node} did not answer" for node in read["unanswered"]]
    text = ""
    for part in read["parts"]:
        if part["gap"]:
            gaps.append(f"attempt {part['attempt']}: {part['gap']}")
        if (part["is_first"] or part["gap"]) and text and not text.endswith("\n"):
            text += "\n"
        text += part["text"]
    if gaps:
        log.warning("the output of the job %r is incomplete: %s", job_id, "; ".join(gaps))
    return text
