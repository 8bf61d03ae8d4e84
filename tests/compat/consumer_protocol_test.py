"""`weir group describe` and `weir app reset` on a Kafka group whose members use group.protocol=consumer (KIP-848)."""
import json
import os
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
IDLE_MEMBER = """import sys, confluent_kafka
member = confluent_kafka.Consumer({"bootstrap.servers": sys.argv[1], "group.id": "idle", "group.protocol": "consumer",
                                   "enable.auto.commit": False})
member.subscribe(["lines"], on_assign=lambda *_: print("assigned", flush=True))
while True:
    member.poll(1)"""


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
            self.check_reset_beside_a_member_without_offsets(python, cluster.bootstrap, f"{folder}/state")

    def check_reset_beside_a_member_without_offsets(self, python, bootstrap, state):
        log = ("--bootstrap-server", bootstrap)
        for topic in ("lines", "word-counts"):
            run(WEIR, *log, "topic", "create", topic)
        run(os.path.join(os.path.dirname(WEIR), "count_words"), *log, "--application-id", "idle", "--state-dir", state,
            "--until-end")
        run(WEIR, *log, "group", "delete", "idle", check=False)
        with Process(python, "-c", IDLE_MEMBER, bootstrap) as member:
            self.assertEqual(member.line(), "assigned")
            refused = run(WEIR, *log, "app", "reset", "idle", "--execute", check=False)
            self.assertIn("application idle is running", refused.stderr)
