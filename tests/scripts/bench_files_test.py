"""Runs `scripts/bench files` on a few records.

Usage: bench_files_test.py BIN_DIR
"""
import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
PYTHON = Path(os.environ.get("WEIR_KAFKA_CLIENTS") or CACHE / "weir/clients") / "duckdb/bin/python"
BIN = Path(sys.argv.pop(1)).resolve()


def bench(programs, *arguments):
    return subprocess.run([PYTHON, "-B", ROOT / "bench/files.py", "--bin-dir", programs, "--records", "3000",
                           "--rounds", "1", *arguments], capture_output=True, text=True, check=False)


def metrics(lines):
    return [(row["metric"], row["unit"], row["ratio"] is None) for row in map(json.loads, lines)]


class BenchFiles(unittest.TestCase):
    def test_all_jobs_report_the_recorded_metrics(self):
        done = bench(BIN, "--store-partitions", "2", "--baseline-dir", BIN, "-o", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        recorded = (ROOT / "bench/results/files.jsonl").read_text().splitlines()[1:]
        self.assertCountEqual(metrics(done.stdout.splitlines()), set(metrics(recorded)))

    def test_a_wrong_result_fails_the_run(self):
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (programs / "rises").write_text(f'#!/bin/sh\n"{BIN}/rises" "$@" | sed \'$d\'\n')
        (programs / "rises").chmod(0o755)
        done = bench(programs, "rises")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("has 'the end' instead of 'room-", done.stderr)


if __name__ == "__main__":
    if not (PYTHON.parents[1] / "installed").exists():
        print("SKIPPED: DuckDB is not installed; run scripts/compat_clients duckdb")
        sys.exit(0)
    unittest.main()
