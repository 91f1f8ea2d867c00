"""Reading what the process of a job has printed."""

from troupe import protocol
from troupe.arguments import checked_text
from troupe.steps import Ask, Steps, log, repeated


def read_output(job_id: str) -> Steps[str]:
    """Gaps are logged."""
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
