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
SETUP = {"version": "7.12.0", "compiler": "GCC 99.1.0", "machine": "3 cores of Z80"}
PLAIN_JOBS = ["words", "map", "window", "protobuf", "keyed", "table-join", "stream-join", "foreign-key", "lanes",
              "tuned"]


def generate(root, *arguments):
    return subprocess.run([sys.executable, "-B", root / "scripts/generate_performance.py", *arguments],
                          capture_output=True, text=True, check=False)


def describe_run(path: Path, fields: dict[str, str]) -> None:
    run, _, rows = path.read_text().partition("\n")
    path.write_text(f"{json.dumps(json.loads(run) | fields)}\n{rows}")


class GeneratePerformance(unittest.TestCase):
    def copy_with(self, values, job="nexmark"):
        """Copies the inputs and changes the values of these metrics. None removes a metric."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "bench/results", root / "bench/results")
        for name in [*PAGES, "scripts/generate_performance.py", "scripts/generated_page.py"]:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, root / name)
        for path in (root / "bench/results").iterdir():
            describe_run(path, SETUP)
        path = root / f"bench/results/{job}.jsonl"
        run, *rows = map(json.loads, path.read_text().splitlines())
        rows = [row | {"value": values.get(row["metric"], row["value"])} for row in rows]
        kept = [run, *(row for row in rows if row["value"] is not None)]
        path.write_text("".join(json.dumps(row) + "\n" for row in kept))
        return root

    def test_the_pages_are_current(self):
        done = generate(ROOT, "--check")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_new_result_reaches_every_page(self):
        root = self.copy_with({"counts-nlohmann.cpu": 73_000, "counts.flink.cpu": 10_000})
        done = generate(root, "--check")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(generate(root).returncode, 0)
        texts = ["730%", "| **worst: counts-nlohmann** | 73.0 us | 10.0 us | 7.3 |", ">730%<"]
        for page, text in zip(PAGES, texts, strict=True):
            self.assertIn(f"{page} is outdated", done.stderr)
            self.assertIn(text, (root / page).read_text())

    def readme_of(self, root):
        done = generate(root)
        self.assertEqual(done.returncode, 0, done.stderr)
        return " ".join((root / "README.md").read_text().split())

    def test_the_readme_covers_every_ordinary_program(self):
        values = {f"{job}.{mode}.{metric}": 1 for job in PLAIN_JOBS for mode in ("file", "service")
                  for metric in ("cpu", "baseline.cpu")}
        values |= {"lanes.file.cpu": 32, "tuned.file.cpu": 16, "protobuf.service.cpu": 3**10}
        readme = self.readme_of(self.copy_with(values, "ordinary"))
        self.assertIn("**200% of DuckDB's CPU time** for 9 ordinary programs on files, and at worst 3200% (lanes)",
                      readme)
        self.assertIn("**300%**, and at worst 5904900% (filter and window on Protobuf)", readme)

    def test_the_readme_compares_only_equal_plans_with_kafka_streams(self):
        values = {f"{name}.kafka_streams.cpu": 100 for name in ("word-count", "window", "join")}
        values |= {"word-count.cpu": 10, "word-count.pre_aggregate.cpu": 99, "window.cpu": 40, "join.cpu": 20}
        readme = self.readme_of(self.copy_with(values, "kafka-streams"))
        self.assertIn("**20% of Kafka Streams'", readme)
        self.assertIn("at worst 40% (tumbling count)", readme)

    def test_a_recording_states_its_version_and_compiler_once(self) -> None:
        root = self.copy_with({})
        (root / "CMakeLists.txt").write_text("project(weir VERSION 8.1.2 LANGUAGES CXX)\n")
        (root / "build/CMakeFiles/4.4.0").mkdir(parents=True)
        (root / "build/CMakeFiles/4.4.0/CMakeCXXCompiler.cmake").write_text(
            'set(CMAKE_CXX_COMPILER_ID "GNU")\nset(CMAKE_CXX_COMPILER_VERSION "77.2.0")\n')
        (root / "scripts/bench").write_text('#!/bin/sh\ncase $2 in special | parquet) job=$1.$2 ;; *) job=$1 ;; esac\n'
                                            'tail -n +2 "bench/results/$job.jsonl"\n')
        (root / "scripts/bench").chmod(0o755)
        done = generate(root, "--record")
        self.assertEqual(done.returncode, 0, done.stderr)
        page = (root / "docs/performance.md").read_text()
        self.assertIn("Weir 8.1.2, built by GCC 77.2.0", page)
        self.assertEqual(page.count("8.1.2"), 1)
        self.assertEqual(generate(root, "--check").returncode, 0)

    def test_results_of_different_setups_are_refused(self) -> None:
        for field in SETUP:
            with self.subTest(field):
                root = self.copy_with({})
                describe_run(root / "bench/results/share.jsonl", {field: "another"})
                done = generate(root, "--check")
                self.assertEqual(done.returncode, 1)
                self.assertIn("mixes versions, compilers or machines", done.stderr)
                self.assertRegex(done.stderr, r"another.*: share\n")

    def test_a_missing_metric_is_named(self):
        done = generate(self.copy_with({"q7.flink.cpu": None}))
        self.assertEqual(done.returncode, 1)
        self.assertIn("nexmark.jsonl has no metric q7.flink.cpu", done.stderr)


if __name__ == "__main__":
    unittest.main()
