#include "apps/lib/main/replay_command.h"

#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/log_handle.h"
#include "apps/lib/cli/stored_report.h"
#include "apps/lib/cli/terminal.h"
#include "apps/lib/main/program_end.h"
#include "apps/lib/main/result_printer.h"
#include "apps/lib/main/run_console.h"

#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::main_program {
namespace {

// On the last line of a terminal, and otherwise as a line every ten seconds.
class ReplayProgress {
 public:
  ReplayProgress(const std::string& program, bool is_quiet)
      : program_(program), is_quiet_(is_quiet) {}
  ReplayProgress(const ReplayProgress&) = delete;
  ReplayProgress& operator=(const ReplayProgress&) = delete;
  ~ReplayProgress() { clear(); }

  void show(std::int64_t done, std::int64_t total) {
    const MonotonicTime now = system_clock().monotonic();
    if (is_quiet_ || now - shown_at_ < std::chrono::seconds(is_terminal_ ? 1 : 10)) {
      return;
    }
    shown_at_ = now;
    const std::string text = fmt::format("{}: replayed {} of {} offsets ({}%)", program_, done,
                                         total, 100 * done / std::max<std::int64_t>(total, 1));
    is_terminal_ ? cli::show_status(text) : cli::say("{}\n", text);
  }
  void clear() const {
    if (is_terminal_ && !is_quiet_) {
      cli::show_status({});
    }
  }

 private:
  const std::string& program_;
  const bool is_quiet_;
  const bool is_terminal_ = cli::stderr_is_terminal();
  MonotonicTime shown_at_ = system_clock().monotonic();
};

// The log of --from-dir, --bootstrap-server or --data, open for reading.
struct ReplayedLog {
  std::unique_ptr<log::StoredLog> folder = {};
  std::unique_ptr<cli::LogHandle> handle = {};
  bool is_damaged = false;

  Backend& backend() const { return folder != nullptr ? *folder : handle->backend(); }
};

Result<ReplayedLog> open_replayed_log(const std::string& program, const Topology& topology,
                                      const cli::StreamOptions& options) {
  ReplayedLog log;
  if (options.from_dir.empty()) {
    WEIR_TRY_ASSIGN(log.handle, cli::LogHandle::open(options.common, cli::Access::kRead));
    return log;
  }
  WEIR_TRY_ASSIGN(log.folder, log::StoredLog::open(options.from_dir));
  WEIR_TRY_ASSIGN(const cli::StoredLosses losses,
                  cli::report_stored_topics(program.c_str(), *log.folder,
                                            stored_inputs(internal::user_topics(topology)),
                                            options.common.quiet));
  log.is_damaged = losses.ranges > 0;
  return log;
}

Result<int> print_replay(const cli::StreamProgram& program, const cli::StreamOptions& options,
                         const FileOptions& files, const ReplayFlags& flags,
                         ProgramRegistry& registry, RunConsole& web) {
  const Topology& topology = web.topology();
  WEIR_TRY_ASSIGN(AppOptions given, given_settings(program.defaults, options));
  const MemoryBudget::Limit memory_limit(given.memory_max_bytes);
  const internal::UserTopics topics = internal::user_topics(topology);
  const cli::Notices notices = notices_of(program.name, topics, options.common);
  WEIR_TRY_ASSIGN(const ReplayedLog log, open_replayed_log(program.name, topology, options));
  AppOptions settings = std::move(given);  // its registry must not outlive the log
  settings.application_id = options.application_id;
  WEIR_TRY_ASSIGN(settings.schema_registry, registry.open_trial(log.backend()));
  ReplayProgress progress(program.name, options.common.quiet);
  const bool is_bucket = log.folder != nullptr && log.folder->is_bucket();
  WEIR_TRY_ASSIGN(std::unique_ptr<Scratch> scratch,
                  Scratch::create({program.name, !topics.outputs.empty()}));
  WEIR_TRY_ASSIGN(
      std::unique_ptr<Replay> replay,
      Replay::prepare(scratch->path(), topology, settings,
                      {flags.selection, flags.runs_lanes,
                       is_bucket ? HistoryLog::Extent::kPartial : HistoryLog::Extent::kComplete,
                       std::bind_front(&ReplayProgress::show, &progress), flags.accepts_loss}));
  const auto end_work = [&] {
    replay.reset();
    scratch.reset();
    progress.clear();
  };
  const ResultPrinter printer(program.name, settings, options.common, files);
  if (flags.compares) {
    const bool has_own_state = options.common.state_dir.empty() && !settings.state_dir.empty();
    const ApplicationFolder live{has_own_state ? settings.state_dir : log.handle->state_directory(),
                                 options.application_id};
    WEIR_TRY_ASSIGN(ReplayComparison comparison,
                    compare_with_live(*replay, log.backend(), live, notices, web.comparison_tap()));
    end_work();
    return printer.print(comparison, topology);
  }
  WEIR_TRY(replay->open(log.backend(), notices));
  WEIR_TRY_ASSIGN(OrderedRun run, replay->show_selection(notices));
  end_work();
  WEIR_TRY(web.copy(run));
  WEIR_TRY_ASSIGN(const int code, printer.print(run, topology));
  return log.is_damaged ? int{cli::kDamage} : code;
}

}  // namespace

// The log is closed before the console starts, so that an application can run on it meanwhile.
Result<int> run_replay_command(const cli::StreamProgram& program, const Topology& topology,
                               const cli::StreamOptions& options, const FileOptions& files,
                               const ReplayFlags& flags, ProgramRegistry& registry) {
  WEIR_TRY_ASSIGN(const auto web, RunConsole::prepare(program.name, topology, options));
  return web->serve(print_replay(program, options, files, flags, registry, *web));
}

}  // namespace weir::main_program
