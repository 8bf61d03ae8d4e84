"""Writes numbered records with confluent-kafka until its input ends, then reads them back.

    ledger.py BOOTSTRAP_SERVER

Each input line is answered after both writers have had further writes acknowledged. The last output line is a JSON
object of what was acknowledged and what was read.
"""
import collections
import itertools
import json
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

COMMON = {"bootstrap.servers": sys.argv[1], "reconnect.backoff.max.ms": 500, "log_level": 2}
PARTITIONS = range(3)
stop = threading.Event()
acknowledged = []  # [number, offset] in topic `plain`
failures = []
committed = []  # numbers of transactions on topic `atomic`


def write_idempotently():
    def on_delivery(error, message):
        if error:
            failures.append(str(error))
        else:
            acknowledged.append([int(message.value()), message.offset()])

    producer = Producer(COMMON | {"enable.idempotence": True, "message.timeout.ms": 0})
    for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        producer.produce("plain", str(number), partition=number % len(PARTITIONS), on_delivery=on_delivery)
        producer.poll(0)
        time.sleep(0.002)
    producer.flush()


def retried(action):
    """Returns False if the transaction must be aborted."""
    while True:
        try:
            action()
            return True
        except KafkaException as exception:
            if exception.args[0].txn_requires_abort():
                return False
            if not exception.args[0].retriable():
                raise


def write_transactions():
    producer = Producer(COMMON | {"transactional.id": "ledger", "transaction.timeout.ms": 300_000})
    retried(producer.init_transactions)
    for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        producer.begin_transaction()
        for partition in PARTITIONS:
            producer.produce("atomic", str(number), partition=partition)
        producer.flush()
        if number % 5 != 4 and retried(producer.commit_transaction):
            committed.append(number)
        else:
            retried(producer.abort_transaction)
        time.sleep(0.02)


def read(topic, last):
    """The committed [number, offset] pairs of each partition, at least up to its number in `last`."""
    consumer = Consumer(COMMON | {"group.id": "ledger", "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in PARTITIONS])
    records, unfinished = collections.defaultdict(list), set(PARTITIONS)
    while unfinished:
        message = consumer.poll()
        own = records[message.partition()]
        if not message.error():
            own.append([int(message.value()), message.offset()])
        elif message.error().code() != KafkaError._PARTITION_EOF:
            print(message.error(), file=sys.stderr)
        elif own and own[-1][0] >= last[message.partition()]:
            unfinished.discard(message.partition())
    consumer.close()
    return [records[partition] for partition in PARTITIONS]


def main():
    writers = [threading.Thread(target=target, daemon=True) for target in (write_idempotently, write_transactions)]
    for writer in writers:
        writer.start()
    for _ in sys.stdin:
        wanted = len(acknowledged) + 10, len(committed) + 2
        while len(acknowledged) < wanted[0] or len(committed) < wanted[1]:
            if failures or not all(writer.is_alive() for writer in writers):
                sys.exit(f"a writer failed: {failures[:3]}")
            time.sleep(0.02)
        print("progress", flush=True)
    stop.set()
    for writer in writers:
        writer.join()
    last = {number % len(PARTITIONS): number for number, _ in sorted(acknowledged)}
    print(json.dumps({"acknowledged": acknowledged, "failures": failures, "committed": committed,
                      "plain": read("plain", last), "atomic": read("atomic", [committed[-1]] * len(PARTITIONS))}))


main()
