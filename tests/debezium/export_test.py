"""weir export of Debezium's change events. Python encodes them, and computes the expected values."""
import base64
import datetime
import decimal
import json
import lzma
import os
import pathlib
import random
import struct
import subprocess
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "export"))
import postgres_server
from export_case import ExportCase, support

EPOCH = datetime.datetime(1970, 1, 1)  # noqa: DTZ001
DEBEZIUM = ("--value-format", "debezium")
TIME, CONNECT = "io.debezium.time.", "org.apache.kafka.connect.data."
PLACEHOLDER = b"__debezium_unavailable_value"
# column: (Connect's type, its name, the value, the exported JSON, the created column's type, its text)
COLUMNS = {
    "id": ("int32", None, 1, 1, "bigint", "1"),
    "day": ("int32", TIME + "Date", -1, "1969-12-31", "date", "1969-12-31"),
    "t3": ("int32", TIME + "Time", 120000, "00:02:00.000", "time without time zone", "00:02:00"),
    "t6": ("int64", TIME + "MicroTime", 86400 * 10**6, "24:00:00.000000", "time without time zone", "24:00:00"),
    "t9": ("int64", TIME + "NanoTime", 1000, "00:00:00.000001000", "time without time zone", "00:00:00.000001"),
    "at3": ("int64", TIME + "Timestamp", -86400000, "1969-12-31T00:00:00.000", "timestamp without time zone",
            "1969-12-31 00:00:00"),
    "at6": ("int64", TIME + "MicroTimestamp", 170000000000000, "1975-05-22T14:13:20.000000",
            "timestamp without time zone", "1975-05-22 14:13:20"),
    "at9": ("int64", TIME + "NanoTimestamp", 1772323200 * 10**9, "2026-03-01T00:00:00.000000000",
            "timestamp without time zone", "2026-03-01 00:00:00"),
    "took": ("int64", TIME + "MicroDuration", 1500000, "PT1.500000S", "interval", "00:00:01.5"),
    "zoned": ("string", TIME + "ZonedTimestamp", "2026-03-01T10:00:00Z", "2026-03-01T10:00:00Z",
              "timestamp with time zone", "2026-03-01 10:00:00+00"),
    "iso": ("string", TIME + "IsoDate", "2026-03-01Z", "2026-03-01", "date", "2026-03-01"),
    "stamp": ("int64", CONNECT + "Timestamp", 1, "1970-01-01T00:00:00.001Z", "timestamp with time zone",
              "1970-01-01 00:00:00.001+00"),
    "price": ("bytes", CONNECT + "Decimal", (-10**25 - 1).to_bytes(11, "big", signed=True),
              "-100000000000000000000000.01", "numeric", "-100000000000000000000000.01"),
    "digit": ("bytes", CONNECT + "Decimal", b"1", "0.49", "numeric", "0.49"),
    "blob": ("bytes", None, b"\0\xff", {"hex": "00ff"}, "bytea", "\\x00ff"),
    "doc": ("string", "io.debezium.data.Json", '{"a": [1]}', {"a": [1]}, "jsonb", '{"a": [1]}'),
}


def named(kind, name):
    return {"type": kind, "connect.name": name, "connect.parameters": {"scale": "2"}}


def zigzag(number):
    number, out = number << 1 ^ number >> 63, b""
    while number > 127:
        number, out = number >> 7, out + bytes([number & 127 | 128])
    return out + bytes([number])


def avro_value(value):
    if isinstance(value, int):
        return zigzag(value)
    data = value.encode() if isinstance(value, str) else value
    return zigzag(len(data)) + data


def avro_row(columns):
    types = {"int32": "int", "int64": "long"}
    return {"type": "record", "name": "Value", "fields": [
        {"name": column, "type": ["null", {"type": types.get(kind, kind), "connect.parameters": {"scale": "2"},
                                           **({"connect.name": name} if name else {})}]}
        for column, (kind, name, *_) in columns.items()]}


def avro_fields(row):
    return b"".join(b"\0" if value is None else b"\2" + avro_value(value) for value in row.values())


def to_json(value):
    return json.dumps(value, separators=(",", ":"), default=lambda data: base64.b64encode(data).decode())


def connect_row(columns):
    return {"type": "struct", "fields": [
        {"type": kind, "optional": True, "field": column, "parameters": {"scale": "2"},
         **({"name": name} if name else {})} for column, (kind, name, *_) in columns.items()]}


def json_event(columns, key, operation, row):
    schema = {"type": "struct", "fields": [connect_row(columns) | {"field": "after"}]}
    return (to_json({"schema": connect_row({"id": COLUMNS["id"]}), "payload": {"id": key}}),
            to_json({"schema": schema, "payload": {"before": None, "after": row, "op": operation}}))


def avro_event(_columns, key, operation, row):
    after = b"\0" if row is None else b"\2" + avro_fields(row)
    return struct.pack(">bi", 0, 1) + avro_fields({"id": key}), b"\0\0\0\0\2\0" + after + avro_value(operation)


class DebeziumCase(ExportCase):
    def serve(self, columns):
        """Returns the options for a registry with the key, the envelope and the bare row as 1, 2 and 3."""
        envelope = {"type": "record", "name": "Envelope", "fields": [
            {"name": "before", "type": ["null", avro_row(columns)]}, {"name": "after", "type": ["null", "Value"]},
            {"name": "op", "type": "string"}]}
        schemas = (avro_row({"id": COLUMNS["id"]}), envelope, avro_row(columns))
        return "--schema-registry", self.registry({i + 1: ("AVRO", json.dumps(s)) for i, s in enumerate(schemas)}).url

    def replay(self, name):
        """Writes recorded events to a topic with that name."""
        self.create("--partitions", "3", topic=name)
        events = lzma.decompress(pathlib.Path(support.DATA, f"debezium/{name}.jsonl.xz").read_bytes())
        self.weir("produce", name, "--input-format", "json", "--parse-partition", stdin=events)


class Files(DebeziumCase):
    def export(self, *options, code=0):
        self.weir("export", "t", "--to-dir", f"{self.folder}/out", *options, code=code)
        records = [json.loads(line) for path in pathlib.Path(self.folder, "out").rglob("*.jsonl")
                   for line in path.read_bytes().splitlines()]
        return [(record["key"], record["value"]) for record in sorted(records, key=lambda record: record["offset"])]

    def test_json_and_avro_give_the_same_rows(self):
        row = {column: value for column, (_, _, value, *_) in COLUMNS.items()}
        expected = {column: value for column, (_, _, _, value, *_) in COLUMNS.items()}
        self.create()
        self.send([event(COLUMNS, 1, operation, after) for event in (json_event, avro_event)
                   for operation, after in (("r", row), ("u", row), ("d", None))])
        self.assertEqual(self.export(*DEBEZIUM, *self.serve(COLUMNS)),
                         [({"id": 1}, value) for value in (expected, expected, None)] * 2)
        self.assertNotIn("no schema", self.stderr)

    def test_a_deletion_and_its_tombstone_are_one_line(self):
        self.create()
        self.send([('{"id":1}', {"op": "d"}), ('{"id":1}', None), ('{"id":2}', None), ('{"id":3}', {"op": "d"})])
        self.assertEqual(self.export(*DEBEZIUM), [({"id": key}, None) for key in (1, 2, 3)])
        self.send([('{"id":4}', {"op": "d"}), ('{"id":4}', None)])
        for _ in range(2):
            self.assertEqual(self.export(*DEBEZIUM), [({"id": key}, None) for key in (1, 2, 3, 4)])

    def test_a_restart_between_a_deletion_and_its_tombstone_adds_no_line(self):
        self.create()
        for key, value, expected in ((1, {"op": "d"}, [1]), (1, None, [1]), (1, None, [1, 1]),
                                     (2, {"op": "d"}, [1, 1, 2]), (3, None, [1, 1, 2, 3])):
            self.send([(to_json({"id": key}), value)])
            self.assertEqual(self.export(*DEBEZIUM), [({"id": deleted}, None) for deleted in expected])

    def test_a_bit_string_that_may_have_lost_its_length_is_reported(self):
        columns = {"bounded": {"length": "8"}, "unbounded": {"length": str(2**31 - 1)},
                   "exact": {"length": "8", "__debezium.source.column.type": "BIT"}}
        fields = [{"field": name, "type": "bytes", "name": "io.debezium.data.Bits", "parameters": parameters}
                  for name, parameters in columns.items()]
        event = {"schema": {"type": "struct", "fields": [{"field": "after", "type": "struct", "fields": fields}]},
                 "payload": {"op": "c", "after": dict.fromkeys(columns, "AQ==")}}
        self.create()
        self.send([('{"id":1}', event)] * 2)
        self.export(*DEBEZIUM)
        self.assertEqual([self.stderr.count(f'"{name}" is a varbit') for name in columns], [1, 1, 0])

    def test_a_change_of_columns_that_leaves_older_rows_wrong_is_reported(self):
        for name, warning in (("schemas-added", '"level" was added with a default'), ("schemas-ordinary", None),
                              ("schemas-renamed", '"old_name" was dropped or renamed'), ("tuned-defaulted", None)):
            self.replay(name)
            self.weir("export", name, "--to-dir", f"{self.folder}/{name}", *DEBEZIUM)
            self.assertEqual(self.stderr.count("WARN"), 1 if warning else 0, self.stderr)
            self.assertIn(warning or "", self.stderr)

    def test_a_change_of_columns_between_two_runs_is_reported_once(self):
        for name, warning in (("schemas-added", '"level" was added with a default'),
                              ("schemas-renamed", '"old_name" was dropped or renamed')):
            lines = lzma.decompress(pathlib.Path(support.DATA, f"debezium/{name}.jsonl.xz").read_bytes()).splitlines()
            snapshot = [line for line in lines if json.loads(json.loads(line)["value"])["payload"]["op"] == "r"]
            changes = [line for line in lines if line not in snapshot]
            self.create(topic=name)
            for events, warnings in ((snapshot, 0), (changes, 1), (changes, 0)):
                self.weir("produce", name, "--input-format", "json", stdin=b"\n".join(events) + b"\n")
                self.weir("export", name, "--to-dir", f"{self.folder}/{name}", *DEBEZIUM)
                self.assertEqual(self.stderr.count(warning), warnings, self.stderr)

    def test_an_update_that_shifts_a_deferrable_key_is_reported(self):
        def move(old, new, transaction):
            """The events and headers of a changed key in schemas-ordinary."""
            source = {"txId": transaction, "ts_ms": 1}
            return [{"key": to_json({"id": key}), "value": value and to_json(value | {"source": source}),
                     "headers": [[f"__debezium.{header}", to_json({"id": other})]]}
                    for key, value, header, other in ((old, {"op": "d"}, "newkey", new), (old, None, "newkey", new),
                                                      (new, {"op": "c", "after": {"id": new}}, "oldkey", old))]

        self.create()
        for events, warnings in ((move(3, 4, 7) + move(2, 3, 7) + move(4, 5, 8), 0),
                                 (move(1, 2, 9) + move(2, 3, 9) + move(3, 4, 9), 1)):
            self.weir("produce", "t", "--input-format", "json", stdin="\n".join(map(json.dumps, events)).encode())
            self.export(*DEBEZIUM)
            self.assertEqual(self.stderr.count("deferrable"), warnings, self.stderr)

    def test_values_outside_the_usual_ranges(self):
        cases = [("MicroTimestamp", 9223372036825200000, "infinity"), ("Timestamp", -9223372036832400000, "-infinity"),
                 ("Date", -2147472692, "infinity"), ("Date", 2932897, "+10000-01-01"), ("Date", -719529, "-0001-12-31"),
                 ("MicroTime", -3020399 * 10**6, "-838:59:59.000000"), ("MicroDuration", -1500000, "PT-1.500000S")]
        self.create()
        self.send([(None, to_json({"schema": connect_row({"v": ("int64", TIME + name)}), "payload": {"v": value}}))
                   for name, value, _ in cases])
        self.assertEqual([value["v"] for _, value in self.export("--value-format", "connect")],
                         [text for _, _, text in cases])

    def test_arrays_and_maps_are_converted(self):
        day = {"type": "int32", "name": TIME + "Date"}
        schema = {"type": "struct", "fields": [
            {"field": "days", "type": "array", "items": day},
            {"field": "pairs", "type": "map", "keys": day, "values": day},
            {"field": "doc", "type": "string", "name": "io.debezium.data.Json"}]}
        self.create()
        self.send([(None, {"schema": schema, "payload": {"days": [0, None], "pairs": [[1, 2]], "doc": "null"}})])
        self.assertEqual(self.export("--value-format", "connect"),
                         [(None, {"days": ["1970-01-01", None], "pairs": [["1970-01-02", "1970-01-03"]], "doc": None})])
        self.assertIn('"doc" holds the document null', self.stderr)

    def test_events_without_a_schema_cause_one_warning(self):
        self.create()
        self.send([('{"id":1}', {"op": "c", "after": {"day": 5, "sum": {"scale": 1, "value": "MDk="}}})] * 2)
        self.assertEqual(self.export(*DEBEZIUM), [({"id": 1}, {"day": 5, "sum": "1234.5"})] * 2)
        self.assertEqual(self.stderr.count("schemas.enable"), 1)

    def test_a_directory_of_release_0_3_stops_at_a_value_that_is_now_converted(self):
        registry = self.serve({"day": COLUMNS["day"]})
        self.create()
        self.send([("k", None)])
        for form in ("jsonl", "csv"):
            self.weir("export", "t", "--to-dir", f"{self.folder}/{form}", "--format", form)
            commit = pathlib.Path(self.folder, form, ".weir-export/t/commit.json")
            commit.write_text(json.dumps({name: value for name, value in json.loads(commit.read_text()).items()
                                          if name not in ("last_records", "history")}))
        for day, code in ((None, 0), (6, 2)):
            self.send([("k", b"\0\0\0\0\3" + avro_fields({"day": day}))])
            for form in ("jsonl", "csv"):
                folder = pathlib.Path(self.folder, form)
                before = set(folder.rglob(f"t-*.{form}"))
                self.weir("export", "t", "--to-dir", str(folder), "--format", form, *registry, code=code)
                self.assertEqual("export to a new destination" in self.stderr, code != 0, self.stderr)
                self.assertEqual(len(set(folder.rglob(f"t-*.{form}")) - before), 0 if code else 1)
        self.assertEqual(self.export(*registry)[-1], ("k", {"day": "1970-01-07"}))

    def test_an_optional_column_with_a_default_causes_one_warning(self):
        def event(row, source):
            fields = [{"type": "struct", "field": name, "fields": [{"type": "int32", "field": "n", **attributes}]}
                      for name, attributes in (("after", row), ("source", source))]
            return None, {"schema": {"type": "struct", "fields": fields}, "payload": {"op": "c", "after": {"n": 1}}}

        avro = {"type": "record", "name": "r", "fields": [{"name": "n", "type": ["int", "null"], "default": 0}]}
        registry = self.registry({1: ("AVRO", json.dumps(avro)), 2: ("AVRO", json.dumps(avro | {"connect.name": "r"}))})
        defaulted = {"optional": True, "default": 0}
        self.create()
        for record, options, warnings in (
                (event({"default": 0}, defaulted), DEBEZIUM, 0), (event(defaulted, {}), DEBEZIUM, 1),
                (event({"optional": True, "default": None}, {}), DEBEZIUM, 0),
                ((None, b"\0\0\0\0\1\0\2"), (), 0), ((None, b"\0\0\0\0\2\0\2"), (), 1)):
            self.send([record] * 2)
            self.export(*options, "--schema-registry", registry.url)
            self.assertEqual(self.stderr.count("replace.null.with.default=false"), warnings, record)

    def test_truncations_and_unavailable_values_stop_the_export(self):
        text = PLACEHOLDER.decode()
        forms = [text, PLACEHOLDER, [text], list(PLACEHOLDER), [float(byte) for byte in PLACEHOLDER],
                 to_json({text: text}), {text: text}, [{"scale": 0, "value": bytes([byte])} for byte in PLACEHOLDER]]
        self.create()
        self.send([(None, {"op": "t"})] + [('{"id":1}', to_json({"op": "u", "after": {"v": v}})) for v in forms])
        self.assertEqual(self.export(*DEBEZIUM, code=1), [])
        self.assertIn("offset 0: cannot read the value in format debezium: the source table was truncated", self.stderr)
        self.assertEqual(self.export(*DEBEZIUM, "--on-error", "skip"), [])
        self.assertEqual(self.stderr.count('TOAST value of column "v"'), len(forms))


@unittest.skipUnless(postgres_server.find_programs(), postgres_server.MISSING)
class Postgres(DebeziumCase):
    @classmethod
    def setUpClass(cls):
        cls.server = postgres_server.Server("fsync=off", "shared_buffers=16MB")
        cls.addClassCleanup(cls.server.close)
        os.environ.clear()
        os.environ.update(cls.server.environment)

    def setUp(self):
        super().setUp()
        self.sql = self.server.sql
        self.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        self.create("--partitions", "3")

    def export(self, *options):
        self.weir("export", "t", "--to-postgres", "postgres", *options)

    def test_a_created_table_has_the_types_of_the_schema(self):
        self.send([json_event(COLUMNS, 1, "c", {column: value for column, (_, _, value, *_) in COLUMNS.items()})])
        self.export(*DEBEZIUM)
        found = self.sql("SELECT " + ", ".join(f"pg_typeof({column}), {column}" for column in COLUMNS) + " FROM t")
        self.assertEqual(found.split("|"), [text for *_, kind, value in COLUMNS.values() for text in (kind, value)])

    def test_recorded_events_arrive_unchanged_unless_debezium_has_changed_them(self):
        for script in ("schema", "before", "changes"):
            subprocess.run([f"{self.server.programs}/psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f",
                            f"{support.DATA}/debezium/{script}.sql"], check=True)
        # JSON null, the spaces of json, the offset of timetz, and arrays with dimensions or bounds
        always = {33, 37, 41, 43, 44}
        for name, differing in (("schemas-edges", always | {1, 2, 3, 4, 6, 34, 35, 36}), ("tuned-edges", always | {32}),
                                ("schemas-ordinary", set()), ("tuned-ordinary", set())):
            with self.subTest(name):
                table = name.split("-")[1]
                self.replay(name)
                self.sql(f"CREATE TABLE {name.replace('-', '_')} (LIKE {table} INCLUDING INDEXES)")
                self.weir("export", name, "--to-postgres", "postgres", *DEBEZIUM)
                found = self.sql(f"SELECT id % 100 FROM {table} a FULL JOIN {name.replace('-', '_')} b USING (id) "
                                 "WHERE a::text IS DISTINCT FROM b::text")
                self.assertEqual(set(map(int, found.split())), differing)

    def test_a_bytea_column_keeps_the_bytes_of_a_bit_string(self):
        self.replay("schemas-edges")
        self.sql("CREATE TABLE t (id int PRIMARY KEY, bits bytea)")
        self.weir("export", "schemas-edges", "--to-postgres", "postgres", "--table", "t", "--new-members", "ignore",
                  *DEBEZIUM)
        self.assertEqual(self.sql("SELECT bits FROM t WHERE id = 56"), "\\x0302")

    def test_units_are_read_from_any_avro_schema(self):
        columns = {name: COLUMNS[name] for name in ("at6", "at3", "t3", "took")}
        self.sql("CREATE TABLE t (at6 timestamptz, at3 timestamptz, t3 time, took interval)")
        self.send([("k", b"\0\0\0\0\3" + avro_fields(dict(zip(columns, row, strict=True))))
                   for row in ((170000000000000, -86400000, 120000, 1500000), (1772323200000000, 0, 0, -1))])
        self.export(*self.serve(columns))
        self.assertEqual(self.sql("SELECT * FROM t ORDER BY 1").splitlines(),
                         ["1975-05-22 14:13:20+00|1969-12-31 00:00:00+00|00:02:00|00:00:01.5",
                          "2026-03-01 00:00:00+00|1970-01-01 00:00:00+00|00:00:00|-00:00:00.000001"])

    def test_a_key_with_a_unit_fills_typed_columns_and_keeps_its_text(self):
        columns = {"day": COLUMNS["day"]}
        registry = self.serve(columns)
        self.sql("CREATE TABLE typed (day date PRIMARY KEY)")
        self.send([(b"\0\0\0\0\3" + avro_fields({"day": -1}),) * 2])
        for table in ("t", "typed"):
            self.export("--mode", "upsert", "--table", table, *registry)
        self.assertEqual(self.sql("SELECT _key, t.day, typed.day FROM t, typed"), '{"day": -1}|1969-12-31|1969-12-31')

    def as_of_release_0_3(self):
        self.sql("UPDATE weir_export_offsets SET position = position - 'last_records' - 'history' - 'key_schema'")

    def test_number_and_bytea_columns_take_the_values_of_the_record(self):
        row = {"took": 1500000, "at6": 9223372036825200000, "t6": -3020399 * 10**6, "day": 2932897, "price": b"\4\xd2",
               "digit": b"1"}
        registry = self.serve({name: COLUMNS[name] for name in row})
        self.sql("CREATE TABLE t (took bigint, at6 bigint, t6 numeric, day float8, price bytea, digit numeric)")
        self.send([("k", b"\0\0\0\0\3" + avro_fields(row))])
        self.export(*registry)
        self.assertEqual(self.sql("TABLE t"), "1500000|9223372036825200000|-3020399000000|2932897|\\x04d2|0.49")

    def test_a_table_of_release_0_3_stops_at_a_value_that_is_now_converted(self):
        decimal_type = {"type": "record", "name": "d", "connect.name": "io.debezium.data.VariableScaleDecimal",
                        "fields": [{"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"}]}
        day = named("int", TIME + "Date")
        fields = {"sum": decimal_type, "days": {"type": "array", "items": day}, "note": day, "day": day,
                  "took": named("long", TIME + "MicroDuration")}
        schema = {"type": "record", "name": "r", "fields": [{"name": n, "type": kind} for n, kind in fields.items()]}
        registry = ("--schema-registry", self.registry({1: ("AVRO", json.dumps(schema))}).url)
        self.sql("CREATE TABLE t (sum jsonb, days jsonb, note text, day date, took interval);"
                 "CREATE TABLE new (LIKE t)")
        self.send([("k", None)])
        self.export()
        self.as_of_release_0_3()
        self.sql("DELETE FROM t")
        self.send([("k", b"\0\0\0\0\1" + b"".join(map(avro_value, (1, "1", 1, 5, 0, 5, 5, 10**6))))])
        self.weir("export", "t", "--to-postgres", "postgres", "--on-error", "skip", *registry, code=2)
        self.assertIn("export to a new destination", self.stderr)
        self.assertEqual(self.sql("SELECT count(*) FROM t"), "0")
        self.export(*registry, "--table", "new")
        self.assertEqual(self.sql("SELECT DISTINCT sum, days, note FROM new WHERE day IS NOT NULL"),
                         '"4.9"|["1970-01-06"]|1970-01-06')

    def test_a_scalar_key_with_a_unit_keeps_its_number(self):
        registry = self.registry({1: ("AVRO", json.dumps(named("int", TIME + "Date")))})
        self.send([(b"\0\0\0\0\1" + avro_value(5), {"n": 1})])
        for kind, key in (("numeric", "5"), ("text", "5"), ("jsonb", "5"), ("date", "1970-01-06")):
            self.sql(f"CREATE TABLE {kind}s (_key {kind} PRIMARY KEY, n int); INSERT INTO {kind}s VALUES ('{key}', 0)")
            self.export("--mode", "upsert", "--table", f"{kind}s", "--schema-registry", registry.url)
            self.assertEqual(self.sql(f"TABLE {kind}s"), f"{key}|1")

    def test_a_duration_is_not_rounded(self):
        self.send([json_event({"took": ("int64", TIME + "NanoDuration")}, 1, "c", {"took": 1500})])
        self.weir("export", "t", "--to-postgres", "postgres", *DEBEZIUM, code=1)
        self.assertIn("would be rounded", self.stderr)

    def test_the_copy_equals_the_source_table(self):
        columns = {name: COLUMNS[name] for name in ("id", "price", "at6")}
        registry = self.serve(columns)
        rng = random.Random(support.SEED)
        for topic, event in (("j", json_event), ("a", avro_event)):
            self.create("--partitions", "3", topic=topic)
            self.sql(f"CREATE TABLE {topic} (id int PRIMARY KEY, price numeric(20, 2), at6 timestamp)")
            model = {}
            for _ in range(3):
                records = []
                for _ in range(100):
                    key, cents, micros = rng.randrange(30), rng.randint(-10**18, 10**18), rng.randint(-10**16, 10**16)
                    if key in model and rng.random() < 0.3:
                        del model[key]
                        records.append(event(columns, key, "d", None))
                        records += [(records[-1][0], None)] * rng.randrange(2)
                        continue
                    row = {"id": key, "price": cents.to_bytes(9, "big", signed=True), "at6": micros}
                    records.append(event(columns, key, "u" if key in model else rng.choice("cr"), row))
                    model[key] = (decimal.Decimal(cents).scaleb(-2), EPOCH + datetime.timedelta(microseconds=micros))
                self.send(records, topic=topic)
                self.weir("export", topic, "--to-postgres", "postgres", *DEBEZIUM, *registry)
                rows = [line.split("|") for line in self.sql(f"SELECT * FROM {topic}").splitlines()]
                self.assertEqual({int(key): (decimal.Decimal(price), datetime.datetime.fromisoformat(at))
                                  for key, price, at in rows}, model, f"seed {support.SEED}")
