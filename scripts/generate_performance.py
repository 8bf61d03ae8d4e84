#!/usr/bin/env python3
"""Writes the tables of docs/performance.md, its chart and the README's figures from the results in bench/results.

    generate_performance.py [--check]
    generate_performance.py --record [JOB]...     first measures these jobs, or all, which takes over half an hour
"""

import datetime
import functools
import json
import os
import platform
import re
import shlex
import statistics
import subprocess
import sys
import textwrap
import time
from pathlib import Path
from typing import Any, NamedTuple
from xml.sax.saxutils import escape

from generated_page import ROOT, argument_parser, write_or_check

RESULTS = ROOT / "bench/results"
# The arguments of scripts/bench after each job's name, up to its dot. The jobs of the headlines are first. Jobs with
# many files are last, because ext4 creates files slowly for minutes after it has deleted many.
JOBS = {
    "ordinary": "--latency-config weir.commit.early=immediately",
    "nexmark": "--one-thread",
    "kafka-streams": "",
    "word-count": "--case 20k.fsync,1M.fsync,1M.fsync.exactly_once --alone --no-instructions",
    "windows": "--case tumbling.1k,tumbling.1M,hopping-per-result.1M --alone --no-instructions",
    "join": "--case stream-table.1M,stream-table.cold --no-instructions",
    "sessions": "--case b3.1.log --alone --no-instructions",
    "session-pool": "--case blocking.512 --alone",
    "latency": "--case embedded.0,clients.0 --records 250",
    "app-restart": "--case crash.10_percent --records 2000000",
    "append": "--case fsync --alone --no-instructions",
    "replay": "--alone --no-instructions",
    "transactions": "--case 10_partitions.1_at_once --alone",
    "durable": "--case 1p.1,1p.64,256p.64",
    "json": "--alone",
    "avro": "--alone",
    "ordinary.parquet": "parquet",
    "kafka-latency": "",
    "server": "",
    "share": "--records 2000000",
    "replication": "--only-comparison",
    "tiering": "--only replay --mebibytes 1024",
    "backup": "--mebibytes 512",
    "import": "",
    "export": "--mode upsert --records 200000",
    "ordinary.special": "special --rounds 2",
    "partitions": "",
}
QUERIES = [*(f"q{number}" for number in range(23)), "counts", "counts-nlohmann"]
# Both libraries run the same program for these.
PIPELINES = {"word-count": "word count", "window": "tumbling count", "join": "stream-table join"}
PLAIN_JOBS = {"words": "word count", "map": "map", "window": "filter and window",
              "protobuf": "filter and window on Protobuf", "keyed": "keyed function", "table-join": "stream-table join",
              "stream-join": "stream-stream join", "foreign-key": "foreign-key join", "lanes": "lanes",
              "tuned": "window with `Columns`"}
PLAIN_READS = {f"{job}.file": label for job, label in PLAIN_JOBS.items() if job != "protobuf"}  # files hold no Protobuf
PLAIN_SERVICES = {f"{job}.service": label for job, label in PLAIN_JOBS.items()}
SPECIAL_READS = {"window-json": "hourly window on JSON Lines", "window-csv": "the same on CSV",
                 "rises": "keyed function that depends on order", "bars": "price bars",
                 "hopping": "hopping sum, an hour by the minute", "sliding": "sliding sum of ten minutes",
                 "vector": "`aggregate` into a vector", "large-count": "count beyond a budget of 32 MiB"}
TOPIC_JOBS = {"topic": "the hourly window on a stored topic", "columns-64": "the same with `Columns` on 64 partitions",
              "durable-words": "`word_count FILE`, which is durable"}
# These are compared with another run of Weir.
VARIANT_JOBS = {"threads": "the window with `--threads 8`",
                **{f"{job}.shuffled": f"{SPECIAL_READS[job]}, shuffled" for job in ("window-json", "rises")},
                "rolling-1000": "`rolling` with a frame of 1,000 records",
                "book-650": "an order book with 650 levels",
                "topic-64": "`temperatures` on 64 partitions",
                "produce-csv": "`weir produce` of CSV",
                "produce-keyed": "`weir produce` with key and time fields on 64 partitions",
                "first-start": "first start with many store partitions, for each"}
SECONDS = {"s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}


class Figure(NamedTuple):
    job: str
    metric: str

    def row(self) -> dict[str, Any]:
        for row in results(self.job)[1:]:
            if row["metric"] == self.metric:
                return row
        sys.exit(f"bench/results/{self.job}.jsonl has no metric {self.metric}; record the job again with "
                 f"--record {self.job}, or correct the name in scripts/generate_performance.py")

    def value(self) -> float:
        return float(self.row()["value"])

    def unit(self) -> str:
        return str(self.row()["unit"])

    def against(self) -> str:
        return str(self.row()["against"])

    def __str__(self) -> str:
        return with_unit(self.value(), self.unit())


class Mean(NamedTuple):
    """The geometric mean of figures in the same unit."""

    figures: list["Figure | Mean"]

    def value(self) -> float:
        return statistics.geometric_mean(figure.value() for figure in self.figures)

    def unit(self) -> str:
        return self.figures[0].unit()

    def __str__(self) -> str:
        return with_unit(self.value(), self.unit())


class Pair(NamedTuple):
    """Two figures of one run, in the same unit."""

    weir: Figure | Mean
    other: Figure | Mean

    def ratio(self) -> float:
        return self.weir.value() / self.other.value()

    def cells(self, digits: int = 2) -> list[str]:
        return [str(self.weir), str(self.other), rounded(self.ratio(), digits)]


class Comparison(NamedTuple):
    """All jobs of a headline, by their labels."""

    peer: str
    jobs: dict[str, Pair]

    def mean(self) -> Pair:
        pairs = self.jobs.values()
        return Pair(Mean([pair.weir for pair in pairs]), Mean([pair.other for pair in pairs]))

    def worst(self) -> str:
        return max(self.jobs, key=lambda label: self.jobs[label].ratio())

    def rows(self, worst: str) -> dict[str, Pair]:
        return {f"**geometric mean of all {len(self.jobs)}**": self.mean(), f"**worst: {worst}**": self.jobs[worst],
                **self.jobs}

    def worst_share(self) -> str:
        return f"{self.jobs[self.worst()].ratio():.0%} ({self.worst()})"


def with_unit(value: float, unit: str) -> str:
    if scale := SECONDS.get(unit.partition("/")[0]):
        seconds = float(f"{value * scale:.3g}")
        unit = next((name for name, size in SECONDS.items() if seconds >= size), "ns")
        return f"{rounded(seconds / SECONDS[unit])} {unit}"
    return f"{rounded(value)} {unit}"


def rounded(value: float, digits: int = 3) -> str:
    mantissa, exponent = f"{value:.{digits - 1}e}".split("e")
    return f"{float(f'{mantissa}e{exponent}'):,.{max(0, digits - 1 - int(exponent))}f}"


@functools.cache
def results(job: str) -> list[dict[str, Any]]:
    """The first line describes the run; the others are the benchmark's output."""
    path = RESULTS / f"{job}.jsonl"
    if not path.exists():
        sys.exit(f"{path.relative_to(ROOT)} is missing; run scripts/generate_performance.py --record {job}")
    return [json.loads(line) for line in path.read_text("utf-8").splitlines()]


def machine() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text("utf-8"))
    system = platform.freedesktop_os_release()["PRETTY_NAME"]
    return f"{len(os.sched_getaffinity(0))} cores of {model[1] if model else platform.machine()}, {system}"


def stated(path: Path, pattern: str) -> str:
    found = re.search(pattern, path.read_text("utf-8"))
    if not found:
        sys.exit(f"{path.relative_to(ROOT)} has no match for {pattern}; correct the pattern in "
                 "scripts/generate_performance.py")
    return found[1]


def compiler() -> str:
    """Reads the build that scripts/bench has configured. Each version of CMake has a folder of its own there."""
    path = max(ROOT.glob("build/CMakeFiles/*/CMakeCXXCompiler.cmake"), key=os.path.getmtime)
    name, version = (stated(path, rf'set\(CMAKE_CXX_COMPILER_{field} "(.+)"\)') for field in ("ID", "VERSION"))
    return f"{'GCC' if name == 'GNU' else name} {version}"


def record(job: str) -> bool:
    """A failed run leaves the job's previous results in place."""
    command = f"scripts/bench {job.partition('.')[0]} {JOBS[job]}".strip()
    print(command, file=sys.stderr)
    version = stated(ROOT / "CMakeLists.txt", r"project\(weir VERSION ([\d.]+)")
    start = time.monotonic()
    done = subprocess.run([*shlex.split(command), "-o", "json"], cwd=ROOT, stdout=subprocess.PIPE, text=True,
                          check=False)
    rows = [line for line in done.stdout.splitlines() if line.startswith("{")]
    if done.returncode != 0 or not rows:
        print(f"{done.stdout}{job} failed with exit code {done.returncode} after {len(rows)} figures", file=sys.stderr)
        return False
    run = {"command": command, "date": datetime.datetime.now(datetime.UTC).date().isoformat(), "machine": machine(),
           "compiler": compiler(), "version": version, "seconds": round(time.monotonic() - start)}
    RESULTS.mkdir(exist_ok=True)
    (RESULTS / f"{job}.jsonl").write_text("\n".join([json.dumps(run), *rows, ""]), "utf-8")
    return True


def setup() -> str:
    """The page states one version, compiler and machine, so all results must have them."""
    jobs: dict[str, list[str]] = {}
    for job in JOBS:
        version, built_by, host = (results(job)[0].get(key, "(unknown)") for key in ("version", "compiler", "machine"))
        jobs.setdefault(f"Weir {version}, built by {built_by} with the `release` preset, on {host}", []).append(job)
    if len(jobs) > 1:
        sys.exit("bench/results mixes versions, compilers or machines; record the outdated jobs again with "
                 "scripts/generate_performance.py --record JOB...\n"
                 + "\n".join(f"  {described}: {' '.join(names)}" for described, names in jobs.items()))
    return wrapped(f"All figures are of {next(iter(jobs))}.")


def flink(name: str = "cpu") -> Comparison:
    return Comparison(Figure("nexmark", "q0.cpu").against(), {
        query: Pair(Figure("nexmark", f"{query}.{name}"), Figure("nexmark", f"{query.partition('-')[0]}.flink.{name}"))
        for query in QUERIES})


def pipeline(case: str, name: str) -> Pair:
    return Pair(Figure("kafka-streams", f"{case}.{name}"),
                Figure("kafka-streams", f"{case.partition('.')[0]}.kafka_streams.{name}"))


def streams(name: str = "cpu") -> Comparison:
    return Comparison(Figure("kafka-streams", "join.cpu").against(),
                      {label: pipeline(case, name) for case, label in PIPELINES.items()})


def with_baseline(job: str, case: str, name: str = "cpu") -> Pair:
    return Pair(Figure(job, f"{case}.{name}"), Figure(job, f"{case}.baseline.{name}"))


def duckdb(cases: dict[str, str]) -> Comparison:
    return Comparison(Figure("ordinary", "map.file.cpu").against(),
                      {label: with_baseline("ordinary", case) for case, label in cases.items()})


def kafka(job: str, metric: str) -> Pair:
    return Pair(Figure(job, metric), Figure(job, f"kafka.{metric}"))


def wrapped(text: str, indent: str = "") -> str:
    return textwrap.fill(text, 120, subsequent_indent=indent, break_on_hyphens=False)


def command_of(job: str) -> str:
    return f"`{results(job)[0]['command']}`"


def table(heads: list[str], rows: list[list[str]], job: str | None = None) -> str:
    """Without a `job`, the last column holds the commands."""
    rule = ["---", *["--:"] * (len(heads) - 2), "--:" if job else "---"]
    text = "\n".join(f"| {' | '.join(cells)} |" for cells in [heads, rule, *rows])
    if not job:
        return text
    return f"{text}\n\n" + wrapped(f"Command: {command_of(job)}")


def cpu_and_memory(job: str, first_head: str, cpu: Comparison, memory: Comparison, *more: list[str]) -> str:
    """The worst job is that with the highest CPU ratio. The rows of `more` are not part of the mean."""
    peaks = memory.rows(cpu.worst())
    rows = [[label, *pair.cells(), *peaks[label].cells()] for label, pair in cpu.rows(cpu.worst()).items()]
    return table([first_head, "CPU per record: Weir", cpu.peer, "ratio", "peak memory: Weir", cpu.peer, "ratio"],
                 [*rows, *more], job)


def against_kafka(job: str, rows: dict[str, str]) -> str:
    peer = Figure(job, next(iter(rows))).against()
    return table(["", "Weir", peer, "ratio"],
                 [[label, *kafka(job, metric).cells()] for metric, label in rows.items()], job)


def costs(rows: list[tuple[str, str, str]]) -> str:
    """Each row is a job, a metric and a label."""
    return table(["", "result", "command"], [
        [label, str(Figure(job, metric)), "the same" if index and rows[index - 1][0] == job else command_of(job)]
        for index, (job, metric, label) in enumerate(rows)])


def kafka_latency() -> str:
    programs = {"bare": "bare transaction", "count": "count with `at_least_once`",
                "count.exactly_once": "the same exactly once, the default",
                "repartition": "repartition and count with `at_least_once`",
                "repartition.exactly_once": "the same exactly once",
                "lanes.exactly_once": "count in lanes with `exactly_once_v2`"}
    rows = []
    for name, label in programs.items():
        median = Pair(Figure("kafka-latency", f"kafka.weir.{name}.p50"), Figure("kafka-latency", "kafka.weir.bare.p50"))
        rows.append([label, str(median.weir), rounded(median.ratio(), 2),
                     str(Figure("kafka-latency", f"kafka.weir.{name}.p99"))])
    return table(["", "median", "ratio", "p99"], rows, "kafka-latency")


def ordinary() -> dict[str, str]:
    figure = functools.partial(Figure, "ordinary")
    tables = {}
    for mode, head, cases in (("file", "on a file", PLAIN_READS), ("service", "as a service", PLAIN_SERVICES)):
        cpu = duckdb(cases)
        rows = [[label, *pair.cells()] for label, pair in cpu.rows(cpu.worst()).items()]
        tables[f"ordinary-{mode}"] = table([head, "CPU time: Weir", cpu.peer, "ratio"], rows, "ordinary")
    runs = {"latency": "default settings"}
    if setting := re.search(r"--latency-config (\S+)", results("ordinary")[0]["command"]):
        runs["latency.configured"] = f"`{setting[1]}`"
    return tables | {"ordinary-latency": table(["", "median", "CPU under this load", "CPU without input"], [
        [label, str(figure(f"{run}.p50")),
         *(f"{figure(f'{run}.{name}_cores').value():.1%}" for name in ("loaded", "idle"))]
        for run, label in runs.items()], "ordinary")}


def special() -> dict[str, str]:
    job = "ordinary.special"
    figure = functools.partial(Figure, job)
    queries = [[label, *with_baseline(job, case).cells()] for case, label in (SPECIAL_READS | TOPIC_JOBS).items()]
    variants = [[f"{label}, against {figure(f'{case}.cpu').against()}", *with_baseline(job, case).cells()]
                for case, label in VARIANT_JOBS.items()]
    reads = [[label, rounded(with_baseline(job, f"{case}.budget").ratio(), 2), str(figure(f"{case}.budget.peak_rss"))]
             for case, label in (PLAIN_READS | SPECIAL_READS | {"large-count": "count of many keys"}).items()]
    return {"special": table(["", "CPU time: Weir", figure("topic.cpu").against(), "ratio"], queries, job),
            "special-other": table(["", "CPU time", "baseline", "ratio"], variants, job),
            "special-scaling": table(["`--read`", "CPU against a tenth of the input", "peak memory"], reads, job)}


def against_baselines(job: str, head: str, rows: dict[str, tuple[str, str]]) -> str:
    return table(["", head, "baseline", "ratio"],
                 [[label, *with_baseline(job, case, name).cells()] for label, (case, name) in rows.items()], job)


def comparisons() -> dict[str, str]:
    pre_aggregated = [cell for name in ("cpu", "peak_rss")
                      for cell in pipeline("word-count.pre_aggregate", name).cells()]
    return ordinary() | special() | {
        "flink": cpu_and_memory("nexmark", "query", flink(), flink("peak_rss")),
        "parquet": against_baselines("ordinary.parquet", "`price_bars`", {
            "CPU time, against the same rows as JSON Lines": ("parquet-bars", "cpu"),
            "CPU time, against DuckDB on the same file": ("parquet-bars.query", "cpu"),
            "CPU time of ten times the rows": ("parquet-bars.budget", "cpu"),
            "peak memory of ten times the rows": ("parquet-bars.budget", "peak_rss")}),
        "replay": against_baselines("ordinary.special", "`--replay`", {
            "CPU time, against a durable run": ("replay", "cpu"),
            "CPU time, against a tenth of the history": ("replay.budget", "cpu"),
            "peak memory, against a tenth of the history": ("replay.budget", "peak_rss")}),
        "kafka-streams": cpu_and_memory("kafka-streams", "pipeline", streams(), streams("peak_rss"),
                                        ["word count with `pre_aggregate()`, not in the mean", *pre_aggregated]),
        "kafka-latency": kafka_latency(),
        "server": against_kafka("server", {
            "start": "start to first response", "idle_rss": "idle memory", "peak_rss": "peak memory",
            **{f"{mode}.{metric}": f"{label}, `{mode}`" for metric, label in (
                ("batched.cpu", "broker CPU per record in full batches"),
                ("paced.cpu", "broker CPU per record at 1,000 records/s"),
                ("paced.ack_p99", "p99 acknowledgement at 1,000 records/s"),
                ("after_bulk.ack_p99", "the same directly after a bulk load")) for mode in ("memory", "fsync")}}),
        "share": against_kafka("share", {
            "consumers_1.rate": "one consumer", "consumers_4.rate": "four consumers",
            "consumers_4.cpu": "broker CPU per record with four consumers"}),
        "replication": against_kafka("replication", {
            **{f"{mode}.{metric}": f"{label}, `{mode}`" for metric, label in (
                ("1m.throughput", "throughput with batches of up to 1 MB"),
                ("1m.cpu", "CPU of the three nodes per record in these batches"),
                ("16k.throughput", "throughput with batches of 16 KiB")) for mode in ("memory", "fsync")},
            "longest.crash": "longest wait for an acknowledgement after `kill -9` of a node",
            "longest.stop": "the same after SIGTERM"}),
    }


def own_costs() -> dict[str, str]:
    return {
        "cpu": costs([
            ("append", "fsync.weir.cpu", "append a record of 116 bytes in a batch"),
            ("replay", "files.weir.cpu", "read, verify and decode it"),
            ("word-count", "20k.fsync.weir.cpu", "count a word, of 20,000 distinct ones, with `at_least_once`"),
            ("word-count", "1M.fsync.weir.cpu", "the same of 1,000,000"),
            ("word-count", "1M.fsync.exactly_once.weir.cpu", "the same exactly once, the default"),
            ("windows", "tumbling.1k.weir.cpu", "count in tumbling windows, 1,000 keys"),
            ("windows", "tumbling.1M.weir.cpu", "the same with 1,000,000 keys"),
            ("windows", "hopping-per-result.1M.weir.cpu_per_result", "the same in hopping windows, for each result"),
            ("join", "stream-table.1M.weir.cpu", "join with a table of 1,000,000 rows"),
            ("join", "stream-table.cold.in_memory.cpu", "the same with 2,000,000 rows of 200 bytes"),
            ("join", "stream-table.cold.weir.cpu", "the same with a budget of a tenth of that table"),
            ("sessions", "b3.1.log.weir.cpu", "dispatch to one of 1,000 sessions, from a `memory` topic")]),
        "other": costs([
            ("latency", "embedded.0.weir.p50", "input to result at 50 records/s, within the process: median"),
            ("latency", "embedded.0.weir.p99", "p99"),
            ("latency", "clients.0.weir.p50", "the same between Kafka clients: median"),
            ("latency", "clients.0.weir.p99", "p99"),
            ("transactions", "10_partitions.1_at_once.weir.latency_p50", "transaction over 10 partitions: median"),
            ("app-restart", "crash.10_percent.weir.first_output",
             "first output after a crash, with a tenth of 2,000,000 keys changed since the checkpoint"),
            ("session-pool", "blocking.512.weir.rate",
             "512 handlers that block for 20 ms, on one partition, at least once"),
            ("partitions", "10k.weir.memory", "memory of an idle partition")]),
        "durable": table(["appends in flight", "Weir", "`fdatasync` after each", "ratio"], [
            [label, *Pair(Figure("durable", f"{case}.weir.rate"), Figure("durable", f"{case}.fdatasync.rate")).cells()]
            for case, label in (("1p.1", "1"), ("1p.64", "64, on one partition"),
                                ("256p.64", "64, over 256 partitions"))], "durable"),
        "serdes": costs([
            ("json", "read_described.weir.cpu", "read JSON into a described struct"),
            ("json", "read_converted.weir.cpu", "read JSON into a type that nlohmann-json converts"),
            ("json", "write_described.weir.cpu", "write JSON from a described struct"),
            ("avro", "read.weir.cpu", "read Avro into a described struct"),
            ("avro", "read_resolved.weir.cpu", "the same from another writer's schema"),
            ("avro", "write.weir.cpu", "write Avro from a described struct")]),
        "tiering": table(["", "`weir replay`", "download", "ratio"], [
            [label, *Pair(Figure("tiering", f"{case}.throughput"), Figure("tiering", f"{case}.download")).cells()]
            for case, label in (("replay", "on loopback"), ("replay.delayed", "with 30 ms added to each request"))],
            "tiering"),
        "backup": table(["", "Weir", "plain copy", "ratio"], [
            [f"`weir {name}`", *Pair(Figure("backup", f"{name}.throughput"),
                                     Figure("backup", "copy.throughput")).cells()]
            for name in ("backup", "restore")], "backup"),
        "import": table(["", "`weir import`", "PostgreSQL's client", "ratio", "Weir's peak memory"], [
            *([label, *Pair(Figure("import", name), Figure("import", f"{name}.peer")).cells(),
               str(Figure("import", f"{name}.memory"))]
              for name, label in (("stream", "CPU per change"), ("copy", "copy of 300,000 rows"),
                                  ("large_copy", "copy of 2,300,000 rows"))),
            ["transaction of 2,000,000 rows", "", "", "", str(Figure("import", "transaction.memory"))]], "import"),
        "export": table(["", "`weir export`", "PostgreSQL alone", "ratio"], [
            ["upsert", *Pair(Figure("export", "upsert"), Figure("export", "upsert.copy")).cells()]], "export"),
    }


def headlines() -> str:
    queries, pipelines, files, services = flink(), streams(), duckdb(PLAIN_READS), duckdb(PLAIN_SERVICES)
    return "\n".join(wrapped(f"- {line}", "  ") for line in (
        f"**{queries.mean().ratio():.0%} of Apache Flink's CPU time** on Nexmark's 23 queries and two untuned counts, "
        f"and at worst {queries.worst_share()}. Each engine has a parallelism of one, and Weir's input is already "
        "partitioned.",
        f"**{pipelines.mean().ratio():.0%} of Kafka Streams' CPU time** for the same count, window and join on the "
        f"same Kafka broker with one thread, and at worst {pipelines.worst_share()}.",
        f"**{files.mean().ratio():.0%} of DuckDB's CPU time** for {len(files.jobs)} ordinary programs on files, and at "
        f"worst {files.worst_share()}. As {len(services.jobs)} durable services on 16 partitions, they take "
        f"**{services.mean().ratio():.0%}**, and at worst {services.worst_share()}."))


def chart_groups() -> dict[str, dict[str, Pair]]:
    groups = {"Apache Flink": flink(), "Kafka Streams": streams(), "DuckDB, on files": duckdb(PLAIN_READS),
              "DuckDB, as services": duckdb(PLAIN_SERVICES)}
    return {
        **{peer: {f"geometric mean of all {len(cpu.jobs)}": cpu.mean(),
                  f"worst: {cpu.worst()}".replace("`", ""): cpu.jobs[cpu.worst()]} for peer, cpu in groups.items()},
        "Kafka brokers": {"full batches, memory": kafka("server", "memory.batched.cpu"),
                          "full batches, fsync": kafka("server", "fsync.batched.cpu"),
                          "single records, fsync": kafka("server", "fsync.paced.cpu"),
                          "share group of four": kafka("share", "consumers_4.cpu"),
                          "three replicas, fsync": kafka("replication", "fsync.1m.cpu")},
    }


def chart() -> str:
    """The chart has its own background, because an image cannot know the theme of the page that shows it."""
    title = "Weir's CPU time as a share of the other system's (shorter is better)"
    left = 270
    parts = [f'<text x="20" y="32" font-size="16" font-weight="bold">{title}</text>']
    y = 36
    for peer, bars in chart_groups().items():
        full = 420 / max(1, *(pair.ratio() for pair in bars.values()))  # each group has its own scale
        y += 34
        parts.append(f'<text x="{left + full:.0f}" y="{y}" text-anchor="end" fill="#59636e">100%</text>')
        parts.append(f'<text x="20" y="{y}" font-weight="bold">Against {peer}</text>')
        for label, pair in bars.items():
            y += 24
            width = full * pair.ratio()
            label_at = left + (full if full - 48 < width < full else width) + 6  # clear of the mark at 100%
            parts += [f'<text x="{left - 10}" y="{y}" text-anchor="end">{escape(label)}</text>',
                      f'<rect x="{left}" y="{y - 14}" width="{full:.0f}" height="18" fill="#dde2e7"/>',
                      f'<rect x="{left}" y="{y - 14}" width="{width:.0f}" height="18" fill="#0969da"/>',
                      f'<path d="M{left + full:.0f} {y - 17}v24" stroke="#1f2328"/>',
                      f'<text x="{label_at:.0f}" y="{y}">{pair.ratio():.0%}</text>']
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="750" height="{y + 24}" viewBox="0 0 750 {y + 24}" role="img" '
        'font-family="Helvetica, Arial, sans-serif" font-size="14" fill="#1f2328">', f"<title>{title}</title>",
        f'<rect x="0.5" y="0.5" width="749" height="{y + 23}" rx="6" fill="#ffffff" stroke="#d1d9e0"/>',
        *parts, "</svg>\n"])


def filled(page: Path, blocks: dict[str, str]) -> str:
    text = page.read_text("utf-8")
    for name, block in blocks.items():
        begin, end = f"<!-- results: {name} -->", "<!-- end of results -->"
        before, _, rest = text.partition(begin)
        old, found, after = rest.partition(end)
        if not found or "<!--" in old:
            sys.exit(f"{page.relative_to(ROOT)} needs the lines {begin} and {end}")
        text = f"{before}{begin}\n\n{block}\n\n{end}{after}"
    return text


def main() -> int:
    parser = argument_parser(__doc__)
    parser.add_argument("--record", nargs="*", choices=list(JOBS), metavar="JOB", help=", ".join(JOBS))
    options = parser.parse_args()
    if options.record is not None:
        if options.check:
            parser.error("--check and --record exclude each other")
        if failed := [job for job in options.record or JOBS if not record(job)]:
            sys.exit(f"the other jobs are recorded; see the errors above, and run --record {' '.join(failed)}")
    page, readme = ROOT / "docs/performance.md", ROOT / "README.md"
    texts = {page: filled(page, {"setup": setup()} | comparisons() | own_costs()),
             readme: filled(readme, {"headlines": headlines()}), ROOT / "docs/images/performance.svg": chart()}
    return max(write_or_check(path, text, check=options.check) for path, text in texts.items())


if __name__ == "__main__":
    sys.exit(main())
