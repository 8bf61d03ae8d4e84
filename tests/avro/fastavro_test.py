"""Compares the Avro codec with fastavro on new random cases.

Usage: fastavro_test.py PATH_OF_AVRO_TESTS      WEIR_TEST_SEED repeats a run.
"""
import os
import pathlib
import random
import subprocess
import sys
import tempfile

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
PYTHON = pathlib.Path(os.environ.get("WEIR_KAFKA_CLIENTS") or CACHE / "weir/clients") / "python/bin/python"


def main():
    if not PYTHON.exists() or subprocess.run([PYTHON, "-c", "import fastavro"], check=False).returncode != 0:
        print("SKIPPED: fastavro is not installed; run scripts/compat_clients")
        return 0
    is_full = "WEIR_TEST_FULL" in os.environ
    seed = os.environ.get("WEIR_TEST_SEED") or str(random.randrange(10**9) if is_full else 2)
    print(f"seed {seed}", flush=True)
    with tempfile.NamedTemporaryFile(suffix=".jsonl") as cases:
        generator = pathlib.Path(__file__).with_name("fastavro_cases.py")
        subprocess.run([PYTHON, "-B", generator, seed, "20000" if is_full else "1000"], stdout=cases, check=True)
        return subprocess.run([sys.argv[1], "--gtest_filter=Fastavro.*"], check=False,
                              env={**os.environ, "WEIR_AVRO_CASES": cases.name}).returncode


if __name__ == "__main__":
    sys.exit(main())
