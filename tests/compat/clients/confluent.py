"""Drives confluent-kafka (README.md)."""
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic
from driver import SERVER, Driver, emit

COMMON = {"bootstrap.servers": SERVER}
CONSUMER = COMMON | {"auto.offset.reset": "earliest", "isolation.level": "read_committed",
                     "heartbeat.interval.ms": 100, "fetch.wait.max.ms": 100}


def result(futures):
    (future,) = futures.values()
    return future.result()


def write(producer, topic, partition, values):
    errors = []
    producer.list_topics(topic)
    for value in values:
        producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    for error in filter(None, errors):
        raise KafkaException(error)


class Confluent(Driver):
    admin = AdminClient(COMMON)

    def create(self, topic, count):
        result(self.admin.create_topics([NewTopic(topic, int(count), 1)]))

    def grow(self, topic, count):
        result(self.admin.create_partitions([NewPartitions(topic, int(count))]))

    def delete(self, topic):
        result(self.admin.delete_topics([topic]))

    def topics(self):
        return self.admin.list_topics().topics

    def partitions(self, topic):
        return [len(self.topics()[topic].partitions)]

    def set(self, topic, name, value):
        entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        result(self.admin.incremental_alter_configs([ConfigResource("topic", topic, incremental_configs=[entry])]))

    def get(self, topic, name):
        return [result(self.admin.describe_configs([ConfigResource("topic", topic)]))[name].value]

    def groups(self):
        return [group.group_id for group in self.admin.list_consumer_groups().result().valid]

    def members(self, group):
        return [len(result(self.admin.describe_consumer_groups([group])).members)]

    def delete_group(self, group):
        result(self.admin.delete_consumer_groups([group]))

    def committed(self, group, topic):
        offsets = result(self.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)]))
        return [sum(max(one.offset, 0) for one in offsets.topic_partitions if one.topic == topic)]

    def produce(self, topic, partition, codec, *values):
        write(Producer(COMMON | {"compression.type": codec, "enable.idempotence": True}), topic, int(partition), values)

    def consume(self, member, group, topic, stop):
        consumer = Consumer(CONSUMER | {"group.id": group})
        consumer.subscribe([topic], on_assign=lambda _, own: emit("assigned", member, *(one.partition for one in own)))
        while not stop.is_set():
            if (message := consumer.poll(0.05)) is not None:
                emit("record", member, message.error() or message.value().decode())
        consumer.close()

    def begin(self, name, transactional_id):
        if name not in self.producers:
            self.producers[name] = Producer(COMMON | {"transactional.id": transactional_id})
            self.producers[name].init_transactions()
        self.producers[name].begin_transaction()

    def send(self, name, topic, *values):
        write(self.producers[name], topic, 0, values)

    def commit(self, name):
        self.producers[name].commit_transaction()

    def abort(self, name):
        self.producers[name].abort_transaction()

    def copy(self, group, source, target, count, end):
        consumer = Consumer(CONSUMER | {"group.id": group, "enable.auto.commit": False})
        consumer.subscribe([source])
        self.begin(group, group)
        self.send(group, target, *(message.value() for message in consumer.consume(int(count))))
        self.producers[group].send_offsets_to_transaction(
            consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
        getattr(self, end)(group)
        consumer.close()


Confluent().run()
