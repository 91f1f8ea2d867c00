"""Makes the pages of the C++ reference from the public headers.

Doxygen finds the declarations. Their comments are taken from the headers as they are written,
because they are plain text that Doxygen's own markup would change.
"""

import re
import subprocess
import tempfile
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree
from xml.etree.ElementTree import Element


class Header(NamedTuple):
    name: str  # what a user includes
    source: str  # its using-declarations are the public names
    other_names: str = ""  # public names that need no using-declaration


HEADERS = (
    Header("actor", "actors/api/actor.hpp", "TROUPE_MESSAGE TROUPE_STATE"),
    Header(
        "troupe",
        "node/troupe.hpp",
        "TROUPE_PLUGIN actors::ActorSystem actors::Pipeline node::Kinds "
        "node::control::DrainReply base::LogLevel",
    ),
    Header(
        "client",
        "clients/cpp/client.hpp",
        "Client ClientOptions ClientRef ClientAsk ClientStream ClientSubscription ClientError "
        "ClientBatch BatchOptions BatchResult node::control::BatchStatus StateScan ScannedState "
        "clients::ScheduleOptions clients::JobClient",
    ),
    Header("program", "node/program.hpp"),
    Header("asio", "node/asio.hpp"),
    Header(
        "testing",
        "actors/testing/testing.hpp",
        "testing::TestSystem testing::TestSystemOptions testing::Probe testing::Failure "
        "testing::for_each_seed testing::seed_or testing::use_framework testing::Framework",
    ),
    Header("cluster_testing", "node/testing/cluster.hpp", "testing::Cluster"),
)
# Members that C++ makes public only for the runtime or the compiler; see compatibility.md.
INTERNAL = re.compile(
    r"~.*|operator=|await_\w+|promise_type|\w+_any|find_as|\w+::(?:cell|core|sink|requests)"
    r"|AnyRef::(?:AnyRef|post\w*|deliver|request|outcome_of_nobody|take|is_for_other_node)"
    r"|Node::(?:step|set_waker|give_command|key_of|hosts_message|Order|Expected|class_name)"
    r"|Ask::(?:OpenAsk|resume_when_ready|note_wait)|Task::(?:Task|start|done|take)"
    r"|(Client(?:Ref|Ask|Stream|Subscription|Error|Batch)|StateScan)::(?:\1|Iterator)"
    r"|OldState::(?:OldState|Names|Find)|Undelivered::Undelivered"
    r"|SpawnOptions::(?:store|epoch|scheduler|is_successor|[wW]oken|has_plain\w+|mailbox_policy)"
    r"|ActorSystem::(?!(?:spawn|stop|stop_all|ledger|recent_dead_letters)$).*"
)
SENTENCE_END = re.compile(r"(?<=[^A-Z]\.)\s|:?\n\n")
INNER_NAMESPACE = re.compile(r"\b(?:troupe::)?(?:actors|base|node)::")


class Declaration(NamedTuple):
    name: str
    code: str
    comment: str  # in Markdown
    members: tuple["Declaration", ...] = ()


def markdown_of(comment: str) -> str:
    """Indented lines are code, unless they continue an item of a list. `<` and `*` are text."""
    blocks = []
    for paragraph in comment.strip("\n").split("\n\n"):
        before, *items = re.split(r"^(?=- )", paragraph + "\n", maxsplit=1, flags=re.MULTILINE)
        for text in filter(str.strip, [*re.split(r"(?m)((?:^  .*\n)+)", before), *items]):
            if text.startswith("  "):
                blocks.append(f"```cpp\n{textwrap.dedent(text)}```")
            else:
                parts = re.split(r"(`[^`]*`)", text.rstrip())
                parts[::2] = [part.replace("<", "&lt;").replace("*", r"\*") for part in parts[::2]]
                blocks.append("".join(parts))
    return "\n\n".join(blocks)


def comment_at(lines: list[str], number: int) -> str:
    """The comment of the declaration whose name stands in this line, counted from 1."""
    if "///<" in lines[number - 1]:
        return lines[number - 1].partition("///<")[2].strip()
    above = lines[: number - 1]
    while above and re.fullmatch(r"\s*(?!//)\S.*(?<![;{}:,])", above[-1].partition("  //")[0]):
        above.pop()  # the template head, or the result's type
    comment: list[str] = []
    while above and (found := re.fullmatch(r"\s*/// ?(.*)", above.pop())):
        comment.insert(0, found[1])
    return "\n".join(comment)


def text_of(element: Element, tag: str) -> str:
    child = element.find(tag)
    text = "" if child is None else " ".join("".join(child.itertext()).split())
    text = re.sub(r"(?<=<) | (?=>)", "", INNER_NAMESPACE.sub("", text))
    return re.sub(r" (&&?|\*)(\.\.\.)? ?", r"\1\2 ", text).replace(" )", ")").strip()


def template_of(element: Element) -> str:
    parameters = [
        f"{text_of(each, 'type')} {text_of(each, 'declname')}".strip()
        for each in element.findall("templateparamlist/param")
    ]
    return f"template <{', '.join(parameters)}>\n" if parameters else ""


def code_of(member: Element) -> str:
    name, kind, result = text_of(member, "name"), member.get("kind"), text_of(member, "type")
    if kind == "define":
        parameters = [text_of(each, "defname") for each in member.findall("param")]
        return f"#define {name}({', '.join(parameters)})"
    if kind == "enum":
        return f"enum class {name};"
    if kind == "typedef":
        return f"{template_of(member)}using {name} = {result};"
    static = "static " if member.get("static") == "yes" else ""
    virtual = "virtual " if member.get("virt") == "virtual" else ""
    arguments = re.sub(r"=0$| override$", "", text_of(member, "argsstring"))
    arguments = re.sub(r" ?=", " = ", arguments)
    value = text_of(member, "initializer").removeprefix("{}")
    line = f"{static}{virtual}{result} {name}{arguments}{value.replace('=', ' =', 1)};"
    lines = textwrap.wrap(line.strip(), 88, subsequent_indent="    ", break_long_words=False)
    return template_of(member) + "\n".join(lines)


class Sources:
    """The declarations of the headers below a folder, by their names without `troupe::`."""

    def __init__(self, root: Path, folders: str) -> None:
        self.root = root
        self.elements: dict[str, list[Element]] = defaultdict(list)
        with tempfile.TemporaryDirectory() as work:
            settings = Path(__file__).with_name("Doxyfile").read_text()
            settings += f'INPUT = {folders}\nOUTPUT_DIRECTORY = "{work}"\n'
            subprocess.run(["doxygen", "-"], input=settings, text=True, cwd=root, check=True)
            for path in sorted(Path(work, "xml").glob("*.xml")):
                for compound in ElementTree.parse(path).findall("compounddef"):
                    self.add(compound)

    def add(self, compound: Element) -> None:
        name = compound.findtext("compoundname", "").removeprefix("troupe::")
        if compound.get("kind") in ("class", "struct"):
            self.elements[name].append(compound)
        for member in compound.findall("sectiondef/memberdef"):
            if compound.get("kind") == "namespace":
                full_name = f"{name}::{member.findtext('name')}"
                self.elements[full_name.removeprefix("troupe::")].append(member)
            elif member.get("kind") == "define":
                self.elements[member.findtext("name", "")].append(member)

    def declarations(self, name: str) -> list[Declaration]:
        if name not in self.elements:
            raise LookupError(f"the public name '{name}' is declared in no header")
        return [self.declaration(element) for element in self.elements[name]]

    def place_of(self, element: Element) -> tuple[list[str], int]:
        """The lines of its header, and the number of its own."""
        place = element.findall("location")[0].attrib
        return (self.root / place["file"]).read_text("utf-8").splitlines(), int(place["line"])

    def declaration(self, element: Element) -> Declaration:
        lines, number = self.place_of(element)
        is_class = element.tag == "compounddef"
        name = text_of(element, "compoundname" if is_class else "name").rpartition("::")[2]
        comment = markdown_of(comment_at(lines, number))
        if is_class:
            code = f"{template_of(element)}{element.get('kind')} {name};"
            return Declaration(name, code, comment, tuple(self.members(element, name)))
        values = []
        for value in element.findall("enumvalue"):
            word = text_of(value, "name")
            at = next(i for i in range(number, len(lines) + 1) if is_enumerator(word, lines[i - 1]))
            text = markdown_of(comment_at(lines, at)).replace("\n", " ") if at > number else ""
            values.append(f"- `{word}`{': ' if text else ''}{text}")
        return Declaration(name, code_of(element), f"{comment}\n\n" + "\n".join(values))

    def members(self, compound: Element, owner: str) -> Iterator[Declaration]:
        """In the order of the header, and then the public ones of the base classes."""
        shown = ("public", "protected") if owner == "Actor" else ("public",)
        members = [m for m in compound.findall("sectiondef/memberdef") if m.get("prot") in shown]
        for member in sorted(members, key=lambda each: self.place_of(each)[1]):
            lines, number = self.place_of(member)
            is_gone = "= delete;" in lines[number - 1]
            is_member = member.get("kind") != "friend"
            if is_member and not is_gone and is_public(owner, text_of(member, "name")):
                yield self.declaration(member)
        for base in compound.findall("basecompoundref[@prot='public']"):
            base_name = (base.text or "").removeprefix("troupe::")
            for element in self.elements.get(base_name, []):
                short_name = base_name.rpartition("::")[2]
                for inherited in self.members(element, short_name):
                    if inherited.name != short_name and is_public(owner, inherited.name):
                        yield inherited


def is_enumerator(word: str, line: str) -> bool:
    return bool(re.search(rf"\b{word}\b", line.partition("//")[0]))


def is_public(owner: str, member: str) -> bool:
    return not INTERNAL.fullmatch(member) and not INTERNAL.fullmatch(f"{owner}::{member}")


def overloads_of(declarations: list[Declaration]) -> str:
    """Overloads without a comment share that of the one before them."""
    groups: list[list[Declaration]] = []
    for each in declarations:
        if each.comment.strip() or not groups:
            groups.append([])
        if all(each.code != other.code for group in groups for other in group):
            groups[-1].append(each)
    return "".join(
        "```cpp\n" + "\n".join(each.code for each in group) + f"\n```\n\n{group[0].comment}\n\n"
        for group in groups
        if group
    )


def page_of(title: str, header: str, declarations: list[Declaration]) -> str:
    members = defaultdict(list)
    for declaration in declarations:
        for member in declaration.members:
            members[member.name].append(member)
    return (
        f"# {title}\n\n`#include <troupe/{header}.hpp>` · [all names](../reference.md)\n\n"
        + overloads_of(declarations)
        + "".join(f"## `{name}`\n\n{overloads_of(same)}" for name, same in members.items())
    )


def make(root: Path) -> tuple[str, dict[str, str]]:
    """Returns the tables of all names, and a page for each name by its path in the manual."""
    sources = Sources(root, "base actors protocol node clients/cpp")
    index, pages = "", dict[str, str]()
    for header in HEADERS:
        source = (root / header.source).read_text("utf-8")
        used = re.findall(r"^using (\w+::[\w:]+);", source, re.MULTILINE)
        rows = []
        for name in used + header.other_names.split():
            short_name = name.rpartition("::")[2] if name in used else name
            title = short_name if short_name.isupper() else f"troupe::{short_name}"
            path = f"reference/{short_name.replace('::', '-')}.md"
            declarations = sources.declarations(name)
            pages[path] = page_of(title, header.name, declarations)
            summary = SENTENCE_END.split(declarations[0].comment)[0].replace("\n", " ")
            rows.append(f"| [`{short_name}`]({path}) | {summary} |\n")
        index += f"\n## `<troupe/{header.name}.hpp>`\n\n| name | purpose |\n|---|---|\n"
        index += "".join(sorted(rows, key=str.lower))
    return index, pages
