"""Several instances of instance.cc on Kafka stay exact while instances and brokers fail."""
import os
import unittest

import kafka
from cluster import Cluster
from shop import Shop

IS_FULL = "WEIR_TEST_FULL" in os.environ


def setUpModule():
    kafka.require()


class Instances(Shop):
    def test_one_broker(self):
        self.prepare(Cluster)
        self.fail_instances("d")
        self.feed()
        self.cluster.restart()
        self.finish()

    @unittest.skipUnless(IS_FULL, "needs WEIR_TEST_FULL=1")
    def test_three_brokers(self):
        self.prepare(lambda folder: Cluster(folder, brokers=3))
        spare = "d"
        for node in range(3):
            self.feed()
            self.cluster.kill(node)
            spare = self.fail_instances(spare)
            self.cluster.start(node)
            self.wait_until(lambda: b"Partition" not in self.cluster.tool(
                "org.apache.kafka.tools.TopicCommand", "--describe", "--under-replicated-partitions"))
        self.finish()
