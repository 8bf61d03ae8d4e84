#include "apps/weir/backup_commands.h"

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/backup_progress.h"
#include "apps/weir/backup_record.h"
#include "apps/weir/commands.h"

#include <weir/log/backup_client.h>
#include <weir/log/object_stores.h>
#include <weir/runtime/internal/host_process.h>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <csignal>
#include <filesystem>

namespace weir::cli {
namespace {

// The store of one command, and the signal that ends it.
class BackupSession {
 public:
  static int run(const BackupArguments& arguments,
                 const std::function<Result<int>(BackupSession&)>& command) {
    std::signal(SIGPIPE, SIG_IGN);
    const std::string& url = arguments.url;
    // A mistyped URL must not become the name of a local folder.
    const bool is_url =
        log::is_object_store_url(url) || url.starts_with("s3:") || url.starts_with("file:");
    const auto store = log::open_object_store(is_url ? url : "file://" + url);
    if (!store.ok()) {
      return report(kProgram, store.error());
    }
    BackupSession session(**store, std::chrono::seconds(arguments.timeout_seconds));
    const Result<int> code = command(session);
    return code.ok() ? *code : report(kProgram, code.error());
  }

  ObjectStore& store() { return store_; }
  bool is_stopped() const { return is_stopped_; }
  // `progress` may be null; otherwise it outlives the result.
  log::BackupTransferOptions transfer(TransferProgress* progress) const {
    log::BackupTransferOptions options{.is_cancelled = [this] { return is_stopped(); },
                                       .timeout = timeout_};
    if (progress != nullptr) {
      options.on_progress = std::bind_front(&TransferProgress::update, progress);
    }
    return options;
  }
  void wait_until(MonotonicTime due) {
    while (!is_stopped_ && system_clock().monotonic() < due) {
      bell_.wait(due - system_clock().monotonic());
    }
  }

 private:
  BackupSession(ObjectStore& store, Duration timeout) : store_(store), timeout_(timeout) {}

  ObjectStore& store_;
  const Duration timeout_;
  std::atomic<bool> is_stopped_ = false;
  Bell bell_;
  StopSignal signal_{[this] {
    is_stopped_ = true;
    store_.cancel();
    bell_.ring();
  }};
};

std::string backup_time(const log::BackupInfo& backup) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}Z", fmt::gmtime(std::time_t{backup.time / 1000}));
}

// One line of JSON: the backup's fields, followed by `more`.
std::string backup_line(const log::BackupInfo& backup, const report::Json& more) {
  report::Json json = {{"id", backup.id},         {"timestamp", backup.time},
                       {"topics", backup.topics}, {"partitions", backup.partitions},
                       {"bytes", backup.bytes},   {"addedBytes", backup.added_bytes}};
  json.update(more);
  return report::json_text(json);
}

std::string backup_summary(const log::BackupInfo& backup) {
  return fmt::format("backup {} of {}: {}, {}", backup.id, backup_time(backup),
                     count_with_noun(backup.topics, "topic"), size_text(backup.bytes));
}

// The same for every spelling of a folder.
std::string backup_location(const std::string& url) {
  constexpr std::string_view kFileScheme = "file://";
  if (!url.starts_with(kFileScheme)) {
    return url;
  }
  std::error_code ignored;  // the store reports a path that cannot be used
  const auto folder = std::filesystem::absolute(url.substr(kFileScheme.size()), ignored);
  return (folder / "").lexically_normal().parent_path().string();
}

// A single backup is no schedule, so it leaves no trace in the log. After an outage, which may be
// that of the log, a single run ends without a further wait.
bool is_worth_recording(const Result<log::BackupResult>& result, const BackupAttempt& attempt) {
  return attempt.every_ms > 0 ||
         (result.ok() ? result->backup.id > 1 : !is_retriable(result.error().code()));
}

Status record_backup_in_cluster(const log::NodeAccess& cluster, const BackupAttempt& attempt) {
  WEIR_TRY_ASSIGN(const auto client,
                  log::KafkaBackend::open(cluster.bootstrap_servers, cluster.kafka_options));
  return record_backup(*client, attempt);
}

Result<log::BackupResult> back_up_selected_log(const CommonOptions& common, BackupSession& session,
                                               const log::BackupOptions& options, Duration every) {
  ObjectStore& store = session.store();
  BackupAttempt attempt{.url = backup_location(store.url()),
                        .began = system_clock().now(),
                        .every_ms = every / std::chrono::milliseconds(1)};
  const auto record = [&](const Result<log::BackupResult>& result, const auto& write) {
    attempt.ended = system_clock().now();
    attempt.outcome = result.status();
    const bool is_wanted = !session.is_stopped() && is_worth_recording(result, attempt);
    if (const Status written = is_wanted ? write() : Status(); !written.ok() && result.ok()) {
      say("{}: warning: the backup is complete, but monitoring does not know of it: {}\n", kProgram,
          written.error().message());
    }
  };
  if (common.is_cluster() || log::SharedLog::find_node(common.data)) {
    WEIR_TRY_ASSIGN(const log::NodeAccess cluster, LogHandle::locate_cluster(common));
    Result<log::BackupResult> result =
        log::back_up_cluster(cluster.bootstrap_servers, cluster.kafka_options, store, options);
    record(result, [&] { return record_backup_in_cluster(cluster, attempt); });
    return result;
  }
  // If no process holds the directory, this one does, and serves it like any other holder.
  WEIR_TRY_ASSIGN(const std::unique_ptr<LogHandle> holder, LogHandle::open(common, Access::kWrite));
  Result<log::BackupResult> result = log::back_up_directory(common.data, store, options);
  record(result, [&] { return record_backup(holder->backend(), attempt); });
  if (const Status closed = holder->close(); !closed.ok()) {
    say("{}: warning: {}\n", kProgram, closed.error().message());
  }
  return result;
}

Result<int> take_one_backup(const CommonOptions& common, const BackupArguments& arguments,
                            BackupSession& session) {
  std::optional<TransferProgress> progress(std::in_place, common, "copied");
  WEIR_TRY_ASSIGN(
      const log::BackupResult result,
      back_up_selected_log(common, session,
                           {arguments.keep, arguments.full, session.transfer(&*progress)},
                           std::chrono::seconds(arguments.every_seconds)));
  progress.reset();
  if (common.format == Format::kJson) {
    Output().line(backup_line(result.backup, {{"removedBackups", result.removed_backups},
                                              {"removedObjects", result.removed_objects}}));
  } else if (!common.quiet) {
    Output().line(fmt::format(
        "{}, {} new{}", backup_summary(result.backup), size_text(result.backup.added_bytes),
        result.removed_backups == 0
            ? ""
            : "; removed " + count_with_noun(result.removed_backups, "older backup")));
  }
  if (!result.removal.ok() && !session.is_stopped()) {
    return Error(result.removal.error())
        .with_context(
            fmt::format("backup {} is complete, but old objects remain", result.backup.id));
  }
  return kOk;
}

// A failure of the first backup ends the command unless it is an outage. Later ones are reported,
// and the next backup is tried, unless the location refuses the log: that never ends by itself.
Result<int> take_backups_repeatedly(const CommonOptions& common, const BackupArguments& arguments,
                                    BackupSession& session) {
  for (bool is_first = true; !session.is_stopped(); is_first = false) {
    const MonotonicTime start = system_clock().monotonic();
    const Result<int> taken = take_one_backup(common, arguments, session);
    if (!taken.ok() && !session.is_stopped()) {
      const int code = report(kProgram, taken.error());
      if ((is_first && code != kTimedOut) || taken.error().code() == Errc::kInvalidConfig) {
        return code;
      }
    }
    // glibc keeps the pages of a backup's buffers, and the next backup often takes new ones.
    weir::internal::return_free_pages();
    session.wait_until(start + std::chrono::seconds(arguments.every_seconds));
  }
  return kOk;
}

}  // namespace

int backup_take(const CommonOptions& common, const BackupArguments& arguments) {
  if (arguments.url.empty()) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "--to is required, such as --to s3://BUCKET/PREFIX or --to "
                                  "/mnt/backups; see `weir backup --help`"));
  }
  return BackupSession::run(arguments, [&](BackupSession& session) {
    return arguments.every_seconds == 0 ? take_one_backup(common, arguments, session)
                                        : take_backups_repeatedly(common, arguments, session);
  });
}

int backup_list(const CommonOptions& common, const BackupArguments& arguments) {
  return BackupSession::run(arguments, [&](BackupSession& session) -> Result<int> {
    WEIR_TRY_ASSIGN(const std::vector<log::BackupInfo> backups,
                    log::list_backups(session.store(), session.transfer(nullptr)));
    Output out;
    Columns table({"ID", "TIME", "TOPICS", "PARTITIONS", "SIZE", "NEW"});
    int code = kOk;
    for (const log::BackupInfo& backup : backups) {
      if (!backup.manifest.ok()) {
        code = report(kProgram, backup.manifest.error());
      } else if (common.format == Format::kJson) {
        out.line(backup_line(backup, report::Json::object()));
      } else {
        table.add({std::to_string(backup.id), backup_time(backup), std::to_string(backup.topics),
                   std::to_string(backup.partitions), size_text(backup.bytes),
                   size_text(backup.added_bytes)});
      }
    }
    table.print(out);
    if (backups.empty() && !common.quiet) {
      say("{}: {} has no backups\n", kProgram, session.store().url());
    }
    return code;
  });
}

int backup_verify(const CommonOptions& common, const BackupArguments& arguments) {
  return BackupSession::run(arguments, [&](BackupSession& session) -> Result<int> {
    std::optional<TransferProgress> progress(std::in_place, common, "verified");
    WEIR_TRY_ASSIGN(
        const log::BackupVerification verified,
        log::verify_backup(session.store(), arguments.id, session.transfer(&*progress)));
    progress.reset();
    for (const std::string& problem : verified.problems) {
      report(kProgram, Error(Errc::kCorrupt, problem));
    }
    const std::uint64_t damaged = verified.damaged_objects;
    if (common.format == Format::kJson) {
      Output().line(backup_line(verified.backup, {{"damagedObjects", damaged}}));
    } else if (!common.quiet) {
      Output().line(fmt::format("{}, {}", backup_summary(verified.backup),
                                damaged == 0 ? "intact"
                                             : count_with_noun(damaged, "damaged object") +
                                                   "; take a new backup with --full"));
    }
    return damaged == 0 ? kOk : kDamage;
  });
}

int backup_restore(const CommonOptions& common, const BackupArguments& arguments) {
  if (common.is_cluster()) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "a restore makes a new data directory, which can then become "
                                  "node 1 of a cluster; use --data instead of --bootstrap-server"));
  }
  return BackupSession::run(arguments, [&](BackupSession& session) -> Result<int> {
    std::optional<TransferProgress> progress(std::in_place, common, "restored");
    WEIR_TRY_ASSIGN(const log::RestoreResult result,
                    log::restore_backup(session.store(), common.data,
                                        {.id = arguments.id,
                                         .transfer = session.transfer(&*progress),
                                         .remote_url = arguments.remote_url}));
    progress.reset();
    if (common.format == Format::kJson) {
      Output().line(
          backup_line(result.backup, {{"abortedTransactions", result.aborted_transactions}}));
    } else if (!common.quiet) {
      Output().line(fmt::format(
          "restored {}{}", backup_summary(result.backup),
          result.aborted_transactions == 0
              ? ""
              : "; aborted " + count_with_noun(result.aborted_transactions, "open transaction")));
    }
    return kOk;
  });
}

}  // namespace weir::cli
