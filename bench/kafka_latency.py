"""Runs weir_bench's job kafka-latency on a private Kafka broker. Other arguments are passed to weir_bench."""
import argparse
import contextlib
import importlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "compat"))
kafka = importlib.import_module("kafka")  # the tests' fixture, not the Python client of the same name
cluster = importlib.import_module("cluster")


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/bench kafka-latency", description=__doc__)
    parser.add_argument("--bootstrap-server", help="use this cluster, and leave topics named bench-* on it")
    parser.add_argument("--program", default=str(ROOT / "build/bin/weir_bench"), help="the path of weir_bench")
    options, others = parser.parse_known_args()
    with contextlib.ExitStack() as stack:
        servers = options.bootstrap_server
        if not servers:
            if reason := kafka.missing():
                sys.exit(f"kafka-latency: {reason}")
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-bench-"))
            servers = stack.enter_context(cluster.Cluster(folder)).bootstrap
        return subprocess.run([options.program, "kafka-latency", "--no-instructions", *others],
                              env=os.environ | {"WEIR_BENCH_KAFKA": servers}, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
