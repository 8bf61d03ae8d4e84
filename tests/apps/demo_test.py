"""scripts/demo and the program that it runs."""
import os
import pathlib
import shutil
import subprocess

from support import BIN, GPL, TIMEOUT, Case, expected_table, table


class LocalWordCount(Case):
    def count(self, file):
        return subprocess.run([f"{BIN}/word_count_local", self.data, file], capture_output=True, timeout=TIMEOUT,
                              check=False)

    def test_prints_the_top_words_and_leaves_a_directory_for_word_count(self):
        expected = expected_table(pathlib.Path(GPL).read_bytes())
        done = self.count(GPL)
        self.assertEqual((done.returncode, done.stderr), (0, b""))
        self.assertEqual(table(done.stdout), expected[:20])
        self.assertEqual(table(self.word_count("--fold-case", "--text", GPL)),
                         [(2 * count, word) for count, word in expected])

    def test_an_empty_file_has_no_words(self):
        empty = pathlib.Path(self.folder, "empty")
        empty.touch()
        done = self.count(empty)
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, b"", b""))


class Script(Case):
    """The script in a copy of the checkout whose cmake only prints what Ninja would."""

    def demo(self, build_exit_code):
        root = pathlib.Path(self.folder)
        cmake = f'[ "$1" != --build ] || {{ echo "$*" >built; echo "[1/2] Building a.o"; exit {build_exit_code}; }}'
        (root / "scripts").mkdir()
        for name, text in {"setup": "", "environment.sh": "", "cmake": cmake}.items():
            (root / "scripts" / name).write_text(f"#!/bin/sh\n{text}\n")
            (root / "scripts" / name).chmod(0o755)
        (root / "build-demo").mkdir()
        (root / "build-demo/bin").symlink_to(BIN)
        script = shutil.copy(pathlib.Path(__file__).resolve().parents[2] / "scripts/demo", root / "scripts")
        return subprocess.run([script], env={**os.environ, "PATH": f"{root}/scripts:{os.environ['PATH']}"},
                              capture_output=True, timeout=TIMEOUT, check=False)

    def test_builds_one_program_and_reports_progress_without_a_terminal(self):
        done = self.demo(0)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(pathlib.Path(self.folder, "built").read_text(),
                         "--build build-demo --target word_count_local\n")
        self.assertIn(b"demo: built 1 of 2 after ", done.stderr)
        self.assertEqual(table(done.stdout)[0], (345, b"the"))

    def test_shows_the_output_of_a_failed_build(self):
        done = self.demo(1)
        self.assertEqual((done.returncode, done.stdout), (1, b""))
        self.assertIn(b"[1/2] Building a.o\ndemo: the build failed", done.stderr)
