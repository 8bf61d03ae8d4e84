// The Java producer of growth_test.py, with default settings and the protocol of tests/apps/growth_program.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class GrowthProducer {
  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
    var input = new BufferedReader(new InputStreamReader(System.in));
    var sent = new ArrayList<Future<?>>();
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        if (line.isEmpty()) {
          for (var future : sent) {
            future.get();
          }
          sent.clear();
          System.out.println("ok");
        } else {
          String[] words = line.split(" ");
          sent.add(producer.send(new ProducerRecord<>(words[0], null, Long.parseLong(words[3]), words[1], words[2])));
        }
      }
    }
  }
}
