"""Weir's registry client, through `weir schema`, against Apicurio."""
import json
import unittest
import urllib.request

import apicurio
import served

MONEY = {"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "long"}]}


def order(*more):
    return json.dumps({"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}, *more]})


class Apicurio(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.url = cls.enterClassContext(apicurio.running())

    def schema(self, *arguments, stdin="", code=0, url=None):
        done = served.run(served.WEIR, "schema", *arguments, "-o", "json", "--schema-registry", url or self.url,
                          stdin=stdin, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def test_all_formats_are_registered_and_read(self):
        # Apicurio recognizes a JSON Schema by its $schema.
        json_schema = '{"$schema":"http://json-schema.org/draft-07/schema#","type":"object"}'
        for kind, text, part in (("avro", order(), "Order"), ("json", json_schema, "object"),
                                 ("protobuf", 'syntax = "proto3"; message Tea { string sort = 1; }', "sort = 1")):
            subject = f"shop {kind}-value"
            registered, = self.schema("register", subject, "-", "--type", kind, stdin=text)
            self.assertEqual(registered["version"], 1)
            self.assertEqual(self.schema("register", subject, "-", "--type", kind, stdin=text), [registered])
            for selection in ([subject], [subject, "--version", "1"], ["--id", str(registered["id"])]):
                found, = self.schema("get", *selection)
                self.assertEqual((found["id"], found["schemaType"]), (registered["id"], kind.upper()))
                self.assertIn(part, found["schema"])
            self.assertIn(subject, [row["subject"] for row in self.schema("list")])

    def test_references(self):
        self.schema("register", "money", "-", "--type", "avro", stdin=json.dumps(MONEY))
        registered, = self.schema("register", "priced", "-", "--type", "avro", "--reference", "Money=money",
                                  stdin=order({"name": "price", "type": "Money"}))
        found, = self.schema("get", "--id", str(registered["id"]))
        self.assertEqual(found["references"], [{"name": "Money", "subject": "money", "version": 1}])

    def test_compatibility(self):
        self.schema("register", "strict", "-", "--type", "avro", stdin=order())
        request = urllib.request.Request(f"{self.url}/config/strict", b'{"compatibility":"BACKWARD"}',
                                         {"Content-Type": "application/json"}, method="PUT")
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
        required = {"name": "count", "type": "int"}
        self.schema("check", "strict", "-", "--type", "avro", stdin=order({**required, "default": 1}))
        verdict, = self.schema("check", "strict", "-", "--type", "avro", stdin=order(required), code=1)
        self.assertFalse(verdict["compatible"])
        self.schema("register", "strict", "-", "--type", "avro", stdin=order(required), code=2)

    def test_only_the_registrys_own_answer_is_not_found(self):
        self.schema("get", "--id", "99999", code=3)
        self.schema("get", "nothing", code=3)
        self.schema("get", "--guid", "f81d4fae-7dec-11d0-a765-00a0c91e6bf6", code=4)
        self.schema("get", "--id", "1", url=self.url.replace("ccompat", "other"), code=4)
