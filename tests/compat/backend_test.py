"""Runs the backend contract suite (tests/backend) against a real broker."""
import os
import subprocess
import tempfile
import unittest

import kafka
from cluster import Cluster


class Contract(unittest.TestCase):
    def test_kafka_backend(self):
        kafka.require()
        with tempfile.TemporaryDirectory() as folder, Cluster(folder, users={"guest": "guest-secret"}) as cluster:
            for grant in (("--operation", "Describe", "--topic"), ("--operation", "Write", "--transactional-id")):
                cluster.tool("org.apache.kafka.tools.AclCommand", "--add", "--allow-principal", "User:guest",
                             "--resource-pattern-type", "prefixed", *grant, "visible-")
            environment = {"GTEST_FILTER": "*/kafka", **os.environ, "WEIR_TEST_KAFKA": cluster.bootstrap,
                           "WEIR_TEST_KAFKA_SASL": cluster.sasl_bootstrap}
            commands = {"BROKER kill\n": cluster.kill, "BROKER start\n": cluster.start}
            with subprocess.Popen([os.path.join(os.environ["WEIR_BIN_DIR"], "backend_tests")], env=environment,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as tests:
                for line in tests.stdout:
                    print(line, end="", flush=True)
                    if line in commands:
                        commands[line]()
                        print("done", file=tests.stdin, flush=True)
            self.assertEqual(tests.returncode, 0)
