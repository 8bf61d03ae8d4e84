import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;

/** The pipelines of pipelines.cc in Kafka Streams. Arguments: PIPELINE SERVERS ID [SETTING=VALUE]... */
public final class Pipelines {
  private static Topology topology(String pipeline, String id) {
    StreamsBuilder builder = new StreamsBuilder();
    KStream<String, String> input = builder.stream(id + ".input");
    String output = id + ".output";
    Produced<String, Long> counts = Produced.with(Serdes.String(), Serdes.Long());
    switch (pipeline) {
      case "word-count" -> input
          .flatMapValues(line -> Arrays.asList(line.split(" ")))
          .groupBy((key, word) -> word)
          .count()
          .toStream()
          .to(output, counts);
      case "window" -> input
          .groupByKey()
          .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofSeconds(10)))
          .count()
          .toStream((key, count) -> key.key() + "@" + key.window().start())
          .to(output, counts);
      case "join" -> input
          .join(builder.<String, String>table(id + ".table"), (event, row) -> event + "|" + row)
          .to(output);
      default -> throw new IllegalArgumentException("unknown pipeline " + pipeline);
    }
    return builder.build();
  }

  /** From the arguments after the first. */
  static Properties settings(String[] args) {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", args[1]);
    settings.put("application.id", args[2]);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    for (int i = 3; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      settings.put(pair[0], pair[1]);
    }
    return settings;
  }

  public static void main(String[] args) {
    KafkaStreams streams = new KafkaStreams(topology(args[0], args[2]), settings(args));
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
