"""The programs and the `weir` tool with --bootstrap-server, checked with Kafka's own clients."""
import contextlib
import importlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import uuid

import kafka
from cluster import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("WEIR_TEST_DATA", str(ROOT / "tests/data"))
sys.path.append(str(ROOT / "tests/apps"))
support = importlib.import_module("support")
cases = importlib.import_module("mirror_cases")

PASSWORD = "s3cret:é=#"


def setUpModule():
    kafka.require()
    folder = unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="weir-test-"))
    OnKafka.cluster = unittest.enterModuleContext(Cluster(folder, users={"guest": PASSWORD.replace("é", r"\u00e9")}))


class OnKafka(cases.MirrorCase):
    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.folder))
        self.topic = f"t{uuid.uuid4().hex[:8]}"
        self.kafka = self.source = self.target = ("--bootstrap-server", self.cluster.bootstrap)

    def tool(self, *arguments, **keywords):
        return self.weir(*self.kafka, *arguments, **keywords)

    def rows(self, *arguments):
        return [json.loads(line) for line in self.tool(*arguments, "-o", "json").splitlines()]


class Programs(OnKafka):
    def test_word_count(self):
        app, output = self.topic + "-app", self.topic + "-counts"
        options = (*self.kafka, "--application-id", app, "--input", self.topic, "--output", output, "--partitions", "3")
        expected = support.expected_table(pathlib.Path(support.GPL).read_bytes())
        self.assertEqual(expected[0], (345, b"the"))
        self.assertEqual(support.table(self.word_count(*options, "--text", support.GPL)), expected)
        self.assertEqual(os.listdir(), ["weir-state"])

        written = self.rows("consume", output)
        self.assertEqual([row for row in written if row["partition"] != cases.java_partition(row["key"], 3)], [])
        printed = self.cluster.tool(
            "org.apache.kafka.tools.consumer.ConsoleConsumer", "--topic", output, "--from-beginning",
            "--max-messages", str(len(written)), "--formatter-property", "print.key=true",
            "--value-deserializer", "org.apache.kafka.common.serialization.LongDeserializer")
        self.assertEqual(dict(line.split(b"\t") for line in printed.splitlines() if b"\t" in line),
                         {word: b"%d" % count for count, word in expected})

        self.assertEqual(self.tool("state", "get", app, "counts", "the", "--state-dir", "none"), b"345\n")
        self.assertIn(app.encode(), self.tool("app", "list", "--state-dir", "none"))
        self.assertEqual({row["lag"] for row in self.rows("app", "describe", app)[0]["committedOffsets"]}, {0})
        moved = self.word_count(*options, "--state-dir", "moved", "--text", "-", "--top", "1", stdin=b"the\n")
        self.assertEqual(moved, b"346\tthe\n")

        running = self.start(*options, "--state-dir", "moved", program="word_count")
        support.wait_until(lambda: self.rows("group", "describe", app, "--members"))
        self.assert_fails(1, "stop every instance", arguments=(*self.kafka, "app", "reset", app, "--execute"))
        self.stop(running)
        self.tool("app", "reset", app, "--execute")
        self.assertEqual(self.word_count(*options, "--top", "1"), b"346\tthe\n")

    def test_averages_does_not_send_a_file_twice(self):
        pathlib.Path("quotes.csv").write_text("symbol,date,price\nA,2020-01-01,1\nA,2020-01-02,2\nB,2020-01-02,7\n")
        options = ("quotes.csv", "--until-end", "--application-id", self.topic, "--input", self.topic,
                   "--output", self.topic + "-means")
        for _ in range(2):
            self.assertEqual(self.run_program("averages", *self.kafka, *options),
                             self.run_program("averages", "--data", self.data, *options))

    def test_chat_sessions_and_its_dead_letter_records(self):
        result = json.loads(self.run_program(
            "chat_sessions", *self.kafka, "--topic", self.topic, "--group", self.topic, "--messages", "500",
            "--sessions", "20", "--nonsense-rate", "0.02", "--guarantee", "exactly_once_v2", "-o", "json"))
        self.assertEqual([result[name] for name in ("messages", "unanswered", "repeatedAnswers", "orderViolations")],
                         [500, 0, 0, 0])
        self.assertGreater(result["deadLetters"], 0)
        self.assertEqual(len(self.rows("dlq", "list", self.topic + ".dlq")), result["deadLetters"])
        for count in (result["deadLetters"], 0):
            self.assertEqual(self.rows("dlq", "redrive", self.topic + ".dlq", "--execute")[0]["redriven"], count)
        self.assertEqual(self.rows("session", "list")[0]["group"], self.topic)

    def test_keys_of_the_java_producer_join_keys_of_weir(self):
        keys = [f"{'é' * (n % 5)}key{n}" for n in range(200)]
        table, stream, output = (self.topic + suffix for suffix in (".table", ".input", ".output"))
        for name in (table, stream, output):
            self.tool("topic", "create", name, "--partitions", "7")
        producer = kafka.command("org.apache.kafka.tools.ConsoleProducer", *self.kafka, "--topic", table,
                                 "--reader-property", "parse.key=true")
        subprocess.run(producer, input="".join(f"{key}\tjava {key}\n" for key in keys).encode(), check=True,
                       timeout=kafka.TIMEOUT)
        self.tool("produce", stream, "--parse-key", stdin="".join(f"{key}\tweir {key}\n" for key in keys).encode())
        self.start("join", self.cluster.bootstrap, self.topic, "state.dir=state", program="kafka_pipelines")
        joined = self.rows("consume", output, "--follow", "--max-messages", str(len(keys)))
        self.assertEqual({row["key"]: row["value"] for row in joined}, {key: f"weir {key}|java {key}" for key in keys})

    @unittest.skipUnless(support.FULL, "starts many JVMs")
    def test_the_benchmark_verifies_both_implementations(self):
        output = subprocess.check_output(
            [sys.executable, "-B", ROOT / "bench/kafka_streams/side_by_side.py", *self.kafka, "--records", "1000",
             "--program", os.path.join(support.BIN, "kafka_pipelines")], timeout=support.TIMEOUT)
        self.assertEqual(len(output.splitlines()), 28)


class Tool(OnKafka):
    def test_topics_records_and_groups(self):
        topic = group = self.topic
        self.tool("topic", "create", topic, "--replication-factor", "1", "--config", "retention.ms=-1")
        self.tool("produce", topic, stdin=b"a\nb\nc\n")
        self.assertEqual(self.tool("consume", topic, "--last", "2"), b"b\nc\n")
        self.assertEqual(self.tool("consume", topic, "--group", group, "--follow", "--max-messages", "1"), b"a\n")
        self.assertEqual(self.rows("group", "describe", group)[0]["lag"], 2)
        self.tool("group", "reset", group, "--topic", topic, "--to-offset", "2", "--execute")
        self.assertEqual(self.tool("consume", topic, "--group", group), b"c\n")
        self.tool("group", "delete", group)
        self.assertNotIn(group.encode(), self.tool("group", "list"))
        altered = self.rows("topic", "alter", topic, "--partitions", "2", "--config", "segment.ms=60000")[0]
        self.assertEqual((altered["partitions"], altered["config"]), (2, {"retention.ms": "-1", "segment.ms": "60000"}))
        self.tool("topic", "delete-records", topic, "--partition", "0", "--before", "2")
        self.assertEqual(self.tool("consume", topic), b"c\n")
        self.tool("topic", "delete", topic)
        self.assert_fails(3, topic, arguments=(*self.kafka, "produce", topic), stdin=b"x\n")
        self.assertEqual(os.listdir(), [])

    def test_replay_into_a_cluster(self):
        self.source = ("--data", self.data)
        self.create(self.source, 2)
        expected = self.put(cases.sample(0, 50))
        self.tool("replay", "--from-dir", os.path.join(self.data, "log"), "--to", self.topic)
        self.check_copy(expected, 2)

    def test_command_config_authenticates(self):
        login = ("--bootstrap-server", self.cluster.sasl_bootstrap, "--command-config", "client.properties", "-v")
        text = ("\ufeff# comment \\\r\nsecurity.protocol : SASL_PLAINTEXT \r\n\n! comment\nsasl.mechanism PLAIN\n"
                "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\r\n"
                '    username="guest" password="s3cret\\:\\u00e9=\\\n  #";')
        pathlib.Path("client.properties").write_bytes(text.encode())
        self.weir(*login, "topic", "list")
        self.assert_fails(1, self.topic, arguments=(*login, "topic", "create", self.topic))
        pathlib.Path("client.properties").write_bytes(text.replace("00e9", "00e8").encode())
        self.assert_fails(1, "uthentication", arguments=(*login, "topic", "list"))
        self.assertNotIn("s3cret", self.stderr)

    def test_the_permissions_of_a_producer_and_a_consumer_are_enough(self):
        self.create(self.kafka, 1)
        self.cluster.tool("org.apache.kafka.tools.AclCommand", "--add", "--allow-principal", "User:guest", "--producer",
                          "--consumer", "--resource-pattern-type", "prefixed", "--topic", self.topic,
                          "--group", self.topic, "--transactional-id", "weir-mirror/" + self.topic)
        pathlib.Path("client.properties").write_bytes(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=guest\nsasl.password={PASSWORD}"
            .encode())
        login = ("--bootstrap-server", self.cluster.sasl_bootstrap, "--command-config", "client.properties")
        for line in (b"a\n", b"b\n"):
            self.weir(*login, "produce", self.topic, stdin=line)
            self.assertEqual(self.weir(*login, "consume", self.topic, "--group", self.topic), line)
            self.weir(*login, "mirror", self.topic, "--to-topic", self.topic + "-copy")
            # Only the first run also warns about the settings of the new topic.
            self.assertIn("an unclean election can go unnoticed", self.stderr)
            self.assertEqual(self.stderr.count("DescribeConfigs"), 2 if line == b"a\n" else 1)
        self.assertEqual(self.tool("consume", self.topic + "-copy"), b"a\nb\n")
        self.assert_fails(1, "kafka-acls", arguments=(*login, "produce", "forbidden"))
        self.assertNotIn("topic create", self.stderr)

    def test_a_replay_needs_only_read_and_describe_on_its_input(self):
        self.tool("topic", "create", self.topic, "--partitions", "3")
        self.tool("produce", self.topic, stdin=b"tea cake\ntea\n")
        self.cluster.tool("org.apache.kafka.tools.AclCommand", "--add", "--allow-principal", "User:guest",
                          "--operation", "Read", "--operation", "Describe", "--topic", self.topic)
        pathlib.Path("client.properties").write_bytes(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=guest\nsasl.password={PASSWORD}"
            .encode())
        login = ("--bootstrap-server", self.cluster.sasl_bootstrap, "--command-config", "client.properties")
        topics = self.tool("topic", "list")
        renamed = ("--topic", f"lines={self.topic}")
        self.assertEqual(self.run_program("count_words", *login, "--replay", *renamed), b"cake\t1\ntea\t2\n")
        self.assertEqual(self.tool("topic", "list"), topics)
        live = (*self.kafka, *renamed, "--topic", f"word-counts={self.topic}-counts", "--application-id", self.topic)
        self.run_program("count_words", *live, "--until-end")
        self.tool("produce", self.topic, stdin=b"unread\n")
        self.assertEqual(self.run_program("count_words", *live, "--replay", "--compare"), b"")
        self.assertIn("2 equal", self.stderr)

    @unittest.skipUnless(support.FULL, "restarts the broker")
    def test_a_following_group_outlasts_an_outage(self):
        self.tool("topic", "create", self.topic)
        line = b"x" * 500_000 + b"\n"  # fills the pipe, which delays the commit until the broker is down
        self.tool("produce", self.topic, stdin=line)
        pathlib.Path("client.properties").write_text("default.api.timeout.ms=5000\n")
        process = self.enterContext(subprocess.Popen(
            self.command("weir", *self.kafka, "--command-config", "client.properties", "consume", self.topic,
                         "--follow", "--group", self.topic, "--config", "auto.commit.interval.ms=1"),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        process.stdout.peek()
        self.cluster.kill()
        try:
            self.assertTrue(process.stdout.readline() == line)
            self.assertIn(b"retrying", next(text for text in process.stderr if b"cannot commit" in text))
        finally:
            self.cluster.start()
        support.wait_until(lambda: [row["lag"] for row in self.rows("group", "describe", self.topic)] == [0])
        self.stop(process)


class Mirror(OnKafka):
    def test_to_kafka_is_exact_after_kills(self):
        self.source = ("--data", self.data)
        self.check_kills(5)

    def test_from_kafka_is_exact_after_kills(self):
        self.target = ("--data", self.data)
        self.check_kills(2)

    def test_detects_a_recreated_source_without_topic_ids(self):
        self.target = ("--data", self.data)
        self.check_recreated_topics()

    def test_detects_a_recreated_target_without_topic_ids(self):
        self.source = ("--data", self.data)
        self.check_recreated_topics()

    def test_two_addresses_of_one_cluster_are_the_same_log(self):
        self.create(self.kafka, 1)
        self.target = ("--bootstrap-server", f"{self.cluster.bootstrap},{self.cluster.bootstrap}")
        self.assert_fails(2, "both the source and the target", arguments=self.arguments("--append"))

    def test_a_second_mirror_fences_the_first(self):
        self.create(self.kafka, 2)
        expected = self.put(cases.sample(0, 20))
        arguments = self.arguments("--to-topic", self.topic + "-copy")
        first = self.start(*arguments, "--follow")
        support.wait_until(lambda: f"{self.topic}-copy.mirrored".encode() in self.tool("topic", "list"))
        self.tool("consume", self.topic + "-copy", "--follow", "--max-messages", "20")
        self.weir(*arguments)
        expected += self.put(cases.sample(20, 20))
        self.assertEqual(first.wait(support.TIMEOUT), 1)
        self.weir(*arguments)
        self.topic += "-copy"
        self.check_copy(expected, 2)

    @unittest.skipUnless(support.FULL, "restarts the broker")
    def test_follows_through_a_broker_restart(self):
        self.source = ("--data", self.data)
        self.create(self.source, 2)
        self.create(self.target, 2)
        expected = self.put(cases.sample(0, 20))
        process = self.start(*self.arguments("--follow"))
        support.wait_until(lambda: len(self.copied()) == 20)
        self.cluster.kill()
        expected += self.put(cases.sample(20, 20))
        self.cluster.start()
        support.wait_until(lambda: process.poll() is not None or len(self.copied()) >= 40)
        self.stop(process)
        self.check_copy(expected, 2)
