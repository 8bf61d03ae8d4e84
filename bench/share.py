"""Drains a backlog with a share group of confluent-kafka consumers, on `weir serve` and on a Kafka broker.

The consumers have their default settings and accept every record. Weir confirms an acknowledgement when it is on disk;
Kafka has its default, which does not wait for the disk.
"""
import argparse
import sys
import tempfile
import threading
import time
from pathlib import Path

from server import PARTITIONS, ROOT, TIMEOUT, VALUE, Broker, admin, client, kafka, kafka_command, report, started

# One node cannot have Kafka's default of three replicas.
KAFKA_SETTINGS = ("share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1")


class Drain:
    """A new share group. Each consumer runs in a thread."""

    def __init__(self, broker: Broker, topic: str, group: str) -> None:
        self.broker, self.topic, self.group = broker, topic, group
        self.lock = threading.Lock()
        self.received = 0
        self.marks: list[tuple[int, float, int]] = []  # records so far, time, broker CPU
        connection = admin.AdminClient(broker.settings)
        earliest = admin.ConfigEntry("share.auto.offset.reset", "earliest",
                                     incremental_operation=admin.AlterConfigOpType.SET)
        resource = admin.ConfigResource(admin.ResourceType.GROUP, group, incremental_configs=[earliest])
        connection.incremental_alter_configs([resource])[resource].result()

    def consume(self, total: int) -> None:
        deadline = time.monotonic() + 5 * TIMEOUT
        with client.ShareConsumer(self.broker.settings | {"group.id": self.group}) as consumer:
            consumer.subscribe([self.topic])
            while self.received < total and time.monotonic() < deadline:
                if count := len(consumer.poll(0.1)):
                    with self.lock:
                        self.received += count
                        self.marks.append((self.received, time.monotonic(), self.broker.cpu_nanoseconds()))

    def run(self, consumers: int, total: int) -> dict[str, float]:
        """The first fifth is not measured, because the members are still joining."""
        threads = [threading.Thread(target=self.consume, args=(total,)) for _ in range(consumers)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if self.received != total:
            sys.exit(f"share: group {self.group} received {self.received} of {total} records")
        first = next(mark for mark in self.marks if mark[0] >= total // 5)
        records, seconds, cpu = (end - start for start, end in zip(first, self.marks[-1], strict=True))
        return {"rate": records / seconds, "cpu": cpu / records}


def fill(broker: Broker, topic: str, count: int) -> None:
    broker.create(topic, {})
    producer = client.Producer(broker.settings | {"linger.ms": 100, "batch.size": 16384})
    for first in range(0, count, 50_000):
        for number in range(first, min(count, first + 50_000)):
            producer.produce(topic, VALUE, partition=number % PARTITIONS)
        producer.flush(TIMEOUT)


def measure(command: list[str], port: int, records: int) -> dict[str, float]:
    figures: dict[str, float] = {}
    with started(command, port) as (broker, _):
        fill(broker, "jobs", records)
        Drain(broker, "jobs", "warm-up").run(4, records)
        for consumers in (1, 4):
            result = Drain(broker, "jobs", f"workers-{consumers}").run(consumers, records)
            figures |= {f"consumers_{consumers}.{name}": value for name, value in result.items()}
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench share", description=__doc__)
    parser.add_argument("--records", type=int, default=4_000_000, help="records of 100 bytes in the backlog")
    parser.add_argument("--folder", help="put the data on this disk")
    parser.add_argument("--program", default=str(ROOT / "build/bin/weir"), help="the weir tool")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.records < 10_000:
        parser.error("--records must be at least 10000")
    if reason := kafka.missing():
        sys.exit(f"share: {reason}")
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder:
        port, controller_port = kafka.free_ports(2)
        command = kafka_command(Path(folder), port, controller_port)
        command += [part for setting in KAFKA_SETTINGS for part in ("--override", setting)]
        baseline = measure(command, port, options.records)
        for metric, value in baseline.items():
            report(options.output, "share", f"kafka.{metric}", value, None)
        (port,) = kafka.free_ports(1)
        command = [options.program, "serve", "--data", f"{folder}/weir", "--listen", f"127.0.0.1:{port}"]
        for metric, value in measure(command, port, options.records).items():
            report(options.output, "share", metric, value, baseline[metric])


if __name__ == "__main__":
    main()
