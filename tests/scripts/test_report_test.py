"""scripts/test_report.py on the files of a real ctest run."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "scripts" / "test_report.py"
TESTS = r"""
set(end "echo '[==========] 2 tests from 1 test suite ran. (1 ms total)'")
add_test(a_tests.0 sh -c "seq 2000; echo '[       OK ] A.Slow (90000 ms)'; echo '[  SKIPPED ] A.S3 (0 ms)'; ${end}")
add_test(a_tests.1 sh -c "echo '[  FAILED  ] A.Wrong/1, where GetParam() = 2 (80000 ms)'; exit 1")
add_test(a_tests.2 sh -c "echo '[       OK ] A.Leaks (70000 ms)'; ${end}; exit 1")
add_test(a_tests.3 sh -c "echo '[ RUN      ] A.CallsExit'")
add_test(script sh -c "echo '[       OK ] B.Inner (99000 ms)'")
add_test(missing /no/such/program)
add_test(compat sh -c "echo SKIPPED: no Java")
set_tests_properties(compat PROPERTIES SKIP_REGULAR_EXPRESSION "SKIPPED: ")
"""


class Report(unittest.TestCase):
    def report(self, tests):
        build = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (build / "CTestTestfile.cmake").write_text(tests)
        subprocess.run(["ctest", "--output-junit", "Testing/results.xml"], cwd=build, capture_output=True, check=False)
        return subprocess.run([sys.executable, SCRIPT, build], capture_output=True, text=True, check=False)

    def test_sums_the_cpu_time_of_each_label(self):
        lines = self.report("""
            add_test(apps.one echo "CPU time: 1.500 s user, 0.500 s system")
            add_test(apps.two.Class echo "no newlineCPU time: 2,250 s user, 0,250 s system")
            add_test(bench echo "CPU time: 7.000 s user, 0.000 s system")""").stdout.splitlines()
        self.assertEqual([line.split()[::4] for line in lines[1:4]],
                         [["7.0", "bench"], ["4.5", "apps"], ["11.5", "all"]])

    def test_the_launcher_counts_child_processes_and_keeps_a_failure(self):
        spin = f"{sys.executable} -c 'import time\nwhile time.process_time() < 0.2: pass'"
        result = self.report(f'add_test(busy {SCRIPT.parents[1]}/tests/support/timed sh -c "{spin}; exit 3")')
        self.assertGreaterEqual(float(result.stdout.splitlines()[1].split()[0]), 0.2)
        self.assertIn("Failed:\n  busy\n", result.stdout)

    def test_counts_the_cases_of_shards_and_every_kind_of_failure(self):
        result = self.report(TESTS)
        self.assertEqual(result.returncode, 1)
        lines = result.stdout[result.stdout.index("The slowest tests:"):].splitlines()
        self.assertEqual(lines[1:4], ["    90.0 s  A.Slow", "    80.0 s  A.Wrong/1", "    70.0 s  A.Leaks"])
        self.assertEqual(lines[lines.index("Skipped:"):], [
            "Skipped:", "  A.S3", "  compat", "Failed:", "  A.Wrong/1", "  a_tests.2", "  a_tests.3", "  missing",
            "Tests: 3 passed, 4 failed, 2 skipped"])


if __name__ == "__main__":
    unittest.main()
