"""The cases of tests/apps/session_cases.py on Apache Kafka."""
import importlib
import os
import pathlib
import sys
import tempfile
import unittest

import kafka
from cluster import Cluster

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("WEIR_TEST_DATA", str(ROOT / "tests/data"))
sys.path.append(str(ROOT / "tests/apps"))
cases = importlib.import_module("session_cases")


def setUpModule():
    kafka.require()


class OnKafka(cases.SessionCase):
    def start(self, brokers):
        return self.enterContext(Cluster(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")), brokers))

    def test_deployments_pauses_and_outages(self):
        self.run_cases(self.start(brokers=1).bootstrap)

    @unittest.skipUnless(cases.FULL, "needs WEIR_TEST_FULL=1")
    def test_instances_and_brokers_come_and_go(self):
        self.run_turmoil(self.start(brokers=3), range(3), [cases.EXACT_PROCESSOR, cases.LANES])
