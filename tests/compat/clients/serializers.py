"""confluent-kafka's schema registry serializers, for ../schemas_test.py.

Usage: serializers.py BOOTSTRAP_SERVER REGISTRY_URL. Each line of stdin is a JSON array with the name of a function
and its keyword arguments; the result is one line of JSON. A schema is an object with `type` and `text`. For Protobuf,
the text is the path of a FileDescriptorSet with the message shop.Order.
"""
import json
import pathlib
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext, StringDeserializer, StringSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

BOOTSTRAP, URL = sys.argv[1:]
registry = SchemaRegistryClient({"url": URL})
producer = Producer({"bootstrap.servers": BOOTSTRAP, "partitioner": "murmur2_random"})


def message_class(path):
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(path).read_bytes()).file:
        pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def serializer(schema, in_header):
    settings = {"schema.id.serializer": header_schema_id_serializer} if in_header else {}
    if schema is None:
        return StringSerializer()
    if schema["type"] == "avro":
        return AvroSerializer(registry, schema["text"], conf=settings)
    if schema["type"] == "json":
        return JSONSerializer(schema["text"], registry, conf=settings)
    message = message_class(schema["text"])
    serialize = ProtobufSerializer(message, registry, settings)
    return lambda value, context: serialize(json_format.ParseDict(value, message()), context)


def deserializer(schema):
    """Avro and JSON are read with the writer's schema alone."""
    if schema is None:
        return StringDeserializer()
    if schema["type"] == "avro":
        return AvroDeserializer(registry)
    if schema["type"] == "json":
        return JSONDeserializer(None, schema_registry_client=registry)
    deserialize = ProtobufDeserializer(message_class(schema["text"]), schema_registry_client=registry)
    return lambda data, context: json_format.MessageToDict(deserialize(data, context))


def produce(topic, records, key_schema=None, value_schema=None, in_header=False):
    keys, values = serializer(key_schema, in_header), serializer(value_schema, in_header)
    for key, value in records:
        headers = []
        producer.produce(topic, key=keys(key, SerializationContext(topic, MessageField.KEY, headers)),
                         value=values(value, SerializationContext(topic, MessageField.VALUE, headers)), headers=headers)
    return producer.flush()


def consume(topic, count, partitions, key_schema=None, value_schema=None):
    """Returns the key, the value and the header names of each record."""
    keys, values = deserializer(key_schema), deserializer(value_schema)
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "peer", "enable.auto.commit": False,
                         "fetch.wait.max.ms": 20})
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(partitions)])
    records = []
    while len(records) < count:
        message = consumer.poll()
        headers = message.headers() or []
        records.append([keys(message.key(), SerializationContext(topic, MessageField.KEY, headers)),
                        values(message.value(), SerializationContext(topic, MessageField.VALUE, headers)),
                        [name for name, _ in headers]])
    consumer.close()
    return records


for line in sys.stdin:
    function, arguments = json.loads(line)
    print(json.dumps({"produce": produce, "consume": consume}[function](**arguments)), flush=True)
