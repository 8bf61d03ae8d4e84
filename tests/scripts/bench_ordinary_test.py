"""Runs `scripts/bench ordinary` on a few records.

Usage: bench_ordinary_test.py BIN_DIR
"""
import json
import math
import os
import re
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
    return subprocess.run([PYTHON, "-B", ROOT / "bench/ordinary.py", "--bin-dir", programs, "--records", "3000",
                           "--rounds", "1", *arguments], capture_output=True, text=True, check=False)


def metrics(lines):
    return [(row["metric"], row["unit"], row["ratio"] is None) for row in map(json.loads, lines)]


class BenchOrdinary(unittest.TestCase):
    def run_like_recording(self, name, *arguments):
        """Also checks that the run reports the recorded metrics. Returns its rows by metric."""
        run, *recorded = (ROOT / f"bench/results/{name}.jsonl").read_text().splitlines()
        settings = re.findall(r"--latency-config \S+", json.loads(run)["command"])
        done = bench(BIN, *arguments, *" ".join(settings).split(), "-o", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertCountEqual(metrics(done.stdout.splitlines()), set(metrics(recorded)))
        return {row["metric"]: row for row in map(json.loads, done.stdout.splitlines())}

    def test_the_plain_jobs_report_the_recorded_metrics_and_their_means(self):
        rows = self.run_like_recording("ordinary", "--latency-seconds", "1")
        for mode, count in (("file", 9), ("service", 10)):
            mean = rows.pop(f"geometric_mean.{mode}.cpu")["ratio"]
            ratios = [row["ratio"] for metric, row in rows.items() if metric.endswith(f".{mode}.cpu")]
            self.assertEqual(len(ratios), count)
            self.assertAlmostEqual(mean / math.prod(ratios) ** (1 / count), 1, 1)

    def test_another_build_is_compared(self) -> None:
        done = bench(BIN, "map.*", "--baseline-dir", BIN, "-o", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        for mode in ("file", "service"):
            self.assertIn((f"map.{mode}.against_earlier.cpu", "s", False), metrics(done.stdout.splitlines()))

    def test_the_special_jobs_report_the_recorded_metrics(self):
        self.run_like_recording("ordinary.special", "special", "--store-partitions", "2")

    @unittest.skipUnless((BIN / "weir-parquet").exists(), "Arrow is missing; run scripts/setup --parquet")
    def test_the_parquet_jobs_report_the_recorded_metrics(self):
        self.run_like_recording("ordinary.parquet", "parquet")

    def test_a_result_that_a_service_lacks_fails_the_run(self):
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (programs / "weir_ordinary").symlink_to(BIN / "weir_ordinary")
        (programs / "weir").write_text(f'#!/bin/sh\n"{BIN}/weir" "$@" | grep -v "^o7\t"\nexit 0\n')
        (programs / "weir").chmod(0o755)
        done = bench(programs, "map.service")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("instead of 'o7\\t", done.stderr)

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
