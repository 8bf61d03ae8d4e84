"""weir export to a PostgreSQL server that the test starts."""
import decimal
import json
import os
import pathlib
import random
import re
import signal
import socket
import socketserver
import struct
import subprocess
import threading
import time

from export_case import MARCH_1, support
from postgres_case import TO, PostgresCase, zigzag

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/export.md"


class Postgres(PostgresCase):
    def test_windows_by_their_recorded_types(self):
        readings = pathlib.Path(self.folder, "readings.csv")
        readings.write_text("room,celsius,at\nlab,21.5,2026-03-02T08:10:00Z\nlab,19,2026-03-02T09:05:00Z\n")
        self.run_program("temperatures", "--load", str(readings), "--finish")
        for mode, room in (("append", "_key"), ("upsert", "_key->>'key'")):
            self.export("--mode", mode, "--table", mode, topic="hourly-maxima")
            self.assertEqual(self.rows(f"SELECT {room} AS room, (_window_start AT TIME ZONE 'UTC')::text AS start, "
                                       f"(_window_end - _window_start)::text AS size, value FROM {mode} ORDER BY 2"),
                             [("lab", "2026-03-02 08:00:00", "01:00:00", decimal.Decimal("21.5")),
                              ("lab", "2026-03-02 09:00:00", "01:00:00", 19)])

    def test_stops_after_a_restore_and_continues_where_the_histories_part(self):
        backups = os.path.join(self.folder, "backups")
        self.create()
        self.send([("k", {"n": 1})])
        self.weir("backup", "--to", backups)
        self.send([("k", {"n": 2})])
        self.export()
        self.data = os.path.join(self.folder, "restored")
        self.weir("restore", "--from", backups)
        self.send([("k", {"n": 3}), ("k", {"n": 4})])
        self.export(code=1)
        self.assertIn("the records of partition 0 before offset 2 differ", self.stderr)
        self.sql("UPDATE weir_export_offsets SET position = jsonb_set(position, '{offsets,0}', '1') "
                 "WHERE table_name = 't'")
        self.export()
        self.assertEqual(self.rows("SELECT n FROM t ORDER BY n"), [(1,), (2,), (3,), (4,)])

    def test_creates_the_table_from_members_and_adds_later_ones(self):
        text = "tab\t line\n\\. \\N back\\slash é'); DROP TABLE t; --"
        self.create()
        self.send([("a", {"n": 2**63 + 1, "s": text, "later": None}), (None, '{"n":0.1000000000000000000001}'),
                   ("c", {"later": True, "o": {"x": ["\n", 2**70]}, "s": 5}), ("d", None)])
        self.assertEqual(self.export(), b"exported 4 records from t to table t\n")
        self.assertEqual(self.columns(), {
            "_key": "text", "_partition": "integer", "_offset": "bigint", "_timestamp": "timestamp with time zone",
            "n": "numeric", "s": "text", "later": "boolean", "o": "jsonb"})
        self.assertEqual(self.rows("SELECT _key, n, s, later, o FROM t ORDER BY _offset"), [
            ("a", 2**63 + 1, text, None, None), (None, decimal.Decimal("0.1000000000000000000001"), None, None, None),
            ("c", None, "5", True, {"x": ["\n", 2**70]}), ("d", None, None, None, None)])
        self.assertEqual(self.sql("SELECT DISTINCT _timestamp FROM t"), "2026-03-01 00:00:00+00")

    def test_warns_after_truncate_but_not_after_a_rewrite(self):
        self.create()
        for statement, warnings, rows in (("SELECT 1", 0, 1), ("VACUUM FULL t", 0, 2), ("TRUNCATE t", 1, 1),
                                          ("SELECT 1", 0, 2)):
            self.sql(statement)
            self.send([("k", {"n": 1})])
            self.export()
            self.assertEqual(self.stderr.count("was truncated"), warnings, statement)
            self.assertEqual(self.rows("SELECT count(*) FROM t"), [(rows,)])

    def test_member_names_are_only_identifiers(self):
        names = ['x" text); DROP TABLE t; --', "select", "a", "A", "{0} $1 %s", "xmin", "weir tombstone",
                 "é" * 40 + "1", "é" * 40 + "2"]
        self.create()
        self.send([("k", {name: n for n, name in enumerate(names)}), ("k", {"": 1}), ("k", {"a\0": 1}),
                   ("k", {"fresh": "\0"}), ("k", {"fresh": ["\0"]}), ("k", {"_offset": 1})])
        for mode in ("append", "upsert"):
            self.export("--mode", mode, "--table", mode, "--on-error", "skip")
            self.assertEqual(sorted(self.skipped()), [1, 2, 3, 4, 5])
            self.assertEqual([row[4:] for row in self.rows(f"SELECT * FROM {mode}")], [tuple(range(len(names)))])
            self.assertEqual(list(self.columns(mode))[4:10], [*names[:5], "xmin_"])

    def test_values_are_never_rounded_silently(self):
        cases = {  # type: (values that fit, values that do not)
            "numeric(6,2)": (["1.25", "1.250", "125e-2", "100", '"0.5"', "0"], ["1.255", "1e-3", '"1.255"', "12345"]),
            "cents": (["1.25"], ["1.255"]),
            "bigint": (["9007199254740993", "3.0"], ["3.5", "9223372036854775808", '"x"', "true"]),
            "double precision": (["0.1", "0.10000000000000001", "9007199254740992", "1.7976931348623157e308"],
                                 ["9007199254740993", "0.12345678901234567891", "1e999"]),
            "real": (["0.1", "16777216"], ["16777217", "0.123456789"]),
            "varchar(3)": (['"ééé"', '"\\n\\n\\n"'], ['"abcd"', '"abc "']),
            "boolean": (["true", "0"], ['"yes"', "2"]),
            "date": (['"2026-03-01"', '"2026-03-01T00:00:00Z"'],
                     ['"2026-03-01T09:00:00Z"', '"01/02/2026"', "20260301"]),
            "timestamptz": (['"2026-03-01T09:00:00.123456000+02:00"', str(MARCH_1)],
                            ['"2026-03-01T09:00:00.1234567Z"', '"now"', str(MARCH_1 // 1000)]),
            "timestamp(0)": (['"2026-03-01 09:00:00"', '"2026-03-01T09:00:00+00:00"'],
                             ['"2026-03-01T09:00:00+02:00"', '"2026-03-01T09:00:00.5Z"']),
            "time": (['"09:00:00.25"'], ['"09:00:00+02"', '"2026-03-01 09:00:00"']),
        }
        columns = ", ".join(f"c{n} {kind}" for n, kind in enumerate(cases))
        self.sql(f"CREATE DOMAIN cents AS numeric(9,2); CREATE TABLE t (_offset bigint, {columns});"
                 "CREATE TABLE rounded (LIKE t)")
        values = [(f"c{n}", value, fits) for n, (good, bad) in enumerate(cases.values())
                  for fits, group in ((True, good), (False, bad)) for value in group]
        self.create()
        self.send([("k", f'{{"{column}":{value}}}') for column, value, _ in values])
        self.export("--on-error", "skip")
        skipped = self.skipped()
        self.assertEqual([(*value[:2], offset not in skipped) for offset, value in enumerate(values)], values)
        for offset, reason in skipped.items():
            self.assertRegex(reason, f'column "?{values[offset][0]}')
        self.assertEqual(self.rows("SELECT _offset FROM t ORDER BY 1"),
                         [(offset,) for offset in range(len(values)) if offset not in skipped])
        self.assertEqual(self.sql("SELECT min(c8) FROM t"), "2026-03-01 00:00:00+00")
        self.export("--table", "rounded", "--allow-rounding", "--on-error", "skip")
        self.assertEqual(self.sql("SELECT c0 FROM rounded WHERE _offset = 6"), "1.26")

    def test_uses_an_existing_table_with_defaults_and_constraints(self):
        self.sql("CREATE SCHEMA IF NOT EXISTS shop; CREATE TABLE shop.\"My Orders\" (id serial, orderId int NOT NULL "
                 "UNIQUE DEFERRABLE INITIALLY DEFERRED, state text DEFAULT 'new', twice int GENERATED ALWAYS AS "
                 "(orderId * 2) STORED)")
        table = ("--table", 'shop."My Orders"')
        self.create()
        self.send([("k", {"orderId": n}) for n in range(50)] + [
            ("k", {"orderId": 7}), ("k", {"orderId": 50, "state": "paid"}), ("k", {"state": "x"}),
            ("k", {"orderId": 51, "extra": 1})])
        self.export(*table, code=1)
        self.assertRegex(self.stderr, "partition 0, offset 50: .*orderid")
        self.assertEqual(self.sql(f"SELECT count(*) FROM {table[1]}"), "50")
        self.export(*table, "--on-error", "skip", "--new-members", "reject")
        self.assertEqual(sorted(self.skipped()), [50, 52, 53])
        self.send([("k", {"orderId": 52, "extra": 1})])
        self.export(*table, "--new-members", "ignore")
        self.assertEqual(self.rows(f"SELECT orderid, state, twice FROM {table[1]} WHERE orderid > 48 ORDER BY id"),
                         [(49, "new", 98), (50, "paid", 100), (52, "new", 104)])

    def test_upsert_into_a_primary_key_of_several_columns(self):
        self.sql("CREATE TABLE t (shop int, item text, n int, state text DEFAULT 'new', PRIMARY KEY (shop, item))")
        one, two = '{"shop":1,"item":"a"}', '{"item":"b","shop":1}'
        self.create()
        self.send([(one, {"n": 1, "state": "paid"}), (two, {"n": 2, "shop": 1}), (one, {"n": 3}), (two, None),
                   (None, {"n": 4}), (one, {"n": 5, "shop": 2}), ('{"shop":1}', {"n": 6})])
        self.export("--mode", "upsert", "--key-format", "json", "--on-error", "skip")
        self.assertEqual(sorted(self.skipped()), [4, 5, 6])
        self.assertEqual(self.rows("SELECT * FROM t"), [(1, "a", 3, "new")])

    def test_an_upsert_error_names_the_exported_table(self):
        self.sql("CREATE TABLE t (_key text PRIMARY KEY, n inet)")
        self.create()
        self.send([("k", {"n": "x"})])
        self.export("--mode", "upsert", code=1)
        self.assertIn("COPY t, line 1, column n", self.stderr)
        self.assertNotIn("weir_export_stage", self.stderr)

    def test_upsert_orders_a_key_in_two_partitions_by_time(self):
        self.create("--partitions", "2")
        for partition, value, when in ((1, b"2", 2000), (0, b"1", 1000)):
            self.weir("produce", "t", "--partition", str(partition), "--key-separator", "=", "--timestamp",
                      str(MARCH_1 + when), stdin=b"k=" + value + b"\n")
            self.export("--mode", "upsert")
        self.export("--mode", "upsert", "--table", "together")
        self.assertEqual(self.rows("SELECT value FROM t UNION ALL SELECT value FROM together"), [(2,), (2,)])
        self.assertEqual(self.stderr, "")
        self.send([("k", None)])
        self.export("--mode", "upsert", "--table", "deleted")
        self.assertIn("a deleted row can return", self.stderr)

    def test_upsert_keeps_the_order_of_a_topic_that_grew_whatever_the_timestamps(self):
        self.create("--partitions", "1")
        keys = [f"k{n}" for n in range(24)]
        self.send([("large", {"n": 0, "text": "x" * 600_000})] * 3 + [(key, {"n": 1}, MARCH_1 + 2) for key in keys])
        self.export("--mode", "upsert")
        self.weir("topic", "grow", "t", "--partitions", "2", "--key-hash", "murmur2")
        self.send([(key, {"n": 2}, MARCH_1 + 1) for key in keys[:16]])
        self.weir("topic", "grow", "t", "--partitions", "6")
        self.send([(key, {"n": 3}) for key in keys[:8]] + [(key, None) for key in ["large", *keys[12:20]]])
        expected = dict(zip(keys, [3] * 8 + [2] * 4, strict=False)) | dict.fromkeys(keys[20:], 1)
        for table in ("t", "fresh"):
            self.export("--mode", "upsert", "--table", table)
            self.assertEqual(self.stderr, "")
            self.assertEqual(dict(self.rows(f"SELECT _key, n FROM {table}")), expected)

    def test_upsert_notices_tombstones_that_compaction_removed(self):
        self.create("--config", "cleanup.policy=compact", "--config", "delete.retention.ms=0", "--config",
                    "segment.bytes=100")
        self.send([("a", "1", 1000)])
        for table in ("t", "remote"):
            self.export("--mode", "upsert", "--table", table)
        for records in ([("a", None, 1000), ("b", "2", 1000)], [("c", "3", 1000)]):
            for record in records:
                self.send([record])
            self.weir("topic", "compact", "t")
        self.assertEqual(self.weir("consume", "t"), b"2\n3\n")
        self.export("--mode", "upsert", code=1)
        self.assertIn("compaction removed tombstones", self.stderr)
        self.export("--mode", "upsert", "--table", "fresh")
        self.assertEqual(self.rows("SELECT _key FROM fresh ORDER BY 1"), [("b",), ("c",)])

        broker = self.enterContext(subprocess.Popen(self.command("weir", "serve", "--listen", "127.0.0.1:0"),
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(broker.kill)
        address = re.search(r"127\.0\.0\.1:\d+", broker.stdout.readline())[0]
        done = subprocess.run([f"{support.BIN}/weir", "--bootstrap-server", address, "export", "t", *TO,
                               "--mode", "upsert", "--table", "remote"],
                              capture_output=True, text=True, timeout=support.TIMEOUT, check=False)
        self.assertEqual(done.stdout, "exported 2 records from t to table remote\n", done.stderr)
        self.assertIn("keeps deleted keys", done.stderr)

    def test_creates_columns_from_avro_protobuf_and_json_schemas(self):
        fields = [{"name": "id", "type": "int"}, {"name": "note", "type": ["null", "string"]},
                  {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
                  {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
                  {"name": "raw", "type": "bytes"}]
        registry = self.registry({
            1: ("AVRO", json.dumps({"type": "record", "name": "r", "fields": fields})),
            2: ("AVRO", json.dumps({"type": "record", "name": "r",
                                    "fields": [*fields, {"name": "ok", "type": "boolean"}]})),
            3: ("PROTOBUF", 'syntax = "proto3"; message M { int64 big = 1; bytes raw = 2; int32 zero = 3; }'),
            4: ("JSON", '{"type":"object","properties":{"n":{"type":"integer"},"s":{"type":"string"}}}'),
            5: ("AVRO", '"string"')})
        avro = zigzag(7) + zigzag(0) + zigzag(MARCH_1) + zigzag(2) + struct.pack(">h", -1999)
        cases = {
            "avro": ([b"\0\0\0\0\1" + avro + b"\x02\xff", b"\0\0\0\0\2" + avro + b"\x02a\1"],
                     {"id": "bigint", "note": "text", "at": "timestamp with time zone", "price": "numeric",
                      "raw": "bytea", "ok": "boolean"},
                     [(7, None, "2026-03-01T00:00:00+00:00", decimal.Decimal("-19.99"), raw, ok)
                      for raw, ok in (("\\xff", None), ("\\x61", True))]),
            "proto": ([b"\0\0\0\0\3\0\x08" + zigzag(2**61) + b"\x12\x04\xff\x00\xfeA"],
                      {"big": "bigint", "raw": "bytea", "zero": "bigint"}, [(2**62, "\\xff00fe41", 0)]),
            "described": ([b'\0\0\0\0\4{"n":1,"more":true}'], {"n": "bigint", "s": "text", "more": "boolean"},
                          [(1, None, True)]),
        }
        for topic, (values, columns, rows) in cases.items():
            with self.subTest(topic):
                self.create(topic=topic)
                self.send([(b"\0\0\0\0\5\x02k", value) for value in values], topic=topic)
                self.export("--schema-registry", registry.url, topic=topic)
                self.assertEqual(dict(list(self.columns(topic).items())[4:]), columns)
                self.assertEqual([(row[0], *row[4:]) for row in self.rows(f"SELECT * FROM {topic} ORDER BY _offset")],
                                 [("k", *row) for row in rows])

    def test_kills_and_restarts_leave_each_record_once(self):
        rng = random.Random(support.SEED)
        self.create("--partitions", "4")
        latest, sent = {}, 0
        modes = [("--mode", mode, "--table", mode) for mode in ("append", "upsert")]
        for turn in range(40 if support.FULL else 4):
            records = [(str(rng.randrange(300)), None if rng.random() < 0.2 else {"n": n, f"m{turn}": n})
                       for n in range(sent, sent + 1000)]
            # Each invalid record ends a COPY, so there are many commits to interrupt.
            self.send([one for record in records for one in [record] + [("bad", "{")] * (rng.random() < 0.2)])
            sent += len(records)
            latest.update(records)
            before = self.exported()
            processes = [self.start("t", *TO, *mode, "--follow", "--on-error", "skip") for mode in modes]
            self.wait_while_running(processes[0], lambda before=before: self.exported() > before)
            if turn % 2:
                self.server.stop(signal.SIGQUIT if turn % 4 == 1 else signal.SIGINT)
                self.server.start()
            time.sleep(rng.random() * 0.2)
            for process in processes:
                process.kill()
                self.assertEqual(process.wait(), -signal.SIGKILL, process.errors()[-1000:])
        for mode in modes:
            self.export(*mode, "--on-error", "skip")
        self.assertEqual(self.rows("SELECT count(*), count(DISTINCT (_partition, _offset)) AS places, "
                                   "count(n) - count(DISTINCT n) AS repeated FROM append"), [(sent, sent, 0)])
        self.assertEqual(dict(self.rows("SELECT _key, n FROM upsert")),
                         {key: value["n"] for key, value in latest.items() if value}, f"seed {support.SEED}")

    def test_waits_for_a_server_that_is_down_or_hangs(self):
        self.create()
        self.send([("k", "1")])
        self.server.stop(signal.SIGINT)
        try:
            process = self.start("t", *TO, "--follow", "--timeout", "1s")
            self.wait_while_running(process, lambda: "is paused" in process.errors())
        finally:
            self.server.start()
        self.wait_while_running(process, lambda: self.exported() == 1)
        sessions = "FROM pg_stat_activity WHERE application_name = 'weir export'"
        self.wait_while_running(process, lambda: self.rows(f"SELECT state {sessions}") == [("idle",)])
        backend = int(self.sql(f"SELECT pid {sessions}"))
        os.kill(backend, signal.SIGSTOP)
        try:
            self.send([("k", "2")])
            self.wait_while_running(process, lambda: self.exported() == 2)
        finally:
            os.kill(backend, signal.SIGCONT)
        self.assertIn("did not answer", process.errors())
        self.stop(process)
        self.assertEqual(self.rows("SELECT value FROM t ORDER BY 1"), [(1,), (2,)])

    def test_a_second_export_fences_the_first(self):
        self.create()
        self.send([("k", "1")])
        first = self.start("t", *TO, "--follow")
        self.wait_while_running(first, lambda: self.exported() == 1)
        self.export()
        self.send([("k", "2")])
        self.assertEqual(first.wait(support.TIMEOUT), 1)
        self.assertIn("has taken over table public.t", first.errors())
        self.export()
        self.assertEqual(self.rows("SELECT value FROM t ORDER BY 1"), [(1,), (2,)])

    def test_a_dropped_table_is_an_error_with_a_remedy_that_works(self):
        self.create()
        self.send([("k", "1")])
        self.export()
        self.sql("DROP TABLE t")
        self.export(code=2)
        self.sql(re.search(r"run: (DELETE .*?')\.", self.stderr)[1])
        self.export()
        self.assertEqual(self.rows("SELECT value FROM t"), [(1,)])

    def test_a_change_of_mode_is_an_error_with_a_remedy_that_works(self):
        self.create()
        self.send([("a", "1"), ("b", "2")])
        self.export("--mode", "upsert")
        owner = self.sql("SELECT owner FROM weir_export_offsets")
        self.send([("a", None), ("c", None)])
        self.export(code=2)
        self.assertIn("pass --mode upsert", self.stderr)
        remedy = re.search(r"run: (UPDATE .* topic = 't')", self.stderr)[1]
        self.assertEqual(self.sql("SELECT owner FROM weir_export_offsets"), owner)
        self.export("--mode", "upsert")
        self.assertEqual(self.rows("SELECT _key, value FROM t"), [("b", 2)])
        self.sql(remedy)
        self.send([("d", "4")])
        self.export()
        self.assertEqual(self.rows("SELECT _key, value FROM t ORDER BY 1"), [("b", 2), ("d", 4)])
        self.export("--mode", "upsert", code=2)
        self.assertIn("pass --mode append", self.stderr)

    def test_unsuitable_tables_are_refused(self):
        self.sql("CREATE UNLOGGED TABLE fast (value int); CREATE TABLE plain (value int);"
                 "CREATE TABLE heap (_key text)")
        self.create()
        self.send([("k", "1")])
        for table, part in (("fast", "logged"), ("plain", "primary key"), ("heap", "primary key"),
                            ("a b", "table name"), ("x" * 64, "63 bytes")):
            with self.subTest(table):
                self.export("--table", table, "--mode", "upsert", code=2)
                self.assertIn(part, self.stderr)

    def server_without_tls(self):
        """Returns the port of a server that answers every request for TLS with "N", as PostgreSQL does without it."""

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                if self.rfile.read(8):
                    self.wfile.write(b"N")

        server = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        return server.server_address[1]

    def test_connection_errors_end_at_once_and_hide_the_password(self):
        self.sql("CREATE ROLE guest LOGIN PASSWORD 'right'")
        self.sql("CREATE ROLE barred LOGIN PASSWORD 'hush'; REVOKE CONNECT ON DATABASE postgres FROM public")
        self.create()
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        for arguments, code, part in (
                (("--to-postgres", "user=guest password=hush"), 1, "password authentication failed"),
                (("--to-postgres", "user=guest"), 1, "no password"),
                (("--to-postgres", "user=barred password=hush"), 1, "permission denied for database"),
                (("--to-postgres", f"host=127.0.0.1 port={self.server_without_tls()} sslmode=require "
                  "gssencmode=disable password=hush"), 2, "does not support SSL"),
                (("--to-postgres", "dbname=absent password=hush"), 2, "create the database"),
                (("--to-postgres", "sslmode=maybe password=hush"), 2, "sslmode"),
                (("--to-postgres", "password=a hush"), 2, "is invalid"),
                (("--to-postgres", f"postgresql://guest:a@hush@{address}/x?hostaddr=127.0.0.1"), 2, "is invalid"),
                (("--to-postgres", f"postgresql://guest:hush%zz@{address}/x"), 2, "is invalid"),
                (("--to-postgres", f"pg://guest:hush@{address}/x"), 2, "is invalid"),
                ((f"postgresql://guest:hush@{address}/x",), 2, "--to-postgres"),
                (("--to-postgres", "user=guest", "dbname=x", "password=hush"), 2, "--to-postgres"),
                (("--to-dir", f"{self.folder}/postgresql://guest:hush@{address}/x"), 2, "--to-postgres"),
                (("--to-postgres", f"postgresql://guest:hush@{address}/x", "--timeout", "1s", "--max-outage", "1s"), 4,
                 "gave up")):
            with self.subTest(arguments):
                output = self.weir("export", "t", *arguments, code=code).decode() + self.stderr
                self.assertIn(part, output)
                self.assertNotIn("hush", output)

    def test_the_example_of_the_manual(self):
        environment = {**os.environ, "PATH": f"{support.BIN}:{self.server.programs}:{os.environ['PATH']}"}
        environment.pop("WEIR_DATA", None)
        (block,) = re.findall(r"```console postgres\n(.*?)```", MANUAL.read_text(encoding="utf-8"), re.DOTALL)
        for step in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            command, expected = step.split("\n", 1)
            done = subprocess.run(["bash", "-c", command], cwd=self.folder, env=environment, text=True,
                                  capture_output=True, stdin=subprocess.DEVNULL, timeout=support.TIMEOUT, check=False)
            self.assertEqual(done.returncode, 0, f"{command}\n{done.stderr}")
            self.assertEqual([line.rstrip() for line in done.stdout.rstrip().splitlines()],
                             expected.rstrip().splitlines(), command)
