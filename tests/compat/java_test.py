"""The Java client, Kafka's command-line tools and Kafka Streams against `weir serve`, all in one JVM."""
import collections
import os
import pathlib
import re

import client_cases as cases
import kafka
import served
from secure_server import PASSWORD, SecureServer

TOOLS = "org.apache.kafka.tools"
TOPICS, ACLS, GROUPS = f"{TOOLS}.TopicCommand", f"{TOOLS}.AclCommand", f"{TOOLS}.consumer.group.ConsumerGroupCommand"
PRODUCER, CONSUMER = f"{TOOLS}.ConsoleProducer", f"{TOOLS}.consumer.ConsoleConsumer"
CONFIGS = "kafka.admin.ConfigCommand"


class Java(cases.Basics, cases.Transactions, cases.ClientCase):
    @staticmethod
    def driver():
        kafka.require()
        if not os.path.exists(os.path.join(os.path.dirname(os.path.realpath(kafka.JAVA)), "javac")):
            served.skip("there is no JDK (javac); scripts/setup --compat installs one")
        return kafka.command(served.DRIVERS / "Driver.java")

    def tool(self, main, *arguments, stdin="", address=None, code=0):
        source, target = self.server.folder / "stdin", self.server.folder / "stdout"
        source.write_text(stdin)
        result = self.client("tool", main, source, target, "--bootstrap-server", address or self.server.address,
                             *arguments)
        self.assertEqual(result, [str(code)], target.read_text())
        return target.read_text()

    def test_topic_and_config_tools(self):
        topic = ("--topic", "orders")
        self.tool(TOPICS, "--create", *topic, "--partitions", 2, "--config", "retention.ms=3600000")
        self.assertIn("exists", self.tool(TOPICS, "--create", *topic, code=1))
        self.tool(TOPICS, "--alter", *topic, "--partitions", 3)
        self.assertRegex(self.tool(TOPICS, "--describe", *topic),
                         r"PartitionCount: 3\tReplicationFactor: 1\tConfigs: .*retention\.ms=3600000")
        self.tool(CONFIGS, "--alter", *topic, "--add-config", "cleanup.policy=compact",
                  "--delete-config", "retention.ms")
        self.assertEqual(re.findall(r"(\S+) sensitive=", self.tool(CONFIGS, "--describe", *topic)),
                         ["cleanup.policy=compact"])
        self.assertIn("orders", self.tool(TOPICS, "--list").split())
        self.tool(TOPICS, "--delete", *topic)
        self.assertNotIn("orders", self.tool(TOPICS, "--list").split())

    def test_console_and_group_tools(self):
        topic, group = ("--topic", "console"), ("--group", "audit")
        self.tool(TOPICS, "--create", *topic)
        self.tool(PRODUCER, *topic, stdin="a\nb\nc\n")
        self.assertEqual(self.tool(CONSUMER, *topic, *group, "--from-beginning", "--max-messages", 2), "a\nb\n")
        self.assertRegex(self.tool(GROUPS, "--describe", *group), r"audit +console +0 +2 +3 +1 ")
        self.tool(GROUPS, "--reset-offsets", *group, *topic, "--to-offset", 1, "--execute")
        self.assertEqual(self.tool(CONSUMER, *topic, *group, "--max-messages", 2), "b\nc\n")
        self.assertEqual(self.tool(f"{TOOLS}.GetOffsetShell", *topic), "console:0:3\n")
        self.assertIn("audit", self.tool(GROUPS, "--list").split())
        self.tool(GROUPS, "--delete", *group)
        self.assertNotIn("audit", self.tool(GROUPS, "--list").split())

    def test_acl_tool_and_scram_over_tls(self):
        server = self.enterContext(SecureServer())
        config = server.folder / "alice.properties"
        config.write_text(
            "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
            f"ssl.truststore.type=PEM\nssl.truststore.location={server.certificate}\n"
            "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
            f'username="alice" password="{PASSWORD}";\n')
        grant = ("--allow-principal", "User:alice", "--operation", "Create", "--topic", "alice-",
                 "--resource-pattern-type", "prefixed")

        def create(topic, code):
            return self.tool(TOPICS, "--command-config", config, "--create", "--topic", topic,
                             address=server.secure_address, code=code)

        self.tool(ACLS, "--add", *grant, address=server.address)
        self.assertIn("principal=User:alice, host=*, operation=CREATE, permissionType=ALLOW",
                      self.tool(ACLS, "--list", address=server.address))
        create("alice-1", 0)
        self.assertRegex(create("bob-1", 1), "(?i)authoriz")
        self.tool(ACLS, "--remove", "--force", *grant, address=server.address)
        self.assertRegex(create("alice-2", 1), "(?i)authoriz")

    def test_streams_word_count_exactly_once(self):
        client, text = self.client, pathlib.Path("/usr/share/common-licenses/GPL-3").read_text()
        expected = collections.Counter(re.findall("[a-z]+", text.lower()))
        self.assertEqual(expected["the"], 345)
        client("create", "lines", 2)
        client("create", "counts", 2)
        client("join", "counts", "counts-reader", "counts")

        def counts():
            return {word: int(count) for word, count in map(str.split, client.records["counts"])}

        # The second instance has no local state and restores it from the changelog.
        for times in (1, 2):
            self.tool(PRODUCER, "--topic", "lines", stdin=text)
            client("word-count", "word-count", "lines", "counts", self.server.folder / f"state-{times}")
            total = times * expected.total()
            client.wait_until(lambda total=total: sum(counts().values()) >= total)
            client("leave", "word-count")
            self.assertEqual(counts(), {word: times * count for word, count in expected.items()})
        client("leave", "counts")
