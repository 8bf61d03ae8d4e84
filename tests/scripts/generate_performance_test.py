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
    def copy_with(self, values):
        """Copies the inputs and changes these metrics of Nexmark. None removes a metric."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "bench/results", root / "bench/results")
        for name in [*PAGES, "scripts/generate_performance.py", "scripts/generated_page.py"]:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, root / name)
        path = root / "bench/results/nexmark.jsonl"
        run, *rows = map(json.loads, path.read_text().splitlines())
        rows = [row | {"value": values.get(row["metric"], row["value"])} for row in rows]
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
