"""Runs the backend contract suite (tests/backend) on a cluster of `weir serve` processes."""
import os
import subprocess

from nodes import Nodes
from support import BIN, Case

SUITE = os.path.join(BIN, "backend_tests")


class ClusterContract(Case):
    def test_three_nodes(self):
        with Nodes(self.folder, os.path.join(BIN, "weir")) as nodes:
            done = subprocess.run([SUITE, "--gtest_filter=*/cluster"], capture_output=True, text=True, check=False,
                                  env={**os.environ, "WEIR_TEST_CLUSTER": nodes.bootstrap}, timeout=500)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr + nodes.logs())
            self.assertRegex(done.stdout, r"PASSED  \] [1-9]")
