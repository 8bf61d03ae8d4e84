#!/usr/bin/env python3
"""Runs the same pipelines in Weir and in Kafka Streams on one broker and compares client CPU and memory."""
import argparse
import contextlib
import importlib
import json
import os
import select
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "tests" / "compat"))
kafka = importlib.import_module("kafka")  # the tests' fixture, not the Python client of the same name
cluster = importlib.import_module("cluster")

PIPELINES = ("word-count", "window", "join")
UNITS = {"cpu": "ns", "cold_cpu": "ns", "rate": "records/s", "peak_rss": "MiB"}
AGAINST = f"Kafka Streams {kafka.VERSION}"


@contextlib.contextmanager
def running(command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            yield process
        finally:
            process.kill()


def request(workload: subprocess.Popen[bytes], command: bytes, client: subprocess.Popen[bytes] | None = None) -> None:
    """Waits for Workload.java, which has its own timeouts, to execute a command."""
    assert workload.stdin and workload.stdout
    workload.stdin.write(command + b"\n")
    while not select.select([workload.stdout], [], [], 0.5)[0]:
        if client and client.poll() is not None:
            sys.exit(f"kafka-streams: the pipeline exited with code {client.returncode}: {client.args!r}")
    if workload.stdout.readline() != b"done\n":
        sys.exit(f"kafka-streams: could not {command.decode()} the pipeline; see the error above")


def cpu_seconds(pid: int) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def peak_mebibytes(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024


def compile_java(folder: str, *more_sources: Path) -> None:
    javac = [kafka.JAVA, "com.sun.tools.javac.Main", "-proc:none", "-d", folder,
             "-cp", ":".join(map(str, Path(kafka.JARS).glob("kafka-*.jar")))]
    if subprocess.run([*javac, *HERE.glob("*.java"), *more_sources], check=False).returncode != 0:
        sys.exit("kafka-streams: cannot compile the Java programs; run scripts/setup --compat, scripts/compat_jars")


def java(folder: str, main_class: str) -> list[str]:
    return [kafka.JAVA, "-Xmx512m", f"-Djava.io.tmpdir={folder}", "-cp", f"{folder}:{kafka.JARS}/*",
            f"-Dlog4j2.configurationFile={HERE}/log4j2.properties", main_class]


def measure(program: list[str], pipeline: str, folder: str, options: argparse.Namespace) -> dict[str, float]:
    """Processes two backlogs. The first includes startup and warms up the JIT compiler."""
    arguments = [pipeline, options.bootstrap_server, f"bench-{pipeline}-{uuid.uuid4().hex[:8]}"]
    settings = [f"state.dir={folder}/state", "commit.interval.ms=1000", *options.config]
    with running([*java(folder, "Workload"), *arguments, str(options.records)]) as workload:
        request(workload, b"feed")
        with running([*program, *arguments, *settings]) as client:
            request(workload, b"verify", client)
            client.send_signal(signal.SIGSTOP)
            request(workload, b"feed")
            cold, start = cpu_seconds(client.pid), time.monotonic()
            client.send_signal(signal.SIGCONT)
            request(workload, b"verify", client)
            return {"cpu": (cpu_seconds(client.pid) - cold) * 1e9 / options.records,
                    "cold_cpu": cold * 1e9 / options.records,
                    "rate": options.records / (time.monotonic() - start),
                    "peak_rss": peak_mebibytes(client.pid)}


def print_row(output: str, job: str, metric: str, figure: tuple[float, str], baseline: float | None,
              against: str) -> None:
    value, unit = figure
    ratio = round(value / baseline, 3) if baseline else None
    row = {"job": job, "metric": metric, "value": round(value), "unit": unit, "ratio": ratio,
           "against": against if baseline else ""}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def report(output: str, metric: str, value: float, unit: str, baseline: float | None) -> None:
    print_row(output, "kafka-streams", metric, (value, unit), baseline, AGAINST)


def compare(pipeline: str, folder: str, options: argparse.Namespace) -> None:
    baseline = measure(java(folder, "Pipelines"), pipeline, folder, options)
    for name, value in baseline.items():
        report(options.output, f"{pipeline}.kafka_streams.{name}", value, UNITS[name], None)
    for variant in [pipeline, f"{pipeline}.pre_aggregate"] if pipeline == "word-count" else [pipeline]:
        for name, value in measure([options.program], variant, folder, options).items():
            report(options.output, f"{variant}.{name}", value, UNITS[name], baseline[name])


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench kafka-streams", description=__doc__)
    parser.add_argument("--records", type=int, default=1_000_000, help="records in each of the two backlogs")
    parser.add_argument("--case", choices=PIPELINES, help="run only this pipeline")
    parser.add_argument("--config", action="append", default=[], metavar="K=V", help="setting for both programs")
    parser.add_argument("--bootstrap-server", help="use this cluster, and leave topics named bench-* on it")
    parser.add_argument("--program", default=str(ROOT / "build/bin/kafka_pipelines"), help="Weir's program")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if not 100 <= options.records <= 20_000_000:
        parser.error("--records must be between 100 and 20000000")
    return options


def main() -> None:
    options = parse_options()
    if reason := kafka.missing():
        sys.exit(f"kafka-streams: {reason}")
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-bench-"))
        compile_java(folder)
        if not options.bootstrap_server:
            options.bootstrap_server = stack.enter_context(cluster.Cluster(folder)).bootstrap
        for pipeline in [options.case] if options.case else PIPELINES:
            compare(pipeline, folder, options)


if __name__ == "__main__":
    main()
