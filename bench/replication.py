"""Runs confluent-kafka against three Weir nodes and three Kafka brokers, and times Weir with many partitions.

Topics have replication factor 3 and min.insync.replicas=2, and the producer is idempotent with acks=all. Kafka has its
default JVM options, threads and timeouts. `memory` and `fsync` mean the same as in server.py.
"""
import argparse
import contextlib
import functools
import importlib
import signal
import socket
import statistics
import struct
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import server

sys.path.insert(0, str(server.ROOT / "tests" / "apps"))
Nodes = importlib.import_module("nodes").Nodes
Cluster = importlib.import_module("cluster").Cluster

PARTITIONS = 12
VALUE = bytes(1000)
# The values that the tests' fixture lowers.
KAFKA_DEFAULTS = {"broker.heartbeat.interval.ms": 2000, "broker.session.timeout.ms": 9000, "num.network.threads": 3,
                  "num.io.threads": 8, "background.threads": 10}
# The client notices a new leader within about 50 ms, so that the pause is the cluster's.
EAGER = {"linger.ms": 0, "retry.backoff.ms": 10, "retry.backoff.max.ms": 20, "reconnect.backoff.ms": 10,
         "reconnect.backoff.max.ms": 50, "topic.metadata.refresh.interval.ms": 50, "metadata.max.age.ms": 60_000}


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + server.TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("replication: the cluster did not recover")
        time.sleep(0.2)


class Load:
    """Producers on a running cluster of either kind."""

    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.settings = {"bootstrap.servers": cluster.bootstrap, "socket.nagle.disable": True, "log_level": 0}
        self.admin = server.admin.AdminClient(self.settings)

    def create(self, topic: str, config: dict[str, str]) -> None:
        new = server.admin.NewTopic(topic, PARTITIONS, 3, config=config | {"min.insync.replicas": "2"})
        self.admin.create_topics([new])[topic].result()
        self.await_replicas(topic)

    def partitions(self, topic: str) -> list[Any]:
        try:
            return list(self.admin.list_topics(topic, 2).topics[topic].partitions.values())
        except server.client.KafkaException:
            return []

    def await_replicas(self, topic: str) -> None:
        wait_until(lambda: [len(partition.isrs) for partition in self.partitions(topic)] == [3] * PARTITIONS)

    def producer(self, settings: dict[str, Any]) -> Any:
        return server.client.Producer(self.settings | {"enable.idempotence": True} | settings)

    def cpu_nanoseconds(self) -> int:
        return sum(server.cpu_nanoseconds(process.pid) for process in self.cluster.processes.values())

    def saturate(self, topic: str, seconds: float, batch_bytes: int) -> dict[str, float]:
        failures: list[Any] = []
        producer = self.producer({"linger.ms": 5, "batch.size": batch_bytes, "queue.buffering.max.kbytes": 16_384,
                                  "delivery.report.only.error": True,
                                  "on_delivery": lambda error, _: failures.append(error)})
        producer.produce(topic, VALUE)
        producer.flush(server.TIMEOUT)
        cpu, start = self.cpu_nanoseconds(), time.monotonic()
        count = 0
        while time.monotonic() < start + seconds:
            try:
                for _ in range(16):
                    producer.produce(topic, VALUE, partition=count // 16 % PARTITIONS)
                    count += 1
            except BufferError:
                producer.poll(0.001)
        if producer.flush(server.TIMEOUT) or failures:
            sys.exit(f"replication: records of topic {topic} were not acknowledged: {failures[:1]}")
        return {"throughput": count * len(VALUE) / 1e6 / (time.monotonic() - start),
                "cpu": (self.cpu_nanoseconds() - cpu) / count}

    def pause(self, topic: str, node: int, signal_number: int) -> float:
        """The longest wait for an acknowledgement, in ms, when a node gets the signal. Every node leads partitions."""
        self.admin.elect_leaders(server.client.ElectionType.PREFERRED).result()
        wait_until(lambda: len({partition.leader for partition in self.partitions(topic)}) == 3)
        producer = self.producer(EAGER)
        latencies: list[float] = []

        def on_delivery(error: Any, message: Any) -> None:
            if error:
                sys.exit(f"replication: a record of topic {topic} failed: {error}")
            latencies.append(message.latency())

        def write_while(condition: Callable[[], bool]) -> None:
            while condition():
                for partition in range(PARTITIONS):
                    producer.produce(topic, VALUE, partition=partition, on_delivery=on_delivery)
                producer.poll(0)
                time.sleep(0.02)
            producer.flush(server.TIMEOUT)

        write_while(lambda: len(latencies) < 50 * PARTITIONS)
        latencies.clear()
        process = self.cluster.processes[node]
        process.send_signal(signal_number)
        write_while(lambda: process.poll() is None or len(latencies) < 50 * PARTITIONS)
        self.cluster.start(node)
        self.await_replicas(topic)
        return max(latencies) * 1e3


def measure(cluster: Any, topics: dict[str, dict[str, str]], warm_up: float,
            seconds: float) -> Iterator[tuple[str, float]]:
    load = Load(cluster)
    load.create("warm-up", topics["memory"])
    load.saturate("warm-up", warm_up, 16_384)  # the JIT compiler needs many requests
    load.admin.delete_topics(["warm-up"])["warm-up"].result()
    for durability, config in topics.items():
        for name, batch_bytes in (("16k", 16_384), ("1m", 1_000_000)):
            topic = f"{durability}-{name}"
            load.create(topic, config)
            load.saturate(topic, seconds / 2, batch_bytes)
            for metric, value in load.saturate(topic, seconds, batch_bytes).items():
                yield f"{durability}.{name}.{metric}", value
            load.admin.delete_topics([topic])[topic].result()
    load.create("failover", topics["fsync"])
    for name, signal_number in (("stop", signal.SIGTERM), ("crash", signal.SIGKILL)):
        pauses = [load.pause("failover", node, signal_number) for node in sorted(cluster.processes)]
        yield f"median.{name}", statistics.median(pauses)
        yield f"longest.{name}", max(pauses)


def start_node(nodes: Any, node: int) -> None:
    nodes.start(node, *(() if node in nodes.ids else ("--node-address", nodes.node_address(node))))


def fill_five_nodes(nodes: Any, partitions: int, per_topic: int, replicas: int) -> Any:
    """Adds two nodes that are not voters, and creates the topics 0, 1 and so on. Returns the admin client."""
    for node in (4, 5):
        start_node(nodes, node)
    admin = server.admin.AdminClient({"bootstrap.servers": nodes.bootstrap, "log_level": 0})
    wait_until(lambda: len(admin.list_topics(timeout=server.TIMEOUT).brokers) == 5)
    topics = [server.admin.NewTopic(str(topic), per_topic, replicas) for topic in range(partitions // per_topic)]
    step = 1000 // per_topic
    for first in range(0, len(topics), step):
        for created in admin.create_topics(topics[first:first + step]).values():
            created.result()
    nodes.await_healthy()
    return admin


def await_metadata_change(address: str, value: int) -> None:
    """Sets retention.ms of topic 0 with a raw request, because a client would first fetch all metadata."""
    def string(text: str) -> bytes:
        return struct.pack(">h", len(text)) + text.encode()

    request = (struct.pack(">hhihib", 44, 0, 1, -1, 1, 2) + string("0") + struct.pack(">i", 1) +
               string("retention.ms") + b"\0" + string(str(value)) + b"\0")
    host, port = address.split(":")
    deadline = time.monotonic() + server.TIMEOUT
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError), socket.create_connection((host, int(port)), server.TIMEOUT) as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            if connection.recv(18, socket.MSG_WAITALL)[16:] == b"\0\0":
                return
        time.sleep(0.01)
    sys.exit("replication: no controller took over")


def controller(folder: Path, options: argparse.Namespace) -> Iterator[tuple[str, float]]:
    """Milliseconds until a new controller has committed a change: from the start of all five nodes, and from kill -9
    of the active controller. As in Kafka's published test, each topic has 50 partitions with one replica."""
    folder.mkdir()
    with Nodes(folder, options.program) as nodes:
        fill_five_nodes(nodes, options.controller_partitions, 50, 1)
        for node in (5, 4, 3, 2, 1):
            nodes.stop(node)
        start = time.monotonic()
        for node in range(1, 6):
            start_node(nodes, node)
        await_metadata_change(nodes.address(1), 1_000_000)
        yield "controller.start", (time.monotonic() - start) * 1e3
        nodes.await_healthy()
        active = nodes.rows("cluster", "status")[0]["controller"]
        start = time.monotonic()
        nodes.kill(active)
        await_metadata_change(nodes.address(active % 3 + 1), 2_000_000)
        yield "controller.crash", (time.monotonic() - start) * 1e3


def handover(folder: Path, options: argparse.Namespace) -> float:
    """Milliseconds from SIGTERM to the exit of one of five nodes. By then the others know all new leaders."""
    folder.mkdir()
    with Nodes(folder, options.program) as nodes:
        admin = fill_five_nodes(nodes, options.partitions, 1000, 2)
        start = time.monotonic()
        nodes.stop(5)
        elapsed = time.monotonic() - start
        topics = admin.list_topics(timeout=server.TIMEOUT).topics.values()
        if {one.leader for topic in topics for one in topic.partitions.values()} != {1, 2, 3, 4}:
            sys.exit("replication: the stopped node left partitions without a leader")
        return elapsed * 1e3


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench replication", description=__doc__)
    parser.add_argument("--seconds", type=float, default=4, help="duration of each throughput case")
    parser.add_argument("--warm-up", type=float, default=120, help="seconds of load on Kafka before them")
    parser.add_argument("--partitions", type=int, default=50_000, help="for the handover; a multiple of 1,000")
    parser.add_argument("--controller-partitions", type=int, default=100_000, help="a multiple of 1,000")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--only-controller", action="store_true", help="measure only the controller's start")
    only.add_argument("--only-comparison", action="store_true", help="omit the controller's start and the handover")
    parser.add_argument("--without-kafka", action="store_true", help="measure Weir alone")
    parser.add_argument("--folder", help="put the data on this disk")
    parser.add_argument("--program", default=str(server.ROOT / "build/bin/weir"), help="the weir tool")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if min(options.seconds, options.warm_up) <= 0 or min(options.partitions, options.controller_partitions) < 1000:
        parser.error("--seconds and --warm-up must be positive, and the partition counts at least 1000")
    return options


def main() -> None:
    options = parse_options()
    report = functools.partial(server.report, options.output, "replication")
    baseline: dict[str, float] = {}
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.folder) as folder:
        if not options.only_comparison:
            for metric, value in controller(Path(folder, "controller"), options):
                report(metric, value, None)
        if options.only_controller:
            return
        if not options.without_kafka:
            if reason := server.kafka.missing():
                sys.exit(f"replication: {reason}")
            brokers = Cluster(folder, 3, KAFKA_DEFAULTS)
            brokers.command = server.broker_command
            with brokers:
                baseline = dict(measure(brokers, server.KAFKA_TOPICS, options.warm_up, options.seconds))
        for metric, value in baseline.items():
            report(f"kafka.{metric}", value, None)
        with Nodes(folder, options.program) as nodes:
            for metric, value in measure(nodes, server.WEIR_TOPICS, options.seconds, options.seconds):
                report(metric, value, baseline.get(metric))
        if not options.only_comparison:
            report("handover", handover(Path(folder, "handover"), options), None)


if __name__ == "__main__":
    main()
