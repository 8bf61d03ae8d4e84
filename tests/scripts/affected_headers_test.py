"""scripts/affected_headers.py in a small repository."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "scripts" / "affected_headers.py"
HEADERS = {"base": "", "middle": "#include <weir/log/base.h>\n", "top": "#include <weir/log/middle.h>\n", "other": ""}


class Affected(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder = self.root / "log/include/weir/log"
        self.folder.mkdir(parents=True)
        for name, text in HEADERS.items():
            (self.folder / f"{name}.h").write_text(text)
        self.call("git", "init", "-q")
        self.call("git", "add", ".")
        self.call("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", "Start")
        (self.root / ".ci").mkdir()
        (self.root / ".ci/landed").write_text(self.call("git", "rev-parse", "HEAD"))

    def call(self, *command):
        return subprocess.check_output(command, cwd=self.root, text=True)

    def affected(self, *arguments):
        return [Path(name).stem for name in self.call(sys.executable, "-B", SCRIPT, *arguments).split()]

    def test_without_a_change_none_unless_all_are_asked_for(self):
        self.assertEqual(self.affected(), [])
        self.assertEqual(self.affected("--all"), sorted(HEADERS))

    def test_a_changed_or_new_header_and_all_that_include_it(self):
        (self.folder / "base.h").write_text("int x;\n")
        (self.folder / "new.h").write_text("")
        self.assertEqual(self.affected(), ["base", "middle", "new", "top"])

    def test_all_that_include_a_deleted_header(self):
        (self.folder / "base.h").unlink()
        self.assertEqual(self.affected(), ["middle", "top"])


if __name__ == "__main__":
    unittest.main()
