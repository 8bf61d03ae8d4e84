"""The README's program and the shell transcripts of the manual behave as shown.

Usage: readme_test.py BIN_DIR
"""

import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import manual
import transcript
from manual import ROOT

sys.path.append(str(ROOT / "tests" / "apps"))
import minio  # noqa: E402

README = (ROOT / "README.md").read_text(encoding="utf-8")
BIN = pathlib.Path(sys.argv.pop(1)).resolve() if len(sys.argv) > 1 else ROOT / "build-local" / "bin"
ENV = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
AWS_LINES = (ROOT / "tests" / "support" / "aws.env").read_text(encoding="utf-8").splitlines()
ENV.update(line.split("=", 1) for line in AWS_LINES if line.startswith("AWS_"))
ENV["PATH"] = f"{BIN}:{ENV['PATH']}"
ATTEMPTS_MAX = 2000


class Transcripts(unittest.TestCase):
    def test_commands_print_what_the_pages_show(self):
        self.assertTrue(transcript.steps(ROOT / "docs/guide/tutorial.md"))
        for page in filter(transcript.steps, manual.manual_pages()):
            with self.subTest(page=page.name):
                self.check(page, {"STORE": f"file://{self.enterContext(tempfile.TemporaryDirectory())}"})

    def test_the_restore_procedures_work_with_s3(self):
        store = minio.start(self)
        self.check(ROOT / "docs/tasks/restore.md", {**store.env, "STORE": f"s3://{minio.BUCKET}/shop"})

    def check(self, page, variables):
        with transcript.Shell(ENV | variables) as shell:
            for step in transcript.steps(page):
                shell.check(step)


class Readme(unittest.TestCase):
    def test_the_program_is_the_real_file(self):
        self.assertIn((ROOT / "apps/examples/count_words.cc").read_text(encoding="utf-8"), README)

    def command(self, line):
        """A command line of README's, run in the test's folder with the programs of this build."""
        self.assertIn(line, README)
        return subprocess.run(["bash", "-c", line], cwd=self.folder, env=ENV, capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, check=False)

    def test_the_program_counts_beside_the_tool_and_stops_on_ctrl_c(self):
        with tempfile.TemporaryDirectory() as folder:
            self.folder = folder
            for line in ["weir topic create lines", "weir topic create word-counts --config cleanup.policy=compact"]:
                result = self.command(line)
                self.assertEqual(result.returncode, 0, f"{line}\n{result.stderr}")
            program = subprocess.Popen([BIN / "count_words"], cwd=folder, env=ENV, stdin=subprocess.DEVNULL,
                                       stderr=subprocess.PIPE, text=True)
            try:
                while program.poll() is None and not pathlib.Path(folder, "weir-data/wal/socket").exists():
                    time.sleep(0.005)
                fed = self.command("echo 'to be or not to be' | weir produce lines")
                self.assertEqual(fed.returncode, 0, fed.stderr)
                counts = {}
                for _ in range(ATTEMPTS_MAX):
                    scan = self.command("weir state scan my-count counts")
                    counts = dict(line.split("\t")[:2] for line in scan.stdout.splitlines())
                    if len(counts) == 4 or program.poll() is not None:
                        break
                self.assertIsNone(program.poll(), "the program ended by itself")
                self.assertEqual(counts, {"be": "2", "not": "1", "or": "1", "to": "2"}, scan.stderr)
                follow = "weir consume word-counts --from-beginning --follow --print-key"
                self.assertIn(follow, README)
                consumer = subprocess.Popen([BIN / "weir", *follow.split()[1:]], cwd=folder, env=ENV,
                                            stdout=subprocess.PIPE, text=True)
                self.addCleanup(consumer.communicate)
                self.addCleanup(consumer.kill)
                shown = {}
                while shown != {"be": "2", "not": "1", "or": "1", "to": "2"}:
                    word, count = consumer.stdout.readline().split()
                    shown[word] = count
                second = self.command("count_words")
                self.assertEqual(second.returncode, 1, second.stderr)
                self.assertIn(str(program.pid), second.stderr, "a second one is told who runs the application")
            finally:
                program.send_signal(signal.SIGINT)
                _, diagnostics = program.communicate(timeout=60)
            self.assertEqual(program.returncode, 0, diagnostics)
            scan = self.command("weir state scan my-count counts")
            self.assertEqual(len(scan.stdout.splitlines()), 4, scan.stderr)
            again = self.command("weir topic create lines")
            self.assertNotIn("recover", again.stderr, "it did not close its log")


if __name__ == "__main__":
    unittest.main()
