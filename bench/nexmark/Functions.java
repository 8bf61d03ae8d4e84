import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;

/** The functions that flink.sql calls. They do the same work as the C++ functions of Weir's queries. */
public final class Functions {
  static void register(TableEnvironment tables, String input) {
    tables.createTemporarySystemFunction("millis", new Millis());
    tables.createTemporarySystemFunction("count_c", new CountC());
    tables.createTemporarySystemFunction("url_parameter", new UrlParameter());
    tables.createTemporarySystemFunction("side_input", new SideInput(input + "/side_input.jsonl"));
  }

  public static final class Millis extends ScalarFunction {
    public Long eval(LocalDateTime time) { return time.toInstant(ZoneOffset.UTC).toEpochMilli(); }
  }

  public static final class CountC extends ScalarFunction {
    public Long eval(String text) {
      long count = 0;
      for (int i = 0; i < text.length(); ++i) {
        count += text.charAt(i) == 'c' ? 1 : 0;
      }
      return count;
    }
  }

  public static final class UrlParameter extends ScalarFunction {
    public String eval(String url, String prefix) {
      for (int start = 0; ; ) {
        int end = url.indexOf('&', start);
        if (url.startsWith(prefix, start)) {
          return url.substring(start + prefix.length(), end < 0 ? url.length() : end);
        }
        if (end < 0) {
          return null;
        }
        start = end + 1;
      }
    }
  }

  /** A lookup in memory. The file connector does not support lookup joins. */
  public static final class SideInput extends ScalarFunction {
    private final String path;
    private transient Map<Long, String> values;

    public SideInput(String path) { this.path = path; }

    @Override
    public void open(FunctionContext context) throws IOException {
      values = new HashMap<>();
      var mapper = new ObjectMapper();
      for (String line : Files.readAllLines(Path.of(path))) {
        JsonNode row = mapper.readTree(line);
        values.put(row.get("id").asLong(), row.get("value").asText());
      }
    }

    public String eval(Long id) { return values.get(id); }
  }
}
