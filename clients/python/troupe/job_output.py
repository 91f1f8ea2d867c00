"""Reading what the process of a job has printed."""

from __future__ import annotations

import reprlib

from troupe import protocol
from troupe.steps import Ask, Steps, log, repeated


def read_output(job_id: str) -> Steps[str]:
    """Gaps are logged."""
    if not isinstance(job_id, str):
        raise TypeError(f"the id of a job is a text such as 'night/7', not {reprlib.repr(job_id)}")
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
