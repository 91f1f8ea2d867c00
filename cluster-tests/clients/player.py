"""One way on its path through one case."""

import warnings
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

from nodes import eventually
from way import PATIENT_SECONDS, Failed, Way, as_json


class Player:
    """`word` replaces $ in the steps."""

    def __init__(self, way: Way, word: str) -> None:
        self.way = way
        self._word = word
        self._value: Any = None
        self.failure: Failed | None = None
        self._is_cut_short = False
        self.begun: Future[Any] = Future()
        way.warnings.clear()

    def take(self, step: str, *arguments: Any) -> None:
        if self.failure and step != "open_gate":
            return
        call = getattr(self, step, None) or getattr(self.way, step)
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("ignore")
            warnings.simplefilter("always", UserWarning)
            try:
                self._value = call(*map(self._filled, arguments))
            except Failed as failure:
                self.failure = failure
        self.way.warnings += [str(each.message) for each in caught]

    def outcome(self, expected: Any) -> str:
        """In the words of the manual's tables."""
        if self.failure:
            return self.failure.sign + (" before its handler" if self._is_cut_short else "")
        text = as_json(self._value)
        if text == as_json(expected):
            text = "works"
        elif self._value == expected:
            text = "an integer"  # in place of an equal float
        return text + (" with a warning" if self.way.warnings else "")

    def details(self) -> str:
        return str(self.failure or "; ".join(self.way.warnings))

    def _filled(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {key: self._filled(each) for key, each in value.items()}
        return value.replace("$", self._word) if isinstance(value, str) else value

    # The steps.

    def echo(self, field: str, value: Any) -> Any:
        return self.way.ask("till/echo", "Echo", {field: value}, PATIENT_SECONDS).get(field)

    def until_true(self, call: str, *arguments: Any) -> Any:
        what = f"{call}{arguments} by {self.way.name}"
        return eventually(lambda: getattr(self.way, call)(*arguments), what, pause=0.1)

    def begin(self, call: str, *arguments: Any) -> None:
        thread = ThreadPoolExecutor(1)
        self.begun = thread.submit(getattr(self.way, call), *arguments)
        thread.shutdown(wait=False)

    def finish(self) -> Any:
        return self.begun.result()

    def await_handler(self, gate: str) -> None:
        has_begun = Path(f"{gate}.begun").exists
        eventually(lambda: has_begun() or self.begun.done(), f"the handler of {gate}")
        self._is_cut_short = not has_begun()
        if self._is_cut_short:
            raise AssertionError(f"{self.way.name}, {gate}: the early reply {self.begun.result()}")

    def open_gate(self, gate: str) -> None:
        Path(gate).touch()
