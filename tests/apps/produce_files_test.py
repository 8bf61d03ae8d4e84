"""weir produce on files as people save them."""
import json
import pathlib
import subprocess
import time

from support import Case, wait_until

MARCH_14 = 1_773_446_400_000
CSV = ("--input-format", "csv")
ORDER = {"type": "record", "name": "Order", "fields": [
    {"name": "order_id", "type": "long"}, {"name": "zip", "type": "string"},
    {"name": "price", "type": ["null", {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 10}]},
    {"name": "day", "type": ["null", {"type": "int", "logicalType": "date"}]},
    {"name": "paid", "type": ["null", "boolean"]}]}


class ProduceCase(Case):
    topics = 0

    def file(self, name, content):
        path = pathlib.Path(self.folder, name)
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return str(path)

    def avro(self, schema=None):
        return "--value-schema", self.file("value.avsc", json.dumps(schema or ORDER))

    def produce(self, text, *options, code=0):
        """Writes to a new topic, and returns its records. `said` is what the command wrote to stderr."""
        self.topics += 1
        topic = f"t{self.topics}"
        self.weir("topic", "create", topic)
        self.weir("produce", topic, *options, stdin=text if isinstance(text, bytes) else text.encode(), code=code)
        self.said = self.stderr
        formats = [word for part in ("key", "value") if f"--{part}-schema" in options
                   for word in (f"--{part}-format", "schema")]
        return [json.loads(line) for line in self.weir("consume", topic, "-o", "json", *formats).splitlines()]

    def values(self, *arguments, **keywords):
        return [record.get("decodedValue", record["value"]) for record in self.produce(*arguments, **keywords)]


class Lines(ProduceCase):
    def test_a_tombstone_and_a_key_survive_crlf_and_a_byte_order_mark(self):
        records = self.produce('\ufeffa={"n":1}\r\n\r\na=null\r\n \r\n', "--key-separator", "=", "--null-marker",
                               "null")
        self.assertEqual([(r["key"], r["value"]) for r in records], [("a", '{"n":1}'), ("a", None)])

    def test_plain_lines_keep_blank_lines_and_other_line_ends_cause_a_warning(self):
        self.assertEqual(self.values("a\r\n\r\nb\n"), ["a", "", "b"])
        self.assertEqual(self.values("a\rb\r"), ["a\rb"])
        self.assertIn("contains a CR", self.said)

    def test_json_records_keep_the_digits_of_numbers(self):
        line = '{"value":{"order_id":1,"zip":"\\"-5\\\\","price":12345678901.1234567891}}'
        self.assertEqual(self.values(line, "--input-format", "json", *self.avro())[0]["price"],
                         "12345678901.1234567891")
        line = '{"key":1.10,"headers":{"h":2e0},"value":[-1, 123456789012345678901, 0.10000000000000000001]}'
        [record] = self.produce(line, "--input-format", "json")
        self.assertEqual((record["key"], record["headers"], record["value"]),
                         ("1.10", [["h", "2e0"]], "[-1,123456789012345678901,0.10000000000000000001]"))

    def test_a_schema_skips_blank_lines_and_reads_arrays(self):
        order = {"order_id": 1, "zip": "a"}
        self.assertEqual(len(self.values(f"\ufeff```\n{json.dumps(order)}\r\n\n \n```", *self.avro())), 1)
        for indent in (None, 1):
            values = self.values(json.dumps([order] * 2, indent=indent), *self.avro())
            self.assertEqual([(value["order_id"], value["zip"]) for value in values], [(1, "a")] * 2)

    def test_the_key_and_the_time_come_from_members(self):
        lines = ['{"id":7.0, "at":"2026-03-14T01:00+01:00"}', f'{{"id":"é","at":{MARCH_14}}}', '{"at":1}', '{"id":1}',
                 f'{{"id":1,"at":{MARCH_14}000}}', "id,at"]
        records = self.produce("\n".join(lines), "--key-field", "id", "--timestamp-field", "at", code=1)
        self.assertEqual([(r["key"], r["timestamp"], r["value"]) for r in records],
                         [("7", MARCH_14, lines[0]), ("é", MARCH_14, lines[1])])
        for part in ("3 was not written: field id", "4 was not written: field at", "1970 to 9999",
                     "--input-format csv"):
            self.assertIn(part, self.said)


class Csv(ProduceCase):
    def test_layouts_give_the_same_records(self):
        plain = 'id,name,price\n1,"Zoë, ""Z""",1234.5\n2,"a\nb",\n'
        semicolons = 'id;name;price\r\n1;"Zoë, ""Z""";1.234,5\r\n;;\r\n2;"a\nb";\r\n\r\n'
        for text in (plain, plain.encode("utf-16"), "\ufeff" + semicolons, "sep=;\n" + semicolons,
                     "Orders;;\nExported;2026-03-14;\n\n" + semicolons, "```csv\n" + plain + "id,name,price\n```\n",
                     'id\tname\tprice\t\r1\t"Zoë, ""Z"""\t1234.5\t\r2\t"a\nb"\t\t'):
            self.assertEqual(self.values(text, *CSV), ['{"id":1,"name":"Zoë, \\"Z\\"","price":1234.5}',
                                                       '{"id":2,"name":"a\\nb","price":null}'], text)

    def test_a_column_has_one_type_and_keeps_its_digits(self):
        text = ("zip,phone,long,exact,paid,list\n90210,+4930,123456789012345678901,0.10000000000000000001,TRUE,3\n"
                '01234,5,1,9007199254740993,false,"1,2"\n')
        self.assertEqual(self.values(text, *CSV), [
            '{"zip":"90210","phone":"+4930","long":"123456789012345678901","exact":0.10000000000000000001,'
            '"paid":true,"list":"3"}',
            '{"zip":"01234","phone":"5","long":"1","exact":9007199254740993,"paid":false,"list":"1,2"}'])
        self.assertIn("column zip is written as text, because it contains '01234'", self.said)

    def test_a_code_after_the_first_megabyte_stays_text(self):
        values = self.values("zip,note\n" + f"12345,{'x' * 100_000}\n" * 15 + "01234,y\n", *CSV)
        self.assertEqual([json.loads(value)["zip"] for value in values], [12345] * 15 + ["01234"])
        self.assertIn("""line 17: column zip: '01234' is read as "01234\"""", self.said)

    def test_an_ambiguity_names_its_option_before_anything_is_written(self):
        for text, options, decided, expected in (
                ("a;b\n1;2\n1;1.234\n", (), ("--decimal-mark", "comma"), '{"a":1,"b":1234}'),
                ('a,b\n1,2\n1,"1,234"\n', (), ("--decimal-mark", "point"), '{"a":1,"b":1234}'),
                ("a\n2026-03-14\n01/02/2026\n", ("--timestamp-field", "a"), ("--date-format", "dmy"),
                 '{"a":"01/02/2026"}'),
                ("a,b\n1,x\n1,é\n".encode("cp1252"), (), ("--encoding", "cp1252"), '{"a":1,"b":"é"}')):
            self.assertEqual(self.values(text, *CSV, *options, code=2), [])
            self.assertRegex(self.said, f"line 3: .*{decided[0]}")
            self.assertEqual(self.values(text, *CSV, *options, *decided)[1], expected)

    def test_bad_rows_are_reported_and_bad_headers_stop_the_command(self):
        self.assertEqual(self.values('a,b\n1,2\n3\n4,5,6\n"7,8\n9,10\n', *CSV, code=1),
                         ['{"a":1,"b":2}', '{"a":9,"b":10}'])
        self.assertEqual(self.said.count("was not written"), 3)
        for text, options, part in (("a,a\n1,2\n", (), "two columns"),
                                    ("a,b\n1,2\n", ("--key-field", "c"), "has: a, b"),
                                    ("1,2\n3,4\n", self.avro(), "add a header")):
            self.assertEqual(self.values(text, *CSV, *options, code=2), [])
            self.assertIn(part, self.said)
        self.assertEqual(self.values("", *CSV), [])

    def test_a_header_that_is_narrower_than_the_rows_is_no_title(self):
        self.assertEqual(self.values("a\n1,5\n\u22122,5\n", *CSV), ['{"a":1.5}', '{"a":-2.5}'])
        self.assertEqual(self.values("a,b\nw,x,\ny,z,\n", *CSV), ['{"a":"w","b":"x"}', '{"a":"y","b":"z"}'])

    def test_an_avro_schema_types_the_columns(self):
        path = self.file("Orders.CSV", "Order ID;Zip;Price;Day;Paid;Shop\n1;01234;1.234,5 €;14/03/2026;yes;x\n"
                                       "2.0;;NULL;01/02/2026;0;y\n")
        key = self.file("key.avsc", json.dumps({"type": "record", "name": "Key", "fields": [ORDER["fields"][1]]}))
        records = self.produce("", self.file("a.csv", "zip,order_id\n123,1\n"), *self.avro(), "--key-field", "zip",
                               "--key-schema", key)
        self.assertEqual(records[0]["decodedKey"], {"zip": "123"})
        records = self.produce("", path, *self.avro(), "--key-field", "shop", "--key-field", "zip", "--timestamp-field",
                               "day", "--null-marker", "NULL", code=1)
        self.assertEqual([(r["key"], r["timestamp"], r["decodedValue"]) for r in records], [
            ('{"shop":"x","zip":"01234"}', MARCH_14,
             {"order_id": 1, "zip": "01234", "price": "1234.5000000000", "day": "2026-03-14", "paid": True})])
        self.assertIn("line 3 was not written: field zip", self.said)
        values = self.values("order_id,zip,price,day,shop\n2.0,,NULL,2026-02-01 00:00,y\n", *CSV, *self.avro(),
                             "--null-marker", "NULL")
        self.assertEqual(values, [{"order_id": 2, "zip": "", "price": None, "day": "2026-02-01", "paid": None}])
        self.assertIn("the schema lacks them: shop", self.said)

    def test_an_empty_cell_does_not_become_a_zero(self):
        proto = self.file("m.proto",
                          'syntax = "proto3"; message M { int32 n = 1; optional int32 m = 2; string s = 3; }')
        self.assertEqual(self.values("n,m,s\n1,,007\n,2,x\n", *CSV, "--value-schema", proto, code=1),
                         [{"n": 1, "s": "007"}])
        self.assertIn("line 3 was not written: column n", self.said)
        schema = self.file("s.json", json.dumps({"type": "object", "required": ["a"], "properties": {
            "a": {"type": ["integer", "null"]}, "b": {"type": "integer"}, "c": {"type": "string"}}}))
        self.assertEqual(self.values("a,b,c\n,,1\n", *CSV, "--value-schema", schema), [{"a": None, "c": "1"}])
        self.weir("produce", "t2", *CSV, "--value-schema", "latest", stdin=b"a,c\n1,2\n")

    def test_a_text_cell_does_not_change_the_numbers_of_its_column(self):
        comma = ("--decimal-mark", "comma")
        for rows, options, expected in ((["1.234", "k.A.", "5"], comma, [1234, "k.A.", 5]),
                                        (["1.234", "k.A.", "12,5"], (), [1234, "k.A.", 12.5]),
                                        (["1,234", "n/a", "n/a"], ("--decimal-mark", "point"), [1234, "n/a", "n/a"]),
                                        (["x" * 100_000] * 15 + ["1.234"], comma, ["x" * 100_000] * 15 + [1234])):
            values = self.values("id;amt\n" + "".join(f"1;{row}\n" for row in rows), *CSV, *options)
            self.assertEqual([json.loads(value)["amt"] for value in values], expected)
            self.assertIn("is read as 1234", self.said)
        self.assertEqual(self.values("id;amt\n2;1.234\n3;k.A.\n", *CSV, code=2), [])
        self.assertIn("--decimal-mark", self.said)

    def test_a_key_depends_on_its_own_cells(self):
        for cell, key, others in (("12.0", "12", ("1", "x")), ("TRUE", "true", ("false", "x")),
                                  ("1.000", "1.000", ("1,5", "1.5"))):
            for other in others:
                records = self.produce(f"a;b\n{cell};1\n{other};1\n", *CSV, "--key-field", "a")
                self.assertEqual(records[0]["key"], key, other)
        for rest in ("", "01,x,other\n"):
            records = self.produce("a,b,n\n1,1,new\n" + rest, *CSV, "--key-field", "a", "--key-field", "b")
            self.assertEqual(records[0]["key"], '{"a":1,"b":1}')
        text, options = "order_id,zip,day\n1,a,01/02/2026\n2,a,14/03/2026\n", (*CSV, *self.avro(), "--key-field", "day")
        self.assertEqual(self.produce(text, *options, code=2), [])
        self.assertEqual(self.produce(text, *options, "--date-format", "dmy")[0]["key"], "2026-02-01")

    def test_two_digit_years_are_those_of_posix(self):
        for days in (["3/14/1927", "1/15/27", "12/31/68"], ["3/14/2026", "1/1/69"]):
            values = self.values("order_id,zip,day\n" + "".join(f"1,a,{day}\n" for day in days), *CSV, *self.avro())
            self.assertEqual([value["day"] for value in values], [
                time.strftime("%Y-%m-%d", time.strptime(day, "%m/%d/%y" if day[-3] == "/" else "%m/%d/%Y"))
                for day in days])
            self.assertRegex(self.said, "line 3: .*1969 to 2068")
            self.assertEqual(self.said.count("1969 to 2068"), 1)

    def test_a_named_column_that_the_schema_lacks_causes_a_warning(self):
        self.produce("order_id,zip,Updated,shop\n1,a,2026-03-14,x\n", *CSV, *self.avro(), "--timestamp-field",
                     "Updated", "--key-field", "shop")
        self.assertIn("the schema lacks them: Updated, shop", self.said)

    def test_an_id_that_a_spreadsheet_has_rounded_is_rejected(self):
        text = "order_id;zip\n1.23457E+15;a\n1,23457E+15;a\n1E+15;a\n1e+05;a\n1.23456789012E+11;a\n"
        self.assertEqual([value["order_id"] for value in self.values(text, *CSV, *self.avro(), code=1)],
                         [100_000, 123_456_789_012])
        self.assertEqual(self.said.count("looks rounded"), 3)
        records = self.produce("id,mass\n1.23457E+15,1\n7,1.23457E+15\n", *CSV, "--key-field", "id", code=1)
        self.assertEqual([record["value"] for record in records], ['{"id":7,"mass":1.23457E+15}'])

    def test_excel_booleans_and_accounting_zeros(self):
        text = ("order_id;zip;price;paid\n1;a; $-   ;WAHR\n1;a;-   €;FALSCH\n1;a;$ -;ИСТИНА\n1;a;0;FAŁSZ\n"
                "1;a;-;VRAI\n")
        self.assertEqual([(float(v["price"]), v["paid"]) for v in self.values(text, *CSV, *self.avro(), code=1)],
                         [(0, True), (0, False)] * 2)

    def test_an_enum_of_strings_takes_digits(self):
        schema = self.file("s.json", json.dumps({"properties": {
            "a": {"enum": ["1", "2", None]}, "b": {"const": "true"}, "c": {"enum": [1, "x"]}}}))
        self.assertEqual(self.values("a,b,c\n1,true,1\n", *CSV, "--value-schema", schema),
                         [{"a": "1", "b": "true", "c": 1}])

    def test_the_columns_follow_the_schema_that_the_subject_settings_choose(self):
        proto = 'syntax = "proto3"; message M { %s }'
        full, part = self.file("a.proto", proto % "string s = 1;"), self.file("b.proto", proto % "")
        for strategy in ("RecordNameStrategy", "TopicRecordNameStrategy"):
            setting = f"value.subject.name.strategy={strategy}\n"
            options = (*CSV, "--value-message", "M", "--schema-registry-config", self.file("r.properties", setting))
            self.produce("s\n1\n", *options, "--value-schema", full)
            topic = f"t{self.topics}"
            self.weir("produce", topic, *options, "--value-schema", "latest", stdin=b"s\n2\n")
            self.file("r.properties", setting + "use.latest.version=true\n")
            self.weir("produce", topic, *options, "--value-schema", part, stdin=b"s\n3\n")
            lines = self.weir("consume", topic, "--value-format", "schema").splitlines()
            self.assertEqual([json.loads(line)["s"] for line in lines], ["1", "2", "3"])

    def test_the_rows_of_an_open_pipe_are_written(self):
        self.weir("topic", "create", "t")
        with subprocess.Popen(self.command("weir", "produce", "t", *CSV, "--quiet"), stdin=subprocess.PIPE) as process:
            process.stdin.write(b"a,b\n1,x\n")
            process.stdin.flush()
            wait_until(lambda: any(b'{"a":1,"b":"x"}' in path.read_bytes()
                                   for path in pathlib.Path(self.data).glob("log/t-0/*.log")))
        self.assertEqual(process.returncode, 0)
