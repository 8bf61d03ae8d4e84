"""Runs the programs as a user does, in a data directory that goes away."""
import collections
import contextlib
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import time
import unicodedata
import unittest

import aws_environment  # noqa: F401

BIN = os.environ["WEIR_BIN_DIR"]
DATA = os.environ["WEIR_TEST_DATA"]
FULL = os.environ.get("WEIR_TEST_FULL") == "1"
SEED = int(os.environ.get("WEIR_TEST_SEED") or (random.randrange(10**9) if FULL else 1))
GPL = "/usr/share/common-licenses/GPL-3"
TIMEOUT = 600 if FULL else 120


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="weir-test-")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.data = os.path.join(self.folder, "data")

    def command(self, program, *arguments):
        return [os.path.join(BIN, program), "--data", self.data, *arguments]

    def run_program(self, program, *arguments, stdin=b"", code=0):
        """Returns stdout as bytes; the test fails when the exit code is another."""
        done = subprocess.run(self.command(program, *arguments), input=stdin, capture_output=True, timeout=TIMEOUT,
                              check=False)
        self.stderr = done.stderr.decode(errors="replace")
        self.assertEqual(done.returncode, code, f"{program} {arguments}\n{self.stderr}")
        return done.stdout

    def weir(self, *arguments, **keywords):
        return self.run_program("weir", *arguments, **keywords)

    def word_count(self, *arguments, **keywords):
        return self.run_program("word_count", "--quiet", "--until-end", *arguments, **keywords)

    def small_disk(self, size):
        """Mounts a file system of `size` bytes, or resizes it, and returns its folder."""
        disk = pathlib.Path(self.folder, "disk")
        options = f"remount,size={size}" if disk.exists() else f"size={size}"
        disk.mkdir(exist_ok=True)
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", disk], capture_output=True, check=False)
        if done.returncode != 0:
            self.skipTest(f"no tmpfs here: {done.stderr.decode()}")
        self.addCleanup(subprocess.run, ["umount", "-l", disk], capture_output=True, check=False)
        return disk

    def assert_fails(self, code, *parts, program="weir", arguments=(), stdin=b""):
        """The command ends with `code` and its message has all `parts`."""
        self.run_program(program, *arguments, stdin=stdin, code=code)
        for part in parts:
            self.assertIn(part, self.stderr)


def wait_until(condition):
    """A condition that takes long, such as one that runs a program, is checked less often."""
    deadline = (began := time.monotonic()) + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("the condition was never met")
        time.sleep(min(0.005 + 2 * (time.monotonic() - began), 0.25))
        began = time.monotonic()


def log_bytes(data, topic):
    """The size of a topic's segments: a cheap way to see that a running program makes progress."""
    total = 0
    for segment in pathlib.Path(data, "log").glob(f"{topic}-[0-9]*/*.log"):
        with contextlib.suppress(FileNotFoundError):
            total += segment.stat().st_size
    return total


def oracle(text):
    """The word counts of a text according to Python's Unicode tables: {word: count}."""
    kept = [" "]
    for character in text.lower().decode(errors="surrogateescape"):
        category = unicodedata.category(character)
        is_letter = category[0] == "L" or category in ("Nd", "Nl", "Cs") or character == "_"
        extends = category[0] == "M" or character in "\xad\u200c\u200d\u2060"
        kept.append(character if is_letter or (extends and kept[-1] != " ") else " ")
    return dict(collections.Counter("".join(kept).encode(errors="surrogateescape").split()))


def table(output):
    """What word_count printed: [(count, word)] in its order."""
    rows = [line.split(b"\t", 1) for line in output.splitlines()]
    return [(int(count), word) for count, word in rows]


def expected_table(text):
    return sorted(((count, word) for word, count in oracle(text).items()), key=lambda row: (-row[0], row[1]))
