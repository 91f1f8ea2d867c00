"""What each way into a cluster can do. A driver makes one call of its client, and never retries."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Any

Fields = dict[str, Any]
PATIENT_SECONDS = 120


class Failed(Exception):
    """`sign` is what a program sees: an exit code, a status, or the kind of the error."""

    def __init__(self, sign: str, why: str) -> None:
        super().__init__(f"{sign}: {why}")
        self.sign = sign


class Way(ABC):
    """Thread-safe. Each call blocks, and raises Failed."""

    name: str

    @abstractmethod
    def ask(self, actor: str, message: str, fields: Fields, seconds: float) -> Any:
        """The reply, or the items of a stream."""

    def pipeline(self, actor: str, message: str, many: Sequence[Fields], gap: float) -> list[Any]:
        """Begins an ask every `gap` seconds. A client that cannot do so waits for each reply."""
        return [self.ask(actor, message, fields, PATIENT_SECONDS) for fields in many]
