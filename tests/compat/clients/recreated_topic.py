"""One confluent-kafka producer writes 100 keyed records to topic `shrinks` for each input line, and prints how many
were delivered."""
import sys

from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": sys.argv[1], "message.timeout.ms": 10000, "linger.ms": 0,
                     "topic.metadata.refresh.interval.ms": 500, "topic.metadata.propagation.max.ms": 500,
                     "log_level": 0})
for _ in sys.stdin:
    errors = []
    for key in range(100):
        producer.produce("shrinks", "value", str(key), on_delivery=lambda error, _, seen=errors: seen.append(error))
    producer.flush()
    print(sum(error is None for error in errors), flush=True)
