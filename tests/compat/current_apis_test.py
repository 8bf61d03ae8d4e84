"""Topic IDs, transaction version 2 and Kafka's transaction, offset and feature tools, on three Weir nodes."""
import pathlib
import re
import sys
import tempfile
import unittest

import java_test
import served

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
from nodes import Nodes

TOOLS = java_test.TOOLS


class JavaOnACluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        command = java_test.Java.driver()
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        cls.nodes = cls.enterClassContext(Nodes(cls.folder, served.WEIR))
        cls.client = cls.enterClassContext(served.Driver(*command, cls.nodes.bootstrap))

    def tool(self, name, *arguments, option="--bootstrap-server"):
        output = self.folder / "stdout"
        code = self.client("tool", f"{TOOLS}.{name}", "/dev/null", output, option, self.nodes.bootstrap, *arguments)
        self.assertEqual(code, ["0"], output.read_text())
        return output.read_text()

    def committed(self, topic, last):
        self.client("join", topic, f"{topic}-reader", topic)
        self.client.wait_until(lambda: last in self.client.records[topic])
        self.client("leave", topic)
        return self.client.records[topic]

    def transact(self, name, topic, *values):
        self.client("begin", name, name)
        self.client("send", name, topic, *values)

    def test_message_copier_uses_version_2(self):
        values = [str(number) for number in range(300)]
        for topic in ("input", "output"):
            self.nodes.weir("topic", "create", topic, "--partitions", "1")
        self.nodes.weir("produce", "input", stdin="\n".join(values) + "\n")
        self.tool("TransactionalMessageCopier", "--input-topic", "input", "--input-partition", 0, "--output-topic",
                  "output", "--consumer-group", "copier", "--transactional-id", "copier", "--transaction-size", 10,
                  "--enable-random-aborts", option="--broker-list")
        self.assertEqual(self.committed("output", values[-1]), values)
        described = self.tool("TransactionsCommand", "describe", "--transactional-id", "copier").splitlines()
        row = dict(zip(described[0].split(), described[1].split(), strict=False))
        self.assertGreater(int(row["ProducerEpoch"]), 0)  # only version 2 raises it at a commit

    def test_transactions_tool(self):
        self.nodes.weir("topic", "create", "open", "--partitions", "1")
        self.transact("slow", "open", "a", "b")
        partition = ("--topic", "open", "--partition", 0)

        def transactions(*arguments):
            return self.tool("TransactionsCommand", *arguments)

        self.assertRegex(transactions("list", "--duration-filter", 0, "--transactional-id-pattern", "sl.*"),
                         r"slow\s+\d\s+\d+\s+Ongoing")
        self.assertNotIn("slow", transactions("list", "--duration-filter", 3600000))
        self.assertRegex(transactions("describe", "--transactional-id", "slow"), r"Ongoing\s+60000\s.*open-0")
        self.assertRegex(transactions("describe-producers", *partition), r"\n\d+\s+0\s+-1\s+1\s+\d+\s+0\s")
        self.assertNotIn("open", transactions("find-hanging", *partition, "--max-transaction-timeout", 0))
        transactions("abort", *partition, "--start-offset", 0)
        self.assertRegex(transactions("describe-producers", *partition), r"\sNone\s")
        self.client("abort", "slow")

    def test_offset_and_feature_tools(self):
        self.nodes.weir("topic", "create", "times", "--partitions", "1")
        self.client("produce", "times", 0, "none", "a")
        for time, expected in (("max-timestamp", "times:0:0\n"), ("earliest-local", "times:0:0\n"),
                               ("latest-tiered", ""), ("latest", "times:0:1\n")):
            self.assertEqual(self.tool("GetOffsetShell", "--topic", "times", "--time", time), expected, time)
        features = self.tool("FeatureCommand", "describe")
        levels = dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", features))
        self.assertEqual([levels[f"{name}.version"] for name in ("transaction", "group", "share")], ["2", "1", "1"])

    def test_a_producer_follows_a_recreated_topic_with_a_lower_leader_epoch(self):
        topics = ("TopicCommand", "--topic", "again")
        self.tool(*topics, "--create", "--replica-assignment", 1)
        plan = self.folder / "plan.json"
        plan.write_text('{"version":1,"partitions":[{"topic":"again","partition":0,"replicas":[2]}]}')
        self.tool("reassign.ReassignPartitionsCommand", "--execute", "--reassignment-json-file", plan)
        self.nodes.wait_until(lambda: "Leader: 2" in self.tool(*topics, "--describe"))
        self.transact("mover", "again", "old")
        self.client("commit", "mover")
        self.tool(*topics, "--delete")
        self.tool(*topics, "--create", "--replica-assignment", 3)
        self.transact("mover", "again", "new")
        self.client("commit", "mover")
        self.assertEqual(self.committed("again", "new"), ["new"])


class Librdkafka(unittest.TestCase):
    def test_a_producer_follows_a_recreated_topic_with_fewer_partitions(self):
        python = served.installed("python") / "bin/python"
        server = self.enterContext(served.Server())
        server.weir("topic", "create", "shrinks", "--partitions", "10")
        program = served.DRIVERS / "recreated_topic.py"
        producer = self.enterContext(served.Process(python, "-B", program, server.address))

        def delivered():
            print(file=producer.child.stdin)
            return int(producer.line())

        self.assertEqual(delivered(), 100)
        server.weir("topic", "delete", "shrinks")
        server.weir("topic", "create", "shrinks", "--partitions", "3")
        delivered()  # as on Kafka, the records for the partitions that are gone fail
        self.assertEqual(delivered(), 100)
