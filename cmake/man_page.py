#!/usr/bin/env python3
"""man_page.py PROGRAM SUMMARY: writes the manual page of a program from what it says with --help."""

import os
import re
import subprocess
import sys


def help_of(program, words):
    return subprocess.run([program, *words, "--help"], check=True, capture_output=True, text=True).stdout


def escaped(text):
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq")
    return "\\&" + text if text.startswith((".", "\\(aq")) else text


def sections_of(text):
    """The lines before the first title, then each title with its entries, then the lines after."""
    before, sections, after = [], [], []
    for line in text.rstrip().splitlines():
        title = re.fullmatch(r"(Arguments|Options|Commands):", line)
        entry = re.fullmatch(r"  (\S.*?)(?:  +(.*))?", line)
        if title:
            sections.append((title[1], []))
        elif sections and not after and re.fullmatch(r" (\w.*:)?", line):
            continue  # the title of a group of commands
        elif sections and entry and not after:
            sections[-1][1].append((entry[1], entry[2] or ""))
        elif sections and line.startswith("    ") and sections[-1][1] and not after:
            sections[-1][1].append((sections[-1][1].pop()[0], line.strip()))
        elif line:
            (after if sections else before).append(line)
    return before, sections, after


def entries(rows):
    return "".join(f".TP\n.B {escaped(name)}\n{escaped(text)}\n" for name, text in rows)


def commands_of(program, words, rows):
    """Each command with its own arguments, also those of commands inside it."""
    out = ""
    for name, about in rows:
        path = [*words, name.split(",")[0]]  # without its other names
        before, sections, after = sections_of(help_of(program, path))
        inner = dict(sections)
        if "Commands" in inner:
            out += commands_of(program, path, inner["Commands"])
            continue
        usage = next(line for line in before if line.startswith("Usage: "))
        own = [row for row in inner.get("Options", []) if not row[0].startswith("-h,")]
        out += f".SS {escaped(usage[7:])}\n{escaped(about)}.\n"
        out += entries(inner.get("Arguments", []) + own)
        out += ".PP\n.nf\n" + "".join(escaped(line) + "\n" for line in after) + ".fi\n"
    return out


def page(program, summary):
    name = os.path.basename(program)
    version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout.split()[1]
    before, sections, after = sections_of(help_of(program, []))
    usage = next(line for line in before if line.startswith("Usage: "))
    text = " ".join(line for line in before if not line.startswith("Usage: "))
    out = f'.TH {name.upper()} 1 "" "Troupe {version}"\n.SH NAME\n{name} \\- {escaped(summary)}\n'
    out += f".SH SYNOPSIS\n.B {escaped(usage[7:])}\n.SH DESCRIPTION\n{escaped(text)}\n"
    for title, rows in sections:
        if title == "Commands":
            out += ".SH COMMANDS\n" + commands_of(program, [], rows)
        else:
            out += f".SH {title.upper()}\n" + entries(rows)
    return out + ".SH NOTES\n" + "".join(escaped(line) + "\n" for line in after)


if __name__ == "__main__":
    sys.stdout.write(page(sys.argv[1], sys.argv[2]))
