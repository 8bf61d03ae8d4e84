"""Runs one program of `scripts/bench ordinary`, measures it and checks its result."""
import argparse
import copy
import datetime
import importlib
import itertools
import json
import math
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import ordinary_input
from ordinary_jobs import DURABLE_WORDS, EXAMPLES, PLAIN, Program

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "nexmark"))
engines = importlib.import_module("engines")

WINDOW = EXAMPLES["window-json"]
SERVICE_PARTITIONS = 16
LATENCY_RATE = 10_000
# The keys of a backlog whose program does not depend on them, and the options that give its records their times.
BACKLOG_KEYS = {"orders.jsonl": "id"}
BACKLOG_TIMES = {"orders.jsonl": ("--timestamp-field", "at"), "payments.jsonl": ("--timestamp-field", "at"),
                 "customers.jsonl": ("--timestamp", str(ordinary_input.START_MS - 1))}


class Usage(NamedTuple):
    cpu: float
    wall: float
    peak_rss: float


class Latency(NamedTuple):
    p50: float
    loaded_cores: float
    idle_cores: float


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
            sys.exit(f"ordinary: the result of {name} has {line!r} instead of {right!r}")


def rows_of_windows(lines: Iterable[str]) -> Iterator[str]:
    """Takes lines with a key in hexadecimal: a text, and the window's start in milliseconds."""
    for line in lines:
        text, value = line.split("\t")
        key = bytes.fromhex(text)
        start = datetime.datetime.fromtimestamp(int.from_bytes(key[-8:]) / 1000, datetime.UTC)
        yield f"{key[:-8].decode()}\t{start:%Y-%m-%dT%H:%M:%SZ}\t{value}"


def latest_rows(lines: Iterable[str]) -> list[str]:
    return list({line.partition("\t")[0]: line for line in lines}.values())


def plain_rows(text: str) -> list[str]:
    """Replaces each object that has only the member n by its number, which check() compares much faster."""
    return text.replace('\t{"n":', "\t").replace("}\n", "\n").splitlines()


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
            ordinary_input.generate(path, rows)
        return path

    def _command(self, program: str, *arguments: object) -> list[str]:
        name, *job = program.split()
        return [str(self.programs / name), *job, "--quiet", *map(str, arguments)]

    def _weir(self, data: Path, *arguments: object) -> str:
        return subprocess.check_output(self._command("weir", "--data", data, *arguments), text=True)

    def _create_topic(self, data: Path, topic: str, partitions: int) -> None:
        self._weir(data, "topic", "create", topic, "--partitions", partitions, "--config", "retention.ms=-1")

    def _measure(self, command: list[str]) -> Usage:
        os.sync()
        usage = engines.measure(command, self._output)
        return Usage(usage.cpu_seconds, usage.wall_seconds, usage.peak_mebibytes)

    def _new_directory(self, name: str) -> Path:
        shutil.rmtree(self._folder / name, ignore_errors=True)
        return self._folder / name

    def _sql(self, job: Program, share: float) -> str:
        return job.query.format(*(str(self._input(name, job.share * share)).replace("'", "''") for name in job.files))

    def _result_of(self, job: Program, share: float = 1) -> list[str]:
        if (sql := self._sql(job, share)) not in self._expected:
            self.duckdb(job, share)
        return self._expected[sql]

    def duckdb(self, job: Program, share: float = 1) -> Usage:
        sql, result = self._sql(job, share), self._folder / "duckdb-output"
        usage = self._measure([sys.executable, "-B", str(HERE / "ordinary_duckdb.py"), sql, str(result)])
        if sql not in self._expected:
            rows = result.read_text().splitlines()
            self._expected[sql] = rows if job.is_ordered else sorted(rows)
        cpu, wall = map(float, self._output.read_text().split())
        return Usage(cpu, wall, usage.peak_rss)

    def read(self, job: Program, *options: str, prefix: str = "", share: float = 1) -> Usage:
        expected = self._result_of(job, share)
        command = self._command(job.command, *options, *budget(job.budget_mib))
        for name, key in itertools.zip_longest(job.files, job.keys):
            path = self._input(prefix + name, job.share * share)
            topic = f"{path.stem}=" if len(job.files) > 1 else ""
            command += ["--read", f"{topic}{path}", *(["--key", f"{topic}{key}"] if key else [])]
        usage = self._measure(command)
        text = self._output.read_text()
        check(" ".join(command), text.splitlines() if job.is_ordered else sorted(plain_rows(text)), expected)
        return usage

    def _backlog(self, job: Program) -> Path:
        """Returns a data directory with the job's input. The other build writes it, so that both can open it."""
        writer = self.of_baseline() if self._options.baseline_dir else self
        keys = [key or BACKLOG_KEYS.get(name) for name, key in itertools.zip_longest(job.files, job.keys)]
        is_protobuf = job == PLAIN["protobuf"]
        data = self._folder / "-".join(map(str, ["backlog", *job.files, *keys, job.share, is_protobuf]))
        if data.exists():
            return data
        for name, key in zip(job.files, keys, strict=True):
            topic = "lines" if name == "words.txt" else Path(name).stem
            writer._create_topic(data, topic, SERVICE_PARTITIONS)
            writer._weir(data, "produce", topic, self._input(name, job.share), *(["--key-field", key] if key else []),
                         *BACKLOG_TIMES.get(name, ()))
        if is_protobuf:
            writer._create_topic(data, "messages", SERVICE_PARTITIONS)
            subprocess.run(writer._command("weir_ordinary to-protobuf", "--data", data, "--application-id", "convert",
                                           "--until-end"), check=True)
        return data

    def service(self, job: Program) -> Usage:
        """Works through a backlog, and stores its state and its results."""
        expected = self._result_of(job)
        data = shutil.copytree(self._backlog(job), self._new_directory("copy"))
        command = self._command(job.command, "--data", data, "--partitions", SERVICE_PARTITIONS, "--finish")
        usage = self._measure(command)
        found = plain_rows(self._weir(data, "consume", "out", "--print-key",
                                      "--key-format", "hex" if job.result == "windows" else "string",
                                      "--value-format", "long" if job == PLAIN["words"] else "string"))
        if job.result != "stream":
            found = latest_rows(found) if job.result == "table" else list(rows_of_windows(found))
        check(" ".join(command), sorted(found), expected)
        return usage

    def latency(self, *settings: str) -> Latency:
        """The program checks that each record has one result."""
        os.sync()
        engines.measure([str(self.programs / "weir_ordinary"), "latency", str(self._new_directory("latency")),
                         str(LATENCY_RATE), str(self._options.latency_seconds), *settings], self._output)
        return Latency(*map(float, self._output.read_text().split()))

    def durable_words(self) -> Usage:
        expected = self._result_of(DURABLE_WORDS)
        usage = self._measure(self._command("word_count", self._input("words.txt"), "--until-end",
                                            "--data", self._new_directory("words")))
        check("word_count", self._output.read_text().splitlines(), expected)
        return usage

    def produce(self, directory: str, name: str, partitions: int, *options: str, share: float = 1) -> Usage:
        data, source = self._new_directory(directory), self._input(name, share)
        self._create_topic(data, "readings", partitions)
        usage = self._measure(self._command("weir", "--data", data, "produce", "readings", source, *options))
        self._measure(self._command("weir", "--data", data, "consume", "readings"))
        with self._output.open("rb") as found, self._input("rows.jsonl", share).open("rb") as expected:
            if digest(found) != digest(expected):
                sys.exit(f"ordinary: the records that weir produce wrote for {name} differ from those of rows.jsonl")
        return usage

    def topic(self, directory: str, program: str = "temperatures", value_format: str = "double") -> Usage:
        """Processes a copy of the topic that `produce` has just written to this directory."""
        data = shutil.copytree(self._folder / directory, self._new_directory("copy"))
        usage = self._measure(self._command(program, "--data", data, "--finish"))
        found = rows_of_windows(self._weir(data, "consume", "hourly-maxima", "--print-key", "--key-format", "hex",
                                           "--value-format", value_format).splitlines())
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
        check("count_words", sorted(latest_rows(updates)), ["be\t2", "not\t1", "or\t1", "to\t2"])
        return Usage(usage.cpu / partitions, usage.wall / partitions, usage.peak_rss)
