import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes a pipeline's input and checks its output. Arguments: PIPELINE SERVERS ID RECORDS.
 * Reads the commands "feed" and "verify" from stdin and prints "done" after each.
 */
public final class Workload {
  private static final int PARTITIONS = 4;
  private static final int KEYS_MAX = 20_000;
  private static final int WORDS_PER_LINE = 10;
  private static final long WINDOW_MS = 10_000;
  private static final Duration SILENCE_MAX = Duration.ofSeconds(120);

  private final String pipeline;
  private final String id;
  private final int records;
  private final int keys;
  private final KafkaProducer<String, String> producer;
  private final KafkaConsumer<String, byte[]> consumer;
  private final Random random = new Random(1);
  private final long start = (System.currentTimeMillis() - 3_600_000) / WINDOW_MS * WINDOW_MS;
  // By output key: the count, or for the join a hash of the sequence of values.
  private final Map<String, Long> expected = new HashMap<>();
  private final Map<String, Long> actual = new HashMap<>();
  private long fed;
  private long seen;

  private Workload(String pipeline, String servers, String id, int records) throws Exception {
    this.pipeline = pipeline;
    this.id = id;
    this.records = records;
    keys = Math.min(KEYS_MAX, records);
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      admin.createTopics(Stream.of(".input", ".table", ".output")
          .map(suffix -> new NewTopic(id + suffix, PARTITIONS, (short) -1)).toList()).all().get();
    }
    // One request at a time: a new partition can reject the first batch and accept the second.
    producer = new KafkaProducer<>(
        Map.of("bootstrap.servers", servers, "batch.size", 65_536, "linger.ms", 100,
            "max.in.flight.requests.per.connection", 1),
        new StringSerializer(), new StringSerializer());
    consumer = new KafkaConsumer<>(
        Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest",
            "isolation.level", "read_committed"),
        new StringDeserializer(), new ByteArrayDeserializer());
    consumer.assign(
        IntStream.range(0, PARTITIONS).mapToObj(p -> new TopicPartition(id + ".output", p)).toList());
    for (int i = 0; pipeline.equals("join") && i < keys; i++) {
      producer.send(new ProducerRecord<>(id + ".table", null, start - 1, "key" + i, "row of key" + i));
    }
  }

  // Log-uniform ranks approximate Zipf's law.
  private String nextKey() {
    fed++;
    return "key" + ((int) Math.pow(keys, random.nextDouble()) - 1);
  }

  private static void addToHash(Map<String, Long> hashes, String key, String value) {
    hashes.merge(key, (long) value.hashCode(), (hash, next) -> hash * 1_000_003 + next);
  }

  private void feed() {
    for (long end = fed + records; fed < end; ) {
      long time = start + fed / 10;
      String key = null;
      String value = "event " + fed;
      if (pipeline.startsWith("word-count")) {
        value = Stream.generate(this::nextKey).limit(Math.min(WORDS_PER_LINE, end - fed))
            .collect(Collectors.joining(" "));
        for (String word : value.split(" ")) {
          expected.merge(word, 1L, Long::sum);
        }
      } else if (pipeline.equals("window")) {
        key = nextKey();
        expected.merge(key + "@" + time / WINDOW_MS * WINDOW_MS, 1L, Long::sum);
      } else {
        key = nextKey();
        addToHash(expected, key, value + "|row of " + key);
      }
      producer.send(new ProducerRecord<>(id + ".input", null, time, key, value));
    }
    producer.flush();
  }

  private void accept(String key, byte[] value) {
    if (pipeline.equals("join")) {
      addToHash(actual, key, new String(value, StandardCharsets.UTF_8));
      seen++;
    } else {
      long count = ByteBuffer.wrap(value).getLong();
      seen += count - actual.getOrDefault(key, 0L);
      actual.put(key, count);
    }
  }

  private void verify() {
    Instant deadline = Instant.now().plus(SILENCE_MAX);
    while (seen < fed && Instant.now().isBefore(deadline)) {
      var polled = consumer.poll(Duration.ofMillis(100));
      polled.forEach(record -> accept(record.key(), record.value()));
      if (!polled.isEmpty()) {
        deadline = Instant.now().plus(SILENCE_MAX);
      }
    }
    if (!actual.equals(expected)) {
      throw new IllegalStateException(id + ": wrong output, covering " + seen + " of " + fed + " records");
    }
  }

  public static void main(String[] args) throws Exception {
    Workload workload = new Workload(args[0], args[1], args[2], Integer.parseInt(args[3]));
    for (Scanner commands = new Scanner(System.in); commands.hasNext(); ) {
      if (commands.next().equals("feed")) {
        workload.feed();
      } else {
        workload.verify();
      }
      System.out.println("done");
    }
  }
}
