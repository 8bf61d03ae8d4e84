"""scripts/sanitized_parts.py in a small repository."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class Parts(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(ROOT / "CMakePresets.json", self.root)
        self.write("log/segment.cc", "")
        self.call("git", "init", "-q")
        self.call("git", "add", ".")
        self.call("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", "Start")
        self.write(".ci/landed", self.call("git", "rev-parse", "HEAD"))

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def call(self, *command):
        return subprocess.check_output(command, cwd=self.root, text=True)

    def parts(self):
        return self.call(sys.executable, "-B", ROOT / "scripts/sanitized_parts.py").strip()

    def test_only_the_fuzzers_run_if_no_code_has_changed(self):
        self.write("log/README.md", "text")
        self.assertEqual(self.parts(), "fuzz")

    def test_a_changed_file_selects_the_parts_of_its_layer(self):
        self.write("log/segment.cc", "int x;\n")
        self.assertEqual(self.parts(), "log;server;backend;cluster;simulation;fuzz")

    def test_a_new_test_selects_its_part(self):
        self.write("tests/operators/join_test.cc", "")
        self.assertEqual(self.parts(), "operators;fuzz")


if __name__ == "__main__":
    unittest.main()
