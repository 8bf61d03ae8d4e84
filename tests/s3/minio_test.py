"""Runs the tests of s3_tests that need a real server."""
import os
import subprocess
import unittest

import minio


class Contract(unittest.TestCase):
    def test_over_tls(self):
        server = minio.start(self, tls=True)
        done = subprocess.run(
            [os.path.join(os.environ["WEIR_BIN_DIR"], "s3_tests"), "--gtest_filter=Minio.*"],
            env=os.environ | {"WEIR_TEST_MINIO_PORT": str(server.port), "WEIR_TEST_MINIO_CA": server.ca_file},
            capture_output=True, text=True, timeout=500, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotIn("SKIPPED", done.stdout)
        self.assertEqual(server.unfinished_uploads("contract/uploads/large"), [])
