"""Compares ordinary programs with DuckDB, on files and as services that work through a backlog on 16 partitions.

The group `plain` has these programs and the latency after group_by. The group `special` has programs that each depend
on one optimization, and the costs of CSV, of unsorted input, of a memory budget and of many partitions. The group
`parquet` needs weir-parquet, whose CPU time it includes.

All programs have their default settings and read from the page cache. Weir's times are those of the whole process;
DuckDB's exclude its start and Python's. Every result of a program is compared with DuckDB's, and every topic that a
measured `weir produce` fills with the input.
"""
import argparse
import fnmatch
import functools
import importlib.metadata
import json
import statistics
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from ordinary_jobs import DURABLE_WORDS, EXAMPLES, PARQUET_BARS, PLAIN, PLAIN_READS, SPECIAL_READS, STATE_READS
from ordinary_runs import HERE, WINDOW, Latency, Runs, Usage, budget

BUDGET_MIB = 256
KEYED = ("--key-field", "room", "--timestamp-field", "at")
FEW_STORE_PARTITIONS = 32
READS = {f"{name}.file": program for name, program in PLAIN_READS.items()} | SPECIAL_READS
UNITS = {"peak_rss": "MiB", "loaded_cores": "cores", "idle_cores": "cores"}  # the others are seconds

Samples = dict[str, list[Usage | Latency]]


class Job(NamedTuple):
    """Compares the run of the same name with the run `baseline`, if there is one."""

    baseline: str
    against: str
    metrics: tuple[str, ...] = ("cpu",)
    needs: tuple[str, ...] = ()


PLAIN_JOBS = {
    **{f"{name}.file": Job(f"{name}.duckdb", "DuckDB", ("cpu", "wall")) for name in PLAIN_READS},
    **{f"{name}.service": Job(f"{name}.duckdb", "DuckDB") for name in PLAIN},
    "latency": Job("", "", Latency._fields),
    "latency.configured": Job("latency", "default settings", Latency._fields),
}
SPECIAL_JOBS = {
    **{name: Job(f"{name}.duckdb", "DuckDB", ("cpu", "wall")) for name in SPECIAL_READS},
    "rolling-1000": Job("rolling-10", "a frame of 10 records"),
    "book-650": Job("book-0", "an empty book"),
    "durable-words": Job("durable-words.duckdb", "DuckDB"),
    "topic": Job("window-json.duckdb", "DuckDB", needs=("produce",)),
    "topic-64": Job("topic", "one partition", needs=("produce", "produce-keyed")),
    "columns-64": Job("window-json.duckdb", "DuckDB", needs=("produce-keyed",)),
    "threads": Job("window-json", "default threads"),
    "replay": Job("topic", "durable run", needs=("produce",)),
    "replay.budget": Job("replay.tenth", "a tenth of the input", ("cpu", "peak_rss"), ("produce", "produce-tenth")),
    "produce-csv": Job("produce", "plain produce"),
    "produce-keyed": Job("produce", "plain produce"),
    "first-start": Job("first-start.few", f"{FEW_STORE_PARTITIONS} partitions"),
    **{f"{name}.shuffled": Job(name, "sorted input") for name in EXAMPLES},
    **{f"{name}.budget": Job(f"{name}.tenth", "a tenth of the input", ("cpu", "peak_rss")) for name in READS},
}
PARQUET_JOBS = {
    "parquet-bars": Job("bars", "the same rows as JSON Lines"),
    "parquet-bars.query": Job("parquet-bars.duckdb", "DuckDB"),
    "parquet-bars.budget": Job("parquet-bars.tenth", "a tenth of the input", ("cpu", "peak_rss")),
}
JOBS = PLAIN_JOBS | SPECIAL_JOBS | PARQUET_JOBS
GROUPS = {"plain": PLAIN_JOBS, "special": SPECIAL_JOBS, "parquet": PARQUET_JOBS}
# With --baseline-dir, the programs there run these jobs too.
OF_BASELINE = (*READS, *(f"{name}.service" for name in PLAIN), "latency", "topic", "columns-64")


def all_runs(runs: Runs, options: argparse.Namespace) -> dict[str, Callable[[], Usage | Latency]]:
    """The runs of a round, in order. A run that several jobs need happens once."""
    bind = functools.partial
    earlier = runs.of_baseline()
    table: dict[str, Callable[[], Usage | Latency]] = {}
    for name, job in (PLAIN | SPECIAL_READS).items():
        table[f"{name}.duckdb"] = bind(runs.duckdb, job)
    for name, job in READS.items():
        bounded = job._replace(budget_mib=BUDGET_MIB)
        table |= {name: bind(runs.read, job),
                  f"{name}.earlier": bind(earlier.read, job),
                  f"{name}.shuffled": bind(runs.read, job, prefix="shuffled-"),
                  f"{name}.tenth": bind(runs.read, bounded, share=0.1),
                  f"{name}.budget": bind(runs.read, bounded)}
    table |= {name: bind(runs.read, job) for name, job in STATE_READS.items()}
    for name, job in PLAIN.items():
        table |= {f"{name}.service": bind(runs.service, job), f"{name}.service.earlier": bind(earlier.service, job)}
    return table | {
        "latency": runs.latency,
        "latency.earlier": earlier.latency,
        "latency.configured": bind(runs.latency, *options.latency_config),
        "parquet-bars.duckdb": bind(runs.duckdb, PARQUET_BARS),
        "parquet-bars": bind(runs.read, PARQUET_BARS),
        "parquet-bars.query": bind(runs.read, PARQUET_BARS),
        "parquet-bars.tenth": bind(runs.read, PARQUET_BARS, *budget(BUDGET_MIB)),
        "parquet-bars.budget": bind(runs.read, PARQUET_BARS, *budget(BUDGET_MIB), share=10),
        "threads": bind(runs.read, WINDOW, "--threads", "8"),
        "durable-words.duckdb": bind(runs.duckdb, DURABLE_WORDS),
        "durable-words": runs.durable_words,
        "produce": bind(runs.produce, "one-partition", "rows.jsonl", 1),
        "produce-csv": bind(runs.produce, "csv", "rows.csv", 1, "--input-format", "csv"),
        "produce-keyed": bind(runs.produce, "64-partitions", "rows.jsonl", 64, *KEYED),
        "produce-tenth": bind(runs.produce, "tenth", "rows.jsonl", 1, share=0.1),
        "replay": bind(runs.replay, "one-partition"),
        "replay.tenth": bind(runs.replay, "tenth", *budget(BUDGET_MIB), share=0.1),
        "replay.budget": bind(runs.replay, "one-partition", *budget(BUDGET_MIB)),
        "topic": bind(runs.topic, "one-partition"),
        "topic.earlier": bind(earlier.topic, "one-partition"),
        "columns-64": bind(runs.topic, "64-partitions", "weir_ordinary columns", "string"),
        "columns-64.earlier": bind(earlier.topic, "64-partitions", "weir_ordinary columns", "string"),
        "topic-64": bind(runs.topic, "64-partitions"),
        "first-start.few": bind(runs.first_start, FEW_STORE_PARTITIONS),
        "first-start": bind(runs.first_start, options.store_partitions)}


def report(output: str, metric: str, value: float, baseline: float | None = None, against: str = "") -> None:
    row = {"job": "ordinary", "metric": metric, "value": float(f"{value:.4g}"),
           "unit": UNITS.get(metric.rpartition(".")[2], "s"),
           "ratio": round(value / baseline, 3) if baseline else None, "against": against}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench ordinary", description=__doc__)
    parser.add_argument("jobs", nargs="*", metavar="JOB",
                        help="plain (the default), special, parquet, a pattern such as '*.file', or one of "
                             + ", ".join(JOBS))
    parser.add_argument("--records", type=int, default=1_000_000,
                        help="number of rows; the text has five words for each (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="alternating runs, of which the median is reported")
    parser.add_argument("--store-partitions", type=int, default=1024, metavar="N",
                        help="store partitions of first-start (default: %(default)s)")
    parser.add_argument("--latency-seconds", type=int, default=3, metavar="N",
                        help="duration of the load, and then of the idle time (default: %(default)s)")
    parser.add_argument("--latency-config", action="append", default=[], metavar="K=V",
                        help="a setting of latency.configured, which runs only with one; repeatable")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the generated input here, and reuse it")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parent / "build/bin", metavar="DIR")
    parser.add_argument("--baseline-dir", type=Path, metavar="DIR",
                        help="also compare with these programs of another build; see bench/README.md")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.records < 10 or min(options.rounds, options.store_partitions, options.latency_seconds) < 1:
        parser.error("--records must be at least 10, and the other numbers at least 1")
    chosen = {pattern: GROUPS.get(pattern) or fnmatch.filter(JOBS, pattern) for pattern in options.jobs or ["plain"]}
    if unknown := [pattern for pattern, names in chosen.items() if not names]:
        parser.error(f"unknown job {unknown[0]}; --help lists the jobs")
    options.jobs = [name for name in JOBS if any(name in names for names in chosen.values())
                    and (options.latency_config or name != "latency.configured")]
    if not options.jobs:
        parser.error("latency.configured has no setting; add --latency-config K=V")
    return options


def report_all(options: argparse.Namespace, samples: Samples, duckdb: str) -> None:
    """The ratio of a metric NAME.against_earlier is that of NAME to the same run of --baseline-dir."""
    def median(run: str, metric: str = "cpu") -> float:
        return float(statistics.median(getattr(sample, metric) for sample in samples[run]))

    def compare(name: str, metric: str, job: Job, figure: Callable[[str], float]) -> None:
        value, baseline = figure(name), figure(job.baseline) if job.baseline else None
        if baseline is not None:
            report(options.output, f"{name}.baseline.{metric}", baseline)
        report(options.output, f"{name}.{metric}", value, baseline, job.against.replace("DuckDB", duckdb))
        if options.baseline_dir and (name in OF_BASELINE or name not in JOBS):
            earlier = figure(f"{name}.earlier")
            report(options.output, f"{name}.earlier.{metric}", earlier)
            report(options.output, f"{name}.against_earlier.{metric}", value, earlier, "the other build")

    def mean(names: list[str], run: str) -> float:
        return statistics.geometric_mean(median(run.replace("geometric_mean", name)) for name in names)

    for name in options.jobs:
        for metric in JOBS[name].metrics:
            compare(name, metric, JOBS[name], functools.partial(median, metric=metric))
    for mode, names in (("file", list(PLAIN_READS)), ("service", list(PLAIN))):
        if all(f"{name}.{mode}" in options.jobs for name in names):
            compare(f"geometric_mean.{mode}", "cpu", Job("geometric_mean.duckdb", "DuckDB"),
                    functools.partial(mean, names))


def main() -> None:
    options = parse_options()
    try:
        duckdb = f"DuckDB {importlib.metadata.version('duckdb')}"
    except importlib.metadata.PackageNotFoundError:
        sys.exit("ordinary: this Python has no DuckDB; run scripts/bench ordinary, which installs it")
    samples: Samples = {run: [] for name in options.jobs for run in (name, JOBS[name].baseline, *JOBS[name].needs)}
    if options.baseline_dir:
        samples |= {f"{name}.earlier": [] for name in options.jobs if name in OF_BASELINE}
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
        runs = all_runs(Runs(options, Path(folder)), options)
        for number in range(options.rounds):
            print(f"ordinary: round {number + 1} of {options.rounds}", file=sys.stderr)
            for name in filter(samples.__contains__, runs):
                samples[name].append(runs[name]())
    report_all(options, samples, duckdb)


if __name__ == "__main__":
    main()
