#!/usr/bin/env python3
"""The performance page, its chart and the README agree with bench/results."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGES = ["README.md", "docs/performance.md", "docs/images/performance.svg"]


def generate(root, *arguments):
    return subprocess.run([sys.executable, "-B", root / "scripts/generate_performance.py", *arguments],
                          capture_output=True, text=True, check=False)


class GeneratePerformance(unittest.TestCase):
    def copy_with(self, values, job="nexmark", field="value"):
        """Copies the inputs and changes a field of these metrics. None removes a metric."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "bench/results", root / "bench/results")
        for name in [*PAGES, "scripts/generate_performance.py", "scripts/generated_page.py"]:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, root / name)
        path = root / f"bench/results/{job}.jsonl"
        run, *rows = map(json.loads, path.read_text().splitlines())
        rows = [row | {field: values.get(row["metric"], row[field])} for row in rows]
        kept = [run, *(row for row in rows if row["value"] is not None)]
        path.write_text("".join(json.dumps(row) + "\n" for row in kept))
        return root

    def test_the_pages_are_current(self):
        done = generate(ROOT, "--check")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_new_result_reaches_every_page(self):
        root = self.copy_with({"geometric_mean.cpu": 7300, "geometric_mean.flink.cpu": 10_000})
        done = generate(root, "--check")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(generate(root).returncode, 0)
        for page, text in zip(PAGES, ["**73% of Apache Flink's", "| 7.30 us | 10.0 us | 0.73 |", ">73%<"], strict=True):
            self.assertIn(f"{page} is outdated", done.stderr)
            self.assertIn(text, (root / page).read_text())

    def readme_of(self, root):
        done = generate(root)
        self.assertEqual(done.returncode, 0, done.stderr)
        return " ".join((root / "README.md").read_text().split())

    def test_the_readme_covers_every_ordinary_program(self):
        jobs = ["words", "map", "window", "keyed", "table-join", "stream-join", "foreign-key"]
        ratios = {f"{job}.{mode}.cpu": 1 for job in jobs for mode in ("file", "service")}
        ratios |= {"words.file.cpu": 0.5, "foreign-key.service.cpu": 16, "lanes.file.cpu": 99,
                   "geometric_mean.file.cpu": 2, "geometric_mean.service.cpu": 3}
        readme = self.readme_of(self.copy_with(ratios, "ordinary", "ratio"))
        self.assertIn("**200% of DuckDB's CPU time** for seven ordinary programs on files, and 300% as durable", readme)
        self.assertIn("from 50 to 1600%", readme)

    def test_the_readme_compares_only_equal_plans_with_kafka_streams(self):
        values = {f"{name}.kafka_streams.cpu": 100 for name in ("word-count", "window", "join")}
        values |= {"word-count.cpu": 40, "word-count.pre_aggregate.cpu": 1, "window.cpu": 20, "join.cpu": 30}
        self.assertIn("**20 to 40% of Kafka Streams'", self.readme_of(self.copy_with(values, "kafka-streams")))

    def test_a_recording_names_its_release_and_guarantee(self):
        root = self.copy_with({})
        (root / "CMakeLists.txt").write_text("project(weir VERSION 7.12.0 LANGUAGES CXX)\n")
        (root / "docs/reference").mkdir()
        shutil.copy(ROOT / "docs/reference/settings.md", root / "docs/reference")
        (root / "scripts/bench").write_text("#!/bin/sh\ntail -n +2 bench/results/nexmark.jsonl\n")
        (root / "scripts/bench").chmod(0o755)
        done = generate(root, "--record", "nexmark")
        self.assertEqual(done.returncode, 0, done.stderr)
        for page in PAGES[:2]:
            self.assertEqual((root / page).read_text().count("(Weir 7.12, exactly-once output)"), 1)

    def test_a_missing_metric_is_named(self):
        done = generate(self.copy_with({"q7.flink.cpu": None}))
        self.assertEqual(done.returncode, 1)
        self.assertIn("nexmark.jsonl has no metric q7.flink.cpu", done.stderr)


if __name__ == "__main__":
    unittest.main()
