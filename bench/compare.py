#!/usr/bin/env python3
"""Compares the CPU time of word-count under both guarantees with that of another build.

The builds run alternately, so that both meet the same load. Prints the case, nanoseconds per word
and the median ratio to the baseline.
"""

import argparse
import json
import statistics
import subprocess

CASES = ["20k.memory", "1M.memory", "20k.fsync", "1M.fsync"]


def cpu_per_word(program: str, case: str, words: int) -> float:
    command = [program, "word-count", "--case", case, "--records", str(words)]
    output = subprocess.check_output([*command, "--alone", "--no-instructions", "-o", "json"], text=True)
    figures = {figure["metric"]: figure["value"] for figure in map(json.loads, output.splitlines())}
    return float(figures[f"{case}.weir.cpu"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", help="weir_bench of the other build")
    parser.add_argument("current", help="weir_bench of this build")
    parser.add_argument("--case", action="append", choices=CASES)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--words", type=int, default=8_000_000)
    options = parser.parse_args()
    for case in options.case or CASES:
        runs = {
            "baseline": (options.baseline, case),
            "at_least_once": (options.current, case),
            "exactly_once_v2": (options.current, f"{case}.exactly_once"),
        }
        rounds = [
            {name: cpu_per_word(*run, options.words) for name, run in runs.items()} for _ in range(options.rounds)
        ]
        for name in runs:
            cpu = statistics.median(one[name] for one in rounds)
            ratio = statistics.median(one[name] / one["baseline"] for one in rounds)
            print(f"{case}\t{name}\t{cpu:.0f}\tns/word\t{ratio:.2f}", flush=True)


if __name__ == "__main__":
    main()
