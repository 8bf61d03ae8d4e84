"""Prints random schemas, schema changes and values, with what fastavro makes of them, as JSON Lines.

Usage: fastavro_cases.py SEED COUNT      tests/data/avro/fastavro.jsonl is the output for 1 60.
"""
import copy
import datetime
import decimal
import io
import json
import random
import struct
import sys
import uuid

import fastavro
from fastavro.read import SchemaResolutionError
from fastavro.schema import fingerprint, to_parsing_canonical_form

LOGICAL = {"date": "int", "time-millis": "int", "time-micros": "long", "timestamp-millis": "long",
           "timestamp-micros": "long", "local-timestamp-micros": "long", "uuid": "string", "decimal": "bytes"}
# A union takes one type of each group, because a Python value does not tell fastavro its branch otherwise.
GROUPS = [["null"], ["boolean"], ["int", "long", "float", "double"], ["string", "enum"], ["bytes", "fixed"],
          ["array"], ["map", "record"]]
PROMOTIONS = {"int": ["long", "float", "double"], "long": ["float", "double"], "float": ["double"]}
DEFAULTS = [("long", -(2**62)), ("string", "é"), ("boolean", True), ("double", 0.5), (["null", "int"], None),
            ({"type": "array", "items": "int"}, [1, 2]), ({"type": "map", "values": "string"}, {"b": "", "a": "x"})]
JSON_KINDS = {"null": "0", "boolean": "b", "int": "n", "long": "n", "float": "ns", "double": "ns", "string": "s",
              "enum": "s", "bytes": "so", "fixed": "so", "array": "a", "map": "o", "record": "o"}
PYTHON_TYPES = {"null": type(None), "boolean": bool, "int": int, "long": int, "float": float, "double": float,
                "string": str, "enum": str, "bytes": bytes, "fixed": bytes, "array": list, "map": dict, "record": dict}


def kind(schema):
    return "union" if isinstance(schema, list) else schema["type"] if isinstance(schema, dict) else schema


def logical(schema):
    return schema.get("logicalType") if isinstance(schema, dict) else None


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.names = 0

    def name(self, prefix):
        self.names += 1
        return f"{prefix}{self.names}"

    def schema(self, depth, wanted=None):
        pick = self.random
        nested = ["record", "record", "array", "map", "union", "union"] * 2 if depth > 0 else []
        wanted = wanted or pick.choice([k for group in GROUPS[:5] for k in group] + list(LOGICAL) + nested)
        if wanted == "union":
            kinds = [pick.choice(group) for group in pick.sample(GROUPS, pick.randint(1, 4))]
            # fastavro writes bytes as an array, and promotes to an earlier branch where Java and Weir keep the type.
            if "string" in kinds or "array" in kinds:
                kinds = [one for one in kinds if one not in ("bytes", "fixed")]
            return [self.schema(depth - 1, one) for one in kinds]
        if wanted == "record":
            return {"type": wanted, "name": self.name("t.R"), "doc": "d",
                    "fields": [{"name": self.name("f"), "type": self.schema(depth - 1)}
                               for _ in range(pick.randint(1, 4))]}
        if wanted in ("array", "map"):
            return {"type": wanted, "items" if wanted == "array" else "values": self.schema(depth - 1)}
        if wanted == "enum":
            return {"type": wanted, "name": self.name("E"), "namespace": "t.e", "symbols": pick.sample("ABCDE", 3)}
        if wanted == "fixed":
            return {"type": wanted, "name": self.name("t.F"), "size": pick.randint(1, 5)}
        if wanted == "decimal":
            return {"type": "bytes", "logicalType": wanted, "precision": 26, "scale": pick.randint(0, 9)}
        return {"type": LOGICAL[wanted], "logicalType": wanted} if wanted in LOGICAL else wanted

    def integer(self, bits):
        limit = 2 ** self.random.randint(0, bits - 1)
        return self.random.choice([-limit, limit - 1, self.random.randrange(-limit, limit)])

    def text(self):
        return "".join(self.random.choices('ab"\\\n\0é€😀', k=self.random.randint(0, 5)))

    def logical_value(self, schema):
        name = logical(schema)
        if name == "decimal":
            # Odd, because fastavro writes -128 and its like with a redundant byte.
            return decimal.Decimal(self.integer(80) | 1).scaleb(-schema["scale"])
        if name == "uuid":
            return uuid.UUID(int=self.random.getrandbits(128))
        step = 1000 if name.endswith("millis") else 1
        micros = self.random.randrange(-3 * 10**15, 8 * 10**15) // step * step
        time = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(microseconds=micros)
        return {"date": time.date(), "time": time.time(), "timestamp": time,
                "local": time.replace(tzinfo=None)}[name.split("-")[0]]

    def value(self, schema):
        pick = self.random
        if logical(schema):
            return self.logical_value(schema)
        return {
            "null": lambda: None,
            "boolean": lambda: pick.random() < 0.5,
            "int": lambda: self.integer(32),
            "long": lambda: self.integer(64),
            "float": lambda: struct.unpack("f", struct.pack("f", pick.uniform(-9, 9) * 10 ** pick.randint(-20, 20)))[0],
            "double": lambda: pick.uniform(-9, 9) * 10 ** pick.randint(-200, 200),
            "string": self.text,
            "bytes": lambda: pick.randbytes(pick.randint(0, 4)),
            "fixed": lambda: pick.randbytes(schema["size"]),
            "enum": lambda: pick.choice(schema["symbols"]),
            "array": lambda: [self.value(schema["items"]) for _ in range(pick.randint(0, 3))],
            "map": lambda: {self.text(): self.value(schema["values"]) for _ in range(pick.randint(0, 3))},
            "record": lambda: {field["name"]: self.value(field["type"]) for field in schema["fields"]},
            "union": lambda: self.value(pick.choice(schema)),
        }[kind(schema)]()

    def change_fields(self, schema):
        pick = self.random
        fields = [{**field, "type": self.change(field["type"])} for field in schema["fields"] if pick.random() < 0.85]
        for field in fields:
            if field["type"] == "boolean" and pick.random() < 0.2:
                field["type"] = "int"
            if pick.random() < 0.15:
                field.update(aliases=[field["name"]], name=self.name("g"))
        if pick.random() < 0.5:
            added, default = pick.choice(DEFAULTS)
            field = {"name": self.name("h"), "type": added, **({"default": default} if pick.random() < 0.9 else {})}
            fields.insert(pick.randint(0, len(fields)), field)
        if pick.random() < 0.4:
            pick.shuffle(fields)
        return fields

    def change(self, schema, is_branch=False):
        pick = self.random
        schema = copy.copy(schema)
        was = kind(schema)
        if was == "union":
            branches = [self.change(branch, True) for branch in schema]
            pick.shuffle(branches)
            return branches[1:] if len(branches) > 1 and pick.random() < 0.15 else branches
        if was == "record":
            schema["fields"] = self.change_fields(schema)
        elif was in ("array", "map"):
            key = "items" if was == "array" else "values"
            schema[key] = self.change(schema[key])
        elif was == "enum":
            schema["symbols"] = pick.sample("ABCDE", pick.randint(3, 5))
            if pick.random() < 0.6:
                schema["default"] = pick.choice(schema["symbols"])
        elif not logical(schema) and pick.random() < 0.4:
            others = {} if is_branch else {"string": ["bytes"]}
            schema = pick.choice({**PROMOTIONS, **others}.get(was, []) or [schema])
        if not is_branch and not logical(schema) and was != "null" and pick.random() < 0.1:
            return ["null", schema]
        return schema


def encode(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, fastavro.parse_schema(schema), value)
    return out.getvalue()


def with_sorted_keys(value):
    if isinstance(value, dict):
        return {key: with_sorted_keys(value[key]) for key in sorted(value, key=str.encode)}
    return [with_sorted_keys(item) for item in value] if isinstance(value, list) else value


def plain_logical(schema, value):
    name = logical(schema)
    if name in ("decimal", "uuid", "date"):
        return f"{value:f}" if name == "decimal" else str(value)
    unit = "milliseconds" if name.endswith("millis") else "microseconds"
    return value.isoformat(timespec=unit).replace("+00:00", "Z")


def plain_union(schema, value):
    branch = next(one for one in schema if type(value) is PYTHON_TYPES[kind(one)])
    kinds = "".join(JSON_KINDS[kind(one)] for one in schema)
    if value is None or len(set(kinds)) == len(kinds):
        return plain(branch, value)
    name = kind(branch)
    if name in ("record", "enum", "fixed"):
        name = ("t.e." if name == "enum" else "") + branch["name"]
    return {name: plain(branch, value)}


def plain(schema, value):
    """The plain JSON that the manual specifies."""
    if logical(schema):
        return plain_logical(schema, value)
    if kind(schema) == "union":
        return plain_union(schema, value)
    if kind(schema) == "record":
        return {field["name"]: plain(field["type"], value[field["name"]]) for field in schema["fields"]}
    if kind(schema) == "map":
        return {key: plain(schema["values"], item) for key, item in value.items()}
    if kind(schema) == "array":
        return [plain(schema["items"], item) for item in value]
    if isinstance(value, bytes):
        return value.decode() if value.decode(errors="ignore").encode() == value else {"hex": value.hex()}
    return value


def make_case(generator):
    writer = generator.schema(3, generator.random.choice(["record"] * 4 + [None]))
    reader = generator.change(writer)
    canonical = to_parsing_canonical_form(writer)
    values = []
    for _ in range(3):
        written = encode(writer, generator.value(writer))
        try:
            read = fastavro.schemaless_reader(io.BytesIO(written), writer, reader)
        except SchemaResolutionError:
            values.append({"written": written.hex()})
            continue
        resolved = encode(reader, with_sorted_keys(read))
        values.append({"written": written.hex(), "resolved": resolved.hex(),
                       "json": plain(reader, fastavro.schemaless_reader(io.BytesIO(resolved), reader))})
    return {"writer": writer, "reader": reader, "canonical": canonical,
            "fingerprint": fingerprint(canonical, "CRC-64-AVRO"), "values": values}


if __name__ == "__main__":
    source = Generator(int(sys.argv[1]))
    for _ in range(int(sys.argv[2])):
        print(json.dumps(make_case(source), separators=(",", ":")))
