#include "apps/lib/cli/window_text.h"
#include "apps/weir/command_line.h"
#include "apps/weir/export_command.h"

#include <weir/export/export.h>

namespace weir::cli {
namespace {

void add_file_export_options(CLI::App& command, ExportCommandOptions& options) {
  CLI::Option* const to =
      command.add_option("--to-dir", options.directory, "Write rolling files into this directory")
          ->type_name("DIR");
  one_of(command.add_option("--format", options.format, "File format (default: jsonl)"),
         {"jsonl", "csv", "parquet"})
      ->needs(to);
  one_of(
      command.add_option("--folders", options.folders,
                         "Folders by the window's start, or the timestamp in UTC (default: day)"),
      {"day", "hour", "none"})
      ->needs(to);
  command
      .add_option("--roll-bytes", options.roll_bytes,
                  "Publish the files when one has this size (default: 128 MiB)")
      ->needs(to);
}

void add_postgres_export_options(CLI::App& command, ExportCommandOptions& options) {
  CLI::Option* const to =
      command
          .add_option("--to-postgres", options.postgres,
                      "Write to this PostgreSQL database: a URL, a connection string or a name")
          ->type_name("URL");
  command
      .add_option("--table", options.table,
                  "Table, created if necessary (default: the topic, with _ for . and -)")
      ->type_name("[SCHEMA.]TABLE")
      ->needs(to);
  one_of(command.add_option("--mode", options.mode,
                            "A row for each record (the default), or for each key, with tombstones "
                            "as deletes (the default for --value-format debezium)"),
         {"append", "upsert"})
      ->needs(to);
  one_of(command.add_option("--new-members", options.new_members,
                            "For a member without a column: add one (the default), reject the "
                            "record, or ignore the member"),
         {"add", "reject", "ignore"})
      ->needs(to);
  command
      .add_flag("--allow-rounding", options.allow_rounding,
                "Let columns round or truncate values instead of rejecting the record")
      ->needs(to);
  command
      .add_flag("--allow-partial-key", options.allow_partial_key,
                "Let keys share a row if they differ only in members outside the primary key")
      ->needs(to);
  command
      .add_flag("--allow-discards", options.allow_discards,
                "Count the records that a trigger or a policy discards as exported")
      ->needs(to);
  add_duration_option(command, "--timeout", options.timeout,
                      "Reconnect if the server takes longer to answer (default: 60s)")
      ->needs(to);
}

void add_export_policy_options(CLI::App& command, ExportCommandOptions& options) {
  one_of(command.add_option("--on-error", options.on_error,
                            "For a record that does not fit (default: fail)"),
         {"fail", "skip", "dead-letter"});
  command
      .add_option("--dead-letter-topic", options.dead_letter_topic,
                  "Topic for such records (default: TOPIC.export.dlq)")
      ->type_name("TOPIC");
  add_duration_option(command, "--commit-interval", options.commit_interval,
                      "Longest wait for a commit (default: 1m for files, 1s for PostgreSQL)");
  add_duration_option(command, "--max-outage", options.outage_max,
                      "Fail if an outage lasts longer (default: 5m; never with --follow)");
  command.add_flag("--allow-renamed-fields", options.allow_renamed_fields,
                   "Export a renamed Protobuf field as a new member");
  command.add_flag("--accept-loss", options.accept_loss,
                   "Continue if records or tombstones were removed before they were exported");
  command.add_flag("--accept-new-topic", options.accept_new_topic,
                   "If the topic was recreated or restored, add all of it to the destination");
}

}  // namespace

void define_export_command(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"export",
       "Deliver a topic to files or PostgreSQL exactly once",
       {"weir export orders --to-dir out", "weir export orders --to-dir out --format csv --follow",
        "weir export revenue --to-postgres postgresql://weir@db/shop --mode upsert",
        "weir export word-counts --to-postgres shop --mode upsert",
        "weir export shop.public.orders --to-postgres copy --value-format debezium"},
       "The offsets are stored in the destination together with the data, so running the command\n"
       "again continues where it stopped. Only committed records are read. Give a password in\n"
       "PGPASSWORD or ~/.pgpass, because other users can see a command line."},
      export_topic);
  command.add_option("topic,--topic", options.topic, "Topic name")->type_name("TOPIC")->required();
  accept_misplaced(command, options.misplaced);
  command.add_flag("-f,--follow", options.follow, "Export new records until interrupted");
  add_file_export_options(command, options);
  add_postgres_export_options(command, options);
  one_of(command.add_option(
             "--key-format", options.key_format,
             "How to decode keys (default: by recorded type or schema id, or as string)"),
         export_formats());
  one_of(command.add_option(
             "--value-format", options.value_format,
             "How to decode values (default: by recorded type or schema id, or as json)"),
         export_formats());
  add_registry_options(command, options.registry);
  command.add_option("--metadata-prefix", options.metadata_prefix,
                     "Prefix of the columns key, partition, offset and timestamp (default: _)");
  add_export_policy_options(command, options);
}

}  // namespace weir::cli
