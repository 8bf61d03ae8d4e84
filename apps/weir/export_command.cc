#include "apps/weir/export_command.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/export_types.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/output_type_cache.h"
#include "apps/weir/commands.h"
#include "apps/weir/report_access.h"

#include <weir/export/export.h>
#include <weir/export/file_destination.h>
#include <weir/export/postgres_destination.h>
#include <weir/log/directory_holder.h>
#include <weir/log/internal/remote_waits.h>
#include <weir/log/kafka_backend.h>

#include <fmt/format.h>

#include <atomic>

namespace weir::cli {
namespace {

// The arguments are not repeated, because a misplaced connection string can hold a password.
Status check_export_arguments(const ExportCommandOptions& options) {
  if (!options.misplaced.empty() || options.directory.has_value() == options.postgres.has_value() ||
      options.topic.find_first_of(":=") != std::string::npos) {
    return Error(Errc::kInvalidArgument,
                 "name one topic, and one destination with --to-dir DIR or --to-postgres URL");
  }
  if (options.directory && options.directory->find("://") != std::string::npos) {
    return Error(Errc::kInvalidArgument,
                 "--to-dir takes a local directory, not a URL; for a database, use --to-postgres");
  }
  if (!options.dead_letter_topic.empty() && !options.on_error.empty() &&
      options.on_error != "dead-letter") {
    return Error(Errc::kInvalidArgument, "--dead-letter-topic requires --on-error dead-letter");
  }
  return {};
}

std::unique_ptr<ExportDestination> file_destination_of(const ExportCommandOptions& options,
                                                       const report::LogAccess& log) {
  using Options = FileDestinationOptions;
  Options files{.directory = *options.directory, .metadata_prefix = options.metadata_prefix};
  if (options.format == "csv") {
    files.format = Options::Format::kCsv;
  } else if (options.format == "parquet") {
    files.format = Options::Format::kParquet;
    // Without a plan that the user may read, the values decide the types.
    if (const auto type = report::recorded_output_type(log, options.topic);
        type.ok() && options.value_format == "auto") {
      files.value_layout = type->value_layout;
    }
  }
  if (options.folders != "day") {
    files.folders = options.folders == "hour" ? Options::Folders::kHour : Options::Folders::kNone;
  }
  files.roll_bytes = options.roll_bytes.value_or(files.roll_bytes);
  if (options.commit_interval.count() != 0) {
    files.roll_interval = options.commit_interval;
  }
  return make_file_destination(std::move(files));
}

std::unique_ptr<ExportDestination> postgres_destination_of(const ExportCommandOptions& options) {
  using Options = PostgresDestinationOptions;
  const bool upserts =
      options.mode.empty() ? options.value_format == "debezium" : options.mode == "upsert";
  Options postgres{.connection = *options.postgres,
                   .table = options.table,
                   .mode = upserts ? Options::Mode::kUpsert : Options::Mode::kAppend,
                   .allow_rounding = options.allow_rounding,
                   .allow_partial_key = options.allow_partial_key,
                   .allow_discards = options.allow_discards,
                   .metadata_prefix = options.metadata_prefix};
  if (options.new_members != "add") {
    postgres.new_members = options.new_members == "ignore" ? Options::NewMembers::kIgnore
                                                           : Options::NewMembers::kReject;
  }
  if (options.commit_interval.count() != 0) {
    postgres.commit_interval = options.commit_interval;
  }
  if (options.timeout.count() != 0) {
    postgres.timeout = options.timeout;
  }
  return make_postgres_destination(std::move(postgres));
}

ExportOptions export_options_of(const ExportCommandOptions& options) {
  ExportOptions result{.topic = options.topic,
                       .follow = options.follow,
                       .key_format = options.key_format,
                       .value_format = options.value_format,
                       .dead_letter_topic = options.dead_letter_topic,
                       .accept_loss = options.accept_loss,
                       .accept_new_topic = options.accept_new_topic,
                       .allow_renamed_fields = options.allow_renamed_fields};
  if (options.on_error == "skip") {
    result.on_error = ExportErrorPolicy::kSkip;
  } else if (options.on_error == "dead-letter" || !options.dead_letter_topic.empty()) {
    result.on_error = ExportErrorPolicy::kDeadLetter;
  }
  if (options.outage_max.count() != 0) {
    result.outage_max = options.outage_max;
  }
  return result;
}

void print_export_summary(const CommonOptions& common, const ExportOptions& options,
                          const ExportDestination& destination, const ExportProgress& done) {
  if (common.format == Format::kJson) {
    Output().line(report::json_text({{"topic", options.topic},
                                     {"destination", destination.name()},
                                     {"exported", done.exported},
                                     {"rejected", done.rejected},
                                     {"complete", done.is_complete}}));
  } else if (!common.quiet) {
    const char* const fate =
        options.on_error == ExportErrorPolicy::kSkip ? "skipped" : "dead-lettered";
    Output().line(fmt::format(
        "exported {} from {} to {}{}", count_with_noun(done.exported, "record"), options.topic,
        destination.name(), done.rejected == 0 ? "" : fmt::format("; {} {}", done.rejected, fate)));
  }
}

// An export only reads the files of a directory, so that it never keeps a server from starting.
Result<std::unique_ptr<Backend>> connect_to_holder(const std::string& directory) {
  if (!log::is_directory_served(directory)) {
    return Error(Errc::kReadOnly, fmt::format("no process serves {}", directory));
  }
  log::NodeAccess holder = log::holder_access(directory);
  holder.kafka_options.api_timeout = std::chrono::seconds(5);
  WEIR_TRY_ASSIGN(auto client,
                  log::KafkaBackend::open(holder.bootstrap_servers, holder.kafka_options));
  return std::unique_ptr<Backend>(std::move(client));
}

Status export_from(LogHandle& log, const CommonOptions& common, const ExportCommandOptions& command,
                   ExportOptions options) {
  WEIR_TRY_ASSIGN(const SerdeEnvironment serdes, open_registry(command.registry, log.backend()));
  options.schema_registry = serdes.schema_registry;
  options.find_types = [&]() -> Result<std::optional<ExportTypes>> {
    WEIR_TRY_ASSIGN(const internal::OutputType type,
                    report::recorded_output_type(access_of(log, common), command.topic));
    return export_types_of(type, command.metadata_prefix);
  };
  if (log.embedded() != nullptr && options.on_error != ExportErrorPolicy::kDeadLetter) {
    log::observe_silence({});  // the silence of the holder must not end this export
    options.open_publishing_log = std::bind_front(connect_to_holder, common.data);
  }
  std::stop_source stop;
  options.stop = stop.get_token();
  const StopSignal signal([&stop] { stop.request_stop(); });
  std::atomic<std::uint64_t> read{0};
  ExportProgress last;
  options.on_progress = [&](const ExportProgress& progress) {
    read = progress.read;
    last = progress;
  };
  const auto destination = command.postgres ? postgres_destination_of(command)
                                            : file_destination_of(command, access_of(log, common));
  Status status;
  {
    const Progress line(common, counted("records", [&read] { return read.load(); }));
    status = run_export(log.backend(), *destination, options).status();
  }
  if (status.ok() || last.exported + last.rejected > 0) {
    print_export_summary(common, options, *destination, last);
  }
  if (status.ok() && !options.follow && !last.is_complete) {
    return Error(Errc::kClosed, "stopped before the end; run the command again to continue");
  }
  return status;
}

}  // namespace

int export_topic(const CommonOptions& common, const ExportCommandOptions& options) {
  if (const Status checked = check_export_arguments(options); !checked.ok()) {
    return report(kProgram, checked.error());
  }
  const ExportOptions converted = export_options_of(options);
  const bool writes = converted.on_error == ExportErrorPolicy::kDeadLetter;
  const bool waits = options.follow && options.outage_max.count() == 0;
  return with_log_for_transfer(
      common, writes ? Access::kWrite : Access::kRead,
      [&](LogHandle& log) { return export_from(log, common, options, converted); },
      waits ? AtOutage::kWait : AtOutage::kFail);
}

}  // namespace weir::cli
