#!/usr/bin/env python3
"""Generates C++ structs and their codecs from a schema file in log/protocol.

    generate_messages.py SCHEMA FOLDER      writes NAME.h and NAME.cc for NAME.schema

An unindented line starts a message. Each further level of two spaces lists the fields of the line above it.

    KIND NAME key=N since=V until=V [flexible=V]      KIND is request, response or record
      FIELD TYPE [since=V] [until=V] [nullable[=V]] [tag=N] [default=VALUE]

TYPE is a primitive, the name of a new struct, or either in brackets for an array. `flexible` is the first version with
compact lengths and tagged fields, and `nullable` the first version in which the field can be null.
"""

import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

PRIMITIVES = {
    "bool": "bool",
    **{name: f"std::{name}_t" for name in ("int8", "int16", "uint16", "int32", "uint32", "int64")},
    "uuid": "Uuid",
    "string": "std::string",
    "bytes": "Bytes",
    "records": "Records",
}


@dataclass
class Node:
    """A message (`name` is its kind) or a field."""

    name: str
    type: str
    rules: dict[str, str]
    fields: list["Node"] = field(default_factory=list)

    @property
    def element(self) -> str:
        return self.type.strip("[]")

    def cpp_type(self, scope: str = "") -> str:
        name = PRIMITIVES.get(self.element, scope + self.element)
        name = f"std::vector<{name}>" if self.type.startswith("[") else name
        return f"std::optional<{name}>" if "nullable" in self.rules else name

    def versions(self, stream: str) -> list[str]:
        limits = (("since", ">="), ("until", "<="))
        return [f"{stream}.version() {sign} {self.rules[rule]}" for rule, sign in limits if rule in self.rules]

    def structs(self) -> Iterator["Node"]:
        """The structs declared inside this one, innermost first."""
        for child in self.fields:
            if child.element not in PRIMITIVES:
                yield from child.structs()
                yield child


def parse(schema: Path) -> list[Node]:
    path = [Node("", "", {})]
    for number, line in enumerate(schema.read_text(encoding="utf-8").splitlines(), 1):
        if not (words := line.partition("#")[0].split()):
            continue
        depth = (len(line) - len(line.lstrip())) // 2
        if len(words) < 2 or depth >= len(path):
            sys.exit(f"{schema}:{number}: expected a name and a type, at most one level below the previous line")
        node = Node(words[0], words[1], {key: value for key, _, value in (word.partition("=") for word in words[2:])})
        path[depth].fields.append(node)
        path[depth + 1:] = [node]
    return path[0].fields


def declare_members(struct: Node) -> Iterator[str]:
    for member in struct.fields:
        yield f"  {member.cpp_type()} {member.name}{{{member.rules.get('default', '')}}};"
    yield f"  friend bool operator==(const {struct.element}&, const {struct.element}&) = default;"


def declare(message: Node) -> Iterator[str]:
    rules = message.rules
    yield f"struct {message.type} {{"
    yield (f'  static constexpr MessageInfo kInfo{{"{message.type}", {rules["key"]}, {rules["since"]}, '
           f'{rules["until"]}, {rules.get("flexible", "INT16_MAX")}}};')
    if message.name == "request":
        yield f"  using Response = struct {message.type.removesuffix('Request')}Response;"
    for struct in message.structs():
        yield f"  struct {struct.element} {{"
        yield from (f"  {line}" for line in declare_members(struct))
        yield "  };"
    yield from declare_members(message)
    yield "};"
    yield f"void read_fields(WireReader& in, {message.type}& value);"
    yield f"void write_fields(WireWriter& out, const {message.type}& value);\n"


def guarded(conditions: list[str], statement: str) -> str:
    return f"  if ({' && '.join(conditions)}) {statement}" if conditions else f"  {statement}"


def define(struct: Node, message: Node) -> Iterator[str]:
    scope = f"{message.type}::"
    name, linkage = (message.type, "") if struct is message else (scope + struct.element, "static ")
    plain = [member for member in struct.fields if "tag" not in member.rules]
    tagged = sorted((member for member in struct.fields if "tag" in member.rules), key=lambda m: int(m.rules["tag"]))

    yield f"{linkage}void read_fields(WireReader& in, {name}& value) {{"
    yield from (guarded(member.versions("in"), f"in.read(value.{member.name});") for member in plain)
    yield "  for (TaggedFields tags(in); tags.next();) {"
    for member in tagged:
        conditions = [f"tags.tag() == {member.rules['tag']}", *member.versions("in")]
        yield "  " + guarded(conditions, f"in.read(value.{member.name});")
    yield "  }\n}"

    def write(member: Node, stream: str) -> str:
        since = member.rules.get("nullable")
        return f"{stream}.write(value.{member.name}{f', {since}' if since else ''});"

    yield f"{linkage}void write_fields(WireWriter& out, const {name}& value) {{"
    yield from (guarded(member.versions("out"), write(member, "out")) for member in plain)
    yield "  TaggedFieldWriter tags(out);"
    for member in tagged:
        default = f"{member.cpp_type(scope)}{{{member.rules.get('default', '')}}}"
        yield guarded([*member.versions("out"), f"value.{member.name} != {default}"],
                      write(member, f"tags.add({member.rules['tag']})"))
    yield "  tags.finish();\n}\n"


def main() -> None:
    schema, folder = Path(sys.argv[1]), Path(sys.argv[2])
    messages = parse(schema)
    notice = f"// Generated from log/protocol/{schema.name}. Do not edit."
    begin, end = "namespace weir::log::protocol {\n", "}  // namespace weir::log::protocol\n"
    header = [notice, "#pragma once", '#include "log/protocol/wire.h"', begin]
    source = [notice, f'#include "log/protocol/{schema.stem}.h"', begin]
    for message in messages:
        header += declare(message)
        for struct in (*message.structs(), message):
            source += define(struct, message)
    for kind in dict.fromkeys(message.name for message in messages):
        names = ", ".join(message.type for message in messages if message.name == kind)
        header.append(f"using {kind.title().replace('_', '')}s = MessageList<{names}>;")
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{schema.stem}.h").write_text("\n".join([*header, end]), encoding="utf-8")
    (folder / f"{schema.stem}.cc").write_text("\n".join([*source, end]), encoding="utf-8")


if __name__ == "__main__":
    main()
