import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.kstream.*;

/**
 * Drives the Java client (README.md). To save JVM starts, it also has these commands:
 * "tool CLASS STDIN_FILE STDOUT_FILE ARGUMENT..." runs a command-line tool and returns its exit code, and
 * "word-count APPLICATION FROM TO STATE_DIR" starts Kafka Streams, which "leave APPLICATION" closes.
 */
public class Driver {
  static final PrintStream OUT = System.out;
  static final Duration POLL = Duration.ofMillis(50);
  static final Map<String, AutoCloseable> consumers = new HashMap<>();
  static final Map<String, Producer<String, String>> producers = new HashMap<>();
  static String server;
  static Admin admin;

  public static void main(String[] arguments) throws IOException {
    server = arguments[0];
    admin = Admin.create(Map.of("bootstrap.servers", server));
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var fields = List.of(line.split("\t"));
      try {
        emit("ok", execute(fields.get(0), fields.subList(1, fields.size())));
      } catch (Exception error) {
        emit("error", List.of(error, String.valueOf(error.getCause())));
      }
    }
  }

  static void emit(String prefix, Collection<?> fields) {
    OUT.println(prefix + fields.stream().map(field -> "\t" + field).collect(Collectors.joining()).replace('\n', ' '));
  }

  static Collection<?> execute(String command, List<String> a) throws Exception {
    switch (command) {
      case "produce" -> {
        try (var producer = producer("compression.type", a.get(2))) {
          write(producer, a.get(0), Integer.parseInt(a.get(1)), a.subList(3, a.size()));
        }
      }
      case "join" -> join(a.get(0), a.get(1), a.get(2));
      case "leave" -> consumers.remove(a.get(0)).close();
      case "begin" -> begin(a.get(0), a.get(1));
      case "send" -> write(producers.get(a.get(0)), a.get(1), 0, a.subList(2, a.size()));
      case "commit" -> producers.get(a.get(0)).commitTransaction();
      case "abort" -> producers.get(a.get(0)).abortTransaction();
      case "copy" -> copy(a.get(0), a.get(1), a.get(2), Integer.parseInt(a.get(3)), a.get(4));
      case "word-count" -> countWords(a.get(0), a.get(1), a.get(2), a.get(3));
      case "tool" -> { return List.of(tool(a.get(0), a.get(1), a.get(2), a.subList(3, a.size()))); }
      case "topics" -> { return admin.listTopics().names().get(); }
      case "groups" -> { return admin.listGroups().all().get().stream().map(GroupListing::groupId).toList(); }
      default -> { return administer(command, a.get(0), a); }
    }
    return List.of();
  }

  static Collection<?> administer(String command, String name, List<String> a) throws Exception {
    var names = List.of(name);
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
    Object result = switch (command) {
      case "create" ->
          admin.createTopics(List.of(new NewTopic(name, Integer.parseInt(a.get(1)), (short) 1))).all().get();
      case "grow" ->
          admin.createPartitions(Map.of(name, NewPartitions.increaseTo(Integer.parseInt(a.get(1))))).all().get();
      case "delete" -> admin.deleteTopics(names).all().get();
      case "partitions" -> admin.describeTopics(names).allTopicNames().get().get(name).partitions().size();
      case "set" -> admin.incrementalAlterConfigs(Map.of(topic, List.of(
          new AlterConfigOp(new ConfigEntry(a.get(1), a.get(2)), AlterConfigOp.OpType.SET)))).all().get();
      case "get" -> admin.describeConfigs(List.of(topic)).all().get().get(topic).get(a.get(1)).value();
      case "members" -> admin.describeConsumerGroups(names).all().get().get(name).members().size();
      case "delete-group" -> admin.deleteConsumerGroups(names).all().get();
      case "committed" -> admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get().entrySet().stream()
          .filter(one -> one.getKey().topic().equals(a.get(1))).mapToLong(one -> one.getValue().offset()).sum();
      default -> throw new IllegalArgumentException(command);
    };
    return Stream.ofNullable(result).toList();
  }

  static Producer<String, String> producer(String setting, String value) {
    return new KafkaProducer<>(
        Map.of("bootstrap.servers", server, setting, value), new StringSerializer(), new StringSerializer());
  }

  static Consumer<String, String> consumer(String group, boolean autoCommit) {
    return new KafkaConsumer<>(
        Map.of("bootstrap.servers", server, "group.id", group, "enable.auto.commit", autoCommit,
            "auto.offset.reset", "earliest", "isolation.level", "read_committed", "heartbeat.interval.ms", 100,
            "fetch.max.wait.ms", 100, "max.poll.records", 1),
        new StringDeserializer(), new StringDeserializer());
  }

  static void write(Producer<String, String> producer, String topic, int partition, List<String> values)
      throws Exception {
    for (var sent : values.stream().map(v -> producer.send(new ProducerRecord<>(topic, partition, null, v))).toList()) {
      sent.get();
    }
  }

  static void join(String member, String group, String topic) {
    var stop = new AtomicBoolean();
    var thread = new Thread(() -> {
      try (var consumer = consumer(group, true)) {
        consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
          public void onPartitionsRevoked(Collection<TopicPartition> revoked) {}

          public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
            emit("assigned\t" + member, assigned.stream().map(TopicPartition::partition).toList());
          }
        });
        while (!stop.get()) {
          consumer.poll(POLL).forEach(record -> emit("record", List.of(member, record.value())));
        }
      }
    });
    thread.start();
    consumers.put(member, () -> {
      stop.set(true);
      thread.join();
    });
  }

  static void begin(String name, String transactionalId) {
    if (!producers.containsKey(name)) {
      producers.put(name, producer("transactional.id", transactionalId));
      producers.get(name).initTransactions();
    }
    producers.get(name).beginTransaction();
  }

  static void copy(String group, String source, String target, int count, String end) throws Exception {
    try (var consumer = consumer(group, false)) {
      consumer.subscribe(List.of(source));
      var values = new ArrayList<String>();
      while (values.size() < count) {
        consumer.poll(POLL).forEach(record -> values.add(record.value()));
      }
      begin(group, group);
      write(producers.get(group), target, 0, values);
      var partition = new TopicPartition(source, 0);
      producers.get(group).sendOffsetsToTransaction(
          Map.of(partition, new OffsetAndMetadata(consumer.position(partition))), consumer.groupMetadata());
      execute(end, List.of(group));
    }
  }

  static void countWords(String application, String source, String target, String stateDir) {
    var builder = new StreamsBuilder();
    builder.stream(source, Consumed.with(Serdes.String(), Serdes.String()))
        .flatMapValues(line -> List.of(line.toLowerCase(Locale.ROOT).split("[^a-z]+")))
        .filter((key, word) -> !word.isEmpty())
        .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
        .count()
        .toStream()
        .mapValues((word, count) -> word + " " + count)
        .to(target, Produced.with(Serdes.String(), Serdes.String()));
    var streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
        "bootstrap.servers", server, "application.id", application, "state.dir", stateDir,
        "processing.guarantee", "exactly_once_v2", "transaction.timeout.ms", 60000)));
    streams.start();
    consumers.put(application, () -> streams.close(
        CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP)));
  }

  static int tool(String main, String stdin, String stdout, List<String> arguments) throws Exception {
    // A tool may catch the error that replaces its exit and exit again; the first code counts.
    var code = new AtomicReference<Integer>();
    Exit.setExitProcedure((status, message) -> {
      code.compareAndSet(null, status);
      throw new Error("exit");
    });
    try (var input = new FileInputStream(stdin); var output = new PrintStream(stdout)) {
      System.setIn(input);
      System.setOut(output);
      scala.Console$.MODULE$.setOutDirect(output);
      Class.forName(main).getMethod("main", String[].class).invoke(null, (Object) arguments.toArray(String[]::new));
    } catch (java.lang.reflect.InvocationTargetException error) {
      if (code.get() == null) {
        throw error;
      }
    }
    return Objects.requireNonNullElse(code.get(), 0);
  }
}
