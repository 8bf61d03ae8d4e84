"""Runs one Nexmark query in Weir or in Flink and measures it."""
import contextlib
import dataclasses
import os
import re
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from reference import HERE, read_sql

MEBIBYTE = 1 << 20
TIMEOUT_SECONDS = 1800
FLINK_VERSION = re.findall(r"<flink>(.*)</flink>", (HERE / "pom.xml").read_text())[0]
FLINK_SETTINGS = {
    "parallelism.default": "1",
    "pipeline.object-reuse": "true",
    "state.backend.type": "hashmap",
    "execution.checkpointing.interval": "10 s",
    "restart-strategy.type": "none",
    "table.exec.mini-batch.enabled": "true",
    "table.exec.mini-batch.allow-latency": "1 s",
    "table.exec.mini-batch.size": "50000",
    "table.local-time-zone": "UTC",
    "metrics.reporter.meter.factory.class": "Meter",
    "rest.bind-port": "0",
    **dict.fromkeys(("rest.address", "rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host",
                     "taskmanager.host"), "127.0.0.1"),
}
# Meter.java relies on a resident heap of fixed size, on full compaction and on compiler threads that never end.
JVM_OPTIONS = ["-Xms3g", "-Xmx3g", "-Xmn128m", "-XX:+AlwaysPreTouch", "-XX:+UseSerialGC", "-XX:MarkSweepDeadRatio=0",
               "-XX:-UseDynamicNumberOfCompilerThreads"]
SERVICES = {"org.apache.flink.table.factories.Factory": "JsonLinesSink",
            "org.apache.flink.metrics.reporter.MetricReporterFactory": "Meter"}


@dataclasses.dataclass(frozen=True)
class Usage:
    cpu_seconds: float
    wall_seconds: float
    peak_mebibytes: float


def peak_mebibytes(pid: int) -> float:
    """The peak in rusage would include this script, from which the process was forked."""
    found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) / 1024 if found else 0


def measure(command: list[str], stdout: Path | None = None) -> Usage:
    actions = [(os.POSIX_SPAWN_OPEN, 1, stdout, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)] if stdout else []
    start, peak = time.monotonic(), 0.0
    pid = os.posix_spawn(command[0], command, os.environ, file_actions=actions)
    while not (ended := os.wait4(pid, os.WNOHANG))[0]:
        peak = max(peak, peak_mebibytes(pid))
        time.sleep(0.005)
    if code := os.waitstatus_to_exitcode(ended[1]):
        sys.exit(f"{' '.join(command)} exited with code {code}")
    return Usage(ended[2].ru_utime + ended[2].ru_stime, time.monotonic() - start, peak)


def copy_durably(source: str, target: str) -> None:
    """Keeps the write-back of the copy out of the measured run."""
    shutil.copyfile(source, target)
    with open(target, "rb") as file:
        os.fsync(file.fileno())


class Weir:
    def __init__(self, programs: Path, folder: Path, config: list[str]) -> None:
        self._programs = programs
        self._data = folder / "run"
        self._config = ["commit.interval.ms=1000", *config]

    def generate(self, folder: Path, *options: str) -> None:
        subprocess.run([self._programs / "nexmark", "generate", "--quiet", "--data", folder / "data",
                        "--json-dir", folder, *options], check=True)

    def run(self, query: str, events: Path, threads: int) -> Usage:
        """Runs the query on a copy of the input."""
        shutil.rmtree(self._data, ignore_errors=True)
        shutil.copytree(events / "data", self._data, copy_function=copy_durably)
        command = [str(self._programs / "nexmark"), query, "--data", str(self._data), "--until-end",
                   "--output", "result", "--threads", str(threads), "--config", *self._config]
        return measure(command)

    def output(self) -> Iterator[bytes]:
        command = [str(self._programs / "weir"), "--data", str(self._data), "consume", "result"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert process.stdout
            yield from process.stdout


def fetch_flink() -> Path:
    """Returns the folder of Flink's jars, which Maven fills whenever pom.xml has changed."""
    jars = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "weir" / f"flink-{FLINK_VERSION}"
    wanted, fetched = HERE / "pom.xml", jars / "pom.xml"
    if not fetched.exists() or fetched.read_bytes() != wanted.read_bytes():
        print(f"nexmark: fetching Flink {FLINK_VERSION} into {jars}", file=sys.stderr)
        command = ["mvn", "-q", "-B", "-f", str(wanted), "validate", "dependency:copy-dependencies",
                   f"-DoutputDirectory={jars}"]
        if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=False).returncode != 0:
            sys.exit("nexmark: Maven could not fetch Flink (see above); --only weir runs without it")
        shutil.copyfile(wanted, fetched)
    return jars


class Flink:
    def __init__(self, process: subprocess.Popen[str], folder: Path) -> None:
        self._process = process
        self._output = folder / "flink-output.jsonl"
        self._declarations, self._queries = read_sql("flink.sql")
        self._native_bytes: float | None = None

    def run(self, query: str, events: Path, records: int, warm_up: int) -> tuple[float, float]:
        """Returns CPU nanoseconds per record after the first `warm_up` records, and peak memory in MiB."""
        assert self._process.stdin and self._process.stdout
        statements = " ".join((self._declarations + self._queries[query]).split())
        print(events, self._output, records, warm_up, statements, sep="\t", file=self._process.stdin, flush=True)
        is_ready = select.select([self._process.stdout], [], [], TIMEOUT_SECONDS)[0]
        if not is_ready or not (reply := self._process.stdout.readline()):
            sys.exit(f"nexmark: Flink's {query} failed or did not finish; see any error above")
        cpu, heap_bytes, native_bytes = map(float, reply.split())
        # Later values include the classes and compiled code of all earlier queries.
        self._native_bytes = self._native_bytes or native_bytes
        return cpu, (heap_bytes + self._native_bytes) / MEBIBYTE

    def output(self) -> Iterator[bytes]:
        with self._output.open("rb") as lines:
            yield from lines


@contextlib.contextmanager
def running_flink(folder: Path, config: list[str]) -> Iterator[Flink]:
    if not shutil.which("javac") or not shutil.which("mvn"):
        sys.exit("nexmark: Flink needs a JDK and Maven; run scripts/setup --compat, or pass --only weir")
    jars, classes = fetch_flink(), folder / "classes"
    subprocess.run(["javac", "-proc:none", "-d", classes, "-cp", f"{jars}/*", *HERE.glob("*.java")], check=True)
    (classes / "META-INF/services").mkdir(parents=True, exist_ok=True)
    for service, provider in SERVICES.items():
        (classes / "META-INF/services" / service).write_text(provider)
    settings = {**FLINK_SETTINGS, "execution.checkpointing.dir": (folder / "checkpoints").as_uri()}
    command = ["java", *JVM_OPTIONS, f"-Djava.io.tmpdir={folder}", "-cp", f"{classes}:{jars}/*", "Jobs",
               *(f"{name}={value}" for name, value in settings.items()), *config]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Flink(process, folder)
        finally:
            process.kill()
