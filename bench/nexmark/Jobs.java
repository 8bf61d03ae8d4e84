import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.CheckpointType;
import org.apache.flink.runtime.jobmaster.JobResult;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;

/**
 * Runs jobs on an embedded Flink cluster. The arguments are settings, as K=V. Each line of stdin is a job with these
 * tab-separated fields: input folder, output file, records, warm-up records, and the SQL statements. The reply is
 * CPU nanoseconds per record after the warm-up, peak heap bytes and resident bytes outside the heap.
 */
public final class Jobs {
  private static final long WINDOW_MILLIS = 10_000;

  public static void main(String[] arguments) {
    Map<String, String> settings = new HashMap<>();
    for (String argument : arguments) {
      settings.put(argument.split("=", 2)[0], argument.split("=", 2)[1]);
    }
    var config = Configuration.fromMap(settings);
    var layout = new MiniClusterConfiguration.Builder().setConfiguration(config).setCommonBindAddress("127.0.0.1");
    try (var cluster = new MiniCluster(layout.build())) {
      cluster.start();
      var requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      for (String line; (line = requests.readLine()) != null; ) {
        String[] fields = line.split("\t");
        StreamGraph job = plan(config, fields[0], fields[1], fields[4].split(";"));
        boolean isEndless = fields[4].contains("TABLE endless_bid,");
        System.out.println(run(cluster, job, Long.parseLong(fields[2]), Long.parseLong(fields[3]), isEndless));
      }
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  private static StreamGraph plan(Configuration config, String input, String output, String[] statements) {
    var environment = new StreamExecutionEnvironment(config);
    var tables = StreamTableEnvironment.create(environment);
    Functions.register(tables, input);
    for (int i = 0; i < statements.length - 1; ++i) {
      tables.executeSql(statements[i].replace("${input}", input));
    }
    var sink = TableDescriptor.forConnector("json-lines").option("path", output).build();
    var inserts = tables.createStatementSet();
    inserts.addInsert(sink, tables.sqlQuery(statements[statements.length - 1]));
    inserts.attachAsDataStream();
    return environment.getStreamGraph();
  }

  private static String run(MiniCluster cluster, StreamGraph job, long records, long warmUp, boolean isEndless)
      throws Exception {
    Meter.reset();
    JobID id = cluster.submitJob(job.getJobGraph()).get().getJobID();
    CompletableFuture<JobResult> result = cluster.requestJobResult(id);
    awaitRecords(result, warmUp);
    long cpuBefore = Meter.cpuNanos();
    long recordsBefore = Meter.records();
    if (isEndless) {
      awaitRecords(result, records);
      // One second for the records in flight, the rest of their window, and one second for its results.
      Thread.sleep(1000);
      Thread.sleep(WINDOW_MILLIS - System.currentTimeMillis() % WINDOW_MILLIS + 1000);
      cluster.triggerCheckpoint(id, CheckpointType.CONFIGURED).get();
    } else {
      result.get().toJobExecutionResult(Jobs.class.getClassLoader());  // throws the job's error
    }
    long cpu = Meter.cpuNanos() - cpuBefore;
    if (isEndless) {
      cluster.cancelJob(id).get();
      result.get();
    }
    if (Meter.records() != records) {
      throw new IllegalStateException("the sources read " + Meter.records() + " records instead of " + records);
    }
    if (!Meter.hasCheckpointed()) {
      throw new IllegalStateException("the job completed no checkpoint; see execution.checkpointing.interval");
    }
    double perRecord = records > recordsBefore ? (double) cpu / (records - recordsBefore) : Double.NaN;
    return perRecord + " " + Meter.heapPeakBytes() + " " + Meter.nativeBytes();
  }

  private static void awaitRecords(CompletableFuture<JobResult> result, long count) throws InterruptedException {
    while (Meter.records() < count && !result.isDone()) {
      Thread.sleep(2);
    }
  }
}
