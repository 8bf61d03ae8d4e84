"""Parquet in and out. DuckDB, which shares no code with Arrow, writes the input and reads the output."""
import decimal
import glob
import gzip
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import unittest

from support import BIN, FULL, SEED, TIMEOUT, wait_until
from ticks import TicksCase, sums, ticks

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
DUCKDB = pathlib.Path(os.environ.get("WEIR_KAFKA_CLIENTS") or CACHE / "weir/clients") / "duckdb/bin/python"
QUERY = """import duckdb, json, sys
duckdb.sql("SET TimeZone = 'UTC'; SET autoinstall_known_extensions = false")
print(json.dumps(duckdb.execute(sys.argv[1]).fetchall()))"""
TRADES = """SELECT 's' || i * 7 % 11 AS symbol, ((i * 7919 % 10007) / 100)::{price} AS price, 1 + i % 9 AS size,
                   {at} AS "at", 'unused ' || i AS note FROM range({count}) AS t(i)"""
INSTANT = "make_timestamptz(1772438400000000 + i * 70000)"


def trades(count=3000, price="DECIMAL(9,2)", at=INSTANT):
    return TRADES.format(count=count, price=price, at=at)


def exact(line):
    return json.loads(line, parse_float=decimal.Decimal)


class WithoutTheConverter(TicksCase):
    def test_each_use_says_what_to_run_and_arrow_is_not_linked(self):
        self.weir("topic", "create", "t")
        rows = self.file("rows.parquet", b"PAR1\x15")
        for program, arguments in (("price_bars", ["--read", rows]), ("price_bars", ["--read", "-", "-o", "parquet"]),
                                   ("weir", ["produce", "t", rows]),
                                   ("weir", ["export", "t", "--to-dir", self.folder + "/out", "--format", "parquet"])):
            alone = pathlib.Path(self.folder, program)
            if not alone.exists():
                shutil.copy(os.path.join(BIN, program), alone)
                self.assertNotIn(b"libarrow", subprocess.check_output(["ldd", alone]))
            done = subprocess.run([alone, "--data", self.data, *arguments], input=b"", capture_output=True,
                                  env={**os.environ, "PATH": ""}, timeout=TIMEOUT, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(b"scripts/setup --parquet", done.stderr)
        self.assertFalse(os.path.exists(self.folder + "/out"))

    def test_text_that_starts_like_parquet_is_text(self):
        self.assertEqual(self.run_program("count_words", "--read", "-", stdin=b"PAR1\n"), b"par1\t1\n")


@unittest.skipUnless(os.path.exists(os.path.join(BIN, "weir-parquet")), "Arrow is missing; run scripts/setup --parquet")
@unittest.skipUnless(DUCKDB.exists(), "DuckDB is missing; run scripts/compat_clients duckdb")
class ParquetCase(TicksCase):
    def sql(self, query):
        return json.loads(subprocess.check_output([DUCKDB, "-c", QUERY, query], cwd=self.folder, timeout=TIMEOUT))

    def save(self, query, name="rows.parquet", options="FORMAT parquet"):
        self.sql(f"COPY ({query}) TO '{name}' ({options})")
        return os.path.join(self.folder, name)

    def bars(self, path, *arguments, **keywords):
        return self.run_program("price_bars", "--read", path, *arguments, **keywords)

    def types(self, source):
        return dict(self.sql(f"SELECT column_name, column_type FROM (DESCRIBE FROM {source})"))


class Reading(ParquetCase):
    def test_each_codec_and_type_gives_the_results_of_json(self):
        expected = self.bars(self.save(trades(), "rows.jsonl", "FORMAT json"))
        self.assertEqual(len(expected.splitlines()), 44)
        local = "make_timestamp(1772438400000000 + i * 70000)"
        for codec, price, at in (("snappy", "DECIMAL(9,2)", INSTANT), ("zstd", "DECIMAL(18,4)", local),
                                 ("gzip", "DECIMAL(9,2)::DECIMAL(38,20)", local + "::TIMESTAMP_NS"),
                                 ("lz4_raw", "DOUBLE", "1772438400000 + i * 70"),
                                 ("brotli", "DECIMAL(9,2)::VARCHAR", INSTANT + "::VARCHAR"),
                                 ("uncompressed", "DECIMAL(30,2)", local + "::TIMESTAMP_MS")):
            path = self.save(trades(price=price, at=at),
                             options=f"FORMAT parquet, COMPRESSION {codec}, ROW_GROUP_SIZE 2048")
            self.assertEqual(self.bars(path), expected, codec)

    def test_a_local_time_is_in_the_given_zone_and_an_instant_is_not(self):
        berlin = ("--time-zone", "Europe/Berlin")
        expected = self.bars(self.save(trades()))
        self.assertEqual(self.bars(self.save(trades()), *berlin), expected)
        local = self.save(trades(at="make_timestamp(1772442000000000 + i * 70000)"))
        self.assertEqual(self.bars(local, *berlin), expected)

    def test_pipes_compressed_files_folders_and_loads(self):
        path = self.save(trades())
        expected = self.bars(path)
        content = pathlib.Path(path).read_bytes()
        self.assertEqual(self.bars("-", stdin=content), expected)
        self.assertEqual(self.bars(self.file("rows.gz", gzip.compress(content))), expected)
        self.assertEqual(self.bars(self.save(trades(), "lake", "FORMAT parquet, PARTITION_BY symbol")), expected)
        self.run_program("price_bars", "--load", path, "--partitions", "4")
        self.assertEqual(self.run_program("price_bars", "--replay"), expected)

    def test_a_column_precedes_a_folder_with_a_similar_name(self):
        os.mkdir(self.folder + "/symbol=other")
        path = self.save(trades().replace("AS symbol", 'AS "Symbol"'), "symbol=other/rows.parquet")
        self.assertEqual(self.bars(path), self.bars(self.save(trades())))

    def test_members_get_exact_values_or_refuse_them(self):
        def forms(query, **keywords):
            output = self.run_program("files_program", "--read", self.save("SELECT " + query), "-o", "json", **keywords)
            return [exact(line)["value"] for line in output.splitlines()]

        self.command = lambda program, *arguments: [os.path.join(BIN, program), "forms", *arguments]
        [row] = forms("""'é"' AS "Text", 'NaN'::DOUBLE AS "CO(GT)", 9223372036854775807 AS namespace,
                         '1969-12-31 23:59:58.5Z'::TIMESTAMPTZ AS ms,
                         '2026-03-02 08:00:00.123456789'::TIMESTAMP_NS AS ns,
                         DATE '2026-03-02' AS day, [{shop: 'a', amount: 2, "at": to_timestamp(1772438400)}] AS sales""")
        self.assertEqual([row[name] for name in ("text", "co_gt", "namespace_", "s", "ms", "ns", "day")],
                         ['é"', "NaN", 2**63 - 1, None, -1500, "2026-03-02T08:00:00.123456789Z", 20514])
        self.assertEqual([(sale["shop"], sale["amount"]) for sale in row["sales"]], [("a", 2)])
        for query, member in (("9223372036854775808::UBIGINT AS namespace", "namespace"),
                              ("1.5 AS namespace", "namespace"), (r"'\xFF'::BLOB AS text", "text")):
            forms(query, code=1)
            self.assertRegex(self.stderr, f"rows.parquet:1: .*{member}")
        forms("1 AS other", code=1)
        self.assertIn("no column (other) is a member", self.stderr)

    def test_errors_name_the_row_or_the_column(self):
        for query, message in ((f"SELECT * EXCLUDE size FROM ({trades()})", "matches the member size"),
                               (trades(at=f"if(i = 2500, NULL, {INSTANT})"), "rows.parquet:2501: .*at"),
                               (trades(price="DECIMAL(9,2) + if(i = 70, 0.001, 0)"), "rows.parquet:71: .*price"),
                               (trades(at="1::VARIANT"), 'column "at" .*VARIANT'),
                               (trades(at="INTERVAL 1 DAY"), 'column "at" .*Interval')):
            self.assertEqual(self.bars(self.save(query), code=1), b"")
            self.assertRegex(self.stderr, message)

    def test_a_load_writes_nothing_if_a_row_is_too_large(self):
        path = self.save(f"SELECT * REPLACE (if(note = 'unused 2000', repeat('x', 3000000), symbol) AS symbol) "
                         f"FROM ({trades()})")
        self.weir("topic", "create", "trades")
        self.run_program("price_bars", "--load", path, code=1)
        self.assertIn("rows.parquet:2001: its record has 3000", self.stderr)
        self.assertEqual(self.weir("consume", "trades"), b"")

    def test_protobuf_and_avro_values(self):
        rows = ticks(200)
        self.file("ticks.json", json.dumps(rows).encode())
        path = self.save("""SELECT symbol AS "Symbol", size, "at"::TIMESTAMPTZ AS "at" FROM 'ticks.json'""")
        for kind in "bare", "protobuf", "avro", "json":
            self.assertEqual(self.lines(kind, "--read", path, "--key", "symbol"), sums(rows), kind)

    def test_produce_applies_the_zone_to_the_times_of_a_schema_or_refuses(self):
        instant = {"type": "long", "logicalType": "timestamp-millis"}
        schema = self.file("row.avsc", json.dumps({"type": "record", "name": "Row", "fields": [
            {"name": "t", "type": instant},
            {"name": "more", "type": {"type": "array", "items": instant}, "default": []}]}).encode())
        options = ("--value-schema", schema, "--time-zone", "Europe/Berlin")
        self.weir("topic", "create", "t")
        self.weir("produce", "t", self.save("SELECT TIMESTAMP '2026-07-01 12:00' AS t"), *options)
        self.weir("produce", "t", self.save("SELECT TIMESTAMP '2026-07-01 12:00' AS t, [t] AS more"), *options, code=1)
        self.assertRegex(self.stderr, 'column "more" .* nested times without a zone')
        self.assertRegex(self.weir("consume", "t", "--value-format", "schema").decode(),
                         r'^{"t":"2026-07-01T10:00:00(.000)?Z","more":\[\]}\n$')

    def test_produce_writes_each_type_as_json(self):
        path = self.save(r"""SELECT 'k' AS id, '2026-03-02 08:00:00.25Z'::TIMESTAMPTZ AS "at", true AS flag,
            (-128)::TINYINT AS tiny,
            18446744073709551615::UBIGINT AS huge, '-0.00000000000000000001'::DECIMAL(38,20) AS wide, -0.05 AS narrow,
            0.5::FLOAT AS half, '-inf'::DOUBLE AS low, DATE '0001-02-03' AS "day", TIME '23:59:59.000001' AS "time",
            TIMESTAMP '1900-01-01 00:00:00.5' AS "local", '\x00\xFF'::BLOB AS bytes, NULL::INT AS nothing,
            'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::UUID AS uuid, '{"a": [1]}'::JSON AS "json",
            [[1, NULL], NULL, []] AS lists, MAP {'a"': {b: 1}} AS named, MAP {1: 'one'} AS numbered""")
        self.weir("topic", "create", "t")
        self.weir("produce", "t", path, "--key-field", "id", "--timestamp-field", "at")
        record = json.loads(self.weir("consume", "t", "-o", "json"))
        self.assertEqual((record["key"], record["timestamp"]), ("k", 1772438400250))
        self.assertEqual(exact(record["value"]), {
            "id": "k", "at": "2026-03-02T08:00:00.25Z", "flag": True, "tiny": -128, "huge": 2**64 - 1,
            "wide": decimal.Decimal("-1e-20"), "narrow": decimal.Decimal("-0.05"), "half": 0.5, "low": "-Infinity",
            "day": "0001-02-03", "time": "23:59:59.000001", "local": "1900-01-01T00:00:00.5", "bytes": {"hex": "00ff"},
            "nothing": None, "uuid": "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "json": {"a": [1]},
            "lists": [[1, None], None, []], "named": {'a"': {"b": 1}}, "numbered": [[1, "one"]]})


class Damage(ParquetCase):
    def test_nothing_is_printed_or_loaded(self):
        self.weir("topic", "create", "source")
        self.weir("produce", "source", self.save(trades(60_000)))
        self.weir("export", "source", "--to-dir", self.folder + "/out", "--format", "parquet", "--folders", "none")
        [whole] = pathlib.Path(self.folder, "out").glob("*.parquet")
        [[start, size]] = self.sql(f"""SELECT coalesce(dictionary_page_offset, data_page_offset), total_compressed_size
                                       FROM parquet_metadata('{whole}') WHERE path_in_schema = 'price'""")
        content = whole.read_bytes()
        late = start + size - 100
        self.weir("topic", "create", "trades")
        for damaged, message in ((content[:late] + bytes([content[late] ^ 1]) + content[late + 1:],
                                  r'bad.parquet: cannot read column "price" from row \d{5} on: .*checksum'),
                                 (content[:-100], "bad.parquet: cannot read it as Parquet"),
                                 (b"", "bad.parquet: cannot read it as Parquet")):
            path = self.file("bad.parquet", damaged)
            for program, *arguments in (("price_bars", "--read", path), ("price_bars", "--load", path),
                                        ("price_bars", "--load", path, "--as-written"),
                                        ("weir", "produce", "trades", path)):
                self.assertEqual(self.run_program(program, *arguments, code=1), b"")
                self.assertRegex(self.stderr, message)
                self.assertEqual(self.weir("consume", "trades"), b"")

    def test_values_beyond_the_number_of_rows(self):
        content = pathlib.Path(self.save(trades(37))).read_bytes()
        # In the footer, a row group's num_rows is the last field of type i64 with the value 37, in zigzag form.
        place = content.rindex(b"\x16\x4a") + 1
        self.bars(self.file("bad.parquet", content[:place] + b"\x48" + content[place + 1:]), code=1)
        self.assertIn("more values than the file has rows", self.stderr)


class Writing(ParquetCase):
    def export(self, topic, *arguments, **keywords):
        self.weir("export", topic, "--to-dir", f"{self.folder}/{topic}", "--format", "parquet", *arguments, **keywords)
        return f"read_parquet('{topic}/*/*.parquet', union_by_name = true, hive_partitioning = false)"

    def test_results_and_their_export_have_the_types_of_the_program(self):
        path = self.save(trades())
        expected = self.sql(f"""SELECT symbol, epoch_ms(date_trunc('minute', "at")), arg_min(price, "at")::VARCHAR,
                                max(price)::VARCHAR FROM '{path}' GROUP BY ALL ORDER BY ALL""")
        self.file("bars.parquet", self.bars(path, "-o", "parquet"))
        self.run_program("price_bars", "--load", path, "--finish")
        for source, prefix in ("'bars.parquet'", ""), (self.export("minute-bars"), "_"):
            self.assertEqual(self.sql(f"""SELECT {prefix}key, epoch_ms({prefix}window_start), open::VARCHAR,
                                          high::VARCHAR FROM {source} ORDER BY ALL"""), expected)
            types = self.types(source)
            self.assertEqual([types[name] for name in (prefix + "window_end", "low", "vwap")],
                             ["TIMESTAMP WITH TIME ZONE", "DECIMAL(20,2)", "DOUBLE"])

    def test_no_results_are_a_file_without_rows(self):
        self.file("bars.parquet", self.bars("-", "-o", "parquet"))
        self.assertEqual(self.sql("SELECT count(*) FROM 'bars.parquet'"), [[0]])

    def test_a_schema_gives_the_types(self):
        fields = {"price": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 3},
                  "at": {"type": "long", "logicalType": "timestamp-micros"},
                  "day": {"type": "int", "logicalType": "date"}, "raw": "bytes", "rate": "double",
                  "note": ["null", "string"], "tags": {"type": "array", "items": "int"}}
        schema = self.file("row.avsc", json.dumps({"type": "record", "name": "Row", "fields": [
            {"name": name, "type": kind} for name, kind in fields.items()]}).encode())
        path = self.save(r"""SELECT 123456789012345678901234.567::DECIMAL(30,3) AS price, make_timestamptz(1) AS "at",
            DATE '1960-03-02' AS "day", '\xFF'::BLOB AS raw, 'NaN'::DOUBLE AS rate, NULL::VARCHAR AS note,
            [1, 2] AS tags""")
        self.weir("topic", "create", "t")
        self.weir("produce", "t", path, "--value-schema", schema)
        source = f"(SELECT {', '.join(map(json.dumps, fields))} FROM {self.export('t')})"
        self.assertEqual(self.types(source), {**self.types(f"'{path}'"), "tags": "JSON"})
        source = f"(SELECT * REPLACE (tags::INT[] AS tags) FROM {source})"
        self.assertEqual(self.sql(f"SELECT COLUMNS(*)::VARCHAR FROM {source}"),
                         self.sql(f"SELECT COLUMNS(*)::VARCHAR FROM '{path}'"))

    def test_without_a_schema_the_first_file_fixes_the_types(self):
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=b'{"n":1,"x":1,"wide":0.1234567890123456789e1,"any":1,"later":null}\n'
                                        b'{"n":2,"x":1.5,"any":"a"}\n')
        types = self.types(self.export("t"))
        self.assertEqual([types[name] for name in ("n", "x", "wide", "any")],
                         ["BIGINT", "DOUBLE", "DECIMAL(38,18)", "JSON"])
        self.weir("produce", "t",
                  stdin=b'{"n":3.0,"later":true,"new":"b"}\n{"n":4.5}\n{"x":9007199254740993}\n{"n":5}\n')
        self.export("t", code=1)
        self.assertRegex(self.stderr, "column .n.: its Parquet type, int64, would change the value \"4.5\"")
        source = self.export("t", "--on-error", "skip")
        self.assertEqual(self.sql(f'SELECT _offset, n, x, wide::VARCHAR, "any", later, new FROM {source} ORDER BY 1'),
                         [[0, 1, 1, "1.234567890123456789", "1", None, None], [1, 2, 1.5, None, '"a"', None, None],
                          [2, 3, None, None, None, True, "b"], [5, 5, None, None, None, None, None]])

    def test_an_export_equals_its_topic_after_kills(self):
        rng = random.Random(SEED)
        self.weir("topic", "create", "t", "--partitions", "4")
        self.weir("produce", "t", self.save(trades(200_000 if FULL else 20_000)), "--key-field", "symbol",
                  "--timestamp-field", "at")
        command = self.command("weir", "export", "t", "--to-dir", self.folder + "/t", "--format", "parquet",
                               "--roll-bytes", "100000", "--follow")
        pattern = self.folder + "/t/*/*.parquet"
        for _ in range(30 if FULL else 5):
            target = len(glob.glob(pattern)) + rng.randrange(1, 3)
            with subprocess.Popen(command, stderr=subprocess.DEVNULL) as export:
                try:
                    wait_until(lambda target=target: len(glob.glob(pattern)) >= target)
                finally:
                    export.send_signal(signal.SIGKILL)
        records = map(json.loads, self.weir("consume", "t", "-o", "json").splitlines())
        self.assertEqual(
            self.sql(f"""SELECT _partition, _offset, _key, epoch_ms(_timestamp), price, note FROM {self.export("t")}
                         ORDER BY ALL"""),
            sorted([record["partition"], record["offset"], record["key"], record["timestamp"],
                    *map(json.loads(record["value"]).get, ("price", "note"))] for record in records))

    def test_a_failed_conversion_publishes_nothing(self):
        self.weir("topic", "create", "t")
        self.weir("produce", "t", stdin=b'{"n":1}\n')
        shutil.copy(os.path.join(BIN, "weir"), self.folder)
        os.symlink("/bin/false", self.folder + "/weir-parquet")
        self.run_program(self.folder + "/weir", "export", "t", "--to-dir", self.folder + "/t", "--format", "parquet",
                         code=1)
        self.assertIn("weir-parquet ended unexpectedly", self.stderr)
        self.assertEqual(glob.glob(self.folder + "/t/*/*"), [])
        self.assertEqual(self.sql(f"SELECT n FROM {self.export('t')}"), [[1]])
