"""A Weir pipeline and the tool exchange Avro, Protobuf and JSON Schema records with confluent-kafka's serializers."""
import contextlib
import http.server
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request

from served import DRIVERS, FULL, TIMEOUT, WEIR, Process, installed, program, run, skip

PIPELINE = os.path.join(os.environ["WEIR_BIN_DIR"], "schema_pipeline")
PROTOS = pathlib.Path(__file__).resolve().parents[1] / "schemas" / "protos"
FORMATS = ("avro", "protobuf", "json")
PARTITIONS = 4
COUNT = 20  # of each batch of records
OUTAGE_SECONDS = 60 if FULL else 2


def avro(name, *fields, **attributes):
    return {"type": "avro", "text": json.dumps({"type": "record", "name": name, "fields": fields, **attributes})}


def json_schema(**properties):
    return {"type": "json", "text": json.dumps({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Sale", "type": "object", "additionalProperties": False, "required": ["item", "cents"],
        "properties": {name: {"type": kind} for name, kind in properties.items()}})}


ITEM = {"name": "item", "type": "string"}
NAME = {"name": "name", "type": "string"}
AVRO_VERSIONS = (avro("Order", ITEM, {"name": "cents", "type": "int"}),
                 avro("Order", {"name": "gift", "type": "boolean", "default": False},
                      {"name": "cents", "type": "long"}, ITEM))
JSON_VERSIONS = (json_schema(item="string", cents="integer"),
                 json_schema(item="string", cents="integer", gift="boolean"))


def order(kind, number, cents):
    if kind == "protobuf":
        return {"item": f"thé {number}", "price": {"cents": str(cents)}}
    return {"item": f"thé {number}", "cents": cents}


class Gate(http.server.ThreadingHTTPServer):
    """A proxy in front of the test's registry. While `status` is set, it answers every request with that."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
            status, answer = self.server.status, b"{}"
            if status:
                self.server.refused.set()
            else:
                request = urllib.request.Request(self.server.target + self.path, body, dict(self.headers))
                try:
                    response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
                except urllib.error.HTTPError as error:
                    response = error
                with response:
                    status, answer = response.status, response.read()
            self.send_response(status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_POST = forward

        def log_message(self, *_):
            pass

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.target, self.status, self.refused = target, None, threading.Event()
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *details):
        self.shutdown()
        super().__exit__(*details)


class Case(unittest.TestCase):
    def setUp(self):
        python = installed("python") / "bin/python"
        if not os.path.exists(PIPELINE):
            skip("schema_pipeline was not built")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.data = self.folder / "data"
        self.schemas = {"avro": AVRO_VERSIONS, "json": JSON_VERSIONS, "protobuf": self.compile_protos()}
        server = self.enterContext(Process(WEIR, "serve", "--data", self.data, "--listen", "127.0.0.1:0",
                                           "--schema-registry", "127.0.0.1:0"))
        address = server.line().removeprefix("listening on ")
        self.url = self.registry_url(server.line().removeprefix("schema registry on "))
        self.peer = self.enterContext(Process(python, "-B", DRIVERS / "serializers.py", address, self.url))
        for topic in ("prices", "wishes", "offers", *(f"{kind}-{end}" for kind in FORMATS for end in ("in", "out"))):
            self.weir("topic", "create", topic, "--partitions", str(PARTITIONS))

    def registry_url(self, built_in):
        return built_in

    def compile_protos(self):
        """The second version has another field, and another message in front."""
        protos = shutil.copytree(PROTOS, self.folder / "protos")
        source = protos / "shop" / "order.proto"
        versions = []
        for name in ("v1", "v2"):
            run(program("protoc"), f"-I{protos}", "--include_imports", f"-o{protos / name}", source)
            versions.append({"type": "protobuf", "text": str(protos / name)})
            source.write_text(
                source.read_text().replace("message Order {", "message Gift {} message Order { bool gift = 6;"))
        return versions

    def weir(self, *arguments, stdin=""):
        return run(WEIR, "--data", self.data, *arguments, stdin=stdin).stdout

    def call(self, function, **arguments):
        print(json.dumps([function, arguments]), file=self.peer.child.stdin)
        return json.loads(self.peer.line())

    @contextlib.contextmanager
    def pipeline(self, *settings):
        with Process(PIPELINE, self.data, *settings) as process:
            def end_peer_if_pipeline_fails():
                if process.child.wait():
                    self.peer.child.kill()  # or it would wait for records until the timeout

            threading.Thread(target=end_peer_if_pipeline_fails, daemon=True).start()
            yield
            process.child.terminate()
            self.assertEqual(process.child.wait(TIMEOUT), 0)

    def write_batch(self, kind, batch, **options):
        """Odd batches have the second version of the schema."""
        extra = {"gift": True} if batch % 2 else {}
        records = [(f"k{n}", order(kind, n, n + 1) | extra) for n in range(batch * COUNT, (batch + 1) * COUNT)]
        self.call("produce", topic=f"{kind}-in", records=records, value_schema=self.schemas[kind][batch % 2], **options)

    def expect_output(self, kind, batches, headers=()):
        count = batches * COUNT
        extra = {} if kind == "protobuf" else {"note": None}
        self.assertCountEqual(
            self.call("consume", topic=f"{kind}-out", count=count, partitions=PARTITIONS,
                      value_schema=self.schemas[kind][0]),
            [[f"k{n}", order(kind, n, n + 2) | extra, list(headers)] for n in range(count)])

    def write_join_inputs(self):
        """The keys of the two topics have different schema ids, so equal keys are in different partitions."""
        self.call("produce", topic="prices", key_schema=avro("Item", NAME), value_schema=AVRO_VERSIONS[0],
                  records=[({"name": f"k{n}"}, order("avro", n, n)) for n in range(COUNT)])
        self.call("produce", topic="wishes", key_schema=avro("Item", NAME, {"name": "shop", "type": "int"}),
                  records=[({"name": f"k{n}", "shop": n}, f"wish {n}") for n in range(COUNT)])

    def expect_join(self):
        self.assertCountEqual(
            self.call("consume", topic="offers", count=COUNT, partitions=PARTITIONS, key_schema={"type": "avro"},
                      value_schema={"type": "avro"}),
            [[{"name": f"k{n}"}, order("avro", n, n) | {"note": f"wish {n}"}, []] for n in range(COUNT)])

    def check_exchange(self, settings, flags):
        """Batches 0 and 1 are Python's, and batch 2 is the tool's."""
        for kind in FORMATS:
            self.write_batch(kind, 0)
            self.write_batch(kind, 1)
            lines = "".join(f"k{n}\t{json.dumps(order(kind, n, n + 1))}\n" for n in range(2 * COUNT, 3 * COUNT))
            message = ("--value-message", "Order") if kind == "protobuf" else ()
            self.weir("produce", f"{kind}-in", "--parse-key", "--value-schema", "latest", *message, *flags, stdin=lines)
        self.write_join_inputs()
        with self.pipeline(*settings):
            for kind in FORMATS:
                with self.subTest(kind):
                    self.expect_output(kind, 3)
            self.expect_join()
        for kind in FORMATS:
            printed = self.weir("consume", f"{kind}-in", "--value-format", "schema", *flags).splitlines()
            self.assertCountEqual([json.loads(line)["item"] for line in printed],
                                  [f"thé {n}" for n in range(3 * COUNT)])
        self.assertEqual(json.loads(self.weir("state", "get", "shop", "prices", '{"name":"k7"}')),
                         order("avro", 7, 7) | {"note": None})
        stored = self.weir("state", "get", "shop", "orders", "k7", "--value-subject", "protobuf-out-value", *flags)
        self.assertEqual(json.loads(stored), order("protobuf", 7, 8) | {"tags": {}, "lines": []})


class BuiltIn(Case):
    def test_all_formats_change_their_schema_and_avro_keys_join(self):
        self.check_exchange((), ())

    def test_ids_in_headers(self):
        for kind in FORMATS:
            self.write_batch(kind, 0, in_header=True)
        with self.pipeline():  # the input's header must not reach the output
            for kind in FORMATS:
                self.expect_output(kind, 1)
        with self.pipeline("application.id=other", "value.schema.id.serializer=HeaderSchemaIdSerializer"):
            for kind in FORMATS:
                records = self.call("consume", topic=f"{kind}-out", count=2 * COUNT, partitions=PARTITIONS,
                                    value_schema=self.schemas[kind][0])
                self.assertCountEqual([record[:2] for record in records if record[2] == ["__value_schema_id"]],
                                      [record[:2] for record in records if not record[2]])

    def test_an_outage_or_a_missing_registry_loses_no_record(self):
        skipping = "deserialization.exception.handler=continue"
        self.write_batch("avro", 0)
        missing = subprocess.run([PIPELINE, self.data, skipping, "schema.registry.url=none"], capture_output=True,
                                 text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(missing.returncode, 1)
        self.assertIn("needs a schema registry", missing.stderr)
        with Gate(self.url) as gate, self.pipeline(skipping, f"schema.registry.url={gate.url}"):
            self.expect_output("avro", 1)
            for status, kind, batch, seconds in ((503, "avro", 1, OUTAGE_SECONDS), (401, "json", 0, 0)):
                gate.status = status
                gate.refused.clear()
                self.write_batch(kind, batch)
                self.assertTrue(gate.refused.wait(TIMEOUT))
                time.sleep(seconds)  # the length of the outage; nothing waits for it
                gate.status = None
                self.expect_output(kind, batch + 1)
