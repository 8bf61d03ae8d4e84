#include "apps/lib/cli/format_options.h"
#include "apps/weir/command_line.h"

namespace weir::cli {
namespace {

// Shells pass '\t' as two characters.
std::string separator_bytes(const std::string& text) {
  return text == "\\t" ? "\t" : text;
}

void add_record_format(CLI::App& command, RecordFormat& format,
                       const std::vector<std::string>& formats) {
  command.add_flag("--print-key", format.print_key, "Print the key before the value");
  command.add_flag("--print-offset", format.print_offset, "Print the partition and offset");
  command.add_flag("--print-timestamp", format.print_timestamp, "Print the timestamp");
  command.add_flag("--print-headers", format.print_headers, "Print the headers as name:value,...");
  command
      .add_option("--separator,--key-separator", format.separator,
                  "Column separator (default: '\\t')")
      ->transform(separator_bytes);
  const auto note = [&format](const std::string& /*name*/) { format.is_chosen = true; };
  one_of(command.add_option("--key-format", format.key_format, "How to decode keys"), formats)
      ->each(note);
  one_of(command.add_option("--value-format", format.value_format, "How to decode values"), formats)
      ->each(note);
}

CLI::Option* add_message_option(CLI::App& command, const std::string& prefix,
                                std::string& message) {
  return command
      .add_option(prefix + "-message", message,
                  "Message of that Protobuf schema (default: the first)")
      ->type_name("NAME");
}

void add_schema_input(CLI::App& command, SchemaInputOptions& options) {
  for (const auto& [side, field] : {std::pair("key", &options.key), {"value", &options.value}}) {
    const std::string prefix = std::string("--") + side;
    CLI::Option* const schema =
        command
            .add_option(prefix + "-schema", field->schema,
                        std::string("Convert each ") + side +
                            " from JSON; a .avsc, .proto or .json file is registered first")
            ->type_name("FILE|latest|ID");
    add_message_option(command, prefix, field->message)->needs(schema);
  }
  command.add_flag("--schema-id-header", options.id_in_header,
                   "Name the schema in a header instead of a prefix");
  add_registry_options(command, options.registry);
  command
      .add_flag("--no-schema-id", options.is_bare,
                "Write bare messages, which name no schema, and register nothing")
      ->excludes("--schema-id-header", "--schema-registry", "--schema-registry-config");
}

void add_bare_schemas(CLI::App& command, ConsumeOptions& options) {
  for (const auto& [side, field] :
       {std::pair("key", &options.bare_key), {"value", &options.bare_value}}) {
    const std::string prefix = std::string("--") + side;
    CLI::Option* const schema =
        command
            .add_option(prefix + "-schema", field->schema,
                        std::string("Print each ") + side +
                            ", which names no schema, as JSON by this .avsc, .proto or .json file")
            ->type_name("FILE")
            ->excludes(prefix + "-format");
    add_message_option(command, prefix, field->message)->needs(schema);
  }
}

void add_field_options(CLI::App& command, ProduceOptions& options) {
  repeatable(command.add_option("--key-field", options.key_fields,
                                "Take the key from this CSV column or JSON member"),
             "NAME");
  command
      .add_option("--timestamp-field", options.timestamp_field,
                  "Take the timestamp from this CSV column or JSON member")
      ->type_name("NAME");
  one_of(command.add_option("--key-format", options.key_format,
                            "Write each key as a number of this type (default: its text)"),
         {"string", "short", "integer", "long", "float", "double"});
  add_format_options(command, options.format);
  const auto name_columns = [&options](const std::string& list) {
    options.format.columns = column_names(list);
  };
  command.add_option_function<std::string>("--columns", name_columns, kColumnsHelp)
      ->type_name("NAME,...");
  command.add_option("--records", options.format.records, kRecordsHelp)->type_name("POINTER");
}

void define_produce(CommandLine& line) {
  auto [command, options] =
      line.add(line.root(),
               {"produce",
                "Write one record for each line of a file or stdin",
                {"weir produce lines book.txt", "echo a=1 | weir produce pairs --key-separator =",
                 "echo a=- | weir produce pairs --key-separator = --null-marker -",
                 "echo a:1:0 | weir produce pairs --input-format fields --key-separator :",
                 "weir consume orders -o json | weir produce copy --input-format json",
                 "weir produce orders orders.jsonl --value-schema order.avsc",
                 "weir produce orders orders.csv --key-field id --timestamp-field ordered_at"}},
               produce);
  command.add_option("topic,--topic", options.topic, "Topic name")->type_name("TOPIC")->required();
  command
      .add_option("file", options.file, "Input file or folder, also compressed (default: stdin)")
      ->type_name("FILE");
  one_of(
      command.add_option(
          "--input-format", options.input_format,
          "With json, each line is an object with value and optionally key, headers and timestamp; "
          "with fields, it is a value, a key and a value, or a key, a value and a partition; "
          "with csv and parquet, each row becomes a JSON object"),
      {"text", "json", "fields", "csv", "parquet"});
  add_field_options(command, options);
  command.add_flag("--as-written", options.keeps_order,
                   "Keep the order of the lines, instead of sorting files by --timestamp-field");
  command.add_flag("--parse-key", options.parse_key, "Read each line as KEY SEPARATOR VALUE");
  command
      .add_option(
          "--key-separator", options.key_separator,
          "Field separator (default: '\\t'); implies --parse-key unless --parse-partition is set")
      ->transform(separator_bytes);
  command.add_option("--partition", options.partition,
                     "Partition to write to (default: chosen by the partitioner)");
  command
      .add_flag("--parse-partition", options.parse_partition,
                "Read the partition from each line's first field, or its JSON field partition")
      ->excludes("--partition");
  command.add_option("--null-marker", options.null_marker,
                     "Text that represents a null key, value or header value");
  repeatable(command.add_option("--header", options.headers, "Header to add to every record"),
             "K=V");
  as_time(
      command.add_option("--timestamp", options.timestamp, "Timestamp for records that have none"));
  command
      .add_option(
          "--acks", options.acks,
          "Wait until records are durable (all, the default), appended (1), or not at all (0, "
          "which is sent as 1 to a server or to the holder of a directory)")
      ->type_name("all|1|0");
  command
      .add_option("--compression,--compression-codec", options.compression,
                  "Compression codec (default: none)")
      ->type_name("none|gzip|snappy|lz4|zstd");
  repeatable(command.add_option("--producer-property,--config", options.config, "Producer setting"),
             "K=V");
  add_schema_input(command, options.schemas);
}

// No other command prints CSV.
void add_consume_csv(CLI::App& root, const CLI::App& command, ConsumeOptions& options) {
  const auto take = [&command, &options](std::string& format) -> std::string {
    if (!command.parsed() || format == "0" || format == "1") {
      return {};
    }
    options.prints_csv = format == "csv";
    format = options.prints_csv ? "text" : format;
    return one_of_values({"text", "json", "csv"})(format);
  };
  root.get_option("--output-format")
      ->description("Output format; json prints one object per line, and consume also has csv")
      ->transform(CLI::Validator(take, ""));
}

void define_consume(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"consume",
       "Print the records of a topic",
       {"weir consume orders --last 10 --follow",
        "weir consume orders --partition 0 --offset 100 --max-messages 5",
        "weir consume word-counts --print-key", "weir consume orders --time 2026-03-01 -o json",
        "weir consume orders --group audit", "weir consume orders --value-format schema",
        "weir consume word-counts --key tea", "weir consume orders -o csv"},
       "A group's committed offsets take precedence over --from-beginning and --latest."},
      consume);
  command.add_option("topic,--topic", options.topic, "Topic name")->type_name("TOPIC")->required();
  command.add_option("--partition", options.partition, "Read only this partition");
  command.add_option("--key", options.key, "Print only the records with this key, in any window")
      ->type_name("KEY");
  add_consume_csv(line.root(), command, options);
  command.add_flag("--from-beginning", options.from_beginning,
                   "Start at the earliest record (the default)");
  command.add_flag("--latest", options.latest, "Start at the end of each partition");
  command.add_option("--last,--tail", options.last,
                     "Start at the last N records of each partition");
  command.add_option("--offset", options.offset,
                     "Start at this offset; requires --partition if the topic has several");
  as_time(command.add_option("--time", options.time,
                             "Start at the first record at or after this time"));
  command
      .add_option("--group", options.group,
                  "Resume from this group's offsets and commit the records printed")
      ->type_name("GROUP");
  command.add_option("--max-messages", options.max_messages, "Stop after this many records");
  one_of(command.add_option("--isolation-level", options.isolation_level,
                            "read_committed skips aborted records and stops at an open transaction "
                            "(default: read_committed)"),
         {"read_uncommitted", "read_committed"});
  command.add_flag("-f,--follow", options.follow, "Wait for new records until interrupted");
  repeatable(command.add_option("--consumer-property,--config", options.config, "Consumer setting"),
             "K=V");
  std::vector<std::string> formats = field_formats();
  formats.emplace_back(kSchemaFormat);
  add_record_format(command, options.format, formats);
  command.add_flag("--readable", options.format.is_readable,
                   "Print the times in an application's results, and timestamps, as ISO 8601");
  add_registry_options(command, options.registry);
  add_bare_schemas(command, options);
}

void define_replay(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"replay",
       "Print or copy records directly from Kafka or Weir log files",
       {"weir replay --from-dir /var/lib/kafka/data --topic orders --print-key",
        "weir replay --from-dir backup/orders-0 -o json",
        "weir replay --from-dir s3://history/shop --topic orders",
        "weir replay --from-dir backup --topic orders --to orders --from-time 2026-03-01"},
       "Reads every intact record once, in offset order within each partition. Damaged or\n"
       "missing ranges are skipped and reported, and the exit code is 6.\n"
       "--to preserves keys, values, headers, timestamps and partition numbers, and assigns\n"
       "new offsets. A missing topic is created with retention.ms=-1. Repeating the command\n"
       "appends the records again, so delete the topic first after an interruption."},
      replay);
  command
      .add_option("--from-dir", options.from_dir,
                  "A log directory or one partition directory, or the s3:// or file:// URL of "
                  "tiered topics; it is never modified")
      ->type_name("DIR|URL")
      ->required();
  command.add_option("--topic", options.topic, "Topic to read; optional if there is only one");
  command.add_option("--to", options.to, "Append to this topic instead of printing")
      ->type_name("TOPIC");
  command.add_option("--partition", options.partition, "Read only this partition");
  as_time(command.add_option("--from-time", options.from_time,
                             "Start at the first record at or after this time"));
  command.add_flag("--uncommitted", options.uncommitted,
                   "Include records of aborted and open transactions");
  add_record_format(command, options.format, field_formats());
}

void define_mirror(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"mirror",
       "Copy topics between data directories and Kafka clusters, resuming without duplicates",
       {"weir mirror orders payments --to-bootstrap-server kafka:9092 --follow",
        "weir mirror 'shop.*' --from-bootstrap-server kafka:9092 --from-time 2026-03-01",
        "weir mirror orders --to-topic orders-12 --partitions 12"},
       "A side without --from-... or --to-... uses --data or --bootstrap-server.\n"
       "Keys, values, headers, timestamps and the order of each key are preserved; offsets are\n"
       "not. Records are written in transactions, so read the copy with read_committed."},
      mirror);
  command.add_option("topic,--topic", options.topics, "Topic names, or patterns such as 'shop.*'")
      ->type_name("TOPIC")
      ->required();
  add_location_options(command, options.from, "--from-", " to copy from");
  add_location_options(command, options.to, "--to-", " to copy to");
  command.add_option("--to-topic", options.to_topic, "Name of the copy; requires a single topic");
  command
      .add_option("--partitions", options.partitions,
                  "Partitions of new topics (default: as in the source)")
      ->check(CLI::Range(1, 100'000));
  repeatable(command.add_option("--config", options.config, "Setting of new topics"), "K=V");
  one_of(command.add_option("--partition-by", options.partition_by,
                            "Hash the key, or take the source partition modulo the target's count "
                            "(default: key if the counts differ)"),
         {"key", "partition"});
  command
      .add_option("--key-delimiter", options.key_delimiter,
                  "Partition by the part of the key before this text")
      ->excludes("--partition-by");
  one_of(command.add_option("--compression", options.compression,
                            "Compression codec (default: none, or zstd once a record needs it)"),
         {"none", "gzip", "snappy", "lz4", "zstd"});
  as_time(command.add_option("--from-time", options.from_time,
                             "Start a new copy at the first record at or after this time"));
  command.add_flag("-f,--follow", options.follow, "Copy new records until interrupted");
  command.add_flag("--append", options.append,
                   "Start a new copy in a topic that already has records");
  command.add_flag("--accept-loss", options.accept_loss,
                   "Continue if the source or the target has lost records or tombstones");
  command
      .add_option("--mirror-id", options.id, "Name of the saved position; use one per source log")
      ->capture_default_str();
}

}  // namespace

void define_record_commands(CommandLine& line) {
  define_produce(line);
  define_consume(line);
  define_replay(line);
  define_mirror(line);
}

}  // namespace weir::cli
