"""Reading what the process of a job has printed."""

from __future__ import annotations

import reprlib

from troupe import protocol
from troupe.old_nodes import V0_4, asked_of_new_node
from troupe.steps import Ask, Steps, log


def read_output(job_id: str, pool: str = "", message: str = "") -> Steps[str]:
    """For a node of 0.5.0, a key with patterns needs the pool and the message. Gaps are logged."""
    if not isinstance(job_id, str):
        raise TypeError(f"the id of a job is a text such as 'night/7', not {reprlib.repr(job_id)}")
    ask = Ask(protocol.CONTROL, "ReadOutput", {"to": pool, "message": message, "id": job_id})
    read = yield from asked_of_new_node(ask, release=V0_4)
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
