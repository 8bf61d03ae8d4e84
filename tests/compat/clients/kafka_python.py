"""Drives kafka-python (README.md)."""
import kafka
from driver import SERVER, Driver, emit
from kafka.admin import ConfigResource, NewPartitions, NewTopic


def new_consumer(group, **settings):
    return kafka.KafkaConsumer(bootstrap_servers=SERVER, group_id=group, auto_offset_reset="earliest",
                               heartbeat_interval_ms=100, fetch_max_wait_ms=100, **settings)


def write(producer, topic, partition, values):
    for sent in [producer.send(topic, value.encode(), partition=partition) for value in values]:
        sent.get()


class Listener(kafka.ConsumerRebalanceListener):
    def __init__(self, member):
        self.member = member

    def on_partitions_revoked(self, revoked):
        pass

    def on_partitions_assigned(self, assigned):
        emit("assigned", self.member, *(one.partition for one in assigned))


class KafkaPython(Driver):
    admin = kafka.KafkaAdminClient(bootstrap_servers=SERVER)

    def create(self, topic, count):
        self.admin.create_topics([NewTopic(topic, int(count), 1)])

    def grow(self, topic, count):
        self.admin.create_partitions({topic: NewPartitions(int(count))})

    def delete(self, topic):
        self.admin.delete_topics([topic])

    def topics(self):
        return self.admin.list_topics()

    def partitions(self, topic):
        return [len(self.admin.describe_topics([topic])[0]["partitions"])]

    def set(self, topic, name, value):
        self.admin.alter_configs([ConfigResource("TOPIC", topic, {name: value})])

    def produce(self, topic, partition, codec, *values):
        producer = kafka.KafkaProducer(bootstrap_servers=SERVER, compression_type=None if codec == "none" else codec)
        write(producer, topic, int(partition), values)
        producer.close()

    def consume(self, member, group, topic, stop):
        consumer = new_consumer(group, isolation_level="read_committed")
        consumer.subscribe([topic], listener=Listener(member))
        while not stop.is_set():
            # The client can drop the result of a join that finishes between two polls.
            for records in consumer.poll(300 if consumer.assignment() else 10_000).values():
                for record in records:
                    emit("record", member, record.value.decode())
        consumer.close()

    def get(self, topic, name):
        return [self.admin.describe_configs([ConfigResource("TOPIC", topic)])["topic"][topic][name]["value"]]

    def groups(self):
        return [group["group_id"] for group in self.admin.list_groups()]

    def members(self, group):
        return [len(self.admin.describe_groups([group])[group]["members"])]

    def delete_group(self, group):
        self.admin.delete_groups([group])

    def committed(self, group, topic):
        offsets = self.admin.list_group_offsets({group: None})[group]
        return [sum(one.offset for partition, one in offsets.items() if partition.topic == topic)]

    def begin(self, name, transactional_id):
        if name not in self.producers:
            self.producers[name] = kafka.KafkaProducer(bootstrap_servers=SERVER, transactional_id=transactional_id)
            self.producers[name].init_transactions()
        self.producers[name].begin_transaction()

    def send(self, name, topic, *values):
        write(self.producers[name], topic, 0, values)

    def commit(self, name):
        self.producers[name].commit_transaction()

    def abort(self, name):
        self.producers[name].abort_transaction()

    def copy(self, group, source, target, count, end):
        consumer = new_consumer(group, enable_auto_commit=False)
        consumer.subscribe([source])
        records = [next(consumer) for _ in range(int(count))]
        self.begin(group, group)
        self.send(group, target, *(record.value.decode() for record in records))
        offsets = {kafka.TopicPartition(source, 0): kafka.OffsetAndMetadata(records[-1].offset + 1, "", -1)}
        self.producers[group].send_offsets_to_transaction(offsets, consumer.group_metadata())
        getattr(self, end)(group)
        consumer.close()


KafkaPython().run()
