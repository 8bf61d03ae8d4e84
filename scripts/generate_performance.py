#!/usr/bin/env python3
"""Writes the tables of docs/performance.md, its chart and the README's figures from the results in bench/results.

    generate_performance.py [--check]
    generate_performance.py --record [JOB]...     first measures these jobs, or all, which takes about an hour
"""

import datetime
import functools
import json
import os
import platform
import re
import shlex
import subprocess
import sys
import textwrap
import time
from pathlib import Path
from typing import Any, NamedTuple
from xml.sax.saxutils import escape

from generated_page import ROOT, argument_parser, write_or_check

RESULTS = ROOT / "bench/results"
# The arguments of scripts/bench after each job's name, up to its dot. Jobs with many files are last, because ext4
# creates files slowly for minutes after it has deleted many.
JOBS = {
    "word-count": "--case 20k.fsync,1M.fsync,1M.fsync.exactly_once --records 10000000 --alone --no-instructions",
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
    "nexmark": "--one-thread",
    "second-thread": "",
    "ordinary": "--baseline-dir ../weir-0.6/build/bin --latency-config weir.commit.early=immediately",
    "ordinary.special": "special --baseline-dir ../weir-0.6/build/bin",
    "ordinary.parquet": "parquet --rounds 5",
    "large-state": "--flink-share 0.125",
    "kafka-streams": "",
    "kafka-latency": "",
    "kafka-traffic": "--baseline-dir ../weir-0.6/build/bin",
    "server": "",
    "share": "--records 2000000",
    "tiering": "--only replay --mebibytes 1024",
    "backup": "--mebibytes 512",
    "growth": "--keys 2000000 --backlog 1000000",
    "import": "",
    "export": "--mode upsert --records 200000",
    "replication": "",
    "console": "--events 3000000 --queries q1 --loads 1",
    "partitions": "",
}
QUERIES = [f"q{number}" for number in range(23)]
PIPELINES = {"word-count": "word count", "word-count.pre_aggregate": "word count with `pre_aggregate()`",
             "window": "tumbling count", "join": "stream-table join"}
# The label of each plain job of `scripts/bench ordinary`, and its targets for the CPU time against version 0.6, on a
# file and as a service.
PLAIN_JOBS = {"words": ("the README's word count", "0.8", "0.6"), "map": ("map", "0.3", "1.0"),
              "window": ("filter and window", "0.6", "0.45"), "protobuf": ("the same on Protobuf", "", "0.4"),
              "keyed": ("keyed function", "0.6", "0.6"), "table-join": ("stream-table join", "0.4", "0.6"),
              "stream-join": ("stream-stream join", "0.4", "0.7"), "foreign-key": ("foreign-key join", "0.75", "1.0"),
              "lanes": ("lanes", "0.5", "0.5"), "tuned": ("window with `Columns` and no filter", "1.05", "1.05")}
PLAIN_READS = {f"{job}.file": label for job, (label, target, _) in PLAIN_JOBS.items() if target}
SPECIAL_READS = {"window-json": "hourly window on JSON Lines", "window-csv": "the same on CSV",
                 "rises": "keyed function that depends on order", "bars": "price bars",
                 "hopping": "hopping sum, an hour by the minute", "sliding": "sliding sum of ten minutes",
                 "vector": "`aggregate` into a vector", "large-count": "count beyond a budget of 32 MiB"}
TOPIC_JOBS = {"topic": "the hourly window on a stored topic", "columns-64": "the same with `Columns` on 64 partitions"}
# These have a baseline of their own.
FILE_JOBS = {"threads": ("the window with `--threads 8`", "1.15"),
             **{f"{job}.shuffled": (f"{SPECIAL_READS[job]}, shuffled", "2.0") for job in ("window-json", "rises")},
             "rolling-1000": ("`rolling` with a frame of 1,000 records", "1.5"),
             "book-650": ("an order book with 650 levels", "2.0"),
             "durable-words": ("`word_count FILE`, which is durable", "1.5"),
             "topic-64": ("`temperatures` on 64 partitions", "1.2"),
             "produce-csv": ("`weir produce` of CSV", "3.0"),
             "produce-keyed": ("`weir produce` with key and time fields on 64 partitions", "2.5"),
             "first-start": ("first start with many store partitions, for each", "1.5")}
# The comparisons whose pipelines run with the default processing.guarantee, and the output that each default gives.
DEFAULT_GUARANTEE_JOBS = {"nexmark", "second-thread", "ordinary", "ordinary.special", "large-state", "kafka-streams"}
OUTPUTS = {"at_least_once": "at-least-once output", "auto": "exactly-once output"}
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

    def __str__(self) -> str:
        unit = self.row()["unit"]
        if scale := SECONDS.get(unit.partition("/")[0]):
            seconds = float(f"{self.value() * scale:.3g}")
            unit = next((name for name, size in SECONDS.items() if seconds >= size), "ns")
            return f"{rounded(seconds / SECONDS[unit])} {unit}"
        return f"{rounded(self.value())} {unit}"


class Pair(NamedTuple):
    """Two figures of one run, in the same unit."""

    weir: Figure
    other: Figure

    def ratio(self) -> float:
        return self.weir.value() / self.other.value()

    def cells(self, digits: int = 2) -> list[str]:
        return [str(self.weir), str(self.other), rounded(self.ratio(), digits)]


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


def stated(name: str, pattern: str) -> str:
    found = re.search(pattern, (ROOT / name).read_text("utf-8"))
    if not found:
        sys.exit(f"{name} has no match for {pattern}; correct the pattern in scripts/generate_performance.py")
    return found[1]


def product() -> dict[str, str]:
    """Results outlive the release and the defaults with which they were measured."""
    return {"release": stated("CMakeLists.txt", r"project\(weir VERSION (\d+\.\d+)"),
            "default_guarantee": stated("docs/reference/settings.md", r"\| `processing.guarantee` \| `(\w+)`")}


def record(job: str) -> bool:
    """A failed run leaves the job's previous results in place."""
    command = f"scripts/bench {job.partition('.')[0]} {JOBS[job]}".strip()
    print(command, file=sys.stderr)
    measured = product()
    start = time.monotonic()
    done = subprocess.run([*shlex.split(command), "-o", "json"], cwd=ROOT, stdout=subprocess.PIPE, text=True,
                          check=False)
    rows = [line for line in done.stdout.splitlines() if line.startswith("{")]
    if done.returncode != 0 or not rows:
        print(f"{done.stdout}{job} failed with exit code {done.returncode} after {len(rows)} figures", file=sys.stderr)
        return False
    run = {"command": command, "date": datetime.datetime.now(datetime.UTC).date().isoformat(), "machine": machine(),
           "seconds": round(time.monotonic() - start), **measured}
    RESULTS.mkdir(exist_ok=True)
    (RESULTS / f"{job}.jsonl").write_text("\n".join([json.dumps(run), *rows, ""]), "utf-8")
    return True


def flink(query: str, name: str = "cpu") -> Pair:
    return Pair(Figure("nexmark", f"{query}.{name}"), Figure("nexmark", f"{query.partition('-')[0]}.flink.{name}"))


def streams(pipeline: str, name: str = "cpu") -> Pair:
    return Pair(Figure("kafka-streams", f"{pipeline}.{name}"),
                Figure("kafka-streams", f"{pipeline.partition('.')[0]}.kafka_streams.{name}"))


def kafka(job: str, metric: str) -> Pair:
    return Pair(Figure(job, metric), Figure(job, f"kafka.{metric}"))


def release_of(job: str) -> str:
    return f"Weir {results(job)[0]['release']}"


def conditions_of(job: str) -> str:
    output = OUTPUTS[results(job)[0]["default_guarantee"]]
    return f"{release_of(job)}, {output}" if job in DEFAULT_GUARANTEE_JOBS else release_of(job)


def command_of(job: str) -> str:
    return f"`{results(job)[0]['command']}` ({conditions_of(job)})"


def table(heads: list[str], rows: list[list[str]], job: str | None = None) -> str:
    """Without a `job`, the last column holds the commands."""
    rule = ["---", *["--:"] * (len(heads) - 2), "--:" if job else "---"]
    text = "\n".join(f"| {' | '.join(cells)} |" for cells in [heads, rule, *rows])
    if not job:
        return text
    return f"{text}\n\n" + textwrap.fill(f"Command: {command_of(job)}", 120, break_on_hyphens=False)


def cpu_and_memory(job: str, first_head: str, rows: dict[str, tuple[Pair, Pair]]) -> str:
    peer = next(iter(rows.values()))[0].weir.row()["against"]
    return table([first_head, "CPU per record: Weir", peer, "ratio", "peak memory: Weir", peer, "ratio"],
                 [[label, *cpu.cells(), *memory.cells()] for label, (cpu, memory) in rows.items()], job)


def against_kafka(job: str, rows: dict[str, str]) -> str:
    peer = Figure(job, next(iter(rows))).row()["against"]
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


def kafka_traffic() -> str:
    job = "kafka-traffic"
    rows = {f"{instances}: {label}": f"{case}.{metric}" for case, instances in (("1", "one instance"), ("6", "six"))
            for metric, label in (("requests", "requests"), ("bytes", "bytes"), ("median_latency", "median latency"))}
    rows["two: CPU time for a million orders at once"] = "backlog.cpu"
    return table(["", "Weir", "against Weir 0.6"],
                 [[label, str(Figure(job, metric)), ratio_of(job, metric)] for label, metric in rows.items()], job)


def large_state() -> str:
    figure = functools.partial(Figure, "large-state")
    heads = ["workload", "memory without a budget", "with it", "in a restore", "CPU per record: Weir",
             figure("count.cpu").row()["against"], "ratio"]
    return table(heads, [
        [name, *(str(figure(f"{name}.{metric}")) for metric in ("unbounded.peak_rss", "peak_rss", "restore.peak_rss")),
         *Pair(figure(f"{name}.cpu"), figure(f"{name}.flink.cpu")).cells()]
        for name in ("count", "join", "q16", "q18")], "large-state")


def second_thread() -> str:
    gains = {name: Figure("second-thread", f"{name}.rate") for name in ["geometric_mean", *QUERIES]}
    worst, *_, best = sorted(QUERIES, key=lambda query: gains[query].row()["ratio"])
    labels = {"geometric_mean": "geometric mean of q0 to q22", best: f"best query ({best})",
              worst: f"worst query ({worst})"}
    return table(["", "with two threads", "gain"],
                 [[label, str(gains[name]), rounded(gains[name].row()["ratio"], 2)] for name, label in labels.items()],
                 "second-thread")


def ratio_of(job: str, metric: str) -> str:
    return rounded(Figure(job, metric).row()["ratio"], 2)


def against_peers(job: str, name: str) -> list[str]:
    return [str(Figure(job, f"{name}.cpu")), ratio_of(job, f"{name}.cpu"), ratio_of(job, f"{name}.against_earlier.cpu")]


def ordinary() -> dict[str, str]:
    figure = functools.partial(Figure, "ordinary")
    tables = {}
    for column, (mode, head) in enumerate((("file", "on a file"), ("service", "as a service"))):
        rows = [[label, *against_peers("ordinary", f"{job}.{mode}"), targets[column]]
                for job, (label, *targets) in PLAIN_JOBS.items() if targets[column]]
        rows.append(["**geometric mean of seven**", *against_peers("ordinary", f"geometric_mean.{mode}"), ""])
        tables[f"ordinary-{mode}"] = table([head, "CPU time", "against DuckDB", "against Weir 0.6", "its target"], rows,
                                           "ordinary")
    runs = {"latency.earlier": "Weir 0.6", "latency": "default settings"}
    if setting := re.search(r"--latency-config (\S+)", results("ordinary")[0]["command"]):
        runs["latency.configured"] = f"`{setting[1]}`"
    return tables | {"ordinary-latency": table(["", "median", "CPU under this load", "CPU without input"], [
        [label, str(figure(f"{run}.p50")),
         *(f"{figure(f'{run}.{name}_cores').value():.2%}" for name in ("loaded", "idle"))]
        for run, label in runs.items()], "ordinary")}


def special() -> dict[str, str]:
    name = "ordinary.special"
    figure = functools.partial(Figure, name)
    jobs = [[label, str(figure(f"{job}.cpu")), figure(f"{job}.cpu").row()["against"],
             str(figure(f"{job}.baseline.cpu")), ratio_of(name, f"{job}.cpu"), target]
            for job, (label, target) in FILE_JOBS.items()]
    releases = [[label, *against_peers(name, job)] for job, label in (SPECIAL_READS | TOPIC_JOBS).items()]
    reads = [[label, ratio_of(name, f"{job}.budget.cpu"), str(figure(f"{job}.budget.peak_rss"))]
             for job, label in (PLAIN_READS | SPECIAL_READS).items()]
    return {"special": table(["", "CPU time", "against DuckDB", "against Weir 0.6"],
                             [*releases, ["target", "", "", "1.05"]], name),
            "special-other": table(["", "CPU time", "baseline", "its CPU time", "ratio", "target"], jobs, name),
            "special-scaling": table(["`--read`", "CPU against a tenth of the input", "peak memory"],
                                     [*reads, ["target", "11", ""]], name)}


def parquet() -> str:
    figure = functools.partial(Figure, "ordinary.parquet")
    rows = {"CPU time, against the same rows as JSON Lines": ("parquet-bars", "cpu"),
            "CPU time, against DuckDB on the same file": ("parquet-bars.query", "cpu"),
            "CPU time of ten times the rows": ("parquet-bars.budget", "cpu"),
            "peak memory of ten times the rows": ("parquet-bars.budget", "peak_rss")}
    return table(["", "`price_bars`", "baseline", "ratio"],
                 [[label, *Pair(figure(f"{job}.{metric}"), figure(f"{job}.baseline.{metric}")).cells()]
                  for label, (job, metric) in rows.items()], "ordinary.parquet")


def replay() -> str:
    figure = functools.partial(Figure, "ordinary.special")
    rows = {"CPU time, against a durable run": ("replay", "cpu", "0.6"),
            "CPU time, against a tenth of the history": ("replay.budget", "cpu", "11"),
            "peak memory, against a tenth of the history": ("replay.budget", "peak_rss", "")}
    return table(["", "`--replay`", "baseline", "ratio", "target"],
                 [[label, *Pair(figure(f"{job}.{metric}"), figure(f"{job}.baseline.{metric}")).cells(), target]
                  for label, (job, metric, target) in rows.items()], "ordinary.special")


def comparisons() -> dict[str, str]:
    queries = {"**geometric mean of q0 to q22**": "geometric_mean"} | {name: name for name in QUERIES} | {
        "`counts`": "counts", "`counts-nlohmann`": "counts-nlohmann"}
    return ordinary() | special() | {
        "flink": cpu_and_memory("nexmark", "query", {
            label: (flink(query), flink(query, "peak_rss")) for label, query in queries.items()}),
        "parquet": parquet(),
        "replay": replay(),
        "kafka-traffic": kafka_traffic(),
        "large-state": large_state(),
        "second-thread": second_thread(),
        "kafka-streams": cpu_and_memory("kafka-streams", "pipeline", {
            label: (streams(name), streams(name, "peak_rss")) for name, label in PIPELINES.items()}),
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
        "controller": costs([
            ("replication", "controller.start", "start of all nodes to the first metadata change, 100,000 partitions"),
            ("replication", "controller.crash", "`kill -9` of the controller to the next change, 100,000 partitions"),
            ("replication", "handover", "SIGTERM to exit of one node, 50,000 partitions of two replicas")]),
        "cpu": costs([
            ("append", "fsync.weir.cpu", "append a record of 116 bytes in a batch"),
            ("replay", "files.weir.cpu", "read, verify and decode it"),
            ("word-count", "20k.fsync.weir.cpu", "count a word, of 20,000 distinct ones, with `at_least_once`"),
            ("word-count", "1M.fsync.weir.cpu", "the same of 1,000,000"),
            ("word-count", "1M.fsync.exactly_once.weir.cpu", "the same exactly once"),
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
            ("session-pool", "blocking.512.weir.rate", "512 handlers that block for 20 ms, on one partition"),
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
        "growth": growth(),
        "import": table(["", "`weir import`", "PostgreSQL's client", "ratio", "Weir's peak memory"], [
            *([label, *Pair(Figure("import", name), Figure("import", f"{name}.peer")).cells(),
               str(Figure("import", f"{name}.memory"))]
              for name, label in (("stream", "CPU per change"), ("copy", "copy of 300,000 rows"),
                                  ("large_copy", "copy of 2,300,000 rows"))),
            ["transaction of 2,000,000 rows", "", "", "", str(Figure("import", "transaction.memory"))]], "import"),
        "export": table(["", "`weir export`", "PostgreSQL alone", "ratio"], [
            ["upsert", *Pair(Figure("export", "upsert"), Figure("export", "upsert.copy")).cells()]], "export"),
        "console": console(),
    }


def growth() -> str:
    rows = [[f"pause of a {who} {label}", *(str(Figure("growth", f"{place}.{size}.{who}_pause"))
                                            for size in ("small", "large"))]
            for place, label in (("directory", "in a directory"), ("cluster", "on three nodes"))
            for who in ("producer", "key")]
    rows.append(["CPU per record afterwards, against a topic created with 16",
                 rounded(Figure("growth", "cpu").row()["ratio"]), ""])
    return table(["", "1,000 keys", "2,000,000 keys"], rows, "growth")


def console() -> str:
    cpu = Pair(Figure("console", "q1.open.cpu"), Figure("console", "q1.closed.cpu"))
    rows = [["CPU time of q1 without a console", str(cpu.other)],
            ["the same with an open console", f"{cpu.weir} ({cpu.ratio() - 1:+.1%})"]]
    for case, label in (("running", "in a running program"), ("stopped", "in `weir console`")):
        screens = [Figure("console", f"{case}.overview")]
        screens += [Figure("console", row["metric"]) for row in results("console")[1:]
                    if row["metric"].startswith(f"{case}.")]
        slowest = max(screens, key=Figure.value)
        rows.append([f"slowest screen with 10,000 partitions, {label}: {slowest.metric.partition('.')[2]}",
                     str(slowest)])
    return table(["", "result"], rows, "console")


def runs() -> str:
    described = sorted({(results(job)[0]["date"], results(job)[0]["machine"]) for job in JOBS})
    return "\n".join(f"- Measured on {date} with {name}." for date, name in described)


def percent_range(ratios: list[float]) -> str:
    return f"{100 * min(ratios):.0f} to {max(ratios):.0%}"


def headlines() -> str:
    same_plans = [streams(name).ratio() for name in PIPELINES if not name.endswith(".pre_aggregate")]
    on_files, as_services = (Figure("ordinary", f"geometric_mean.{mode}.cpu").row()["ratio"]
                             for mode in ("file", "service"))
    ratios = [Figure("ordinary", f"{job}.{mode}.cpu").row()["ratio"] for job in PLAIN_JOBS
              for mode in ("file", "service") if job not in ("protobuf", "lanes", "tuned")]
    return (f"- **{flink('geometric_mean').ratio():.0%} of Apache Flink's CPU time** on the {len(QUERIES)} Nexmark "
            "queries, in the geometric mean. Each engine has a\n  parallelism of one, and Weir's input is already "
            f"partitioned ({conditions_of('nexmark')}).\n"
            f"- **{percent_range(same_plans)} of Kafka Streams' CPU time** for a count, a window and a join with the "
            f"same plans, on the same Kafka\n  broker ({conditions_of('kafka-streams')}).\n"
            f"- **{on_files:.0%} of DuckDB's CPU time** for seven ordinary programs on files, and {as_services:.0%} as "
            "durable services on 16\n  partitions, in the geometric mean. The programs range from "
            f"{percent_range(ratios)} ({release_of('ordinary')}).")


def chart_groups() -> dict[str, dict[str, Pair]]:
    best, *_, worst = sorted(QUERIES, key=lambda query: flink(query).ratio())
    return {
        "Apache Flink": {"Nexmark, geometric mean": flink("geometric_mean"), f"best query ({best})": flink(best),
                         f"worst query ({worst})": flink(worst)},
        "Kafka Streams": {label.replace("`", ""): streams(name) for name, label in PIPELINES.items()},
        "Kafka brokers": {"full batches, memory": kafka("server", "memory.batched.cpu"),
                          "full batches, fsync": kafka("server", "fsync.batched.cpu"),
                          "single records, fsync": kafka("server", "fsync.paced.cpu"),
                          "share group of four": kafka("share", "consumers_4.cpu"),
                          "three replicas, fsync": kafka("replication", "fsync.1m.cpu")},
    }


def chart() -> str:
    """The chart has its own background, because an image cannot know the theme of the page that shows it."""
    title = "Weir's CPU time per record, as a share of the other system's (shorter is better)"
    groups = chart_groups()
    left = 270
    full = 420 / max(1, *(pair.ratio() for bars in groups.values() for pair in bars.values()))
    parts = [f'<text x="20" y="32" font-size="16" font-weight="bold">{title}</text>']
    y = 36
    for peer, bars in groups.items():
        y += 34
        parts.append(f'<text x="{left + full:.0f}" y="{y}" text-anchor="end" fill="#59636e">100%</text>')
        parts.append(f'<text x="{left}" y="{y}" font-weight="bold">Against {peer}</text>')
        for label, pair in bars.items():
            y += 24
            width = full * pair.ratio()
            parts += [f'<text x="{left - 10}" y="{y}" text-anchor="end">{escape(label)}</text>',
                      f'<rect x="{left}" y="{y - 14}" width="{full:.0f}" height="18" fill="#dde2e7"/>',
                      f'<rect x="{left}" y="{y - 14}" width="{width:.0f}" height="18" fill="#0969da"/>',
                      f'<text x="{left + width + 6:.0f}" y="{y}">{pair.ratio():.0%}</text>']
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
    texts = {page: filled(page, {"runs": runs()} | comparisons() | own_costs()),
             readme: filled(readme, {"headlines": headlines()}), ROOT / "docs/images/performance.svg": chart()}
    return max(write_or_check(path, text, check=options.check) for path, text in texts.items())


if __name__ == "__main__":
    sys.exit(main())
