#!/usr/bin/env python3
"""Generates C++ structs and their codecs from a schema file in log/format/protocol.

    generate_messages.py SCHEMA FOLDER      writes NAME.h and NAME.cc for NAME.schema

An unindented line starts a message. Each further level of two spaces lists the fields of the line above it.

    KIND NAME [key=N] [since=V] [until=V] [flexible=V] [like=NAME] [label=TEXT] [codec]
      FIELD TYPE [since=V] [until=V] [nullable[=V]] [tag=N] [default=VALUE] [like=NAME]

TYPE is a primitive, the name of a new struct, or either in brackets for an array. A message's versions default to 0.
`flexible` is the first version with compact lengths and tagged fields, and `nullable` the first version in which the
field can be null. `like` takes the fields of an earlier message or struct.

KIND is request, response, message (between nodes), or a kind of record. A record gets a struct and a codec only if it
is marked `codec`. All records go into the dump's tables (log/inspect/dump/message_schemas.h): KIND_schemas(), or
KIND_schema() for one without a key. `label` is the name that the dump prints; the default for OffsetCommitKey and
OffsetCommitValue is OFFSET_COMMIT.
"""

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

PRIMITIVES = {
    "bool": "bool",
    **{name: f"std::{name}_t" for name in ("int8", "int16", "uint16", "int32", "uint32", "int64")},
    "float64": "double",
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

    @property
    def is_record(self) -> bool:
        return self.name not in ("request", "response", "message")

    def cpp_type(self, scope: str = "") -> str:
        name = PRIMITIVES.get(self.element, scope + self.element)
        name = f"std::vector<{name}>" if self.type.startswith("[") else name
        return f"std::optional<{name}>" if "nullable" in self.rules else name

    def versions(self, stream: str) -> list[str]:
        limits = (("since", ">="), ("until", "<="))
        return [f"{stream}.version() {sign} {self.rules[rule]}" for rule, sign in limits if rule in self.rules]

    @property
    def is_nullable_struct(self) -> bool:
        return "nullable" in self.rules and self.type == self.element and self.type not in PRIMITIVES

    def structs(self) -> list["Node"]:
        """The structs declared inside this one, innermost first. A name that is used again is the same struct."""
        found: dict[str, Node] = {}
        for child in self.fields:
            if child.element not in PRIMITIVES:
                for struct in (*child.structs(), child):
                    if found.setdefault(struct.element, struct).fields != struct.fields:
                        sys.exit(f"{self.element} has two different structs named {struct.element}")
        return list(found.values())


def parse(schema: Path) -> list[Node]:
    path = [Node("", "", {})]
    known: dict[str, Node] = {}
    for number, line in enumerate(schema.read_text(encoding="utf-8").splitlines(), 1):
        if not (words := line.partition("#")[0].split()):
            continue
        depth = (len(line) - len(line.lstrip())) // 2
        if len(words) < 2 or depth >= len(path):
            sys.exit(f"{schema}:{number}: expected a name and a type, at most one level below the previous line")
        node = Node(words[0], words[1], {key: value for key, _, value in (word.partition("=") for word in words[2:])})
        if like := node.rules.get("like"):
            if like not in known:
                sys.exit(f"{schema}:{number}: {like} is not defined above this line")
            node.fields = list(known[like].fields)
        if depth == 0:
            node.rules = {"since": "0", "until": "0", "flexible": "INT16_MAX", **node.rules}
        known[node.element] = node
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
    yield (f'  static constexpr MessageInfo kInfo{{"{message.type}", {rules.get("key", 0)}, {rules["since"]}, '
           f'{rules["until"]}, {rules["flexible"]}}};')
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
    # As in Kafka, a tagged struct that is absent is empty; null is written explicitly.
    yield from (f"  value.{m.name} = {scope}{m.type}{{}};" for m in tagged if m.is_nullable_struct)
    yield "  for (TaggedFields tags(in); tags.next();) {"
    for member in tagged:
        # A record's tagged fields are read in every version, as the dump does.
        conditions = [f"tags.tag() == {member.rules['tag']}", *([] if message.is_record else member.versions("in"))]
        yield "  " + guarded(conditions, f"in.read(value.{member.name});")
    yield "  }\n}"

    def write(member: Node, stream: str) -> str:
        since = member.rules.get("nullable")
        return f"{stream}.write(value.{member.name}{f', {since}' if since else ''});"

    yield f"{linkage}void write_fields(WireWriter& out, const {name}& value) {{"
    yield from (guarded(member.versions("out"), write(member, "out")) for member in plain)
    yield "  TaggedFieldWriter tags(out);"
    for member in tagged:
        default_type = scope + member.type if member.is_nullable_struct else member.cpp_type(scope)
        default = f"{default_type}{{{member.rules.get('default', '')}}}"
        yield guarded([*member.versions("out"), f"value.{member.name} != {default}"],
                      write(member, f"tags.add({member.rules['tag']})"))
    yield "  tags.finish();\n}\n"


def field_table(struct: Node, tables: list[str]) -> str:
    """Appends the table of a struct's fields to `tables`, after those that it refers to, and returns its name."""
    rows = []
    for member in struct.fields:
        rules = member.rules
        kind = member.element.title() if member.element in PRIMITIVES else "Struct"
        name = re.sub(r"_(.)", lambda match: match[1].upper(), member.name)
        is_array, nullable = (str(flag).lower() for flag in (member.type.startswith("["), "nullable" in rules))
        rows.append(f'  {{"{name}", {{FieldKind::k{kind}, {is_array}, {field_table(member, tables)}}}, '
                    f'{{{rules.get("since", 0)}, {rules.get("until", "INT16_MAX")}, {nullable}, '
                    f'{rules.get("tag", -1)}, {rules.get("default", 0)}}}}},')
    if not rows:
        return "{}"
    name = f"k{struct.element}Fields{len(tables)}"
    tables.append("\n".join([f"static constexpr MessageField {name}[] = {{", *rows, "};"]))
    return name


def dump_tables(records: list[Node]) -> list[str]:
    lines: list[str] = []
    kinds: dict[str, list[str]] = {}
    for record in records:
        rules = record.rules
        label = rules.get("label") or re.sub(r"\B([A-Z])", r"_\1", re.sub(r"(Key|Value)$", "", record.type)).upper()
        fields = field_table(record, lines)
        row = f'{{{rules.get("key", 0)}, "{label}", {rules["until"]}, {rules["flexible"]}, {fields}}}'
        if "key" in rules:
            kinds.setdefault(record.name, []).append(f"    {row},")
        else:
            lines += [f"const MessageSchema& {record.name}_schema() {{",
                      f"  static constexpr MessageSchema kSchema{row};", "  return kSchema;\n}"]
    for kind, rows in kinds.items():
        lines += [f"std::span<const MessageSchema> {kind}_schemas() {{",
                  "  static constexpr MessageSchema kSchemas[] = {", *rows, "  };\n  return kSchemas;\n}"]
    include = '#include "log/inspect/dump/message_schemas.h"'
    return [include, "namespace weir::log {", *lines, "}  // namespace weir::log\n"]


def main() -> None:
    schema, folder = Path(sys.argv[1]), Path(sys.argv[2])
    messages = parse(schema)
    notice = f"// Generated from log/format/protocol/{schema.name}. Do not edit."
    begin, end = "namespace weir::log::protocol {\n", "}  // namespace weir::log::protocol\n"
    header = [notice, "#pragma once", '#include "log/format/protocol/wire.h"', begin]
    source = [notice, f'#include "log/format/protocol/{schema.stem}.h"', begin]
    for message in messages:
        if message.is_record and "codec" not in message.rules:
            continue
        header += declare(message)
        for struct in (*message.structs(), message):
            source += define(struct, message)
    for kind in dict.fromkeys(message.name for message in messages if message.name in ("request", "response")):
        names = ", ".join(message.type for message in messages if message.name == kind)
        header.append(f"using {kind.title()}s = MessageList<{names}>;")
    if codecs := [message.type for message in messages if message.is_record and "codec" in message.rules]:
        header.append(f"using RecordMessages = MessageList<{', '.join(codecs)}>;")
    source.append(end)
    if records := [message for message in messages if message.is_record]:
        source += dump_tables(records)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{schema.stem}.h").write_text("\n".join([*header, end]), encoding="utf-8")
    (folder / f"{schema.stem}.cc").write_text("\n".join(source), encoding="utf-8")


if __name__ == "__main__":
    main()
