"""A user follows the error message about a damaged checkpoint."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path


class DamagedCheckpoint(unittest.TestCase):
    def test_the_advice_restores_the_counts(self):
        data = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def count(text):
            command = [Path(os.environ["WEIR_BIN_DIR"], "word_count"), "--data", data, "--text", "-", "--until-end"]
            return subprocess.run(command, input=text, capture_output=True, text=True, check=False)

        self.assertEqual(count("a b a\n").stdout, "2\ta\n1\tb\n")
        (data / "state/word-count/rocksdb/CURRENT").write_text("")
        refused = count("")
        self.assertEqual(refused.returncode, 6, refused.stderr)
        os.rename(*re.search(r"rename (.+) to (.+\.damaged)", refused.stderr).groups())
        self.assertEqual(count("a\n").stdout, "3\ta\n1\tb\n")
