#!/usr/bin/env python3
"""Measures how long word_count on Kafka takes to resume after kill -9 of one of two instances.

The time runs from the kill until the survivor has counted a new word in every partition. It includes the session
timeout. Needs the release build and scripts/compat_jars.
"""
import argparse
import contextlib
import importlib
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
BIN = ROOT / "build" / "bin"
sys.path.insert(0, str(ROOT / "tests" / "compat"))
cluster = importlib.import_module("cluster")
SESSION_TIMEOUT_MS = 2000
PARTITIONS = 4


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 300
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("failover: the instances made no progress")
        time.sleep(0.1)


def measure(server: str, folder: str, standbys: int, keys: int) -> float:
    name = f"standbys-{standbys}"

    def weir(*arguments: str, stdin: str = "") -> list[dict[str, int]]:
        command = [str(BIN / "weir"), "--bootstrap-server", server, "-q", "-o", "json", *arguments]
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, cwd=folder, check=False)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def count_words(first: int, end: int) -> None:
        lines = (" ".join(f"w{word}" for word in range(at, at + 10)) for at in range(first, end, 10))
        weir("produce", name, stdin="\n".join(lines))
        # Every word is new and causes one output record.
        wait_until(lambda: sum(row["offset"] + 1 for row in weir("consume", f"{name}-counts", "--last", "1")) >= end)

    for topic in (name, f"{name}-counts"):
        weir("topic", "create", topic, "--partitions", str(PARTITIONS))
    with contextlib.ExitStack() as stack:
        for instance in "ab":
            process = stack.enter_context(subprocess.Popen(
                [str(BIN / "word_count"), "--bootstrap-server", server, "-q", "--application-id", name,
                 "--input", name, "--output", f"{name}-counts", "--state-dir", f"{folder}/{instance}",
                 "--config", f"session.timeout.ms={SESSION_TIMEOUT_MS}",
                 "--config", f"num.standby.replicas={standbys}"], stdout=subprocess.DEVNULL))
            stack.callback(process.kill)
        wait_until(lambda: len(weir("group", "describe", name, "--members")) == 2)
        time.sleep(3)  # the second round of the rebalance
        count_words(0, keys)
        time.sleep(5)  # standbys catch up
        process.kill()
        began = time.monotonic()
        count_words(keys, keys + 100)
        return time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=5_000_000, help="a multiple of 10")
    keys = parser.parse_args().keys
    with tempfile.TemporaryDirectory() as folder, cluster.Cluster(folder) as broker:
        cold, warm = (measure(broker.bootstrap, folder, standbys, keys) for standbys in (0, 1))
    print(f"failover\tno_standby\t{cold:.2f}\ts\t\tsession.timeout.ms={SESSION_TIMEOUT_MS}")
    print(f"failover\tstandby\t{warm:.2f}\ts\t{warm / cold:.2f}\tno_standby")


if __name__ == "__main__":
    main()
