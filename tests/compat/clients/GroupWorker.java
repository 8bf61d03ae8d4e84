import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A member of a consumer group (README.md). */
public class GroupWorker {
  public static void main(String[] arguments) {
    String name = arguments[3], mode = arguments[4];
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1], "client.id", name,
        "group.protocol", mode.equals("classic") ? "classic" : "consumer", "auto.offset.reset", "earliest",
        "auto.commit.interval.ms", 100);
    var listener = new ConsumerRebalanceListener() {
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) { report("assigned", partitions); }
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) { report("revoked", partitions); }

      void report(String kind, Collection<TopicPartition> partitions) {
        partitions.forEach(one -> System.out.print(kind + "\t" + name + "\t" + one.partition() + "\n"));
      }
    };
    var closed = CompletableFuture.runAsync(() -> {
      try {
        System.in.read();
      } catch (IOException ignored) {
        // The consumer closes in either case.
      }
    });
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      if (mode.equals("regex")) {
        consumer.subscribe(new SubscriptionPattern(arguments[2]), listener);
      } else {
        consumer.subscribe(List.of(arguments[2]), listener);
      }
      while (!closed.isDone()) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          System.out.print("record\t" + name + "\t" + record.partition() + "\t" + record.value() + "\n");
        }
      }
    }
  }
}
