import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.flink.metrics.Counter;
import org.apache.flink.metrics.Gauge;
import org.apache.flink.metrics.Metric;
import org.apache.flink.metrics.MetricConfig;
import org.apache.flink.metrics.MetricGroup;
import org.apache.flink.metrics.reporter.MetricReporter;
import org.apache.flink.metrics.reporter.MetricReporterFactory;

/** Measures the running job: the records that its sources have read, CPU time and memory. */
public final class Meter implements MetricReporterFactory, MetricReporter {
  private static final List<Counter> SOURCES = new CopyOnWriteArrayList<>();
  private static final long NANOS_PER_TICK = 10_000_000;
  private static volatile Gauge<?> checkpoints;
  private static long idleHeapBytes;
  private static long leftoverHeapBytes;

  @Override public MetricReporter createMetricReporter(Properties properties) { return this; }
  @Override public void open(MetricConfig config) {}
  @Override public void close() {}
  @Override public void notifyOfRemovedMetric(Metric metric, String name, MetricGroup group) {}

  @Override
  public void notifyOfAddedMetric(Metric metric, String name, MetricGroup group) {
    String operator = group.getAllVariables().getOrDefault("<operator_name>", "");
    if (name.equals("numRecordsIn") && operator.startsWith("Source")) {
      SOURCES.add((Counter) metric);
    } else if (name.equals("numberOfCompletedCheckpoints")) {
      checkpoints = (Gauge<?>) metric;
    }
  }

  static void reset() {
    SOURCES.clear();
    checkpoints = null;
    System.gc();
    long used = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    idleHeapBytes = idleHeapBytes == 0 ? used : idleHeapBytes;
    leftoverHeapBytes = used - idleHeapBytes;
    heapPools().forEach(MemoryPoolMXBean::resetPeakUsage);
  }

  static long records() {
    return SOURCES.stream().mapToLong(Counter::getCount).sum();
  }

  static boolean hasCheckpointed() {
    return checkpoints != null && ((Number) checkpoints.getValue()).longValue() > 0;
  }

  /** CPU time of the process, without the JIT compilers and the calling thread, which plans and polls. */
  static long cpuNanos() throws IOException {
    long nanos = ticks(Files.readString(Path.of("/proc/self/stat"))) * NANOS_PER_TICK;
    try (var threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
      for (Path thread : threads) {
        try {
          String stat = Files.readString(thread.resolve("stat"));
          nanos -= stat.contains("CompilerThre") ? ticks(stat) * NANOS_PER_TICK : 0;
        } catch (IOException ended) {
          // Compiler threads never end.
        }
      }
    }
    return nanos - ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
  }

  /** The most heap that was in use since reset(), without what earlier jobs had left in it. */
  static long heapPeakBytes() {
    return heapPools().stream().mapToLong(pool -> pool.getPeakUsage().getUsed()).sum() - leftoverHeapBytes;
  }

  /** Resident memory outside the heap. Requires a heap of fixed size and -XX:+AlwaysPreTouch. */
  static long nativeBytes() throws IOException {
    String resident = Files.readString(Path.of("/proc/self/status")).split("VmRSS:")[1].trim().split(" ")[0];
    return Long.parseLong(resident) * 1024 - ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getCommitted();
  }

  private static long ticks(String stat) {
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
    return Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
  }

  private static List<MemoryPoolMXBean> heapPools() {
    return ManagementFactory.getMemoryPoolMXBeans().stream().filter(pool -> pool.getType() == MemoryType.HEAP).toList();
  }
}
