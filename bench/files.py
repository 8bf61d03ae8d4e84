"""Compares the README's programs on files with DuckDB, and measures the cost of CSV and of many partitions.

All programs have their default settings and read from the page cache. Weir's times are those of the whole process;
DuckDB's exclude its start and Python's. Every result of a program is compared with DuckDB's, and every topic that
`weir produce` fills with the input.
"""
import argparse
import copy
import datetime
import fnmatch
import functools
import importlib
import importlib.metadata
import itertools
import json
import math
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

import files_input
from files_jobs import EXAMPLES, RANKED_WORDS, READS, Read

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "nexmark"))
engines = importlib.import_module("engines")

WINDOW = READS["window-json"]
DURABLE_WORDS = Read("word_count", ("words.txt",), RANKED_WORDS)
BUDGET_MIB = 256
KEYED = ("--key-field", "room", "--timestamp-field", "at")
FEW_STORE_PARTITIONS = 32


class Usage(NamedTuple):
    cpu: float
    wall: float
    peak_rss: float


class Job(NamedTuple):
    """Compares the run of the same name with the run `baseline`."""

    baseline: str
    against: str
    metrics: tuple[str, ...] = ("cpu",)
    needs: tuple[str, ...] = ()


JOBS = {
    **{name: Job(f"{name}.duckdb", "DuckDB", ("cpu", "wall")) for name in READS},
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
# With --baseline-dir, the programs there run these jobs too.
OF_BASELINE = (*READS, "topic", "columns-64")


def budget(mebibytes: int | None) -> tuple[str, ...]:
    return ("--config", f"weir.memory.max.bytes={mebibytes << 20}") if mebibytes else ()


def cells_of(line: str) -> list[object]:
    """A JSON object gives a cell for each member."""
    cells: list[object] = []
    for text in line.split("\t"):
        try:
            value = json.loads(text)
        except ValueError:
            value = text
        cells.extend(value.values() if isinstance(value, dict) else [value])
    return cells


def is_same_cell(one: object, other: object) -> bool:
    """A sum of floating-point numbers depends on their order."""
    if isinstance(one, int | float) and isinstance(other, float):
        return math.isclose(one, other, rel_tol=1e-12)
    return one == other


def check(name: str, found: list[str], expected: list[str]) -> None:
    for line, right in zip([*found, "the end"], [*expected, "the end"], strict=False):
        if line != right and not all(itertools.starmap(is_same_cell,
                                                       itertools.zip_longest(cells_of(line), cells_of(right)))):
            sys.exit(f"files: the result of {name} has {line!r} instead of {right!r}")


def digest(lines: Iterable[bytes]) -> int:
    """Does not depend on the order of the lines. Valid only within this process."""
    return sum(map(hash, lines))


class Runs:
    """Each public method runs a program once and checks its result."""

    def __init__(self, options: argparse.Namespace, folder: Path) -> None:
        self._options = options
        self._folder = folder
        self.programs: Path = options.bin_dir
        self._output = folder / "output"
        self._expected: dict[str, list[str]] = {}

    def of_baseline(self) -> "Runs":
        """The same runs with the programs of --baseline-dir."""
        runs = copy.copy(self)
        runs.programs = self._options.baseline_dir
        return runs

    def _input(self, name: str, share: float = 1) -> Path:
        rows = math.ceil(self._options.records * share)
        path: Path = (self._options.keep or self._folder) / f"rows-{rows}" / name
        if not path.exists():
            files_input.generate(path, rows)
        return path

    def _command(self, program: str, *arguments: object) -> list[str]:
        name, *job = program.split()
        return [str(self.programs / name), *job, "--quiet", *map(str, arguments)]

    def _weir(self, data: Path, *arguments: object) -> str:
        return subprocess.check_output(self._command("weir", "--data", data, *arguments), text=True)

    def _measure(self, command: list[str]) -> Usage:
        os.sync()
        usage = engines.measure(command, self._output)
        return Usage(usage.cpu_seconds, usage.wall_seconds, usage.peak_mebibytes)

    def _new_directory(self, name: str) -> Path:
        shutil.rmtree(self._folder / name, ignore_errors=True)
        return self._folder / name

    def _sql(self, job: Read, share: float) -> str:
        return job.query.format(*(str(self._input(name, job.share * share)).replace("'", "''") for name in job.files))

    def _result_of(self, job: Read, share: float = 1) -> list[str]:
        if (sql := self._sql(job, share)) not in self._expected:
            self.duckdb(job, share)
        return self._expected[sql]

    def duckdb(self, job: Read, share: float = 1) -> Usage:
        sql, result = self._sql(job, share), self._folder / "duckdb-output"
        usage = self._measure([sys.executable, "-B", str(HERE / "files_duckdb.py"), sql, str(result)])
        self._expected[sql] = result.read_text().splitlines()
        cpu, wall = map(float, self._output.read_text().split())
        return Usage(cpu, wall, usage.peak_rss)

    def read(self, job: Read, *options: str, prefix: str = "", share: float = 1) -> Usage:
        expected = self._result_of(job, share)
        command = self._command(job.program, *options, *budget(job.budget_mib))
        for name in job.files:
            path = self._input(prefix + name, job.share * share)
            command += ["--read", f"{path.stem}={path}" if len(job.files) > 1 else str(path)]
        usage = self._measure(command)
        found = self._output.read_text().splitlines()
        if self.programs != self._options.bin_dir:  # version 0.5 orders windows by the text of their start
            found, expected = sorted(found), sorted(expected)
        check(" ".join(command), found, expected)
        return usage

    def durable_words(self) -> Usage:
        expected = self._result_of(DURABLE_WORDS)
        usage = self._measure(self._command("word_count", self._input("words.txt"), "--until-end",
                                            "--data", self._new_directory("words")))
        check("word_count", self._output.read_text().splitlines(), expected)
        return usage

    def produce(self, directory: str, name: str, partitions: int, *options: str, share: float = 1) -> Usage:
        data, source = self._new_directory(directory), self._input(name, share)
        self._weir(data, "topic", "create", "readings", "--partitions", partitions, "--config", "retention.ms=-1")
        usage = self._measure(self._command("weir", "--data", data, "produce", "readings", source, *options))
        self._measure(self._command("weir", "--data", data, "consume", "readings"))
        with self._output.open("rb") as found, self._input("rows.jsonl", share).open("rb") as expected:
            if digest(found) != digest(expected):
                sys.exit(f"files: the records that weir produce wrote for {name} differ from the lines of rows.jsonl")
        return usage

    def topic(self, directory: str, program: str = "temperatures", value_format: str = "double") -> Usage:
        """Processes a copy of the topic that `produce` has just written to this directory."""
        data = shutil.copytree(self._folder / directory, self._new_directory("copy"))
        usage = self._measure(self._command(program, "--data", data, "--finish"))
        found = []
        for line in self._weir(data, "consume", "hourly-maxima", "--print-key", "--key-format", "hex",
                               "--value-format", value_format).splitlines():
            text, celsius = line.split("\t")
            key = bytes.fromhex(text)  # the room, and the window's start in milliseconds
            start = datetime.datetime.fromtimestamp(int.from_bytes(key[-8:]) / 1000, datetime.UTC)
            found.append(f"{key[:-8].decode()}\t{start:%Y-%m-%dT%H:%M:%SZ}\t{celsius}")
        check(f"{program} on {directory}", sorted(found), self._result_of(WINDOW))
        return usage

    def replay(self, directory: str, *options: str, share: float = 1) -> Usage:
        """Replays the topic that `produce` has just written to this directory."""
        expected = self._result_of(WINDOW, share)
        usage = self._measure(self._command("temperatures", "--data", self._folder / directory, "--replay", *options))
        check(f"temperatures --replay on {directory}", self._output.read_text().splitlines(), expected)
        return usage

    def first_start(self, partitions: int) -> Usage:
        """Counts a few words. The times are for one store partition."""
        data, text = self._new_directory("first-start"), self._folder / "line.txt"
        text.write_text("to be or not to be\n")
        self._weir(data, "topic", "create", "lines", "--partitions", partitions)
        self._weir(data, "produce", "lines", text)
        usage = self._measure(self._command("count_words", "--data", data, "--until-end"))
        updates = self._weir(data, "consume", "word-counts", "--print-key", "--value-format", "long").splitlines()
        latest = {line.partition("\t")[0]: line for line in updates}
        check("count_words", sorted(latest.values()), ["be\t2", "not\t1", "or\t1", "to\t2"])
        return Usage(usage.cpu / partitions, usage.wall / partitions, usage.peak_rss)


def all_runs(runs: Runs, store_partitions: int) -> dict[str, Callable[[], Usage]]:
    """The runs of a round, in order. A run that several jobs need happens once."""
    bind = functools.partial
    earlier = runs.of_baseline()
    table: dict[str, Callable[[], Usage]] = {}
    for name, job in READS.items():
        bounded = job._replace(budget_mib=BUDGET_MIB)
        table |= {f"{name}.duckdb": bind(runs.duckdb, job),
                  name: bind(runs.read, job),
                  f"{name}.earlier": bind(earlier.read, job),
                  f"{name}.shuffled": bind(runs.read, job, prefix="shuffled-"),
                  f"{name}.tenth": bind(runs.read, bounded, share=0.1),
                  f"{name}.budget": bind(runs.read, bounded)}
    return table | {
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
        "first-start": bind(runs.first_start, store_partitions)}


def report(output: str, metric: str, value: float, baseline: float | None = None, against: str = "") -> None:
    row = {"job": "files", "metric": metric, "value": float(f"{value:.4g}"),
           "unit": "MiB" if metric.endswith("peak_rss") else "s",
           "ratio": round(value / baseline, 3) if baseline else None, "against": against}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench files", description=__doc__)
    parser.add_argument("jobs", nargs="*", metavar="JOB",
                        help=f"{', '.join(JOBS)}, or a pattern such as '*.budget' (default: all)")
    parser.add_argument("--records", type=int, default=2_000_000,
                        help="number of rows; the text has five words for each (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="alternating runs, of which the median is reported")
    parser.add_argument("--store-partitions", type=int, default=1024, metavar="N",
                        help="store partitions of first-start (default: %(default)s)")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the generated input here, and reuse it")
    parser.add_argument("--bin-dir", type=Path, default=HERE.parent / "build/bin", metavar="DIR")
    parser.add_argument("--baseline-dir", type=Path, metavar="DIR",
                        help="also compare with these programs of an earlier release; see bench/README.md")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.records < 10 or min(options.rounds, options.store_partitions) < 1:
        parser.error("--records must be at least 10, and --rounds and --store-partitions at least 1")
    if unknown := [pattern for pattern in options.jobs if not fnmatch.filter(JOBS, pattern)]:
        parser.error(f"unknown job {unknown[0]}; --help lists the jobs")
    options.jobs = [name for name in JOBS if any(fnmatch.fnmatch(name, pattern) for pattern in options.jobs or ["*"])]
    return options


def main() -> None:
    options = parse_options()
    try:
        duckdb = f"DuckDB {importlib.metadata.version('duckdb')}"
    except importlib.metadata.PackageNotFoundError:
        sys.exit("files: this Python has no DuckDB; run scripts/bench files, which installs it")
    samples: dict[str, list[Usage]] = {run: [] for name in options.jobs
                                       for run in (name, JOBS[name].baseline, *JOBS[name].needs)}
    if options.baseline_dir:
        samples |= {f"{name}.earlier": [] for name in options.jobs if name in OF_BASELINE}
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
        runs = all_runs(Runs(options, Path(folder)), options.store_partitions)
        for number in range(options.rounds):
            print(f"files: round {number + 1} of {options.rounds}", file=sys.stderr)
            for name in filter(samples.__contains__, runs):
                samples[name].append(runs[name]())
    for name in options.jobs:
        job = JOBS[name]
        for metric in job.metrics:
            value, baseline = (statistics.median(getattr(usage, metric) for usage in samples[run])
                               for run in (name, job.baseline))
            report(options.output, f"{name}.baseline.{metric}", baseline)
            report(options.output, f"{name}.{metric}", value, baseline, job.against.replace("DuckDB", duckdb))
        if earlier := samples.get(f"{name}.earlier"):
            report(options.output, f"{name}.earlier.cpu", statistics.median(usage.cpu for usage in earlier))


if __name__ == "__main__":
    main()
