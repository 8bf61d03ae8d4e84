import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A member of a share group (README.md). */
public class ShareWorker {
  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1],
        "share.acknowledgement.mode", "explicit");
    var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(arguments[2]));
    while (true) {
      var records = consumer.poll(Duration.ofMillis(200));
      if (records.isEmpty()) {
        continue;
      }
      for (var record : records) {
        System.out.println("delivered\t" + record.value() + "\t" + record.deliveryCount().orElseThrow());
        boolean fails = record.value().startsWith("bad");
        consumer.acknowledge(record, fails ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
      }
      if (arguments[3].equals("hang")) {
        Thread.sleep(Long.MAX_VALUE);
      }
      consumer.commitSync(Duration.ofSeconds(30)).forEach((partition, error) -> {
        for (var record : records.records(partition.topicPartition())) {
          System.out.println((error.isEmpty() ? "confirmed\t" : "unconfirmed\t") + record.value());
        }
      });
    }
  }
}
