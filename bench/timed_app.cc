#include "bench/timed_app.h"

#include "bench/app_fixture.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>

#include <memory>
#include <utility>

namespace weir::bench {
namespace {

std::chrono::milliseconds scaled_interval(const Run& run, std::int64_t interval_ms) {
  constexpr std::int64_t kSlowdownUnderCallgrind = 40;
  return std::chrono::milliseconds(interval_ms * (run.counting() ? kSlowdownUnderCallgrind : 1));
}

}  // namespace

std::chrono::milliseconds timed_commit_interval(const Run& run) {
  constexpr std::int64_t kCommitIntervalMs = 100;
  return scaled_interval(run, kCommitIntervalMs);
}

AppOptions timed_app_options(const Run& run, const log::EmbeddedLog& log,
                             const std::string& durability, std::int64_t checkpoint_ms) {
  AppOptions options;
  options.application_id = "bench";
  options.commit_interval_ms = timed_commit_interval(run).count();
  options.early_commit = "never";  // otherwise a backlog stretches the interval to two seconds
  options.state_dir = log.state_directory();
  options.checkpoint_interval_ms = scaled_interval(run, checkpoint_ms).count();
  options.internal_durability = durability;
  return options;
}

Result<std::uint64_t> run_timed_app(Run& run, Backend& log, Topology topology,
                                    const AppOptions& options) {
  constexpr auto kStopTimeout = std::chrono::seconds(60);
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(std::move(topology), options, log, {system_clock(), posix_file_system(), *executor});
  run.start();
  WEIR_TRY(app.start());
  WEIR_TRY(run_until_drained(app));
  const std::uint64_t commits = metric(app, "weir_app_commits_total");
  const std::uint64_t checkpoints = metric(app, "weir_store_checkpoints_total");
  WEIR_TRY(app.stop(kStopTimeout));
  run.stop();
  run.note("commits", static_cast<double>(commits), "commits");
  run.note("checkpoints", static_cast<double>(checkpoints), "checkpoints");
  return checkpoints;
}

}  // namespace weir::bench
