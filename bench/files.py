"""Compares the README's programs on files with DuckDB, and measures the cost of CSV and of many partitions.

All programs have their default settings and read from the page cache. Weir's times are those of the whole process;
DuckDB's exclude its start and Python's. Every result of a program is compared with DuckDB's, and every topic that
`weir produce` fills with the input.
"""
import argparse
import datetime
import fnmatch
import functools
import importlib
import importlib.metadata
import json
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

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "nexmark"))
engines = importlib.import_module("engines")

WINDOW = """SELECT room, date_trunc('hour', "at") AS hour, max(celsius) FROM '{}' GROUP BY ALL ORDER BY room, hour"""
RISES = """SELECT room, count(*)
           FROM (SELECT room, celsius > lag(celsius) OVER (PARTITION BY room ORDER BY "at") AS rose FROM '{}')
           WHERE rose GROUP BY room ORDER BY room"""
EACH_WORD = "SELECT unnest(string_split(line, ' ')) AS word FROM read_csv('{}', header = false, names = ['line'])"
WORDS = f"SELECT word, count(*) FROM ({EACH_WORD}) GROUP BY word ORDER BY word"
RANKED_WORDS = f"SELECT count(*) AS n, word FROM ({EACH_WORD}) GROUP BY word ORDER BY n DESC, word"

# The program, the file and the query of each job that uses --read.
READS = {"window-json": ("temperatures", "rows.jsonl", WINDOW), "window-csv": ("temperatures", "rows.csv", WINDOW),
         "rises": ("rises", "rows.jsonl", RISES), "words": ("count_words", "words.txt", WORDS)}
BUDGET = ("--config", f"weir.memory.max.bytes={256 << 20}")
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
    "replay": Job("topic", "durable run", needs=("produce",)),
    "replay.budget": Job("replay.tenth", "a tenth of the input", ("cpu", "peak_rss"), ("produce", "produce-tenth")),
    "produce-csv": Job("produce", "plain produce"),
    "produce-keyed": Job("produce", "plain produce"),
    "first-start": Job("first-start.few", f"{FEW_STORE_PARTITIONS} partitions"),
    **{f"{name}.shuffled": Job(name, "sorted input") for name in READS},
    **{f"{name}.budget": Job(f"{name}.tenth", "a tenth of the input", ("cpu", "peak_rss")) for name in READS},
}


def lines_of(text: str) -> list[str]:
    """DuckDB prints a whole number of type DOUBLE as 30.0, and Weir as 30."""
    return [line.removesuffix(".0") for line in text.splitlines()]


def check(name: str, found: list[str], expected: list[str]) -> None:
    if found != expected:
        pairs = zip([*found, "the end"], [*expected, "the end"], strict=False)
        wrong, right = next(pair for pair in pairs if pair[0] != pair[1])
        sys.exit(f"files: the result of {name} has {wrong!r} instead of {right!r}")


def digest(lines: Iterable[bytes]) -> int:
    """Does not depend on the order of the lines. Valid only within this process."""
    return sum(map(hash, lines))


class Runs:
    """Each public method runs a program once and checks its result."""

    def __init__(self, options: argparse.Namespace, folder: Path) -> None:
        self._options = options
        self._folder = folder
        self._output = folder / "output"
        self._expected: dict[str, list[str]] = {}

    def _input(self, name: str, divisor: int = 1) -> Path:
        rows = self._options.records // divisor
        folder: Path = (self._options.keep or self._folder) / f"rows-{rows}"
        if not folder.exists():
            folder.parent.mkdir(parents=True, exist_ok=True)
            unfinished = Path(tempfile.mkdtemp(dir=folder.parent))
            files_input.generate(unfinished, rows)
            unfinished.rename(folder)
        return folder / name

    def _command(self, program: str, *arguments: object) -> list[str]:
        return [str(self._options.bin_dir / program), "--quiet", *map(str, arguments)]

    def _weir(self, data: Path, *arguments: object) -> str:
        return subprocess.check_output(self._command("weir", "--data", data, *arguments), text=True)

    def _measure(self, command: list[str]) -> Usage:
        os.sync()
        usage = engines.measure(command, self._output)
        return Usage(usage.cpu_seconds, usage.wall_seconds, usage.peak_mebibytes)

    def _new_directory(self, name: str) -> Path:
        shutil.rmtree(self._folder / name, ignore_errors=True)
        return self._folder / name

    def _sql(self, query: str, name: str, divisor: int) -> str:
        return query.format(str(self._input(name, divisor)).replace("'", "''"))

    def _result_of(self, query: str, name: str, divisor: int = 1) -> list[str]:
        if (sql := self._sql(query, name, divisor)) not in self._expected:
            self.duckdb(query, name, divisor)
        return self._expected[sql]

    def duckdb(self, query: str, name: str, divisor: int = 1) -> Usage:
        sql, result = self._sql(query, name, divisor), self._folder / "duckdb-output"
        usage = self._measure([sys.executable, "-B", str(HERE / "files_duckdb.py"), sql, str(result)])
        self._expected[sql] = lines_of(result.read_text())
        cpu, wall = map(float, self._output.read_text().split())
        return Usage(cpu, wall, usage.peak_rss)

    def read(self, job: str, *options: str, prefix: str = "", divisor: int = 1) -> Usage:
        program, name, query = READS[job]
        expected = self._result_of(query, name, divisor)
        command = self._command(program, "--read", self._input(prefix + name, divisor), *options)
        usage = self._measure(command)
        check(" ".join(command), lines_of(self._output.read_text()), expected)
        return usage

    def durable_words(self) -> Usage:
        expected = self._result_of(RANKED_WORDS, "words.txt")
        usage = self._measure(self._command("word_count", self._input("words.txt"), "--until-end",
                                            "--data", self._new_directory("words")))
        check("word_count", lines_of(self._output.read_text()), expected)
        return usage

    def produce(self, directory: str, name: str, partitions: int, *options: str, divisor: int = 1) -> Usage:
        data, source = self._new_directory(directory), self._input(name, divisor)
        self._weir(data, "topic", "create", "readings", "--partitions", partitions, "--config", "retention.ms=-1")
        usage = self._measure(self._command("weir", "--data", data, "produce", "readings", source, *options))
        self._measure(self._command("weir", "--data", data, "consume", "readings"))
        with self._output.open("rb") as found, self._input("rows.jsonl", divisor).open("rb") as expected:
            if digest(found) != digest(expected):
                sys.exit(f"files: the records that weir produce wrote for {name} differ from the lines of rows.jsonl")
        return usage

    def topic(self, directory: str) -> Usage:
        """Processes the topic that `produce` has just written to this directory."""
        data = self._folder / directory
        usage = self._measure(self._command("temperatures", "--data", data, "--finish"))
        found = []
        for line in lines_of(self._weir(data, "consume", "hourly-maxima", "--print-key", "--key-format", "hex",
                                        "--value-format", "double")):
            text, celsius = line.split("\t")
            key = bytes.fromhex(text)  # the room, and the window's start in milliseconds
            start = datetime.datetime.fromtimestamp(int.from_bytes(key[-8:]) / 1000, datetime.UTC)
            found.append(f"{key[:-8].decode()}\t{start:%Y-%m-%dT%H:%M:%SZ}\t{celsius}")
        check(f"temperatures on {directory}", sorted(found), self._result_of(WINDOW, "rows.jsonl"))
        return usage

    def replay(self, directory: str, *options: str, divisor: int = 1) -> Usage:
        """Replays the topic that `produce` has just written to this directory."""
        expected = self._result_of(WINDOW, "rows.jsonl", divisor)
        usage = self._measure(self._command("temperatures", "--data", self._folder / directory, "--replay", *options))
        check(f"temperatures --replay on {directory}", lines_of(self._output.read_text()), expected)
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
    table: dict[str, Callable[[], Usage]] = {}
    for job, (_, name, query) in READS.items():
        table |= {f"{job}.duckdb": bind(runs.duckdb, query, name),
                  job: bind(runs.read, job),
                  f"{job}.shuffled": bind(runs.read, job, prefix="shuffled-"),
                  f"{job}.tenth": bind(runs.read, job, *BUDGET, divisor=10),
                  f"{job}.budget": bind(runs.read, job, *BUDGET)}
    return table | {
        "durable-words.duckdb": bind(runs.duckdb, RANKED_WORDS, "words.txt"),
        "durable-words": runs.durable_words,
        "produce": bind(runs.produce, "one-partition", "rows.jsonl", 1),
        "produce-csv": bind(runs.produce, "csv", "rows.csv", 1, "--input-format", "csv"),
        "produce-keyed": bind(runs.produce, "64-partitions", "rows.jsonl", 64, *KEYED),
        "produce-tenth": bind(runs.produce, "tenth", "rows.jsonl", 1, divisor=10),
        "replay": bind(runs.replay, "one-partition"),
        "replay.tenth": bind(runs.replay, "tenth", *BUDGET, divisor=10),
        "replay.budget": bind(runs.replay, "one-partition", *BUDGET),
        "topic": bind(runs.topic, "one-partition"),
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


if __name__ == "__main__":
    main()
