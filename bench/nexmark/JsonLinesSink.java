import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Set;
import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;
import org.apache.flink.api.connector.sink2.WriterInitContext;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.formats.common.TimestampFormat;
import org.apache.flink.formats.json.JsonFormatOptions;
import org.apache.flink.formats.json.JsonRowDataSerializationSchema;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.connector.sink.SinkV2Provider;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.factories.DynamicTableSinkFactory;
import org.apache.flink.table.types.logical.RowType;
import org.apache.flink.types.RowKind;

/**
 * Writes a result in Flink's JSON format to one file, which is synced at each checkpoint. Flink's own file sink takes
 * updates only with their old rows, which would double the output. A deleted row starts with a minus sign.
 */
public final class JsonLinesSink implements DynamicTableSinkFactory {
  @Override public String factoryIdentifier() { return "json-lines"; }
  @Override public Set<ConfigOption<?>> requiredOptions() { return Set.of(); }
  @Override public Set<ConfigOption<?>> optionalOptions() { return Set.of(); }

  @Override
  public DynamicTableSink createDynamicTableSink(Context context) {
    RowType type = (RowType) context.getPhysicalRowDataType().getLogicalType();
    return new Table(new Lines(context.getCatalogTable().getOptions().get("path"), type));
  }

  private record Table(Lines lines) implements DynamicTableSink {
    @Override public SinkRuntimeProvider getSinkRuntimeProvider(Context context) { return SinkV2Provider.of(lines); }
    @Override public DynamicTableSink copy() { return this; }
    @Override public String asSummaryString() { return lines.path(); }

    @Override
    public ChangelogMode getChangelogMode(ChangelogMode requested) {
      return requested.containsOnly(RowKind.INSERT) ? requested : ChangelogMode.upsert(false);
    }
  }

  private record Lines(String path, RowType type) implements Sink<RowData> {
    @Override
    public SinkWriter<RowData> createWriter(WriterInitContext context) throws IOException {
      var format = new JsonRowDataSerializationSchema(
          type, TimestampFormat.SQL, JsonFormatOptions.MapNullKeyMode.FAIL, "null", false, false);
      try {
        format.open(context.asSerializationSchemaInitializationContext());
      } catch (Exception cause) {
        throw new IOException(cause);
      }
      var file = new FileOutputStream(path);
      return new Writer(format, file, new BufferedOutputStream(file, 1 << 16));
    }
  }

  private record Writer(JsonRowDataSerializationSchema format, FileOutputStream file, OutputStream out)
      implements SinkWriter<RowData> {
    @Override
    public void write(RowData row, SinkWriter.Context context) throws IOException {
      if (row.getRowKind() == RowKind.UPDATE_BEFORE) {
        return;
      }
      if (row.getRowKind() == RowKind.DELETE) {
        out.write('-');
      }
      out.write(format.serialize(row));
      out.write('\n');
    }

    @Override
    public void flush(boolean endOfInput) throws IOException {
      out.flush();
      file.getChannel().force(false);
    }

    @Override public void close() throws IOException { out.close(); }
  }
}
