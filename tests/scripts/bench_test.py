#!/usr/bin/env python3
"""Every job of weir_bench runs with a few records and prints figures that are well formed.

Usage: bench_test.py PATH_OF_WEIR_BENCH
"""
import json
import subprocess
import sys

JOBS = ["append", "replay", "tail", "many-consumers", "json", "word-count", "sessions", "queries", "app-restart",
        "windows", "join", "avro"]
# Of these one case: they sync hundreds of partitions one by one, for minutes.
SYNCING_JOBS = {"durable": "1p.64", "transactions": "10_partitions.1_at_once", "restart": "fsync",
                "session-pool": "blocking.512"}
LATENCY_CASES = ["embedded.2", "clients.0"]  # each takes four seconds
SESSIONS_CASES = {"b1a.simulated", "b1b.simulated", "b1a.real", "b1d.memory", "b1d.log", "b2.1k", "b2.100k",
                  "b2.1k.failing", "b2.100k.failing", "b2.1k.saturated", "b2.100k.saturated", "b3.1.memory",
                  "b3.1.memory.1m", "b3.1.log", "b3.5.hot", "million"}
WITHOUT_PEER = {"latency", "queries", "app-restart"}
COLUMNS = ["job", "metric", "value", "unit", "ratio", "against"]


def run(program, *arguments):
    return subprocess.run([program, *arguments], capture_output=True, text=True, check=False)


def figures_of(program, *arguments, records=2000):
    done = run(program, *arguments, "--records", str(records), "--no-instructions", "-o", "json")
    assert done.returncode == 0, f"exit code {done.returncode} after {done.stdout.splitlines()[-1:]}\n{done.stderr}"
    return [json.loads(line) for line in done.stdout.splitlines()]


def check_json(program):
    figures = figures_of(program, *JOBS)
    for job, case in SYNCING_JOBS.items():
        figures += figures_of(program, job, "--case", case)
    figures += figures_of(program, "latency", "--case", ",".join(LATENCY_CASES), records=100)
    latencies = {figure["metric"].split(".weir.")[0] for figure in figures if figure["job"] == "latency"}
    assert latencies == set(LATENCY_CASES), latencies
    for figure in figures:
        assert list(figure) == COLUMNS, figure
        assert isinstance(figure["value"], (int, float)) and figure["value"] >= 0, figure
        assert figure["ratio"] is None or figure["ratio"] > 0, figure
        assert figure["ratio"] is None or figure["against"], figure
    for job in [*JOBS, *SYNCING_JOBS, "latency"]:
        mine = [figure for figure in figures if figure["job"] == job]
        for metric in ("cpu", "cpu_min", "cpu_max", "rate"):
            assert any(figure["metric"].endswith("weir." + metric) for figure in mine), (job, metric)
        assert job in WITHOUT_PEER or any(figure["ratio"] is not None for figure in mine), job
    sessions = {figure["metric"].split(".weir.")[0] for figure in figures if figure["job"] == "sessions"}
    assert SESSIONS_CASES <= sessions, SESSIONS_CASES - sessions


def check_text(program):
    done = run(program, "tail", "--records", "2000", "--no-instructions")
    assert done.returncode == 0, done.stderr
    lines = [line.split("\t") for line in done.stdout.splitlines()]
    assert lines and all(len(line) == len(COLUMNS) for line in lines), done.stdout
    assert {line[0] for line in lines} == {"tail"}, done.stdout


def check_mistakes(program):
    done = run(program, "apend")
    assert done.returncode == 2 and not done.stdout and "append" in done.stderr, done
    done = run(program, "--records", "many")
    assert done.returncode == 2 and not done.stdout, done


def main():
    program = sys.argv[1]
    check_mistakes(program)
    check_text(program)
    check_json(program)


if __name__ == "__main__":
    main()
