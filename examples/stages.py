"""Two stages over many inputs, with no C++. TROUPE_SERVER names the nodes.

    stages.py work            a worker
    stages.py run ID [COUNT]  factors numbers, and then counts their divisors

Python computes on one core, so start one worker for each core of each machine:

    for _ in $(seq "$(nproc)"); do python3 stages.py work & done

In production, let systemd or Kubernetes start the workers, and restart one that ends.
If `run` is killed, repeat it with the same ID: it goes on, and no finished job runs again.
"""

import collections
import math
import sys
from typing import Any

import troupe


def factors(message: dict[str, Any]) -> list[int]:
    number, prime, found = message["number"], 2, []
    while prime * prime <= number:
        while number % prime == 0:
            found.append(prime)
            number //= prime
        prime += 1
    return found + [number] * (number > 1)


def divisors(message: dict[str, Any]) -> int:
    return math.prod(power + 1 for power in collections.Counter(message["primes"]).values())


def run(cluster: troupe.Client, run_id: str, count: int) -> None:
    numbers = range(10**6, 10**6 + count)
    jobs = ({"number": number} for number in numbers)
    first = cluster.submit(
        "maths", "Factors", jobs, id=f"{run_id}/1", attempts=4, wait_for_worker=True
    )
    # The replies come in the order of the jobs, a page at a time. A failed job raises JobFailed.
    later_jobs = ({"primes": primes} for primes in first.replies())
    second = cluster.submit("maths", "Divisors", later_jobs, id=f"{run_id}/2", attempts=4)
    counts = list(second.replies())
    most = max(counts)
    print(f"{sum(counts)} divisors in all; {numbers[counts.index(most)]} has the most: {most}")


if __name__ == "__main__":
    words = sys.argv[1:]
    if words == ["work"]:
        troupe.Client().work("maths", Factors=factors, Divisors=divisors)
    elif words[:1] == ["run"] and len(words) in (2, 3):
        run(troupe.Client(), words[1], int(words[2]) if words[2:] else 10_000)
    else:
        sys.exit(__doc__)
