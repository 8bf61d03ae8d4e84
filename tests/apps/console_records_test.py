"""The console's API for records, schemas and dead letters."""
import collections
import concurrent.futures
import json
import pathlib
import signal
import subprocess
import urllib.parse

import console_guards_test
from console_support import Console, ConsoleCase, basic
from nodes import Nodes
from schema_records_test import AVRO, JSON, PROTO, TEA, TEA_AVRO
from serve_test import ServeCase
from support import BIN, TIMEOUT, wait_until

WITH_CONSOLE = ("--console", "0", "--console-allow-writes")
MARKUP = "<img src=x onerror=alert(1)>"


def field(text, kind="text", size=None, **more):
    return {"size": str(len(text.encode()) if size is None else size), "format": kind, "text": text,
            "truncated": False, **more}


def values(page):
    return [record["value"]["text"] for record in page["records"]]


def kinds(page):
    return [notice["kind"] for notice in page["notices"]]


class RecordsCase(ServeCase):
    auth = None

    def start(self, *command):
        """Starts a program with a console that allows writes, and directs the requests to it."""
        flags = ("--listen", "0", "--allow-writes") if "console" in command else WITH_CONSOLE
        self.console = Console([*command, *flags])
        self.addCleanup(self.console.close)
        return self.console.process

    def call(self, target, body=None):
        reply = self.console.request(target.removeprefix("/"), body, auth=self.auth)
        return reply.status, reply.json

    def get(self, path, status=200, **query):
        code, answer = self.call(path + ("?" + urllib.parse.urlencode(query) if query else ""))
        self.assertEqual(code, status, answer)
        return answer

    def post(self, path, status=200, **body):
        code, answer = self.call(path, body)
        self.assertEqual(code, status, answer)
        return answer

    def records(self, topic="t", **query):
        return self.get(f"/topics/{topic}/records", **query)

    def scan(self, topic="t", **query):
        """The values of all pages."""
        page = self.records(topic, **query)
        found = values(page)
        while not page["complete"]:
            self.assertEqual(page["notices"], [])
            page = self.records(topic, **query, cursor=page["next"])
            found += values(page)
        return found

    def follow(self, cursor, count):
        """Returns the next `count` values, the kinds of all notices but outages, and the cursor behind them."""
        found, notices = [], []

        def has_all():
            nonlocal cursor
            status, page = self.call(f"/topics/t/records?cursor={cursor}&waitMs=1000")
            self.assertIn(status, (200, 503), page)
            if status == 200:
                cursor = page["next"]
                found.extend(values(page))
                notices.extend(kind for kind in kinds(page) if kind != "unavailable")
            return len(found) >= count

        wait_until(has_all)
        return found, notices, cursor


class Records(RecordsCase):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "t", "--partitions", "4")
        self.server = self.start(*self.command("weir", "serve", "--listen", "0"))

    def test_fields_are_exact_and_searchable(self):
        headers = [{"name": MARKUP, "value": {"format": "hex", "text": "c328"}}, {"name": "n"}]
        written = self.post("/topics/t/records", key={"format": "long", "text": "9007199254740993"}, value=MARKUP,
                            headers=headers, partition=1, timestamp="1767225600000")
        self.assertEqual(written, {"topic": "t", "partition": 1, "offset": "0"})
        self.post("/topics/t/records", key="", value="é" * 3000 + "needle", partition=1)
        self.post("/topics/t/records", partition=1)
        empty, large, first = self.records(keyFormat="long")["records"]
        self.assertEqual(first, {
            "partition": 1, "offset": "0", "timestamp": "1767225600000", "key": field("9007199254740993", "long", 8),
            "value": field(MARKUP), "headersOmitted": 0,
            "headers": [{"name": MARKUP, "value": field("c328", "hex", 2)}, {"name": "n", "value": None}]})
        self.assertEqual((empty["key"], empty["value"]), (None, None))
        self.assertEqual(large["value"], field("é" * 2048, size=6006, truncated=True))
        whole = self.get("/topics/t/records/1/1")
        self.assertEqual((whole["key"], whole["value"]), (field(""), field("é" * 3000 + "needle")))

        self.assertEqual(self.scan(contains="needle"), ["é" * 2048])
        self.assertEqual(self.scan(key="9007199254740993", keyFormat="long"), [MARKUP])
        self.assertEqual(self.scan(contains="c328", **{"in": "headers"}), [MARKUP])
        self.assertEqual(self.scan(contains="c328", **{"in": "key,value"}), [])
        self.assertEqual(self.records(partition=1, limit=1)["scanned"], {"records": "1", "bytes": "0", "partitions": [
            {"partition": 1, "from": "2", "to": "3", "logStart": "0", "end": "3"}]})

        self.assertEqual(self.post("/topics/t/records", resend={"partition": 1, "offset": "0"})["offset"], "3")
        copy = self.get("/topics/t/records/1/3", keyFormat="long")
        self.assertEqual({**copy, "offset": "0", "timestamp": first["timestamp"]}, first)
        self.assertEqual(self.weir("group", "list", "-o", "json"), b"")

    def test_keys_are_partitioned_as_by_java(self):
        # The hashes are those of Kafka's UtilsTest.testMurmur2.
        for key, murmur2 in (("21", -973932308), ("foobar", -790332482), ("abc", 479470107)):
            self.assertEqual(self.post("/topics/t/records", key=key)["partition"], (murmur2 & 0x7fffffff) % 4)

    def test_mistakes_change_nothing(self):
        for query in ({"from": "yesterday"}, {"format": "xml"}, {"cursor": "1.2"}, {"partition": "-1"}, {"in": "x"},
                      {"waitMs": 1}, {"limit": 501}):
            self.records(status=400, **query)
        self.records(partition=4, status=404)
        self.records("missing", status=404)
        self.assertIn("offset 9007199254740993", self.get("/topics/t/records/0/9007199254740993", 404)["error"])
        for body in ({"value": 1}, {"partition": 4}, {"headers": [1]}, {"vaule": "x"}, {"resend": {"partition": 0}},
                     {"value": {"format": "json", "text": "{"}}):
            self.post("/topics/t/records", 400, **body)
        self.post("/topics/missing/records", 404)
        self.post("/topics/_schemas/records", 400)
        self.assertEqual(self.get("/schemas"), {"subjects": [], "complete": True})
        self.assertEqual(self.get("/dead-letters"), {"topics": []})
        self.assertEqual([json.loads(line)["topic"] for line in self.weir("topic", "list", "-o", "json").splitlines()],
                         ["t"])
        self.assertEqual(self.scan(), [])

    def test_schemas_are_listed_and_decode_records(self):
        self.console.stop()
        self.server = self.start(*self.command("weir", "serve", "--listen", "0", "--schema-registry", "0"))
        for name, text, flags in (("o.avsc", AVRO, ()), ("o.proto", PROTO, ("--value-message", "Order")),
                                  ("o.json", JSON, ())):
            path = pathlib.Path(self.folder, name)
            path.write_text(text)
            self.weir("topic", "create", name)
            self.weir("produce", name, "--value-schema", str(path), *flags, stdin=TEA)
        tea = TEA.strip().decode()
        for number, (topic, kind, size) in enumerate((("o.avsc", "avro", 11), ("o.proto", "protobuf", 15),
                                                      ("o.json", "json", 31)), 1):
            found = self.records(topic, contains='"cents":250')["records"]
            self.assertEqual([record["value"] for record in found], [field(tea, kind, size, schemaId=number)])
        self.post("/topics/o.avsc/records", value={"format": "schema", "text": tea})
        self.assertEqual(self.scan("o.avsc", format="hex"), [TEA_AVRO] * 2)

        listed = [json.loads(line) for line in self.weir("schema", "list", "-o", "json").splitlines()]
        self.assertEqual(self.get("/schemas")["subjects"], listed)
        self.assertEqual(self.get("/schemas/o.avsc-value"),
                         {"subject": "o.avsc-value", "compatibility": "BACKWARD", "versions": [1]})
        self.assertEqual(json.loads(self.get("/schemas/o.avsc-value/versions/latest")["schema"]), json.loads(AVRO))
        self.assertIn("message Order", self.get("/schemas/o.proto-value/versions/1")["schema"])
        self.get("/schemas/missing", 404)

        settings = self.file("registry", max_retries=0)
        self.start(*self.command("weir", "console", "--schema-registry-config", settings, "--schema-registry",
                                 self.console.find(r"schema registry on (\S+)\n")))
        self.assertEqual(self.get("/schemas/o.avsc-value")["compatibility"], "BACKWARD")
        self.assertEqual(self.scan("o.avsc", contains="250"), [tea] * 2)
        self.server.terminate()
        self.server.wait(TIMEOUT)
        page = self.records("o.proto")
        self.assertEqual((page["records"][0]["value"]["format"], kinds(page)), ("hex", ["undecoded"]))
        self.records("o.proto", contains="250", status=503)

    def test_long_polls_leave_room_and_end_at_shutdown(self):
        target = f"/topics/t/records?cursor={self.records()['tail']}&waitMs=25000"
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            polls = [pool.submit(self.call, target) for _ in range(24)]
            wait_until(lambda: sum(poll.done() for poll in polls) >= 10)
            waiting = [poll for poll in polls if not poll.done()]
            for status, page in (poll.result() for poll in polls if poll not in waiting):
                self.assertTrue(status == 429 or page["retryAfterMs"] == 1000, page)
            self.assertEqual(self.scan(), [])
            self.server.terminate()
            self.assertEqual(self.server.wait(TIMEOUT), 0)
            for poll in waiting:
                self.assertTrue(poll.exception() or poll.result()[0] != 200 or poll.result()[1]["retryAfterMs"] > 0)


class Tail(RecordsCase):
    def test_a_tail_continues_across_restarts_of_the_server_and_of_the_console(self):
        self.weir("topic", "create", "t")
        self.serve("--listen", "0")
        self.weir("produce", "t", stdin=b"old\n")
        console = self.start(*self.command("weir", "console"))
        cursor = self.records()["tail"]
        self.weir("produce", "t", stdin=b"a\nb\n")
        found, notices, cursor = self.follow(cursor, 2)
        self.assertEqual((found, notices), (["a", "b"], []))

        self.server.kill()
        self.server.wait()
        self.serve("--listen", "0")
        self.weir("produce", "t", stdin=b"c\n")
        found, notices, cursor = self.follow(cursor, 1)
        self.assertEqual((found, notices), (["c"], []))

        console.kill()
        self.weir("topic", "alter", "t", "--partitions", "2")
        self.weir("produce", "t", "--partition", "1", stdin=b"d\n")
        self.server.terminate()
        self.server.wait()
        self.start(*self.command("weir", "console"))
        found, notices, cursor = self.follow(cursor, 1)
        self.assertEqual((found, notices, self.scan(cursor=cursor)), (["d"], [], []))

    def test_a_remote_tail_notices_a_recreated_topic(self):
        address = self.serve("--listen", "0")
        self.client(address, "topic", "create", "t")
        self.client(address, "produce", "t", stdin=b"".join(b"%d\n" % i for i in range(300)))
        self.start(f"{BIN}/weir", "--bootstrap-server", address, "console")
        self.assertEqual(self.scan(contains="9", limit=20), [str(i) for i in range(299, -1, -1) if "9" in str(i)])
        cursor = self.records(order="oldest", **{"from": "latest"})["next"]
        self.client(address, "topic", "delete", "t", "--yes")
        self.client(address, "topic", "create", "t")
        self.client(address, "produce", "t", stdin=b"new\n" * 310)
        self.assertEqual(self.follow(cursor, 310)[:2], (["new"] * 310, ["recreated"]))

    def test_a_recreated_topic_is_noticed_although_it_begins_with_the_same_records(self):
        address = self.serve("--listen", "0")
        for command in ((f"{BIN}/weir", "--bootstrap-server", address, "console"), self.command("weir", "console")):
            self.start(*command)
            cursor = None
            for lines in (b"a\n", b"a\nb\n"):
                self.client(address, "topic", "create", "t", "--config", "retention.ms=-1")
                self.client(address, "produce", "t", "--timestamp", "2026-03-01", stdin=lines)
                if cursor:
                    self.assertEqual(self.follow(cursor, 1)[:2], (["a", "b"], ["recreated"]))
                cursor = self.records(order="oldest")["next"]
                self.client(address, "topic", "delete", "t", "--yes")


class OfflinePartition(RecordsCase):
    def test_the_other_partitions_are_read_and_the_rest_follows_later(self):
        with Nodes(self.folder, f"{BIN}/weir") as nodes:
            nodes.weir("topic", "create", "t", "--partitions", "3", "--replication-factor", "1")
            self.start(f"{BIN}/weir", "--bootstrap-server", nodes.bootstrap, "console")
            for partition in range(3):
                self.post("/topics/t/records", value=str(partition), partition=partition)
            nodes.kill(3, signal.SIGTERM)
            page = self.records(order="oldest")
            self.assertEqual((kinds(page), page["complete"]), (["unavailable"], False))
            offline = str(page["notices"][0]["partition"])
            self.assertEqual(sorted([*values(page), offline]), ["0", "1", "2"])
            nodes.start(3)
            self.assertEqual(self.follow(page["next"], 1)[:2], ([offline], []))


class DeadLetters(RecordsCase):
    def letters(self, **query):
        return self.get("/dead-letters/chat.dlq", limit=500, **query)["letters"]

    def test_concurrent_redrives_under_running_sessions_send_each_record_once(self):
        chat = ("--sessions", "10", "--fail-rate", "0", "--nonsense-rate", "0.1")
        self.start(*self.command("chat_sessions", *chat, "--messages", "100000", "--rate", "100"))
        wait_until(lambda: any(int(topic["pending"]) >= 5 for topic in self.get("/dead-letters")["topics"]))
        self.assertIn("pendingDeadLetters", [finding["kind"] for finding in self.get("/overview")["findings"]])
        before = {letter["eventId"] for letter in self.letters()}
        preview = self.post("/dead-letters/chat.dlq/redrive")
        self.assertEqual((preview["executed"], preview["targets"]),
                         (False, [{"topic": "travel-bot-chat-redrive", "records": preview["redriven"]}]))
        self.assertEqual(self.letters(state="redriven"), [])

        bodies = [{"execute": True, "maxRedrives": 1}] * 2
        command = self.command("weir", "dlq", "redrive", "chat.dlq", "--execute", "--max-redrives", "1")
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                statuses = {status for status, _ in pool.map(self.call, ["/dead-letters/chat.dlq/redrive"] * 2, bodies)}
            self.assertLessEqual(statuses, {200, 409})

        # The bot rejects the same messages again.
        sent = collections.Counter(letter["eventId"] for letter in self.letters(state="redriven"))
        self.assertLessEqual(before, set(sent))
        self.assertEqual(self.scan("chat", contains="redrive.count", limit=500), [])
        wait_until(lambda: collections.Counter(
            letter["eventId"] for letter in self.letters() if letter["redriveCount"] == 1) == sent)

    def test_a_topic_of_any_name_is_found_grouped_and_filtered(self):
        for topic in ("in", "failed"):
            self.weir("topic", "create", topic)
        self.start(*self.command("weir", "serve", "--listen", "0"))
        binary = {"format": "hex", "text": "ff"}
        for key, reason, source in ((MARKUP, "exhausted", "in"), (binary, "permanent", "in"),
                                    ("c", "permanent", "_schemas")):
            facts = {"topic": source, "partition": "0", "offset": "9007199254740993", "reason": reason,
                     "error.class": "E", "error.message": MARKUP}
            self.post("/topics/failed/records", key=key, value="v",
                      headers=[{"name": "__session.dlq." + name, "value": value} for name, value in facts.items()])

        def counts():
            return [(topic["topic"], topic["pending"], topic["redriven"])
                    for topic in self.get("/dead-letters")["topics"]]

        wait_until(lambda: counts() == [("failed", "3", "0")])
        page = self.get("/dead-letters/failed", limit=1, reason="permanent")
        self.assertEqual([(reason["reason"], reason["pending"]) for reason in page["reasons"]],
                         [("exhausted", "1"), ("permanent", "2")])
        self.assertEqual(page["reasons"][1]["errors"], [{"errorClass": "E", "count": "2", "errorMessage": MARKUP}])
        self.assertEqual([(letter["session"], letter["sourceOffset"]) for letter in page["letters"]],
                         [({"hex": "ff"}, "9007199254740993")])
        last = self.get("/dead-letters/failed", cursor=page["next"])
        self.assertEqual(([letter["session"] for letter in last["letters"]], last["next"]), (["c"], None))

        redrive = "/dead-letters/failed/redrive"
        self.assertEqual(self.post(redrive, session={"hex": "ff"}, execute=True)["redriven"], "1")
        refused = self.post(redrive, reason="permanent", execute=True)
        self.assertEqual((refused["redriven"], refused["already"], refused["held"]), ("0", "1", "1"))
        self.assertIn("_schemas is internal", refused["heldLetters"][0]["why"])
        self.assertEqual([record["key"] for record in self.records("in")["records"]], [field("ff", "hex", 1)])
        wait_until(lambda: counts() == [("failed", "2", "1")])


class Permissions(RecordsCase):
    write = ConsoleCase.write
    server_config = console_guards_test.Users.server_config
    allow = console_guards_test.Users.allow

    def test_a_discard_releases_a_quarantine_only_where_its_caller_may_write(self):
        for topic in ("open", "closed", "t.dlq"):
            self.weir("topic", "create", topic)
        self.start(*self.command("weir", "serve", "--config", self.server_config("ann")))
        self.auth = basic("admin", "password")
        for number, source in enumerate(("open", "closed"), 1):
            facts = {"topic": source, "partition": "0", "quarantine.ticket": f"{number}/0/0/1"}
            self.post("/topics/t.dlq/records", key=source, value=source,
                      headers=[{"name": "__session.dlq." + name, "value": value} for name, value in facts.items()])
        self.auth = basic("ann", "password")
        self.allow(self.console, ("ann", "READ", "TOPIC", "t.dlq"), ("ann", "WRITE", "TOPIC", "open"))
        discard = "/dead-letters/t.dlq/discard"
        self.assertIn("t.dlq.redriven", self.post(discard, 403, execute=True)["error"])
        self.allow(self.console, ("ann", "WRITE", "TOPIC", "t.dlq.redriven"))
        self.assertIn("both partition and offset", self.post(discard, 400, offset=0, execute=True)["error"])
        result = self.post(discard, execute=True)
        self.assertEqual((result["discarded"], result["kept"]), ("1", "1"))
        self.assertIn("it requires Write on topic closed", " ".join(result["warnings"]))
        self.auth = basic("admin", "password")
        self.assertEqual((self.scan("open"), self.scan("closed")), (["open"], []))

    def test_a_redrive_writes_only_where_its_caller_may(self):
        for topic in ("open", "closed", "t.dlq"):
            self.weir("topic", "create", topic)
        self.start(*self.command("weir", "serve", "--config", self.server_config("ann")))
        self.auth = basic("admin", "password")
        for source in ("open", "closed"):
            self.post("/topics/t.dlq/records", key=source, value=source, headers=[
                {"name": "__session.dlq.topic", "value": source}, {"name": "__session.dlq.partition", "value": "0"}])
        self.auth = basic("ann", "password")
        self.allow(self.console, ("ann", "READ", "TOPIC", "t.dlq"), ("ann", "WRITE", "TOPIC", "open"))
        self.assertIn("t.dlq.redriven", self.post("/dead-letters/t.dlq/redrive", 403, execute=True)["error"])
        self.allow(self.console, ("ann", "WRITE", "TOPIC", "t.dlq.redriven"))
        result = self.post("/dead-letters/t.dlq/redrive", execute=True)
        self.assertEqual(result["targets"], [{"topic": "open", "records": "1"}])
        self.assertEqual([held["why"] for held in result["heldLetters"]], ["it requires Write on topic closed"])
        self.post("/topics/open/records", 403, resend={"partition": 0, "offset": "0"})
        self.auth = basic("admin", "password")
        self.assertEqual((self.scan("open"), self.scan("closed")), (["open"], []))
