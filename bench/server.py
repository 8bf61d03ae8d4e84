"""Runs one client, confluent-kafka, against `weir serve` and a Kafka broker with equal durability.

Kafka has its default JVM options and threads. `memory` compares weir.durability=memory with Kafka's default, and
`fsync` compares weir.durability=fsync with flush.messages=1. Each record is produced with acks=all and consumed once.
`after_bulk` repeats the paced case directly after the batched one, and lasts long enough to include a checkpoint.
`share` drains the `memory` topic with Kafka's ShareConsumerPerformance. Only Weir syncs the acknowledgements.
"""
import argparse
import contextlib
import importlib
import json
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "compat"))
kafka = importlib.import_module("kafka")  # the tests' fixture, not the Python client of the same name
client = importlib.import_module("confluent_kafka")
admin = importlib.import_module("confluent_kafka.admin")

PARTITIONS = 4
VALUE = bytes(100)
TIMEOUT = 120
UNITS = {"start": "ms", "idle_rss": "MiB", "peak_rss": "MiB", "cpu": "ns", "ack_p99": "us", "end_to_end_p99": "us",
         "throughput": "MB/s", "crash": "ms", "stop": "ms", "handover": "ms", "rate": "records/s"}
WEIR_TOPICS = {"memory": {"weir.durability": "memory"}, "fsync": {"weir.durability": "fsync"}}
KAFKA_TOPICS = {"memory": {}, "fsync": {"flush.messages": "1"}}
# A member gets its partitions with its second heartbeat, and the tool counts the wait for it.
SHARE_SETTINGS = {"group.share.min.heartbeat.interval.ms": 100, "group.share.heartbeat.interval.ms": 100}
# Those of kafka-server-start.sh and kafka-run-class.sh.
JVM_OPTIONS = ("-Xmx1G -Xms1G -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 "
               "-XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15").split()


def broker_command(properties: str) -> list[str]:
    return [kafka.JAVA, *JVM_OPTIONS, f"-Dlog4j2.configurationFile={ROOT}/bench/kafka_streams/log4j2.properties",
            "-cp", f"{kafka.JARS}/*", "kafka.Kafka", properties]


def kafka_command(folder: Path, port: int, controller_port: int) -> list[str]:
    """Formats the log directory, which is not part of the start time."""
    settings = {
        "process.roles": "broker,controller", "node.id": 1, "log.dirs": folder / "kafka",
        "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}",
        "controller.quorum.voters": f"1@127.0.0.1:{controller_port}", "controller.listener.names": "CONTROLLER",
        "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
        "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1,
        "share.coordinator.state.topic.num.partitions": 1, **SHARE_SETTINGS,
    }
    config = folder / "kafka.properties"
    config.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    kafka.run("kafka.tools.StorageTool", "format", "--cluster-id=" + "weir" * 5 + "AA", "--config", str(config))
    return broker_command(str(config))


def responds(port: int) -> bool:
    try:
        with socket.create_connection(("127.0.0.1", port), TIMEOUT) as connection:
            connection.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))  # ApiVersions
            return bool(connection.recv(1))
    except OSError:
        return False


def cpu_nanoseconds(pid: int) -> int:
    return time.clock_gettime_ns(~pid << 3 | 2)  # clock_getcpuclockid(3), which Python lacks


class Broker:
    def __init__(self, pid: int, port: int) -> None:
        self.pid = pid
        self.settings = {"bootstrap.servers": f"127.0.0.1:{port}", "socket.nagle.disable": True, "log_level": 3}

    def cpu_nanoseconds(self) -> int:
        return cpu_nanoseconds(self.pid)

    def mebibytes(self, field: str) -> float:
        return int(Path(f"/proc/{self.pid}/status").read_text().partition(f"{field}:")[2].split()[0]) / 1024

    def create(self, topic: str, config: dict[str, str]) -> None:
        connection = admin.AdminClient(self.settings)
        connection.create_topics([admin.NewTopic(topic, PARTITIONS, 1, config=config)])[topic].result()


@contextlib.contextmanager
def started(command: list[str], port: int) -> Iterator[tuple[Broker, float]]:
    """Yields the broker and the milliseconds until its first response."""
    start = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        try:
            while not responds(port):
                elapsed = time.monotonic() - start
                if process.poll() is not None or elapsed > TIMEOUT:
                    sys.exit(f"server: {command[0]} did not start; see the error above")
                time.sleep(elapsed / 50)
            yield Broker(process.pid, port), (time.monotonic() - start) * 1e3
        finally:
            process.kill()


def p99_microseconds(seconds: list[float]) -> float:
    return sorted(seconds)[len(seconds) * 99 // 100] * 1e6


class Workload:
    """A producer and a consumer on a new topic."""

    def __init__(self, broker: Broker, topic: str, config: dict[str, str], linger_ms: int) -> None:
        broker.create(topic, config)
        self.broker, self.topic = broker, topic
        # The batch size is the default of the Java client.
        self.producer = client.Producer(broker.settings | {
            "enable.idempotence": True, "linger.ms": linger_ms, "batch.size": 16384})
        self.consumer = client.Consumer(broker.settings | {
            "group.id": topic, "enable.auto.commit": False, "fetch.queue.backoff.ms": 10})
        self.consumer.assign([client.TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])

    def close(self) -> None:
        self.consumer.close()

    def consume(self, count: int, at_once: int) -> Iterator[Any]:
        while count > 0:
            messages = self.consumer.consume(min(count, at_once), TIMEOUT)
            if not messages or messages[-1].error():
                sys.exit(f"server: {count} records of topic {self.topic} did not arrive")
            count -= len(messages)
            yield from messages

    def batched(self, count: int) -> dict[str, float]:
        """Full batches, as fast as the client writes and reads them."""
        cpu = self.broker.cpu_nanoseconds()
        for first in range(0, count, 50_000):
            size = min(50_000, count - first)
            for number in range(size):
                self.producer.produce(self.topic, VALUE, partition=number % PARTITIONS)
            self.producer.flush(TIMEOUT)
            for _ in self.consume(size, 10_000):
                pass
        return {"cpu": (self.broker.cpu_nanoseconds() - cpu) / count}

    def paced(self, rate: int, seconds: float) -> dict[str, float]:
        """Single records at a fixed rate. Latency counts from the time at which a record was due."""
        count = max(1, int(rate * seconds))
        acknowledged: list[float] = []
        received: list[float] = []

        def age(message: Any) -> float:
            return time.monotonic() - float(message.key())

        def on_delivery(error: Any, message: Any) -> None:
            if not error:
                acknowledged.append(age(message))

        def poll() -> None:
            while len(acknowledged) < count and self.producer.poll(TIMEOUT):
                pass

        threads = [threading.Thread(target=target, daemon=True)
                   for target in (poll, lambda: received.extend(map(age, self.consume(count, 1))))]
        for thread in threads:
            thread.start()
        cpu, start = self.broker.cpu_nanoseconds(), time.monotonic()
        for number in range(count):
            due = start + number / rate
            time.sleep(max(0, due - time.monotonic()))
            self.producer.produce(self.topic, VALUE, str(due), number % PARTITIONS, on_delivery=on_delivery)
        for thread in threads:
            thread.join()
        if not len(acknowledged) == len(received) == count:
            sys.exit(f"server: of {count} records, {len(acknowledged)} were acknowledged and {len(received)} arrived")
        return {"cpu": (self.broker.cpu_nanoseconds() - cpu) / count,
                "ack_p99": p99_microseconds(acknowledged), "end_to_end_p99": p99_microseconds(received)}


def drain_share_group(broker: Broker, topic: str, group: str, count: int) -> dict[str, float]:
    connection = admin.AdminClient(broker.settings)
    earliest = admin.ConfigEntry("share.auto.offset.reset", "earliest",
                                 incremental_operation=admin.AlterConfigOpType.SET)
    resource = admin.ConfigResource(admin.ResourceType.GROUP, group, incremental_configs=[earliest])
    connection.incremental_alter_configs([resource])[resource].result()
    cpu = broker.cpu_nanoseconds()
    tool = subprocess.run(
        [kafka.JAVA, "-Xmx512m", f"-Dlog4j2.configurationFile={ROOT}/bench/kafka_streams/log4j2.properties",
         "-cp", f"{kafka.JARS}/*", "org.apache.kafka.tools.ShareConsumerPerformance",
         "--bootstrap-server", str(broker.settings["bootstrap.servers"]), "--topic", topic, "--group", group,
         "--num-records", str(count), "--timeout", str(TIMEOUT * 1000)],
        capture_output=True, text=True, check=False)
    rows = [line.split(", ") for line in tool.stdout.splitlines() if ", " in line]
    result = dict(zip(rows[0], rows[-1], strict=False)) if len(rows) > 1 else {}
    if int(result.get("data.consumed.in.nMsg", 0)) < count:
        sys.exit(f"server: share group {group} did not get {count} records:\n{tool.stdout}{tool.stderr}")
    return {"rate": float(result["nMsg.sec"]), "cpu": (broker.cpu_nanoseconds() - cpu) / count}


def measure(command: list[str], port: int, topics: dict[str, dict[str, str]],
            options: argparse.Namespace) -> dict[str, float]:
    with started(command, port) as (broker, start):
        figures = {"start": start, "idle_rss": broker.mebibytes("VmRSS")}
        # The JIT compiler needs many requests, not many records.
        with contextlib.closing(Workload(broker, "warm-up", topics["memory"], 0)) as workload:
            workload.paced(5 * options.rate, options.warm_up)
        for durability, config in topics.items():
            with contextlib.closing(Workload(broker, f"{durability}-paced", config, 0)) as single:
                single.paced(options.rate, options.seconds / 3)
                results = {"paced": single.paced(options.rate, options.seconds)}
                with contextlib.closing(Workload(broker, f"{durability}-batched", config, 100)) as bulk:
                    bulk.batched(options.records // 2)
                    results["batched"] = bulk.batched(options.records)
                results["after_bulk"] = single.paced(options.rate, options.after_bulk)
            for case, result in results.items():
                figures |= {f"{durability}.{case}.{name}": value for name, value in result.items()}
        backlog = options.records // 2 + options.records
        drain_share_group(broker, "memory-batched", "warm-up-workers", backlog)
        result = drain_share_group(broker, "memory-batched", "workers", backlog)
        figures |= {f"share.{name}": value for name, value in result.items()}
        return figures | {"peak_rss": broker.mebibytes("VmHWM")}


def report(output: str, job: str, metric: str, value: float, baseline: float | None) -> None:
    row = {"job": job, "metric": metric, "value": round(value, 1), "unit": UNITS[metric.split(".")[-1]],
           "ratio": round(value / baseline, 3) if baseline else None,
           "against": f"Kafka {kafka.VERSION}" if baseline else ""}
    text = "\t".join("" if field is None else str(field) for field in row.values())
    print(json.dumps(row) if output == "json" else text, flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench server", description=__doc__)
    parser.add_argument("--records", type=int, default=1_000_000, help="records of 100 bytes in the batched case")
    parser.add_argument("--rate", type=int, default=1000, help="records per second in the paced case")
    parser.add_argument("--seconds", type=float, default=5, help="duration of the paced case")
    parser.add_argument("--after-bulk", type=float, default=12, help="seconds of paced load after the batched case")
    parser.add_argument("--warm-up", type=float, default=15, help="seconds of load before the measurements")
    parser.add_argument("--folder", help="put the data on this disk")
    parser.add_argument("--program", default=str(ROOT / "build/bin/weir"), help="the weir tool")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.records < 2 or min(options.rate, options.seconds, options.after_bulk, options.warm_up) <= 0:
        parser.error("--records must be at least 2; --rate and the durations must be positive")
    return options


def main() -> None:
    options = parse_options()
    if reason := kafka.missing():
        sys.exit(f"server: {reason}")
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder:
        port, controller_port = kafka.free_ports(2)
        baseline = measure(kafka_command(Path(folder), port, controller_port), port, KAFKA_TOPICS, options)
        for metric, value in baseline.items():
            report(options.output, "server", f"kafka.{metric}", value, None)
        (port,) = kafka.free_ports(1)
        config = Path(folder, "weir.properties")
        config.write_text("".join(f"{name}={value}\n" for name, value in SHARE_SETTINGS.items()))
        command = [options.program, "serve", "--data", f"{folder}/weir", "--listen", f"127.0.0.1:{port}",
                   "--config", str(config)]
        for metric, value in measure(command, port, WEIR_TOPICS, options).items():
            report(options.output, "server", metric, value, baseline[metric])


if __name__ == "__main__":
    main()
