"""The changes, the places, and how a cell is judged. old.cpp and new.cpp have the same changes."""

import re
from dataclasses import dataclass, field
from datetime import timedelta

STATES = ("state", "state-nested", "state-list", "state-map", "state-stored-map")
WORK = ("delivery", "job", "reminder", "replied", "undelivered", "once")
NODES = ("node-ask", "node-reply", "node-topic")
CLIENTS = ("client-ask", "client-reply", "client-topic")
SCRIPTS = tuple(f"{way}-{use}" for way in ("python", "command", "http") for use in ("ask", "topic"))
EVERYWHERE = STATES + WORK + NODES + CLIENTS + SCRIPTS
MESSAGES = WORK + NODES + CLIENTS + SCRIPTS
NUMBER = re.compile(r"(?<!\w)#\d{5}")  # of a type, and not the incarnation of a node


@dataclass(frozen=True)
class Direction:
    """What one version writes, and what the other one has to make of it."""

    fields: dict[str, object]  # as a script writes them
    meant: str | None  # None: the reader's type cannot hold the value
    must_read: tuple[str, ...] = ()  # in these places. In the others it may refuse


@dataclass(frozen=True)
class Change:
    name: str
    forward: Direction  # the old program writes
    backward: Direction | None  # None: the new program has nothing to write
    # Patterns for the text of a refusal.
    cure: str = "former_fields"
    cure_of_state: str = ""  # if it is another one
    cure_of_script: str = ""
    new_program: str = "new"
    new_message: str = ""  # if the message is renamed
    places: tuple[str, ...] = field(default=EVERYWHERE)


def read(fields: dict[str, object], meant: str) -> Direction:
    return Direction(fields, meant, EVERYWHERE)


def retype(name: str, forward: Direction, backward: Direction) -> Change:
    """A message has no migration, so its refusal names the field and what that can hold."""
    return Change(name, forward, backward, r"value.*expected", "on_upgrade", "value")


def renumber(name: str) -> Change:
    paid = Direction({"step": "paid"}, "paid;", SCRIPTS)
    return Change(name, paid, paid, rf"(?s){name}Step.*paid = \d", new_program="renumbered")


CENTS: dict[str, object] = {"cents": 500}
WITH_TIP: dict[str, object] = {"cents": 500, "tip": 7}
AMOUNT: dict[str, object] = {"amount": 500}
PAID = read({"step": "paid"}, "paid;")
FITTING = read(
    {"count": 7, "ratio": 0.5, "wait": timedelta(seconds=2), "items": [1, 2]},
    "7;0.5;2000000000ns;1,2,;",
)
# The old program has no declaration. It knows only what the new one has written for it.
TOLD = (*STATES, *NODES, "client-ask")
# Scripts take a field that the message lacks for a typing error. Python's publish does not.
WITH_SURPLUS = (*STATES, *WORK, *NODES, *CLIENTS, "python-topic")
# A script asks only for the messages that `troupe types` lists.
BUT_ASKS_OF_SCRIPTS = tuple(one for one in EVERYWHERE if one not in SCRIPTS or "topic" in one)

CHANGES = (
    Change("Add", read(CENTS, "500;0;"), Direction(WITH_TIP, "500;", WITH_SURPLUS), "tip"),
    Change("Drop", Direction(WITH_TIP, "500;", WITH_SURPLUS), read(CENTS, "500;0;"), "tip"),
    Change("DropDeclared", Direction(WITH_TIP, "500;", WITH_SURPLUS), read(CENTS, "500;0;"), "tip"),
    Change(
        "ReplaceDeclared",
        Direction(WITH_TIP, "500;0;", WITH_SURPLUS),
        Direction({"cents": 500, "fee": 9}, "500;0;", TOLD),
        cure_of_script="fee|tip",
    ),
    Change(
        "Rename", Direction(CENTS, "500;"), Direction(AMOUNT, "500;"), cure_of_script="cents|amount"
    ),
    Change(
        "RenameDeclared",
        Direction(CENTS, "500;", WITH_SURPLUS),
        Direction(AMOUNT, "500;", TOLD),
        cure_of_script="cents|amount",
    ),
    retype(
        "ToDuration",
        Direction({"value": 30}, None),
        Direction({"value": timedelta(seconds=30)}, None),
    ),
    retype("ToNarrower", Direction({"value": 5_000_000_000}, None), read({"value": 7}, "7;")),
    retype("ToFloat", Direction({"value": 16_777_217.0}, None), read({"value": 0.5}, "0.5;")),
    retype(
        "ToCoarser",
        Direction({"value": timedelta(milliseconds=1500)}, None),
        read({"value": timedelta(seconds=2)}, "2000000000ns;"),
    ),
    retype("ToSet", Direction({"value": [1, 1, 2]}, None), read({"value": [1, 2]}, "1,2,;")),
    retype("ToText", Direction({"value": 500}, "500;"), Direction({"value": "500"}, "500;")),
    Change("ToWhatFits", FITTING, FITTING),
    Change("Append", PAID, PAID),
    renumber("Insert"),
    Change("InsertNumbered", PAID, PAID),
    renumber("Reorder"),
    Change("ReorderNumbered", PAID, PAID),
    Change(
        "RenameMessage",
        Direction(CENTS, "500;", STATES),
        Direction(CENTS, "500;", STATES),
        "former_names",
        cure_of_script="RenameMessage|Debit",
        new_message="Debit",
    ),
    Change(
        "RenameMessageDeclared",
        Direction(CENTS, "500;", BUT_ASKS_OF_SCRIPTS),
        Direction(CENTS, "500;", STATES),
        "former_names",
        cure_of_script="DebitDeclared",
        new_message="DebitDeclared",
    ),
    Change(
        "DropHandler",
        Direction(CENTS, "500;"),
        None,
        "DropHandler",
        places=tuple(place for place in MESSAGES if not place.endswith("topic")),
    ),
    Change("DropNotice", Direction(CENTS, "500;"), None, "Replied", places=("replied",)),
)


@dataclass
class Cell:
    """A change in one place and one direction, and what has happened there."""

    change: Change
    place: str
    is_forward: bool
    direction: Direction
    values: set[str] = field(default_factory=set)  # those that the reader has got
    refusal: str | None = None
    finding: str | None = None  # of the check, for what is stored. Empty: it finds nothing
    is_damaged: bool = False  # after a refusal, the writer does not find its value any more

    @property
    def name(self) -> str:
        return f"{self.change.name}.{self.place}"

    @property
    def message(self) -> str:
        """As the writer calls it."""
        is_renamed = self.change.new_message and not self.is_forward
        return self.change.new_message if is_renamed else self.change.name

    def verdict(self) -> str:
        """`read`, `refused` and `unheard` are right. The others begin with a capital."""
        must_read = self.place in self.direction.must_read
        if self.values - {self.direction.meant}:
            return "Wrong value"
        if self.is_damaged:
            return "Wrong: lost by the refusal"
        if self.values:
            # The value is read, but a handler could not change a struct that has a field of the
            # other version. The check is right to say so.
            findings = re.sub(r"  risk .* is unknown, so a handler .*\n", "", self.finding or "")
            return "Refused by the check alone" if findings and must_read else "read"
        if self.refusal is None:
            # A subscriber gets only the types that it has asked for.
            may_pass = self.change.new_message and self.place.endswith("topic") and not must_read
            return "unheard" if may_pass else "Wrong: lost in silence"
        if self.finding == "":
            return "Wrong: passed by the check"
        if must_read:
            return "Refused without need"
        texts = [self.refusal, self.finding or self.refusal]
        is_clear = all(re.search(self._cure(), text) and not NUMBER.search(text) for text in texts)
        return "refused" if is_clear else "Refused without the cure"

    def _cure(self) -> str:
        special = {
            **dict.fromkeys(STATES, self.change.cure_of_state),
            **dict.fromkeys(SCRIPTS, self.change.cure_of_script),
        }
        return special.get(self.place) or self.change.cure


def cells_of(new_program: str, is_forward: bool, places: tuple[str, ...]) -> list[Cell]:
    return [
        Cell(change, place, is_forward, direction)
        for change in CHANGES
        if change.new_program == new_program
        and (direction := change.forward if is_forward else change.backward)
        for place in places
        if place in change.places
    ]
