"""A member of a share group, with confluent-kafka (README.md)."""
import signal
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

bootstrap, group, topic, mode = sys.argv[1:]
consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit",
                          "log_level": 2})
consumer.subscribe([topic])
while True:
    records = [message for message in consumer.poll(0.2) if not message.error()]
    if not records:
        continue
    for record in records:
        value = record.value().decode()
        print("delivered", value, record.delivery_count(), sep="\t", flush=True)
        consumer.acknowledge(record, AcknowledgeType.RELEASE if value.startswith("bad") else AcknowledgeType.ACCEPT)
    if mode == "hang":
        signal.pause()
    confirmed = {partition.partition for partition, error in consumer.commit_sync(30).items() if error is None}
    for record in records:
        print("confirmed" if record.partition() in confirmed else "unconfirmed", record.value().decode(), sep="\t",
              flush=True)
