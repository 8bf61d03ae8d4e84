"""`weir produce` and `weir consume` with schemas."""
import json
import pathlib
import socket

from support import Case

AVRO = '{"type":"record","name":"Order","fields":[{"name":"item","type":"string"},{"name":"cents","type":"long"}]}'
PROTO = 'syntax = "proto3"; message Other {} message Order { string item = 1; int32 cents = 2; }'
JSON = '{"type":"object","properties":{"cents":{"type":"integer"}},"required":["cents"]}'
TEA = b'{"item":"tea","cents":250}\n'
TEA_AVRO = "000000000106746561f403"


class SchemaRecords(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "orders")

    def file(self, name, text):
        path = pathlib.Path(self.folder, name)
        path.write_text(text)
        return str(path)

    def produce_tea(self):
        self.weir("produce", "orders", "--value-schema", self.file("order.avsc", AVRO), stdin=TEA)

    def test_each_format_has_the_registry_bytes_and_prints_as_json(self):
        self.produce_tea()
        for topic, name, text, flags in (("p", "o.proto", PROTO, ("--value-message", "Order")),
                                         ("j", "o.json", JSON, ())):
            self.weir("topic", "create", topic)
            self.weir("produce", topic, "--value-schema", self.file(name, text), *flags, stdin=TEA)
        stored = {"orders": TEA_AVRO, "p": "000000000202020a0374656110fa01", "j": "0000000003" + TEA.strip().hex()}
        for topic, expected in stored.items():
            self.assertEqual(self.weir("consume", topic, "--value-format", "hex").decode().strip(), expected)
            self.assertEqual(self.weir("consume", topic, "--value-format", "schema"), TEA)
        self.assertEqual(self.weir("consume", "orders"), bytes.fromhex(TEA_AVRO) + b"\n")
        self.assertIn("try --value-format schema", self.stderr)

    def test_an_id_that_is_not_registered_for_the_topic_is_reported(self):
        schema = self.file("order.avsc", AVRO)
        self.weir("schema", "register", "other", schema)
        self.weir("produce", "orders", "--input-format", "json",
                  stdin=json.dumps({"value": {"hex": TEA_AVRO}}).encode())
        for run, warnings in enumerate((1, 0)):
            for command in (("consume", "orders", "--value-format", "schema"),
                            ("export", "orders", "--to-dir", f"{self.folder}/out{run}")):
                self.weir(*command)
                self.assertEqual(self.stderr.count("belongs to subject other"), warnings, self.stderr)
            self.weir("schema", "register", "orders-value", schema)

    def test_a_new_subject_for_a_topic_that_has_schema_ids_is_reported(self):
        self.weir("produce", "orders", "--input-format", "json",
                  stdin=json.dumps({"value": {"hex": TEA_AVRO}}).encode())
        for subject, warnings in (("orders-key", 0), ("other-value", 0), ("orders-value", 1), ("orders-value", 0)):
            self.weir("schema", "register", subject, self.file("order.avsc", AVRO))
            self.assertEqual(self.stderr.count("already has records with schema id 1"), warnings, self.stderr)

    def test_keys_headers_and_tombstones(self):
        self.produce_tea()
        self.weir("produce", "orders", "--key-schema", self.file("key.avsc", '"string"'), "--value-schema", "1",
                  "--schema-id-header", "--parse-key", "--null-marker", "-", stdin=b'"a"\t' + TEA + b'"b"\t-\n')
        formats = ("--key-format", "schema", "--value-format", "schema")
        self.assertEqual(self.weir("consume", "orders", "--print-key", *formats),
                         b"null\t" + TEA + b'"a"\t' + TEA + b'"b"\tnull\n')
        record = json.loads(self.weir("consume", "orders", "-o", "json", *formats).splitlines()[1])
        self.assertEqual((record["value"], record["decodedKey"], record["decodedValue"]),
                         ({"hex": "06746561f403"}, "a", json.loads(TEA)))
        self.assertEqual([name for name, _ in record["headers"]], ["__key_schema_id", "__value_schema_id"])

    def test_json_records_convert_a_topic(self):
        self.weir("produce", "orders", "--value-schema", self.file("o.avsc", AVRO), "--schema-id-header", stdin=TEA)
        lines = self.weir("consume", "orders", "-o", "json", "--value-format", "schema")
        lines += b'{"value":' + TEA.strip() + b"}\n" + json.dumps({"value": TEA.decode()}).encode() + b"\n"
        self.weir("topic", "create", "copy")
        self.weir("produce", "copy", "--input-format", "json", "--value-schema", self.file("o.json", JSON), stdin=lines)
        self.assertEqual(self.weir("consume", "copy", "--value-format", "schema"), TEA * 3)

    def test_bad_lines_and_bad_records_are_reported_and_the_others_pass(self):
        self.produce_tea()
        self.assert_fails(1, "line 1 was not written", "cents", stdin=b'{"item":"a","cents":"x"}\n' + TEA,
                          arguments=("produce", "orders", "--value-schema", "latest"))
        self.weir("produce", "orders", stdin=b"hi\n")
        self.produce_tea()
        self.assertEqual(self.weir("consume", "orders", "--value-format", "schema", code=6),
                         TEA * 2 + b"<invalid schema: 0x6869>\n" + TEA)
        self.assertIn("orders-0 offset 2", self.stderr)

    def test_mistakes_name_the_next_step(self):
        for code, part, flags in ((2, "weir schema register orders-value", ("--value-schema", "latest")),
                                  (2, ".avsc", ("--value-schema", "order")),
                                  (3, "7", ("--value-schema", "7")),
                                  (2, "--value-schema", ("--schema-id-header",)),
                                  (2, "--parse-key", ("--key-schema", "latest"))):
            self.assert_fails(code, part, arguments=("produce", "orders", *flags), stdin=TEA)
        self.produce_tea()
        self.assert_fails(2, "cannot register", stdin=b"1\n",
                          arguments=("produce", "orders", "--value-schema", self.file("int.avsc", '"int"')))

    def test_a_group_does_not_commit_what_an_unavailable_registry_kept_from_being_printed(self):
        self.produce_tea()
        with socket.socket() as refusing:  # bound, but not listening
            refusing.bind(("127.0.0.1", 0))
            url = f"http://127.0.0.1:{refusing.getsockname()[1]}"
            settings = self.file("registry.properties", "max.retries=0\n")
            self.assertEqual(self.weir("consume", "orders", "--group", "g", "--schema-registry", url,
                                       "--schema-registry-config", settings, code=4), b"")
        self.assertEqual(self.weir("consume", "orders", "--group", "g", "--value-format", "schema"), TEA)
