"""Runs a handler in lanes beside a rate limit, a flood and a long call, and measures its CPU time without them.

The method is in bench/README.md.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import json
import resource
import shutil
import socketserver
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
SESSIONS = 1000
RATE = 200
PROBES = [f"user{number}" for number in range(16)]  # some in each partition
TIMEOUT = 60


class Request(socketserver.StreamRequestHandler):
    """GET /SESSION/SEQUENCE"""

    server: "Service"

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            if words := self.rfile.readline().decode().split():
                while self.rfile.readline().strip():
                    pass
                _, session, sequence = words[1].split("/")
                status = "200 OK" if self.server.call(session, int(sequence)) else "429 Too Many Requests"
                self.wfile.write(f"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n".encode())


class Service(socketserver.ThreadingTCPServer):
    """Accepts `rate` calls in any second, or all. They take 50 ms, unless `seconds` names their session."""

    daemon_threads = True
    request_queue_size = 256

    def __init__(self, seconds: dict[str, float], rate: int = 0) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.seconds, self.rate = seconds, rate
        self.lock = threading.Lock()
        self.refused = 0
        self.accepted: list[float] = []
        self.calls: dict[str, list[tuple[int, float]]] = collections.defaultdict(list)  # sequence and time
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def call(self, session: str, sequence: int) -> bool:
        with self.lock:
            now = time.monotonic()
            if 0 < self.rate <= len(self.accepted) and now - self.accepted[-self.rate] < 1:
                self.refused += 1
                return False
            self.accepted.append(now)
            self.calls[session].append((sequence, now))
        time.sleep(self.seconds.get(session, 0.05))
        return True

    def disordered(self, sessions: Iterable[str], count: int) -> int:
        """How many of the sessions did not make `count` calls in order."""
        return sum([sequence for sequence, _ in self.calls[key]] != list(range(count)) for key in sessions)


class Log:
    """A directory or a server, on which it creates the topics."""

    def __init__(self, options: argparse.Namespace, *location: str) -> None:
        self.bin_dir, self.location = options.bin_dir, location
        for topic in ("chat", "replies", "chat.dlq"):
            self.weir("topic", "create", topic, "--partitions", "4")

    def weir(self, *arguments: str, stdin: str = "") -> str:
        return subprocess.run([self.bin_dir / "weir", "--quiet", *self.location, *arguments], input=stdin,
                              stdout=subprocess.PIPE, text=True, check=True).stdout

    def produce(self, lines: Iterable[str], *arguments: str) -> None:
        self.weir("produce", "chat", "--key-separator", "=", *arguments, stdin="\n".join(lines) + "\n")

    def count(self, topic: str) -> int:
        return self.weir("consume", topic).count("\n")

    def program(self, service: str, *settings: str) -> list[str]:
        return [str(self.bin_dir / "service_calls_bench"), service, *self.location,
                *(word for setting in settings for word in ("--config", setting))]


class Probes:
    """The other sessions. Their first records wait for the program to start, and are not measured."""

    def __init__(self, log: Log, service: Service) -> None:
        self.log, self.service = log, service
        self.sent: list[float] = []
        self.send()
        self.await_calls()

    def send(self) -> None:
        self.sent.append(time.monotonic())
        self.log.produce(f"{key}={len(self.sent) - 1}" for key in PROBES)
        time.sleep(0.25)

    def send_for(self, seconds: float, is_done: Callable[[], bool] = lambda: False) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline and not is_done():
            self.send()

    def await_calls(self) -> None:
        deadline = time.monotonic() + TIMEOUT
        while count := self.service.disordered(PROBES, len(self.sent)):
            require(time.monotonic() < deadline, f"{count} sessions have missing, repeated or reordered calls")
            time.sleep(0.1)

    def longest_wait_ms(self) -> float:
        self.await_calls()
        return 1e3 * max(began - self.sent[number] for key in PROBES for number, began in self.service.calls[key][1:])


def require(condition: bool, failure: str) -> None:
    if not condition:
        sys.exit(f"service-calls: {failure}")


def report(output: str, metric: str, value: float, unit: str, baseline: float = 0, against: str = "") -> None:
    row = {"job": "service-calls", "metric": metric, "value": round(value, 2), "unit": unit,
           "ratio": round(value / baseline, 3) if baseline else None, "against": against if baseline else None}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


@contextlib.contextmanager
def running(command: list[str]) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def served(options: argparse.Namespace, folder: str) -> Iterator[Log]:
    command = [str(options.bin_dir / "weir"), "serve", "--data", f"{folder}/data", "--listen", "127.0.0.1:0"]
    with running(command) as server:
        line = server.stdout.readline() if server.stdout else ""
        require(line.startswith("listening on"), "the server did not start; see the error above")
        yield Log(options, "--bootstrap-server", line.split()[-1])


def limit(options: argparse.Namespace, folder: str) -> None:
    sessions = [f"user{number}" for number in range(SESSIONS)]
    for name, settings in (("limited", [f"session.rate.max={RATE}"]), ("unlimited", [])):
        log = Log(options, "--data", f"{folder}/{name}")
        log.produce(f"{key}={turn}" for turn in range(options.turns) for key in sessions)
        with Service({}, RATE) as service:
            subprocess.run([*log.program(service.address, *settings), "--until-end"], stdout=sys.stderr, check=True)
        times, dead, disordered = service.accepted, log.count("chat.dlq"), service.disordered(sessions, options.turns)
        used = (len(times) - 1) / (times[-1] - times[0]) / RATE
        refused = service.refused / (service.refused + len(times))
        report(options.output, f"{name}.used", 100 * used, "%")
        report(options.output, f"{name}.refused", 100 * refused, "%")
        report(options.output, f"{name}.dead_letters", dead, "records")
        report(options.output, f"{name}.out_of_order", disordered, "sessions")
        require(dead == disordered == 0 and log.count("replies") == len(times), "records were lost or reordered")


def flood(options: argparse.Namespace, folder: str) -> None:
    records = Path(folder, "flood.txt")
    with records.open("w") as file:
        file.writelines(f"flood={number:0100}\n" for number in range(options.records))
    settings = (f"state.dir={folder}/state", f"weir.memory.max.bytes={options.budget_mebibytes << 20}")
    with (served(options, folder) as log, Service({"flood": 0.2}) as service,
          running(log.program(service.address, *settings)) as program,
          concurrent.futures.ThreadPoolExecutor() as pool):
        probes = Probes(log, service)
        storing = pool.submit(log.produce, [], str(records))
        probes.send_for(TIMEOUT, storing.done)
        storing.result()
        probes.send_for(20)
        report(options.output, "flood.longest_wait", probes.longest_wait_ms(), "ms")
        peak = int(Path(f"/proc/{program.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024
        report(options.output, "flood.peak_rss", peak, "MiB", options.budget_mebibytes, "budget")
        with service.lock:
            count = len(service.calls["flood"])
            report(options.output, "flood.own_calls", count, "calls")
            require(count > 0 and not service.disordered(["flood"], count), "the flood was not handled in order")


def deployment(options: argparse.Namespace, folder: str) -> None:
    with (served(options, folder) as log, Service({"long": options.call_seconds}) as service,
          running(log.program(service.address, f"state.dir={folder}/old")) as old):
        probes = Probes(log, service)
        log.produce(["long=0"], "--partition", str(options.call_partition))
        probes.send_for(TIMEOUT, lambda: "long" in service.calls)
        with running(log.program(service.address, f"state.dir={folder}/new")):
            probes.send_for(3)
            old.terminate()
            probes.send_for(options.call_seconds + TIMEOUT, lambda: old.poll() is not None)
            probes.send_for(5)
            report(options.output, "deployment.longest_wait", probes.longest_wait_ms(), "ms")
            report(options.output, "deployment.long_calls", len(service.calls["long"]), "calls")
        require(old.poll() == 0, "the first instance did not stop cleanly")
        require(len(service.calls["long"]) == 1, "the long call did not run exactly once")


def cpu_seconds(command: list[str]) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, stdout=sys.stderr, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def cpu(options: argparse.Namespace, folder: str) -> None:
    data = Path(folder, "data")
    for keys in (1, 16, 10_000):
        log = Log(options, "--data", str(data))
        log.produce(f"user{number % keys}={number // keys}" for number in range(options.records))
        backlog = data.rename(f"{folder}/backlog-{keys}")
        program, *arguments = log.program("none")
        ours: list[float] = []
        theirs: list[float] = []
        sides = [(program, ours), *([(str(options.baseline.resolve()), theirs)] if options.baseline else [])]
        for _ in range(options.runs):
            for binary, results in sides:
                shutil.copytree(backlog, data)
                results.append(cpu_seconds([binary, *arguments, "--until-end"]) * 1e9 / options.records)
                require(log.count("replies") == options.records, f"{binary} did not reply once to each record")
                shutil.rmtree(data)
            sides.reverse()
        median = statistics.median(ours)
        baseline = median / statistics.median(a / b for a, b in zip(ours, theirs, strict=True)) if theirs else 0
        report(options.output, f"keys_{keys}.cpu", median, "ns", baseline, "baseline")


def main() -> None:
    cases = {case.__name__: case for case in (limit, flood, deployment, cpu)}
    parser = argparse.ArgumentParser(prog="scripts/bench service-calls", description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"{', '.join(cases)} (default: all)")
    parser.add_argument("--turns", type=int, default=5, help="records of each session under the limit")
    parser.add_argument("--records", type=int, default=1_000_000, help="records of the flood and of each backlog")
    parser.add_argument("--budget-mebibytes", type=int, default=256, help="the memory budget during the flood")
    parser.add_argument("--call-seconds", type=float, default=120, help="the length of the long call")
    parser.add_argument("--call-partition", type=int, choices=range(4), default=0, help="its partition")
    parser.add_argument("--runs", type=int, default=5, help="pairs of CPU measurements")
    parser.add_argument("--baseline", type=Path, metavar="PROGRAM", help="service_calls_bench of another build")
    parser.add_argument("--folder", type=Path, help="where the data goes (default: the temporary folder)")
    parser.add_argument("--bin-dir", type=Path, default=ROOT / "build" / "bin")
    parser.add_argument("-o", "--output", choices=["text", "json"], default="text")
    options = parser.parse_args()
    if not set(options.cases) <= set(cases):
        parser.error(f"the cases are {', '.join(cases)}")
    if min(options.turns, options.records, options.budget_mebibytes, options.call_seconds, options.runs) <= 0:
        parser.error("counts, sizes and times must be positive")
    for name in options.cases or cases:
        with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder:
            cases[name](options, folder)


if __name__ == "__main__":
    main()
