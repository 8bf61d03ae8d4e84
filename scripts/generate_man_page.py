#!/usr/bin/env python3
"""Writes the man page weir(1) from the help of every command: generate_man_page.py PROGRAM OUTPUT."""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

COLUMN = 30  # where CLI11 starts the description of an option
ESCAPES = {"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", '"': r"\(dq", "^": r"\(ha", "~": r"\(ti"}


def escaped(text: str) -> str:
    """One line of roff that prints `text` literally."""
    roff = "".join(ESCAPES.get(char, char if char.isascii() else rf"\[u{ord(char):04X}]") for char in text.strip())
    return r"\&" + roff if roff.startswith(".") else roff


def table_rows(lines: list[str]) -> list[tuple[str, str]]:
    """The names and descriptions in a list of options or commands. A long name has a line to itself."""
    rows: list[tuple[str, str]] = []
    indent = " " * COLUMN
    for number, line in enumerate(lines, 1):
        following = lines[number] if number < len(lines) else ""
        gap = line[COLUMN - 2:COLUMN]
        if line.startswith(indent):
            rows[-1] = (rows[-1][0], f"{rows[-1][1]} {line.strip()}")
        elif gap == "  " or (gap.endswith(" ") and not following.startswith(indent)):
            rows.append((line[:COLUMN].strip(), line[COLUMN:]))
        else:
            rows.append((line.strip(), ""))
    return rows


class Command:
    """The parsed help of one command."""

    def __init__(self, program: str, words: list[str]) -> None:
        self.program, self.words = program, words
        text = subprocess.check_output([program, "help", *words], encoding="utf-8")
        # Newer versions of CLI11 omit "Usage:", write headings in capitals and align the long options.
        text = re.sub(r"(?m)^[A-Z]+:$", lambda heading: heading[0].capitalize(), text)
        self.summary, rest = re.split(r"\nUsage: |\n\n\n", text, maxsplit=1)
        self.summary = self.summary.replace("\n", " ")
        self.usage, *blocks = re.split(r"\n\n+", rest.strip())
        self.blocks = [block.splitlines() for block in blocks]

    def descendants(self) -> Iterator["Command"]:
        for heading, *lines in self.blocks:
            if heading == "Subcommands:":
                for name, _ in table_rows(lines):
                    child = Command(self.program, [*self.words, name])
                    yield child
                    yield from child.descendants()

    def body(self) -> Iterator[str]:
        for heading, *lines in self.blocks:
            if heading in ("Example:", "Examples:"):
                yield from [".PP", heading, ".RS", ".EX", *map(escaped, lines), ".EE", ".RE"]
            elif heading in ("Positionals:", "Subcommands:") or (lines and re.match(r" +-", lines[0])):
                for name, description in table_rows(lines):
                    names = re.sub(r", *-", ", -", name)
                    if not self.words or names != "-h, --help":
                        yield from [".TP", rf"\fB{escaped(names)}\fR", escaped(description)]
            else:
                yield ".PP"
                for line in [heading, *lines]:
                    yield from [".br" if line.startswith(" ") else "", escaped(line)]


def man_page(program: str) -> Iterator[str]:
    root = Command(program, [])
    version = subprocess.check_output([program, "--version"], encoding="utf-8").strip()
    yield from [f'.TH WEIR 1 "" "{version}" "Weir Manual"', ".nh", ".ad l"]
    yield from [".SH NAME", rf"weir \- {escaped(root.summary)}", ".SH SYNOPSIS", escaped(root.usage)]
    yield from [".SH DESCRIPTION", *root.body(), ".SH COMMANDS"]
    for command in root.descendants():
        yield from [f".SS {escaped(' '.join(['weir', *command.words]))}", escaped(command.summary)]
        yield from [".PP", rf"\fB{escaped(command.usage)}\fR", *command.body()]


if __name__ == "__main__":
    Path(sys.argv[2]).write_text("".join(f"{line}\n" for line in man_page(sys.argv[1]) if line), encoding="ascii")
