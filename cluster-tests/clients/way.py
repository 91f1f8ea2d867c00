"""What each way into a cluster can do. A driver makes one call of its client, and never retries."""

import base64
import json
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Any

Fields = dict[str, Any]
PATIENT_SECONDS = 120
# What a timeout or a lost node looks like.
UNANSWERED = {"exit 69", "exit 74", "exit 75", "502", "503", "504"}
UNANSWERED |= {"NotConnected", "NotRun", "MayHaveRun", "not_run", "may_have_run"}


def as_json(value: Any) -> str:
    """Bytes become base64, and a date its text. Unlike ==, it tells 2 from 2.0."""
    return json.dumps(
        value,
        default=lambda odd: base64.b64encode(odd).decode() if isinstance(odd, bytes) else str(odd),
    )


class Failed(Exception):
    """`sign` is what a program sees: an exit code, a status, or the kind of the error.

    `is_unanswered` tells of a timeout or a lost node. A driver gives it where the sign is unclear.
    """

    def __init__(self, sign: str, why: str, is_unanswered: bool | None = None) -> None:
        super().__init__(f"{sign}: {why}")
        self.sign = sign
        self.is_unanswered = sign in UNANSWERED if is_unanswered is None else is_unanswered
        self.time = time.monotonic()


class Way(ABC):
    """Thread-safe. Each call blocks, and raises Failed."""

    name: str

    def __init__(self) -> None:
        self.warnings: list[str] = []  # Python's go to its module `warnings` instead

    @abstractmethod
    def ask(self, actor: str, message: str, fields: Fields, seconds: float | None) -> Any:
        """The reply, or the items of a stream. Without `seconds`, the default timeout holds."""

    def pipeline(
        self, actor: str, message: str, many: Sequence[Fields], gap: float, seconds: float | None
    ) -> list[Any]:
        """Begins an ask every `gap` seconds. A client that cannot do so waits for each reply."""
        return [self.ask(actor, message, fields, seconds) for fields in many]

    @abstractmethod
    def send(self, actor: str, message: str, fields: Fields, seconds: float) -> None:
        """Returns when the message is in the mailbox."""

    @abstractmethod
    def publish(self, topic: str, message: str, fields: Fields) -> None:
        """Returns when the topic has the message."""

    @abstractmethod
    def listen(self, topic: str) -> Any:
        """The fields of the topic's next message."""

    @abstractmethod
    def state(self, actor: str) -> Any:
        """The stored fields of a till."""

    @abstractmethod
    def submit(self, batch: str, pool: str, message: str, job: Fields, *flags: str) -> None:
        """One job with one attempt. A flag is an option that is true, such as allow_unhosted."""

    @abstractmethod
    def result(self, batch: str, message: str, seconds: float) -> Any:
        """The reply of its job, or "nothing" if the client returns without one."""

    @abstractmethod
    def follow(self, batch: str) -> Any:
        """The indexes of its jobs of Try, in the order of their results."""

    @abstractmethod
    def batches(self, prefix: str) -> Any:
        """Their ids, sorted."""

    @abstractmethod
    def accept(self, batch: str) -> Any:
        """Accepts its failures, and returns its `is_accepted`."""

    @abstractmethod
    def logs(self, batch: str) -> Any:
        """What its job has printed."""

    @abstractmethod
    def count_failed(self, pool: str) -> Any:
        """The count `failed` of the pool."""

    @abstractmethod
    def retry_failed(self, pool: str) -> Any:
        """Returns the number of jobs."""

    @abstractmethod
    def accept_failed(self, pool: str) -> Any:
        """Returns the number of jobs."""

    @abstractmethod
    def order(self, verb: str, name: str) -> None:
        """One of the calls on a batch of Run, on its first job, on a schedule or on a pool.

        They are show_job, retry_job, cancel_job, cancel_batch, cancel_batches, set_schedule,
        remove_schedule and pause_pool. A schedule gives Run to the pool "say".
        """
