"""Checks messages against what the cluster says about their receivers."""

import difflib
import reprlib
import time
from collections.abc import Callable, Collection, Set
from typing import Any, NamedTuple

from troupe import conversions, protocol
from troupe.conversions import Convert, by_name, in_wanted_form, is_day, unchanged
from troupe.enumerators import Enumerators
from troupe.errors import Mistyped
from troupe.job_check import CLASSES, FORMS, PLAIN, RANGES, JobCheck
from troupe.repeats import is_never_safe, safety_of
from troupe.wire_forms import check_zone, unwrapped

KINDS_MAX = 4096
TYPES_S = 60  # for which a published message is taken to have no reader in C++
NO_UNIT = " needs a unit"


def lacks_unit(value: object) -> bool:
    """Whether a time or duration is a number other than 0."""
    if isinstance(value, str):
        return value.strip("-.0").replace(".", "").isdigit()
    return isinstance(value, int) and value != 0


def hint(word: object, choices: Collection[str]) -> str:
    known = ", ".join(choices) or "none"
    by_lower_case = {choice.lower(): choice for choice in choices}
    # After a rename, the likest name may be that of another message.
    if close := difflib.get_close_matches(str(word).lower(), by_lower_case, 1):
        return f"did you mean '{by_lower_case[close[0]]}'? It has {known}"
    return f"it has {known}"


class Conversion(NamedTuple):
    """What the fields of a message need before they are sent, and its reply after it has come."""

    fields: Convert = unchanged
    reply: Convert = unchanged
    may_run_twice: Callable[[Any], bool] = is_never_safe  # takes the converted fields
    is_stream: bool = False  # the reply is the handle of one


AS_IS = Conversion()


class Remarks:
    """What the check has noticed in a message that fits."""

    has_loose_forms = False  # only then does it pay for their conversion


class Kind:
    """The messages of a kind of actors. One without messages, such as a worker, takes anything."""

    def __init__(self, row: dict[str, Any]) -> None:
        self._messages = {one["name"]: one for one in row.get("messages", ())}
        self._conversions: dict[str, Conversion] = {}
        self._structs = {
            struct["name"]: {field["name"]: field["type"] for field in struct["fields"]}
            for struct in row.get("structs", ())
        }
        self._enums = Enumerators(row.get("structs", []), self._structs)

    def conversion(self, message: str) -> Conversion:
        if message not in self._conversions and message in self._messages:
            row = self._messages[message]
            self._conversions[message] = Conversion(
                self._to_wire(message),
                conversions.with_floats(self._structs, row.get("reply", "")),
                safety_of(row, list(self._structs.get(message, ()))),
                self._is_stream(row.get("reply", "")),
            )
        return self._conversions.get(message, AS_IS)

    def fit(self, actor: str, message: str, fields: object) -> Conversion:
        """The conversion for these fields. Raises Mistyped."""
        if message not in self._messages:
            if self._messages:
                choices = hint(message, self._messages)
                raise Mistyped(f"'{actor}' has no message '{message}'; {choices}")
            return AS_IS
        fields, remarks = self._enums.numbered(message, fields), Remarks()
        if (fields or fields == 0) and (misfit := self._misfit(message, fields, remarks)):
            raise Mistyped(message + misfit)
        usual = self.conversion(message)
        if not remarks.has_loose_forms:
            return usual
        return usual._replace(
            fields=lambda given: usual.fields(in_wanted_form(self._structs, message, given))
        )

    def _to_wire(self, message: str) -> Convert:
        convert = conversions.with_text_keys(self._structs, message)
        if self._enums.are_in(message):
            return lambda fields: convert(self._enums.numbered(message, fields))
        return convert

    def _is_stream(self, reply: str) -> bool:
        has_source = self._structs.get(reply, {}).get("source") == "ref"
        return has_source and reply.partition("#")[0] == "Stream"

    def _misfit(self, wanted: str, value: Any, remarks: Remarks) -> str:
        """The path inside `value` and its fault, or empty. Types with their own codec pass."""
        exact = type(value)  # the most common values first
        if exact is dict and wanted in self._structs:
            return self._misfit_of_fields(wanted, value, remarks)
        if exact is int and (bounds := RANGES.get(wanted)) and bounds[0] <= value < bounds[1]:
            return ""
        if exact in PLAIN.get(wanted, ()):
            return ""
        return self._misfit_of_any(wanted, value, remarks)

    def _misfit_of_any(self, wanted: str, given: Any, remarks: Remarks) -> str:
        value = unwrapped(given)
        if wanted in FORMS and lacks_unit(value):
            return f"{NO_UNIT}, which {reprlib.repr(given)} lacks{FORMS[wanted]}"
        if wanted == "time":
            if is_day(value):
                remarks.has_loose_forms = True
                return ""
            check_zone(value)
            if isinstance(value, str):
                value = given  # a text that was made of it, as of NumPy's times, has no zone
        if wanted in RANGES:
            low, end = RANGES[wanted]
            fits = isinstance(value, int) and type(value) is not bool and low <= value < end
        elif wanted in CLASSES:
            fits = isinstance(value, CLASSES[wanted])
            fits = fits and (type(value) is bool) == (wanted == "bool")
        elif wanted in self._structs:
            if isinstance(value, dict):
                return self._misfit_of_fields(wanted, value, remarks)
            fits = isinstance(value, (list, tuple))  # fields by position
            if fits:
                return self._misfit_of_tuple(wanted, value, remarks)
        else:
            outer, _, inner = wanted[:-1].partition("<")
            if outer == "optional":
                return "" if value is None else self._misfit(inner, given, remarks)
            if outer not in ("list", "map"):
                return ""
            fits = isinstance(value, dict if outer == "map" else (list, tuple, Set))
            if fits:
                for key, item in value.items() if outer == "map" else enumerate(value):
                    if misfit := self._misfit(inner, item, remarks):
                        return f"[{reprlib.repr(key)}]{misfit}"
        if fits:
            return ""
        return f" must be {wanted}, not {reprlib.repr(given)}{FORMS.get(wanted, '')}"

    def _misfit_of_tuple(self, struct: str, value: Any, remarks: Remarks) -> str:
        types = self._structs[struct]
        if fields := by_name(value, types):
            remarks.has_loose_forms = True
            return self._misfit_of_fields(struct, fields, remarks)
        if len(value) > len(types) and "0" not in types:
            return f" has {len(value)} elements, but {struct} has only {len(types)} fields"
        return self._misfit_of_fields(struct, dict(zip(types, value, strict=False)), remarks)

    def _misfit_of_fields(self, struct: str, fields: dict[str, Any], remarks: Remarks) -> str:
        types = self._structs[struct]
        for name, value in fields.items():
            if name not in types:
                return f" has no field {reprlib.repr(name)}; {hint(name, types)}"
            if misfit := self._misfit(types[name], value, remarks):
                return f".{name}{misfit}"
        return ""


class Subscribers:
    """The kinds that may hear a published message. Several may have a message of its name."""

    def __init__(self, rows: list[dict[str, Any]]) -> None:
        self._expires = time.monotonic() + TYPES_S
        self._readers: dict[str, list[tuple[Kind, JobCheck]]] = {}
        for row in rows:
            kind = Kind(row)
            for name in (one["name"] for one in row["messages"]):
                self._readers.setdefault(name, []).append((kind, JobCheck(row, name)))

    def knows(self, message: str) -> bool:
        return message in self._readers or time.monotonic() < self._expires

    def mistake(self, publication: protocol.Publication) -> str:
        """Empty if one of them can read it, or none has it. Readers pass over unknown fields."""
        message, mistake = publication["message"], ""
        for kind, check in self._readers.get(message, ()):
            try:
                fields = kind.conversion(message).fields(protocol.read(publication["body"]))
                if not (mistake := check.mistake_in(fields)):
                    break
            except Mistyped as mistyped:
                mistake = str(mistyped)
        return mistake


def question_for(ask: tuple[str, str, Any]) -> tuple[str, str, Any]:
    """The ask whose reply `Schemas.check` needs for this one."""
    if type(ask[2]) is protocol.Publication:
        return protocol.CONTROL, "Types", None
    return protocol.CONTROL, "Describe", {"name": ask[0]}


class Schemas:
    """The kinds that a client has met, by name or pattern. Holds at most KINDS_MAX.

    Only a fresh description refuses a message: a remembered one may be of an older program.
    """

    def __init__(self) -> None:
        self._kinds: dict[str, Kind] = {}
        self._subscribers: Subscribers | None = None

    def known_fit(self, actor: str, message: str, fields: object) -> Conversion | None:
        """The conversion of a message that is known to fit. After None, call `check`."""
        if type(fields) is protocol.Publication:
            known = self._subscribers
            fits = known and known.knows(fields["message"]) and not known.mistake(fields)
            return AS_IS if fits else None
        kind, parent = self._kinds.get(actor), actor
        while kind is None and (parent := parent.rpartition("/")[0]):
            kind = self._kinds.get(parent + "/*")
        try:
            return kind.fit(actor, message, fields) if kind else None
        except Mistyped:
            return None

    def check(
        self, description: dict[str, Any], actor: str, message: str, fields: object
    ) -> Conversion:
        """Remembers the reply to `question_for`. Raises Mistyped if the message does not fit."""
        if type(fields) is protocol.Publication:
            self._subscribers = subscribers = Subscribers(description["kinds"])
            if mistake := subscribers.mistake(fields):
                raise Mistyped(mistake)
            return AS_IS
        if len(self._kinds) >= KINDS_MAX:
            self._kinds.clear()
        pattern, row = description["where"]["kind"], description["kind"]
        is_pattern = pattern.endswith("/*") and actor.startswith(pattern[:-1])
        kind = Kind(row)
        if not is_pattern:
            self._kinds[actor] = kind
        elif row["messages"]:  # else the node that knows them did not answer
            self._kinds[pattern] = kind
        return kind.fit(actor, message, fields)
