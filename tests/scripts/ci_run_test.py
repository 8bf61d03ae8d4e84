"""Which stages .ci/run starts and how it counts them, in a copy of the checkout where the stages do nothing."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SCRIPTS = ["setup", "check", "compat_minio", "compat_promtool", "compat_jars", "compat_clients", "environment.sh"]
PASSING = "echo 'Tests: 10 passed, 0 failed, 2 skipped'"


class Stages(unittest.TestCase):
    def run_ci(self, *arguments, tests=PASSING):
        """Returns the arguments of each call of scripts/test, the last line and the exit code."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ["scripts", ".ci"]:
            (root / folder).mkdir()
        bodies = {**dict.fromkeys(SCRIPTS, ""), "demo": r"printf '345\tthe\n'", "test": f'echo "ran:$*"\n{tests}'}
        for name, body in bodies.items():
            (root / "scripts" / name).write_text(f"#!/bin/sh\n{body}\n")
            (root / "scripts" / name).chmod(0o755)
        # Bash continues to count from an inherited SECONDS, so the run appears to have taken ten hours.
        result = subprocess.run([shutil.copy(ROOT / ".ci/run", root / ".ci"), *arguments], capture_output=True,
                                env={"PATH": os.environ["PATH"], "SECONDS": "36000"}, text=True, check=False)
        return re.findall(r"(?m)^ran:(.*)$", result.stdout), result.stdout.splitlines()[-1], result.returncode

    def test_both_tiers_and_asan_run_however_late_it_is(self):
        self.assertEqual(self.run_ci(), (["", "--preset release", "--changed"], "33 passed, 0 failed", 0))

    def test_tsan_runs_when_it_is_named(self):
        self.assertEqual(self.run_ci("tsan"), (["--preset tsan"], "10 passed, 0 failed", 0))

    def test_every_kind_of_failure_fails_the_run(self):
        for tests, totals in [("exit 1", "0 passed, 1 failed"), (f"{PASSING}; exit 8", "10 passed, 1 failed"),
                              ("echo 'Tests: 7 passed, 3 failed, 0 skipped'; exit 8", "7 passed, 3 failed")]:
            self.assertEqual(self.run_ci("asan", tests=tests), (["--changed"], totals, 1))


if __name__ == "__main__":
    unittest.main()
