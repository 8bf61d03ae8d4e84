// The Java producer of growth_test.py, with the protocol of tests/apps/growth_program: SERVERS [NAME=VALUE]...
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class GrowthProducer {
  public static void main(String[] arguments) throws Exception {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
    for (int i = 1; i < arguments.length; i++) {
      settings.put(arguments[i].split("=")[0], arguments[i].split("=")[1]);
    }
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
