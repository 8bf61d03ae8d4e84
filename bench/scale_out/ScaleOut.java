import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** The pipeline of main.cc in Kafka Streams. Arguments: HTTP_PORT SERVERS ID [SETTING=VALUE]... */
public final class ScaleOut {
  private static final String REPORTED = "reported";

  private static final class Increases extends ContextualProcessor<String, Long, String, String> {
    @Override
    public void process(Record<String, Long> total) {
      KeyValueStore<String, Long> reported = context().getStateStore(REPORTED);
      Long before = reported.get(total.key());
      long increase = total.value() - (before == null ? 0 : before);
      reported.put(total.key(), total.value());
      context().forward(total.withValue(total.value() + " " + increase));
    }
  }

  private static Topology topology() {
    StreamsBuilder builder = new StreamsBuilder();
    builder.addStateStore(
        Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore(REPORTED), Serdes.String(), Serdes.Long()));
    builder.<String, String>stream("orders")
        .selectKey((card, order) -> order.split(" ")[0])
        .join(builder.<String, String>table("customers"),
            (order, row) -> Long.parseLong(order.split(" ")[1]) * Long.parseLong(row.split(" ")[0]))
        .groupByKey(Grouped.with(Serdes.String(), Serdes.Long()))
        .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(10), Duration.ofHours(1)))
        .reduce(Long::sum)
        .toStream((window, total) -> window.key() + "@" + window.window().start())
        .repartition(Repartitioned.with(Serdes.String(), Serdes.Long()))
        .process(Increases::new, REPORTED)
        .to("increases");
    return builder.build();
  }

  // A new instance is also RUNNING between its first rebalance and the one that gives it tasks.
  private static boolean isReady(KafkaStreams streams) {
    return streams.state() == KafkaStreams.State.RUNNING
        && streams.metadataForLocalThreads().stream().anyMatch(thread -> !thread.activeTasks().isEmpty());
  }

  public static void main(String[] args) throws IOException {
    KafkaStreams streams = new KafkaStreams(topology(), Pipelines.settings(args));
    HttpServer pages = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
    pages.createContext("/ready", exchange -> {
      exchange.sendResponseHeaders(isReady(streams) ? 200 : 503, -1);
      exchange.close();
    });
    pages.start();
    // After a plain close(), the tasks would have no owner until the session has timed out.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(
        CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP))));
    streams.start();
  }
}
