#!/usr/bin/env python3
"""Runs Nexmark's queries with one and with two stream threads, and checks that both give the same result."""
import argparse
import json
import os
import shutil
import statistics
import sys
import tempfile
from pathlib import Path

from engines import copy_durably, measure
from large_state import output_of
from reference import HERE, KEYS, QUERIES

# Its windows depend on the clock, so no two runs have the same result.
UNCOMPARED = "q12"
INPUTS = ("nexmark-persons-", "nexmark-auctions-", "nexmark-bids-")


def share_segments(source: str, target: str) -> None:
    """The queries only read the input topics, whose segments are too large to copy for each run."""
    is_input = Path(source).parent.name.startswith(INPUTS) and source.endswith(".log")
    (os.link if is_input else copy_durably)(source, target)


def run(programs: Path, folder: Path, query: str, threads: int) -> tuple[float, str]:
    """Returns the seconds from start to exit, and the digest of the result."""
    data = folder / "run"
    shutil.rmtree(data, ignore_errors=True)
    shutil.copytree(folder / "data", data, copy_function=share_segments)
    os.sync()
    usage = measure([str(programs / "nexmark"), query, "--data", str(data), "--until-end", "--output", "result",
                     "--threads", str(threads), "--config", "commit.interval.ms=1000"])
    kind = "digest-table" if query in KEYS else "digest-stream"
    return usage.wall_seconds, output_of(programs / "large_state", kind, data, "result")


def report(output: str, metric: str, rate: float, ratio: float) -> None:
    row = {"job": "second-thread", "metric": f"{metric}.rate", "value": round(rate), "unit": "events/s",
           "ratio": round(ratio, 3), "against": "one thread"}
    print(json.dumps(row) if output == "json" else "\t".join(map(str, row.values())), flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench second-thread", description=__doc__)
    parser.add_argument("queries", nargs="*", metavar="QUERY", help="q0 to q22 (default: all)")
    parser.add_argument("--events", type=int, default=10_000_000, help="number of events (default: %(default)s)")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parents[1] / "build/bin", metavar="DIR")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if unknown := set(options.queries) - set(QUERIES):
        parser.error(f"unknown query {min(unknown)}; choose from q0 to q22")
    return options


def main() -> None:
    options = parse_options()
    rates, gains = [], []
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as path:
        folder = Path(path)
        output_of(options.bin_dir / "nexmark", "generate", "--quiet", "--data", folder / "data", "--events",
                  options.events)
        for query in options.queries or QUERIES:
            (one, expected), (two, found) = (run(options.bin_dir, folder, query, threads) for threads in (1, 2))
            if found != expected and query != UNCOMPARED:
                sys.exit(f"second-thread: {query} has the digest {found.strip()} instead of {expected.strip()}")
            rates.append(options.events / two)
            gains.append(one / two)
            report(options.output, query, rates[-1], gains[-1])
    report(options.output, "geometric_mean", statistics.geometric_mean(rates), statistics.geometric_mean(gains))


if __name__ == "__main__":
    main()
