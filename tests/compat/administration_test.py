"""Kafka's ConfigCommand and FeatureCommand manage a cluster, and foreign clients feel the effect."""
import json
import pathlib
import sys
import tempfile
import unittest

import kafka
import served

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
from nodes import Nodes

# Writes as bob to every node for longer than a session lasts, and reports what the client noticed.
PRODUCER = """import json, sys, time, confluent_kafka
seen = {"errors": [], "throttled": 0, "delivered": 0}
def on_delivery(error, _):
    seen["delivered"] += error is None
producer = confluent_kafka.Producer({
    "bootstrap.servers": sys.argv[1], "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": "bob", "sasl.password": "pencil", "log_level": 0, "on_delivery": on_delivery,
    "error_cb": lambda error: seen["errors"].append(error.name()),
    "throttle_cb": lambda event: seen.update(throttled=seen["throttled"] + (event.throttle_time > 0))})
sent, end = 0, time.monotonic() + float(sys.argv[2])
while (sent == 0 or time.monotonic() < end or not seen["throttled"]) and not seen["errors"]:
    for partition in range(3):
        producer.produce("t", bytes(50_000), partition=partition)
        sent += 1
    while producer.flush(0.1) and not seen["errors"]:
        pass
print(json.dumps(seen | {"sent": sent}))"""


class SecureNodes(Nodes):
    """Each node also has a SASL listener."""

    def secure_address(self, node):
        return f"{self.host}:{self.first_port + 20 + node}"

    def options(self, node):
        return super().options(node)[:-2]

    def start(self, node):
        config = self.folder / f"node-{node}.properties"
        listeners = f"PLAINTEXT://{self.address(node)},SASL_PLAINTEXT://{self.secure_address(node)}"
        config.write_text(f"{self.config.read_text()}listeners={listeners}\n")
        super().start(node, command=[self.program, "serve", "--config", config])


class Administration(unittest.TestCase):
    def setUp(self):
        kafka.require()
        self.python = served.installed("python") / "bin/python"
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        (folder / "users").touch()
        self.nodes = self.enterContext(SecureNodes(folder, served.WEIR, settings={
            "weir.sasl.users.file": folder / "users", "connections.max.reauth.ms": 2000, "quota.window.num": 2}))
        self.nodes.weir("topic", "create", "t", "--partitions", "3")

    def configs(self, *arguments):
        return kafka.run("kafka.admin.ConfigCommand", "--bootstrap-server", self.nodes.bootstrap,
                         *arguments)[0].decode()

    def features(self, *arguments):
        return kafka.run("org.apache.kafka.tools.FeatureCommand", "--bootstrap-server", self.nodes.bootstrap,
                         *arguments)[0].decode()

    def produce(self, seconds):
        return json.loads(served.run(self.python, "-c", PRODUCER, self.nodes.secure_address(1), str(seconds)).stdout)

    def test_users_quotas_groups_and_features(self):
        bob = ("--entity-type", "users", "--entity-name", "bob")
        group = ("--entity-type", "groups", "--entity-name", "g")
        self.configs("--alter", *bob, "--add-config", "SCRAM-SHA-512=[iterations=8192,password=pencil]")
        self.configs("--alter", *bob, "--add-config", "producer_byte_rate=200000")
        seen = self.produce(3)
        self.assertEqual((seen["errors"], seen["delivered"]), ([], seen["sent"]))
        self.assertNotIn("re-authenticate", self.nodes.logs())
        self.features("disable", "--feature", "share.version")
        levels = self.features("describe")
        for feature, level in {"weir.version": 2, "transaction.version": 2, "share.version": 0}.items():
            self.assertRegex(levels, rf"Feature: {feature}\s.*FinalizedVersionLevel: {level}\s")
        if not served.FULL:
            return

        self.configs("--alter", *group, "--add-config", "share.auto.offset.reset=earliest")
        for node in self.nodes.ids:
            self.nodes.kill(node)
        for node in self.nodes.ids:
            self.nodes.start(node)
        self.nodes.await_healthy()
        described = self.configs("--describe", "--entity-type", "users")
        self.assertIn("producer_byte_rate=200000", described)
        self.assertIn("SCRAM-SHA-512=iterations=8192", described)
        self.assertIn("share.auto.offset.reset=earliest", self.configs("--describe", "--entity-type", "groups"))
        self.assertEqual(self.produce(0)["errors"], [])
        self.configs("--alter", *bob, "--delete-config", "SCRAM-SHA-512")
        self.assertIn("_AUTHENTICATION", self.produce(0)["errors"])
