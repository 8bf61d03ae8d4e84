"""weir export to files, read back with Python's json and csv modules."""
import csv
import datetime
import decimal
import json
import pathlib
import random
import resource
import signal
import struct
import subprocess
import time

from export_case import MARCH_1, ExportCase, support

DAY = 86_400_000


class Files(ExportCase):
    def setUp(self):
        super().setUp()
        self.out = pathlib.Path(self.folder, "out")

    def export(self, *arguments, topic="t", code=0):
        return self.weir("export", topic, "--to-dir", str(self.out), *arguments, code=code)

    def paths(self, extension):
        return sorted(self.out.rglob(f"*.{extension}"), key=lambda path: path.name)

    def lines(self):
        return [json.loads(line, parse_float=decimal.Decimal)
                for path in self.paths("jsonl") for line in path.read_bytes().splitlines()]

    def rows(self):
        rows = []
        for path in self.paths("csv"):
            with path.open(newline="", encoding="utf-8") as file:
                rows.extend(csv.DictReader(file, strict=True))
        return rows

    def test_json_lines_keep_values_digits_tombstones_and_headers(self):
        self.create()
        self.send([("a", '{\n "n": 12345678901234567890.10,\r\n "s": "x\\ny"}'), (None, "[1]"), ("é\"", None)])
        self.weir("produce", "t", "--header", "h=1", stdin=b"7\n")
        self.assertEqual(self.export().decode(), f"exported 4 records from t to directory {self.out}\n")
        lines = self.lines()
        self.assertEqual([(line["key"], line["value"]) for line in lines], [
            ("a", {"n": decimal.Decimal("12345678901234567890.10"), "s": "x\ny"}), (None, [1]), ("é\"", None),
            (None, 7)])
        self.assertEqual(lines[3]["headers"], [["h", "1"]])
        self.assertEqual(json.loads(self.export("-o", "json"))["exported"], 0)

    def test_csv_keeps_formulas_as_text_and_numbers_as_numbers(self):
        formulas = ["=1+1", "+49 30", "-2+3", "@SUM(A1)", "\t=1", "\r=1", " =1", "\uff1d1", "'=1", "-"]
        plain = ["-5", "a=b", 'say "hi", twice\nover', "'tis", "", "é;x"]
        self.create()
        self.send([(text, {"=head": text, "n": -1.5}) for text in formulas + plain])
        self.export("--format", "csv")
        expected = ["'" + text for text in formulas] + plain
        self.assertEqual([(row["_key"], row["'=head"], row["n"]) for row in self.rows()],
                         [(text, text, "-1.5") for text in expected])
        self.assertEqual(self.rows()[0]["_timestamp"], "2026-03-01T00:00:00.000Z")

    def test_csv_adds_members_that_appear_later(self):
        self.create()
        self.send([("k", {"a": 1}), ("k", {"b": {"x": [1, 2]}})])
        self.export("--format", "csv")
        self.send([("k", {"c": True, "a": None})])
        self.export("--format", "csv")
        self.assertEqual([path.read_text().splitlines()[0] for path in self.paths("csv")],
                         ["_key,_partition,_offset,_timestamp,a,b", "_key,_partition,_offset,_timestamp,a,b,c"])
        self.assertEqual([list(row.values())[4:] for row in self.rows()],
                         [["1", ""], ["", '{"x": [1, 2]}'], ["", "", "true"]])

    def test_csv_starts_a_new_file_for_a_member_that_appears_before_the_commit(self):
        self.create()
        self.send([("k", {"a": 1}), ("k", "not JSON"), ("k", {"a": 2, "b": 3})])
        self.export("--format", "csv", "--on-error", "skip")
        self.assertEqual([list(row.items())[4:] for row in self.rows()], [[("a", "1")], [("a", "2"), ("b", "3")]])

    def test_records_that_do_not_fit_follow_the_policy(self):
        self.create("--config", f"message.timestamp.after.max.ms={2**62}")
        self.send([("k", {"a": 1}), ("k", {"a": "\0"}), ("k", '{"a":1,"a":2}'), ("k", {"_key": 1}, MARCH_1 * 1000),
                   ("k", {"a": 2})])
        self.export("--format", "csv", code=1)
        self.assertIn('partition 0, offset 1: column "a"', self.stderr)
        self.assertEqual([row["a"] for row in self.rows()], ["1"])
        self.assertIn(b"3 dead-lettered", self.export("--format", "csv", "--on-error", "dead-letter"))
        self.assertEqual([row["a"] for row in self.rows()], ["1", "2"])
        self.assertEqual(self.weir("consume", "t.export.dlq").decode().splitlines(),
                         ['{"a": "\\u0000"}', '{"a":1,"a":2}', '{"_key": 1}'])
        self.assertIn(b"metadata", self.weir("dlq", "list", "t.export.dlq", "-o", "json"))

    def test_many_folders_need_few_file_descriptors(self):
        days = 150
        self.create("--config", "retention.ms=-1")
        self.send([("k", {"n": n}, MARCH_1 - n % days * DAY) for n in range(2 * days)])
        subprocess.run(self.command("weir", "export", "t", "--to-dir", str(self.out), "-q"), check=True,
                       timeout=support.TIMEOUT, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (90, 90)))
        self.assertEqual(len(self.lines()), 2 * days)
        for path in self.paths("jsonl"):
            for line in path.read_text().splitlines():
                when = datetime.datetime.fromtimestamp(json.loads(line)["timestamp"] / 1000, datetime.UTC)
                self.assertEqual(path.parent.name, f"dt={when:%Y-%m-%d}")

    def test_numbers_without_a_recorded_type_need_their_format(self):
        self.word_count("--text", "-", stdin=b"b a b\n")
        self.weir("app", "reset", "word-count", "--execute")
        self.export(topic="word-counts", code=1)
        self.assertIn("--value-format", self.stderr)
        self.assertNotIn("registry", self.stderr)
        self.export("--value-format", "long", topic="word-counts")
        self.assertEqual({line["key"]: line["value"] for line in self.lines()}, {"a": 1, "b": 2})

    def test_integer_and_windowed_keys(self):
        for name, key, expected in (
                ("long", struct.pack(">q", -2**63), -2**63), ("integer", struct.pack(">i", 7), 7),
                ("windowed", b"a" + struct.pack(">q", MARCH_1), {"key": "a", "start": "2026-03-01T00:00:00.000Z"}),
                ("session_windowed", b"a" + struct.pack(">qq", MARCH_1 + 1, MARCH_1),
                 {"key": "a", "start": "2026-03-01T00:00:00.000Z", "end": "2026-03-01T00:00:00.001Z"})):
            with self.subTest(name):
                self.out = pathlib.Path(self.folder, name)
                self.create(topic=name)
                self.send([(key, "1")], topic=name)
                self.export(topic=name, code=1)
                self.assertIn("--key-format", self.stderr)
                self.export("--key-format", name, topic=name)
                self.assertEqual([line["key"] for line in self.lines()], [expected])

    def test_a_renamed_protobuf_field_must_be_allowed_once_also_in_a_later_run(self):
        messages = ("M { int32 a = 1; }", "M { int32 a = 1; int32 b = 10; }", "Other { int32 x = 1; }",
                    "M { int32 c = 1; int32 b = 10; }")
        registry = self.registry({number: ("PROTOBUF", f'syntax = "proto3"; message {text}')
                                  for number, text in enumerate(messages, 1)})
        self.create()
        for number, is_refused in ((1, False), (2, False), (3, False), (4, True), (1, False), (4, False)):
            self.send([("k", struct.pack(">bi", 0, number) + b"\0\x08\x07")])
            self.export("--schema-registry", registry.url, code=2 if is_refused else 0)
            if is_refused:
                self.assertIn("both 'a' and 'c'", self.stderr)
                self.assertEqual(len(self.lines()), 3)
                self.export("--schema-registry", registry.url, "--allow-renamed-fields")
        self.assertEqual(len(self.lines()), 6)

    def test_an_export_of_release_0_3_stops_only_at_protobuf_whose_json_has_changed(self):
        # (syntax, what follows the first field, the parts in which the export stops)
        cases = [(3, "optional string s = 2; enum E { A = 0; } E e = 3; M next = 4;", ()),
                 (2, "repeated int32 r = 2; map<int32, int32> m = 3; oneof o { int32 x = 4; } optional M n = 5;", ()),
                 (2, "optional int32 n = 2;", ("key", "value")),
                 (2, "message N { optional int32 n = 1; } repeated N nested = 2;", ("key", "value")),
                 (2, "enum E { A = 0; } repeated E e = 2;", ("key", "value")),
                 (2, "optional group G = 2 { required int32 x = 3; }", ("key", "value")),
                 (2, "extensions 9; extend M { repeated int32 x = 9; }", ("key", "value")),
                 (3, "google.protobuf.Struct s = 2;", ("key",)),
                 (3, "google.protobuf.NullValue n = 2;", ("key",))]
        registry = self.registry({
            number: ("PROTOBUF", f'syntax = "proto{syntax}"; import "google/protobuf/struct.proto"; '
                                 f'message M {{ {"required" * (syntax == 2)} int32 id = 1; {fields} }}')
            for number, (syntax, fields, _) in enumerate(cases, 1)})
        for number, (_, fields, stops) in enumerate(cases, 1):
            message = struct.pack(">bi", 0, number) + b"\0\x08\x07"
            for part, record in (("key", (message, {"n": 1})), ("value", ("k", message))):
                with self.subTest(fields=fields, part=part):
                    topic = f"{part}-{number}"
                    out = pathlib.Path(self.folder, topic)
                    export = ("export", topic, "--to-dir", str(out), "--schema-registry", registry.url)
                    self.create(topic=topic)
                    self.send([("k", {"n": 0})], topic=topic)
                    self.weir(*export)
                    commit = out / ".weir-export" / topic / "commit.json"
                    commit.write_text(json.dumps({name: value for name, value in json.loads(commit.read_text()).items()
                                                  if name not in ("last_records", "history")}))
                    self.send([record], topic=topic)
                    self.weir(*export, code=2 if part in stops else 0)
                    self.assertEqual("export to a new destination" in self.stderr, part in stops, self.stderr)
                    lines = sum(len(path.read_text().splitlines()) for path in out.rglob(f"{topic}-*.jsonl"))
                    self.assertEqual(lines, 1 if part in stops else 2)

    def test_a_registry_outage_pauses_and_a_refusal_never_skips(self):
        registry = self.registry({1: ("AVRO", '{"type":"record","name":"r","fields":[{"name":"n","type":"long"}]}')})
        self.create()
        self.send([("k", b"\0\0\0\0\1\x02"), ("k", b"\0\0\0\0\2\x02"), ("k", b"\0\0\0\0\1\x04")])
        arguments = ("--schema-registry", registry.url, "--on-error", "skip")
        registry.status = 401
        self.export(*arguments, code=1)
        registry.status = 503
        process = self.start("t", "--to-dir", str(self.out), *arguments)
        self.wait_while_running(process, lambda: "is paused" in process.errors())
        registry.status = 200
        self.assertEqual(process.wait(support.TIMEOUT), 0, process.errors())
        self.assertEqual([line["value"] for line in self.lines()], [{"n": 1}, {"n": 2}])
        self.assertIn("offset 1", process.errors())

    def test_kills_at_random_leave_each_record_once(self):
        rng = random.Random(support.SEED)
        self.create("--partitions", "4", "--config", "retention.ms=-1")
        arguments = ("--format", "csv", "--roll-bytes", "2000")
        sent = 0
        for _ in range(60 if support.FULL else 6):
            self.send([(str(n), {"n": n}, MARCH_1 + n % 2 * DAY) for n in range(sent, sent + 600)])
            sent += 600
            before = len(self.paths("csv"))
            process = self.start("t", "--to-dir", str(self.out), "--follow", *arguments)
            self.wait_while_running(process, lambda before=before: len(self.paths("csv")) > before)
            time.sleep(rng.random() * 0.01)
            process.kill()
            self.assertEqual(process.wait(), -signal.SIGKILL, process.errors())
            self.assertTrue(all(row["n"] == row["_key"] for row in self.rows()))
        self.export(*arguments)
        self.assertEqual(sorted(int(row["n"]) for row in self.rows()), list(range(sent)), f"seed {support.SEED}")

    def test_a_follower_holds_the_lock_and_sees_new_partitions(self):
        self.create()
        self.send([("k", "0")])
        process = self.start("t", "--to-dir", str(self.out), "--follow", "--roll-bytes", "1")
        self.wait_while_running(process, self.lines)
        self.export(code=1)
        self.assertIn(f"pid {process.pid}", self.stderr)
        self.weir("topic", "alter", "t", "--partitions", "2")
        self.weir("produce", "t", "--partition", "1", stdin=b"1\n")
        self.wait_while_running(process, lambda: len(self.lines()) == 2)
        self.stop(process)
        self.assertEqual([(line["partition"], line["value"]) for line in self.lines()], [(0, 0), (1, 1)])
