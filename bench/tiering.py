"""Measures tiered storage against a private MinIO on loopback, which shares the machine's cores and disk.

replay:  `weir replay` of a bucket to /dev/null, against one GET for each of the same objects with 4 or 16 threads,
         whichever is faster. `delayed` repeats both through a proxy that adds 30 ms to each request.
uploads: p99 acknowledgement of single records beside a bulk load, with and without tiering of that load.
memory:  the server after a consumer has read a tiered topic, and `weir replay`, with ten times more segments.
"""
import argparse
import contextlib
import fcntl
import http.client
import importlib
import json
import multiprocessing
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from server import PARTITIONS, ROOT, Broker, Workload, started

sys.path.insert(0, str(ROOT / "tests" / "apps"))
minio = importlib.import_module("minio")  # the tests' fixture

MIB = 1 << 20
LINES_PER_MIB = 1024
ONE_MIB = (b"x" * 1023 + b"\n") * LINES_PER_MIB
DELAY = 0.030
TIMEOUT = 1800


def relay(client: socket.socket, port: int) -> None:
    """Delays each request, which is one small read. Responses pass through the kernel without a copy."""
    def forward_requests() -> None:
        with contextlib.suppress(OSError):
            while request := client.recv(65536):
                time.sleep(DELAY)
                upstream.sendall(request)
        with contextlib.suppress(OSError):
            upstream.shutdown(socket.SHUT_RDWR)

    out_of_pipe, into_pipe = os.pipe()
    fcntl.fcntl(into_pipe, fcntl.F_SETPIPE_SZ, MIB)
    with client, socket.create_connection(("127.0.0.1", port)) as upstream, contextlib.suppress(OSError):
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=forward_requests, daemon=True).start()
        while left := os.splice(upstream.fileno(), into_pipe, MIB):
            while left:
                left -= os.splice(out_of_pipe, client.fileno(), left)
    os.close(out_of_pipe)
    os.close(into_pipe)


@contextlib.contextmanager
def delaying_proxy(port: int) -> Iterator[int]:
    def accept() -> None:
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], port), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0), backlog=128) as listener:
        process = multiprocessing.get_context("fork").Process(target=accept)
        process.start()
        try:
            yield listener.getsockname()[1]
        finally:
            process.kill()
            process.join()


def download(port: int, keys: list[str], threads: int) -> float:
    """Returns the seconds."""
    host, pending = f"127.0.0.1:{port}", iter(keys)

    def work(_: int) -> None:
        buffer = bytearray(MIB)
        with contextlib.closing(http.client.HTTPConnection(host)) as connection:
            for key in pending:
                path = f"/{minio.BUCKET}/{key}"
                connection.request("GET", path, headers=minio.signed_headers("GET", host, path, ""))
                response = connection.getresponse()
                if response.status != 200:
                    sys.exit(f"tiering: GET {key} returned {response.status}")
                while response.readinto(buffer):
                    pass

    start = time.monotonic()
    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(work, range(threads)))
    return time.monotonic() - start


class Bench:
    def __init__(self, store: Any, folder: Path, options: argparse.Namespace) -> None:
        self.store, self.folder, self.options = store, folder, options
        self.weir = str(options.bin_dir / "weir")

    def report(self, metric: str, value: float, unit: str, baseline: float | None = None, against: str = "") -> None:
        row = {"job": "tiering", "metric": metric, "value": round(value, 1), "unit": unit,
               "ratio": round(value / baseline, 3) if baseline else None, "against": against}
        text = "\t".join("" if field is None else str(field) for field in row.values())
        print(json.dumps(row) if self.options.output == "json" else text, flush=True)

    @contextlib.contextmanager
    def serving(self, prefix: str) -> Iterator[Broker]:
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        with tempfile.TemporaryDirectory(dir=self.folder) as data:
            config = Path(data, "server.properties")
            config.write_text(f"weir.remote.url={self.store.url(prefix)}\nremote.log.manager.task.interval.ms=200\n"
                              "log.retention.check.interval.ms=1000\n")
            command = [self.weir, "serve", "--data", f"{data}/data", "--listen", str(port), "--config", str(config)]
            with started(command, port) as (broker, _):
                yield broker

    def client(self, broker: Broker, *arguments: str) -> list[str]:
        return [self.weir, "--bootstrap-server", str(broker.settings["bootstrap.servers"]), "--quiet", *arguments]

    def segments(self, prefix: str) -> list[dict[str, Any]]:
        return [segment for key in self.store.keys(prefix) if key.endswith("manifest.json")
                for segment in json.loads(self.store.get(key))["segments"]]

    def fill(self, broker: Broker, prefix: str, mebibytes: int, segment_mib: int) -> None:
        """Returns when every record is tiered: an active segment rolls once it is past its local retention."""
        broker.create("history", {"remote.storage.enable": "true", "segment.bytes": str(segment_mib * MIB),
                                  "local.retention.ms": "2000"})
        for partition in range(PARTITIONS):
            command = self.client(broker, "produce", "history", "--partition", str(partition))
            with subprocess.Popen(command, stdin=subprocess.PIPE) as producer:
                assert producer.stdin
                producer.stdin.writelines([ONE_MIB] * (mebibytes // PARTITIONS))
        deadline = time.monotonic() + TIMEOUT
        records = mebibytes // PARTITIONS * PARTITIONS * LINES_PER_MIB
        while sum(segment["nextOffset"] - segment["baseOffset"] for segment in self.segments(prefix)) < records:
            if time.monotonic() > deadline:
                sys.exit("tiering: the topic was not uploaded")
            time.sleep(0.5)

    def replay(self, prefix: str, port: int) -> tuple[float, float]:
        """Returns the seconds and the peak memory in MiB."""
        url = f"s3://{minio.BUCKET}/{prefix}?endpoint=http://127.0.0.1:{port}"
        start = time.monotonic()
        process = subprocess.Popen([self.weir, "--quiet", "replay", "--from-dir", url], stdout=subprocess.DEVNULL)
        _, process.returncode, usage = os.wait4(process.pid, 0)
        if process.returncode != 0:
            sys.exit("tiering: the replay failed; see the error above")
        return time.monotonic() - start, usage.ru_maxrss / 1024

    def measure_replay(self) -> None:
        with self.serving("replay") as broker:
            self.fill(broker, "replay/", self.options.mebibytes, self.options.segment_mib)
        megabytes = sum(segment["bytes"] for segment in self.segments("replay/")) / 1e6
        keys = self.store.keys("replay/topics/")
        with delaying_proxy(self.store.port) as delayed:
            for case, port in (("replay", self.store.port), ("replay.delayed", delayed)):
                runs = [(self.replay("replay", port)[0], download(port, keys, 4), download(port, keys, 16))
                        for _ in range(self.options.runs)]
                replayed, *downloaded = (statistics.median(times) for times in zip(*runs, strict=True))
                plain = megabytes / min(downloaded)
                self.report(f"{case}.download", plain, "MB/s")
                self.report(f"{case}.throughput", megabytes / replayed, "MB/s", plain, "download")

    def acknowledgement_p99(self, prefix: str, tiered: bool) -> float:
        def load() -> None:
            with subprocess.Popen(self.client(broker, "produce", "bulk"), stdin=subprocess.PIPE) as producer:
                assert producer.stdin
                due = time.monotonic()
                while not done.wait(max(0, due - time.monotonic())):
                    producer.stdin.write(ONE_MIB[:MIB // 16])
                    due += 1 / 16 / self.options.load_mib

        done = threading.Event()
        # Both topics delete their local segments at the same size.
        size = str(min(self.options.segment_mib, 8) * MIB)
        retention = {"remote.storage.enable": "true", "local.retention.bytes": size} if tiered else {
            "retention.bytes": size}
        with self.serving(prefix) as broker, ThreadPoolExecutor(1) as pool:
            broker.create("bulk", {"segment.bytes": size} | retention)
            loading = pool.submit(load)
            try:
                with contextlib.closing(Workload(broker, "paced", {}, 0)) as workload:
                    workload.paced(self.options.rate, self.options.seconds / 5)
                    p99 = workload.paced(self.options.rate, self.options.seconds)["ack_p99"]
            finally:
                done.set()
            loading.result()
        if tiered and not self.segments(prefix + "/"):
            sys.exit("tiering: nothing was uploaded during the measurement; raise --seconds")
        return p99

    def measure_uploads(self) -> None:
        runs = [(self.acknowledgement_p99(f"local-{run}", False), self.acknowledgement_p99(f"tiered-{run}", True))
                for run in range(self.options.runs)]
        without, tiered = (statistics.median(values) for values in zip(*runs, strict=True))
        self.report("uploads.off.ack_p99", without, "us")
        self.report("uploads.on.ack_p99", tiered, "us", without, "no uploads")

    def measure_memory(self) -> None:
        first: dict[str, float] = {}
        for case, count in (("few", self.options.segments), ("many", 10 * self.options.segments)):
            with self.serving(case) as broker:
                self.fill(broker, case + "/", count, 1)
                subprocess.run(self.client(broker, "consume", "history"), stdout=subprocess.DEVNULL, check=True)
                figures = {"server": broker.mebibytes("RssAnon"), "replay": self.replay(case, self.store.port)[1]}
            self.report(f"memory.{case}.segments", len(self.segments(case + "/")), "segments")
            for name, value in figures.items():
                self.report(f"memory.{case}.{name}", value, "MiB", first.get(name), "few" if first else "")
            first = figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench tiering", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["replay", "uploads", "memory"])
    parser.add_argument("--mebibytes", type=int, default=4096, help="size of the replayed topic, in records of 1 KiB")
    parser.add_argument("--segment-mib", type=int, default=64, help="size of its segments")
    parser.add_argument("--runs", type=int, default=3, help="alternating runs, of which the median is shown")
    parser.add_argument("--rate", type=int, default=1000, help="single records per second")
    parser.add_argument("--seconds", type=float, default=10, help="duration of each run of single records")
    parser.add_argument("--load-mib", type=float, default=10, help="MiB per second of the bulk load")
    parser.add_argument("--segments", type=int, default=320,
                        help="segments of 1 MiB in the smaller memory case; they should exceed the caches")
    parser.add_argument("--bin-dir", type=Path, default=ROOT / "build" / "bin")
    parser.add_argument("-o", "--output", choices=["text", "json"], default="text")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="weir-bench-") as folder:
        try:
            store = minio.Minio(folder)
        except unittest.SkipTest as missing:
            sys.exit(f"tiering: {missing}")
        os.environ.update(store.env)
        try:
            bench = Bench(store.start(), Path(folder), options)
            for name in [options.only] if options.only else ["replay", "uploads", "memory"]:
                getattr(bench, f"measure_{name}")()
        finally:
            store.stop()


if __name__ == "__main__":
    main()
