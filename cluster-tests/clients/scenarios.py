"""What each way does, in this order, with one cluster."""

from typing import Any

from case import SOON, Case
from way import PATIENT_SECONDS as LONG

STOCK = {"prices": {7: 1.5}, "x": 2.0}
REFUSES = "the actor refuses"
NO_REPLY = "no reply comes in time, or the actor's node is killed"
Steps = list[tuple[Any, ...]]


def differs(row: str, steps: Steps, gives: Any = None) -> Case:
    return Case(row, steps, gives, row)


def job(batch: str, pool: str, message: str, **fields: Any) -> Steps:
    return [("submit", batch, pool, message, fields), ("result", batch, message, LONG)]


def during_ask(name: str, message: str, *events: tuple[Any, ...]) -> Steps:
    """The events come while the handlers of all five asks run."""
    fields = {"gate": f"{name}-$"} | ({"id": "7"} if message == "AddOnce" else {})
    return [
        ("connect",),
        ("begin", "ask", f"till/{name}-$", message, fields, LONG),
        ("await_handler", f"{name}-$"),
        *events,
        ("open_gate", f"{name}-$"),
        ("finish",),
        ("await_exits",),
    ]


MESSAGES = [
    Case("ask", [("ask", "till/$", "Add", {}, LONG)], 1),
    Case("read a state", [("state", "till/$")], {"sum": 1, "rate": 2.0}),
    Case("repeat with once", [("ask", "till/$", "AddOnce", {"id": "7"}, LONG)] * 2, 2),
    Case("repeat by another way", [("ask", "till/all", "AddOnce", {"id": "7"}, LONG)], 1),
    Case(
        "another request under a used id",
        [("ask", "till/all", "AddOnce", {"id": "7", "takes": "1ms"}, LONG)],
        row=REFUSES,
    ),
    Case("an empty id", [("ask", "till/all", "AddOnce", {"id": ""}, LONG)], row=REFUSES),
    Case("pipeline", [("pipeline", "till/$", "Add", [{}] * 3, 0, LONG)], [3, 4, 5]),
    Case("send", [("send", "till/$", "Stock", STOCK, LONG)]),
    Case("see what was sent", [("ask", "till/$", "Sum", {}, LONG)], 12),
    Case(
        "read a stream",
        [("ask", "till/$", "Draw", {"count": 2}, LONG)],
        [{"radius": 0.0}, {"radius": 1.0}],
    ),
    differs("ask a message that has no reply", [("ask", "till/$", "Act", {}, LONG)]),
    differs(REFUSES, [("ask", "till/$", "Act", {"how": "refuse"}, LONG)]),
    differs("the handler throws", [("ask", "till/bad-$", "Act", {"how": "throw"}, LONG)]),
    differs("there is no such actor", [("ask", "nobody", "Sum", {}, LONG)]),
    differs("there is no such message", [("ask", "till/$", "Dance", {}, LONG)]),
    Case(
        "time out",
        [
            ("begin", "ask", "till/late-$", "Add", {"gate": "late-$"}, SOON),
            ("finish",),
            ("open_gate", "late-$"),
        ],
        row=NO_REPLY,
    ),
    differs(
        "a send finds the mailbox full",
        [
            ("begin", "ask", "narrow/$", "Add", {"gate": "full-$"}, LONG),
            ("await_handler", "full-$"),
            *[("send", "narrow/$", "Stock", {}, SOON)] * 20,
            ("open_gate", "full-$"),
        ],
    ),
]

TOPICS = [
    Case(
        "publish integer keys to an actor",
        [
            ("ask", "till/news-$", "Act", {"how": "subscribe"}, LONG),
            ("publish", "till/news-$", "Stock", STOCK),
            ("until_true", "ask", "till/news-$", "Sum", {}, LONG),
        ],
        7,
    ),
    Case(
        "hear a whole float",
        [("begin", "listen", "news"), ("publish_until_heard", "news", "Stock", STOCK), ("finish",)],
        STOCK,
    ),
    Case(
        "publish a value that does not fit",
        [("publish", "x", "Stock", {"x": "a"})],
        row="a value does not fit its field",
    ),
]

WORKERS = [
    Case("ask with 2.0", [("ask", "py-$", "Try", {"how": "show", "x": 2.0}, LONG)], "2.0"),
    Case("submit 2.0", job("float-$", "py-$", "Try", how="show", x=2.0), "2.0"),
    Case("all submit one batch", job("shared", "py-0", "Try", how="show", x=2.0), "2.0"),
    Case("None for an ask", [("ask", "py-$", "Try", {"how": "none"}, LONG)], {}),
    Case("None for a job", job("none-$", "py-$", "Try", how="none"), None),
    Case("integer keys in a reply", job("keys-$", "py-$", "TakeStock"), STOCK),
    Case("own code", [("ask", "py-$", "Try", {"how": "refuse"}, LONG)], row="the actor refuses"),
]

BATCHES = [
    Case("read a job's output", [*job("say-$", "say", "Run"), ("logs", "say-$")], "hello\n"),
    differs("a job has used its attempts", job("bad-$", "py-$", "Try", how="fail")),
    Case("list batches", [("batches", "bad-")], [f"bad-{way}" for way in range(5)]),
    Case("count a pool", [("until_true", "count_failed", "py-$")], 1),
    Case("retry a pool", [("retry_failed", "py-$")], 1),
    Case("fail again", [("result", "bad-$", "Try", LONG)], row="a job has used its attempts"),
    Case("accept a pool", [("accept_failed", "py-$")], 1),
    differs("a job has used its attempts", job("worse-$", "py-$", "Try", how="fail")),
    Case("accept a batch", [("accept", "worse-$")], True),
    Case("read on after an empty page", [("make_gaps",), ("follow", "gap-$")], [0, 2, 1]),
    differs(
        "submit to a pool that was never hosted, without `allow_unhosted`",
        [("submit", "typo-$", "typo-$", "Try", {})],
    ),
    Case("allow_unhosted", [("submit", "early-$", "early-$", "Try", {}, "allow_unhosted")]),
    differs(
        "bound the wait for a job, and it does not end",
        [("begin", "result", "early-0", "Try", SOON), ("finish",)],
        "nothing",
    ),
]

FAULTS = [
    # A drain waits only 5 s for the node's own asks. That limit must not hit those of clients.
    Case("the client's node drains", during_ask("a", "Add", ("drain", "entry"), ("pause", 6)), 1),
    differs("the client's node is killed", during_ask("b", "Add", ("kill", "entry"))),
    Case("nobody has repeated that ask", [("ask", "till/b-$", "Sum", {}, LONG)], 1),
    Case("once, the client's node is killed", during_ask("c", "AddOnce", ("kill", "entry")), 1),
    Case("the actor's node is killed", during_ask("d", "Add", ("kill", "host")), row=NO_REPLY),
    Case("once, the actor's node is killed", during_ask("e", "AddOnce", ("kill", "host")), 1),
    Case("the actor's node drains", during_ask("f", "Add", ("drain", "host")), 1),
    differs(
        "ask before the node has started",
        [
            ("stop", "entry"),
            ("begin", "ask", "till/f-$", "Sum", {}, LONG),
            ("await_ends", 2),
            ("start", "entry"),
            ("finish",),
        ],
        1,
    ),
]

SCENARIOS = MESSAGES + TOPICS + WORKERS + BATCHES + FAULTS
