"""A batch whose results have an empty page in the middle."""

import troupe
from nodes import eventually
from way import PATIENT_SECONDS


def submit_with_gap(client: troupe.Client, number: int) -> str:
    """Returns its id. A failure that was retried lies between two results that each fill a page.

    The results of the jobs 0, 2 and 1 follow each other, since the worker takes one at a time.
    """
    jobs = [{"how": how, "x": number} for how in ("large", "stumble", "large")]
    batch = client.submit(
        "py-0", "Try", jobs, id=f"gap-{number}", attempts=1, wait_for_worker=PATIENT_SECONDS
    )
    eventually(lambda: batch.progress().is_over, "the first attempts")
    batch.retry()
    eventually(lambda: batch.progress().is_over, "the retry")
    return batch.id
