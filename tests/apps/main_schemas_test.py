"""Protobuf, Avro and JSON Schema values in programs that call run_main(), and bare messages in the tool."""
import json
import os
import pathlib
import re
import shutil
import subprocess

from support import wait_until
from ticks import PROTO, TicksCase, csv_lines, json_lines, sums, ticks

KINDS = ("bare", "protobuf", "avro", "json")
KEY = ("--key", "symbol")
COPY = ("--sums=false", "--large", "1")
BARE = ("--value-schema", PROTO, "--value-message", "BareTick")
ROW = b'{"symbol":"A","size":3,"at":"2026-03-02T08:00:00.250Z"}\n'
# By https://protobuf.dev/programming-guides/encoding/. 1772438400 seconds are the varint 8087 95cd 06.
ROW_BYTES = "0a0141" "1003" "1a0b" "08808795cd06" "1080e59a77"


class OnFiles(TicksCase):
    def tearDown(self) -> None:
        self.assertFalse(os.path.exists(self.data))

    def test_json_and_csv_are_read_in_time_order(self) -> None:
        rows = ticks(200)
        for kind in KINDS:
            for content in json_lines(rows[::-1]), csv_lines(rows[::-1]):
                self.assertEqual(self.lines(kind, "--read", "-", *KEY, stdin=content), sums(rows), kind)

    def test_results_are_printed_as_json(self) -> None:
        for kind, size in ("bare", "3"), ("protobuf", "3"), ("avro", 3):
            printed = json.loads(self.lines(kind, "--read", "-", *KEY, *COPY, "-o", "json", stdin=ROW)[0])
            self.assertEqual(printed, {"topic": "large", "key": "A", "timestamp": 1772438400250,
                                       "value": {"symbol": "A", "size": size, "at": "2026-03-02T08:00:00.250Z"}})
            self.assertEqual(self.lines(kind, "--read", "-", *KEY, *COPY, "-o", "csv", stdin=ROW),
                             ["A,A,3,2026-03-02T08:00:00.250Z", "key,symbol,size,at"])

    def test_a_key_may_be_an_omitted_default(self) -> None:
        self.assertEqual(self.lines("bare", "--read", "-", *KEY, stdin=ROW.replace(b'"symbol":"A",', b"")),
                         ["\t2026-03-02T08:00:00Z\t3"])

    def test_a_field_without_a_column_is_reported(self) -> None:
        for kind in "bare", "protobuf":
            self.assertEqual(self.lines(kind, "--read", "-", *KEY, stdin=b"symbol,at\nA,2026-03-02T08:00:00Z\n"),
                             ["A\t2026-03-02T08:00:00Z\t0"])
            self.assertRegex(self.stderr, "stdin:1: .* no column among symbol, at, .* defaults.*: size, fee\n")

    def test_times_in_json_are_read_like_those_in_csv(self) -> None:
        row = ROW.replace(b"2026-03-02T08:00:00.250Z", b"02/03/2026 09:00")
        for kind in KINDS:
            self.assertEqual(self.lines(kind, "--read", "-", *KEY, "--date-format", "dmy", "--time-zone",
                                        "Europe/Berlin", stdin=row), ["A\t2026-03-02T08:00:00Z\t3"], kind)

    def test_fractions_of_a_millisecond_order_the_rows(self) -> None:
        late = ROW.replace(b".250Z", b".250002Z")
        early = ROW.replace(b".250Z", b".250001Z").replace(b":3,", b":4,")
        output = self.run_program("ticks_program", "--kind", "bare", "--read", "-", *KEY, *COPY, stdin=late + early)
        self.assertEqual(re.findall(rb'"size":"(.)"', output), [b"4", b"3"])

    def test_a_bad_row_is_named_or_skipped(self) -> None:
        content = ROW + ROW.replace(b":3,", b':"many",')
        for kind in "bare", "protobuf", "avro":
            self.lines(kind, "--read", "-", *KEY, stdin=content, code=1)
            self.assertRegex(self.stderr, "stdin:2: .*size")
            self.assertEqual(self.lines(kind, "--read", "-", *KEY, "--config",
                                        "deserialization.exception.handler=continue", stdin=content),
                             ["A\t2026-03-02T08:00:00Z\t3"])

    def test_a_timestamp_that_is_not_set_is_no_time(self) -> None:
        self.lines("bare", "--read", "-", *KEY, stdin=ROW + b'{"symbol":"A","size":1}\n', code=1)
        self.assertIn("stdin:2: its event time is missing", self.stderr)


class OnALog(TicksCase):
    def consumed(self, topic: str, *options: str) -> list[tuple[str, int]]:
        values = map(json.loads, self.weir("consume", topic, *options).splitlines())
        return sorted((value["symbol"], int(value["size"])) for value in values)

    def test_load_run_and_replay_on_four_partitions(self) -> None:
        rows = ticks(200)
        large = sorted((row["symbol"], row["size"]) for row in rows if int(row["size"]) >= 90)
        for kind in KINDS:
            shutil.rmtree(self.data, ignore_errors=True)
            self.lines(kind, "--load", "-", *KEY, "--partitions", "4", stdin=csv_lines(rows))
            self.assertEqual(self.lines(kind, "--replay"), sums(rows), kind)
            self.lines(kind, "--finish", "--large", "90")
            self.assertEqual(self.consumed("large", *(BARE if kind == "bare" else ("--value-format", "schema"))), large)
            self.lines(kind, "--replay", "--compare", "--large", "90")

    def test_an_export_job_uses_the_registry(self) -> None:
        folder = pathlib.Path(self.folder, "export")
        self.lines("protobuf", "--load", "-", *KEY, *COPY, "--finish", "--export", str(folder), stdin=ROW)
        [exported] = folder.rglob("*.jsonl")
        self.assertEqual(json.loads(exported.read_text())["value"]["at"], "2026-03-02T08:00:00.250Z")

    def test_a_replay_registers_nothing(self) -> None:
        self.lines("protobuf", "--load", "-", *KEY, stdin=ROW)
        before = self.weir("schema", "list")
        self.assertIn(b"ticks-value", before)
        self.assertEqual(self.lines("protobuf", "--replay", *COPY),
                         ['A\t{"symbol":"A","size":"3","at":"2026-03-02T08:00:00.250Z"}'])
        self.assertEqual(self.weir("schema", "list"), before)

    def test_a_program_without_schemas_creates_no_registry(self) -> None:
        self.lines("bare", "--load", "-", *KEY, "--finish", stdin=ROW)
        self.assertEqual(list(pathlib.Path(self.data, "log").glob("_schemas*")), [])

    def test_the_functions_of_a_program_reach_the_registry(self) -> None:
        self.weir("schema", "register", "names", self.file("name.avsc", b'"string"'))
        self.lines("echo", "--load", "-", "--until-end", stdin=b"names\nothers\n")
        self.assertEqual(self.weir("consume", "answers"), b'"string"\nunknown\n')
        self.assertEqual(self.lines("echo", "--replay"), ['null\t"string"', "null\tunknown"])

    def test_a_remote_registry(self) -> None:
        remote = os.path.join(self.folder, "remote")
        errors = pathlib.Path(self.folder, "serve.err")
        command = [self.command("weir")[0], "--data", remote, "serve", "--listen", "0", "--schema-registry", "0"]
        server = self.enterContext(subprocess.Popen(command, stdout=self.enterContext(errors.open("w")),
                                                    stderr=subprocess.STDOUT))
        self.addCleanup(server.kill)
        wait_until(lambda: re.search(r"schema registry on (\S+)\n", errors.read_text()))
        url = re.findall(r"schema registry on (\S+)\n", errors.read_text())[0]
        self.lines("avro", "--load", "-", *KEY, *COPY, "--until-end", "--config", f"schema.registry.url={url}",
                   stdin=ROW)
        self.assertEqual(self.consumed("large", "--schema-registry", url), [("A", 3)])
        self.assertNotIn(b"large-value", self.weir("schema", "list"))

    def test_a_registry_needs_its_url_and_its_client(self) -> None:
        self.lines("avro", "--load", "-", "--config", "schema.registry.uri=x", stdin=ROW, code=2)
        self.assertIn("schema.registry.uri is set without schema.registry.url", self.stderr)
        self.assert_fails(2, "link weir::registry_client", program="temperatures",
                          arguments=("--config", "schema.registry.url=http://127.0.0.1:1"))


class BareMessages(TicksCase):
    def setUp(self) -> None:
        super().setUp()
        self.weir("topic", "create", "ticks")

    def test_the_tool_writes_and_prints_them(self) -> None:
        self.weir("produce", "ticks", *BARE, "--no-schema-id", "--key-field", "symbol", stdin=ROW)
        self.assertEqual(self.weir("consume", "ticks", "--value-format", "hex").decode().strip(), ROW_BYTES)
        self.assertEqual(self.weir("consume", "ticks", *BARE), ROW.replace(b":3,", b':"3",'))
        self.assertEqual(self.lines("bare", "--replay"), ["A\t2026-03-02T08:00:00Z\t3"])
        self.assertNotIn(b"ticks-value", self.weir("schema", "list"))

    def test_csv_is_converted_too(self) -> None:
        rows = ticks(30)
        self.weir("produce", "ticks", self.file("t.csv", csv_lines(rows)), *BARE, "--no-schema-id", "--key-field",
                  "symbol")
        self.assertEqual(self.lines("bare", "--replay"), sums(rows))

    def test_mistakes_are_reported(self) -> None:
        self.assert_fails(1, "line 1 was not written", arguments=("produce", "ticks", *BARE, "--no-schema-id"),
                          stdin=b'{"price":1}\n')
        self.assert_fails(2, "give a file", arguments=("produce", "ticks", "--value-schema", "latest",
                                                        "--no-schema-id"))
        self.weir("produce", "ticks", stdin=b"\x1a\x7f\n")
        self.assert_fails(6, "could not be decoded", arguments=("consume", "ticks", *BARE))
