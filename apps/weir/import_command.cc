#include "apps/weir/import_command.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/cli/window_text.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/command_line.h"

#include <weir/import/postgres_source.h>
#include <weir/runtime/http_endpoint.h>

#include <fmt/format.h>

namespace weir::cli {
namespace {

struct ImportCommandOptions {
  ImportOptions import;
  PostgresSourceOptions postgres;
  std::vector<std::string> misplaced;  // further positional arguments
  bool drops = false;
  std::string http;
  // Zero selects the default of each.
  std::chrono::milliseconds timeout{};
  std::chrono::milliseconds transaction_timeout{};
  std::chrono::milliseconds outage_max{};
};

// Threading: thread-safe.
class LatestProgress {
 public:
  void set(const ImportProgress& progress) {
    const MutexLock lock(mutex_);
    progress_ = progress;
  }
  ImportProgress get() {
    const MutexLock lock(mutex_);
    return progress_;
  }

 private:
  Mutex mutex_;
  ImportProgress progress_ WEIR_GUARDED_BY(mutex_);
};

void print_import_summary(const CommonOptions& common, const ImportSource& source,
                          const std::string& name, const ImportProgress& done) {
  if (common.format == Format::kJson) {
    Output().line(report::json_text({{"import", name},
                                     {"source", source.name()},
                                     {"imported", done.imported},
                                     {"retainedBytes", done.retained_bytes.value_or(0)},
                                     {"complete", done.is_complete}}));
  } else if (!common.quiet) {
    Output().line(fmt::format("imported {} from {}", count_with_noun(done.imported, "record"),
                              source.name()));
  }
}

Result<std::unique_ptr<HttpEndpoint>> serve_import_metrics(const ImportCommandOptions& command,
                                                           LatestProgress& latest) {
  if (command.http.empty()) {
    return std::unique_ptr<HttpEndpoint>();
  }
  WEIR_TRY_ASSIGN(const auto address, HttpEndpointOptions::parse(command.http));
  const auto metrics = [&](const HttpRequest& /*request*/) {
    std::vector<MetricSample> samples;
    add_import_metrics(command.import.name, latest.get(), samples);
    return HttpAnswer{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                      .body = prometheus_text(std::move(samples))};
  };
  return HttpEndpoint::open(address, {{"/metrics", metrics}});
}

Status import_into(LogHandle& log, const CommonOptions& common, const ImportCommandOptions& command,
                   ImportSource& source) {
  std::stop_source stop;
  const StopSignal signal([&stop] { stop.request_stop(); });
  LatestProgress latest;
  WEIR_TRY_ASSIGN(const auto endpoint, serve_import_metrics(command, latest));
  ImportOptions options = command.import;
  options.stop = stop.get_token();
  options.on_progress = std::bind_front(&LatestProgress::set, &latest);
  if (command.transaction_timeout.count() != 0) {
    options.transaction_timeout = command.transaction_timeout;
  }
  if (command.outage_max.count() != 0) {
    options.outage_max = command.outage_max;
  }
  Status status;
  {
    const Progress line(common, counted("records", [&latest] { return latest.get().imported; }));
    status = run_import(log.backend(), source, options).status();
  }
  const ImportProgress last = latest.get();
  if (status.ok() || last.imported > 0) {
    print_import_summary(common, source, options.name, last);
  }
  if (status.ok() && !options.follow && !last.is_complete) {
    return Error(Errc::kClosed, "stopped before the end; run the command again to continue");
  }
  return status;
}

Status drop_slot(LogHandle& log, const CommonOptions& common, const std::string& name,
                 ImportSource& source) {
  WEIR_TRY(drop_import(log.backend(), source, name));
  if (common.format == Format::kText && !common.quiet) {
    Output().line(fmt::format("retired import {}; its topics remain", name));
  }
  return {};
}

int import_database(const CommonOptions& common, const ImportCommandOptions& command) {
  // The arguments are not repeated, because a misplaced connection string can hold a password.
  if (!command.misplaced.empty() || command.postgres.connection.empty()) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "name one import, and its source with --from-postgres URL"));
  }
  PostgresSourceOptions postgres = command.postgres;
  if (command.timeout.count() != 0) {
    postgres.timeout = command.timeout;
  }
  const std::unique_ptr<ImportSource> source = make_postgres_source(std::move(postgres));
  const bool waits = command.import.follow && !command.drops && command.outage_max.count() == 0;
  return with_log_for_transfer(
      common, command.drops ? Access::kWrite : Access::kCreate,
      [&](LogHandle& log) {
        return command.drops ? drop_slot(log, common, command.import.name, *source)
                             : import_into(log, common, command, *source);
      },
      waits ? AtOutage::kWait : AtOutage::kFail);
}

}  // namespace

void define_import_command(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"import",
       "Copy PostgreSQL tables to topics and follow their changes, exactly once",
       {"weir import shop --from-postgres postgresql://weir@db/shop --follow",
        "weir import shop --from-postgres postgresql://weir@db/shop --drop"},
       "Each table of the publication gets the topic NAME.SCHEMA.TABLE. Running the command again\n"
       "continues where it stopped. The database keeps its WAL until then, or until --drop. Give "
       "a\n"
       "password in PGPASSWORD or ~/.pgpass, because other users can see a command line."},
      import_database);
  command.add_option("name", options.import.name, "Name of the import")
      ->type_name("NAME")
      ->required();
  accept_misplaced(command, options.misplaced);
  command
      .add_option("--from-postgres", options.postgres.connection,
                  "Read this PostgreSQL database: a URL, a connection string or a name")
      ->type_name("URL");
  command.add_option("--publication", options.postgres.publication, "Publication of the tables")
      ->capture_default_str();
  command
      .add_option("--slot", options.postgres.slot,
                  "Name of the replication slot (default: weir_NAME_ and a random part)")
      ->type_name("NAME");
  CLI::Option* const follow =
      command.add_flag("-f,--follow", options.import.follow, "Import changes until interrupted");
  command
      .add_option("--partitions", options.import.partitions, "Number of partitions for new topics")
      ->capture_default_str();
  CLI::Option* const resync =
      command.add_flag("--resync", options.import.resync,
                       "Create a new replication slot, and copy all tables again");
  command.add_flag("--drop", options.drops, "Drop the replication slot; the topics remain")
      ->excludes(follow, resync);
  command.add_option("--http", options.http, "Serve /metrics; HOST defaults to 127.0.0.1")
      ->type_name("[HOST:]PORT");
  add_duration_option(command, "--timeout", options.timeout,
                      "Reconnect if the server takes longer to answer (default: 60s)");
  add_duration_option(command, "--transaction-timeout", options.transaction_timeout,
                      "Longest time to import one transaction (default: 15m)");
  add_duration_option(command, "--max-outage", options.outage_max,
                      "Fail if an outage lasts longer (default: 5m; never with --follow)");
}

}  // namespace weir::cli
