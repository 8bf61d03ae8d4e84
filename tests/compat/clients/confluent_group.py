"""A member of a consumer group, with confluent-kafka (README.md)."""
import os
import select
import sys

from confluent_kafka import Consumer

bootstrap, group, topic, name, mode = sys.argv[1:]


def emit(kind, *fields):
    os.write(1, ("\t".join(map(str, (kind, name, *fields))) + "\n").encode())


def reporter(kind):
    return lambda _, partitions: [emit(kind, one.partition) for one in partitions]


protocol = {"group.protocol": "consumer"}
if mode == "classic":
    protocol = {"partition.assignment.strategy": "cooperative-sticky", "heartbeat.interval.ms": 100}
consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "client.id": name, "log_level": 2,
                     "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100} | protocol)
consumer.subscribe(["^" + topic if mode == "regex" else topic], on_assign=reporter("assigned"),
                   on_revoke=reporter("revoked"))
while not select.select([sys.stdin], [], [], 0)[0]:
    record = consumer.poll(0.1)
    if record is not None and not record.error():
        emit("record", record.partition(), record.value().decode())
consumer.close()
