"""`weir group describe` on a Kafka group whose members use group.protocol=consumer (KIP-848)."""
import json
import tempfile
import unittest

import kafka
from cluster import Cluster
from served import WEIR, Process, installed, run

MEMBER = """import sys, confluent_kafka
member = confluent_kafka.Consumer({"bootstrap.servers": sys.argv[1], "group.id": "g848", "group.protocol": "consumer",
                                   "auto.offset.reset": "earliest"})
member.subscribe(["t"])
member.commit(member.poll(), asynchronous=False)
print("committed", flush=True)
member.poll()"""


class ConsumerProtocol(unittest.TestCase):
    def test_the_offsets_are_shown(self):
        kafka.require()
        python = installed("python") / "bin/python"
        with tempfile.TemporaryDirectory() as folder, Cluster(folder) as cluster:
            weir = (WEIR, "--bootstrap-server", cluster.bootstrap)
            run(*weir, "topic", "create", "t")
            run(*weir, "produce", "t", stdin="one\n")
            with Process(python, "-c", MEMBER, cluster.bootstrap) as member:
                self.assertEqual(member.line(), "committed")
                row = json.loads(run(*weir, "-o", "json", "group", "describe", "g848").stdout)
                self.assertEqual((row["topic"], row["lag"]), ("t", 0))
                self.assertIn("no committed offsets", run(*weir, "group", "describe", "other", check=False).stderr)
