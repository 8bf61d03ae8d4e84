#include "apps/lib/main/replay.h"

#include "apps/lib/main/history_gaps.h"
#include "apps/lib/main/trial_registry.h"

#include <weir/log/internal/topic_overlay.h>
#include <weir/main/replay.h>
#include <weir/operators/internal/lanes_settings.h>
#include <weir/operators/internal/optimize.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir {
namespace main_program {

std::vector<std::string> stored_inputs(const internal::UserTopics& topics) {
  std::vector<std::string> names;
  for (const auto& [name, topic] : topics.inputs) {
    if (!topics.outputs.contains(name)) {
      names.push_back(name);
    }
  }
  return names;
}

Replay::Replay(Trial trial, internal::ReplayPlan plan, ReplayRequest request)
    : trial_(std::move(trial)), plan_(std::move(plan)), request_(std::move(request)) {}

Result<std::unique_ptr<Replay>> Replay::prepare(const std::string& directory,
                                                const Topology& topology, AppOptions options,
                                                ReplayRequest request) {
  WEIR_TRY(Status(topology.status()));
  internal::ReplayPlan plan = internal::plan_replay(topology, options);
  if (plan.has_lanes && !request.runs_lanes) {
    return Error(
        Errc::kInvalidArgument,
        "the program has lanes, whose handlers would repeat their calls for the whole history; "
        "let them ask is_replay() before a call that has effects, and pass --run-lanes");
  }
  options.schema_registry = make_trial_registry(std::move(options.schema_registry));
  WEIR_TRY_ASSIGN(Trial trial, Trial::prepare(directory, internal::with_replayed_lanes(topology),
                                              std::move(options), request.selection));
  WEIR_TRY(check_selection(trial, request.selection));
  return std::unique_ptr<Replay>(new Replay(std::move(trial), std::move(plan), std::move(request)));
}

std::unique_ptr<Replay> Replay::without_cache() const {
  Trial trial = trial_;
  trial.options.state_dir += "-uncached";
  trial.options.statestore_cache_max_bytes = 0;
  return std::unique_ptr<Replay>(new Replay(std::move(trial), plan_, request_));
}

Status Replay::open(Backend& stored, const cli::Notices& notices) {
  WEIR_TRY_ASSIGN(history_,
                  HistoryLog::open(stored, stored_inputs(trial_.topics), request_.extent));
  WEIR_TRY(skip_unneeded_input(stored));
  limit_history(*history_, notices);
  WEIR_TRY(request_.accepts_loss ? Status()
                                 : check_history(*history_, trial_.topology, trial_.options));
  WEIR_TRY(warn_of_gaps(*history_, trial_.topics, notices));
  WEIR_TRY(create_outputs(stored));
  WEIR_TRY_ASSIGN(log_, log::overlay_topics(*history_, own_));
  WEIR_TRY(internal::copy_partition_history(stored, *log_, stored_inputs(trial_.topics)));
  const auto trace =
      [this](const StoredDeadLetter& letter) -> Result<std::pair<std::int64_t, std::string>> {
    const TopicPartition source = letter.source.value_or(TopicPartition());
    const bool is_stored = history_->stored_offsets().contains(source);
    return std::pair(
        letter.record.timestamp,
        is_stored ? fmt::format("{} offset {}", source.to_string(), letter.source_offset) : "");
  };
  run_ = std::make_unique<TransientRun>(
      direct_trial(), *log_, own_,
      TransientRun::Hooks{trace, [this](const App& app) { report_progress(app); }, true});
  return {};
}

Trial Replay::direct_trial() const {
  const auto& partitions = history_->stored_offsets();
  const internal::RunFacts facts{.only_partition =
                                     partitions.size() == 1 ? partitions.begin()->first.topic : ""};
  Trial direct = trial_;
  direct.topology = internal::optimize_input(trial_.topology, trial_.options, facts).topology;
  return direct;
}

Status Replay::skip_unneeded_input(Backend& stored) {
  const Timestamp from = request_.selection.times.from;
  const std::int64_t lookback_ms = plan_.lookback_ms.value_or(INT64_MAX);
  if (from <= lookback_ms || !request_.selection.store.empty() ||
      request_.selection.why.has_value()) {
    return {};
  }
  for (const auto& [partition, offsets] : history_->stored_offsets()) {
    if (!trial_.topics.inputs.at(partition.topic).is_untimed) {
      WEIR_TRY_ASSIGN(const std::optional<Offset> first,
                      stored.admin().offset_for_time(partition, from - lookback_ms));
      history_->skip_to(partition,
                        std::max(first.value_or(offsets.last_stable), offsets.log_start));
    }
  }
  return {};
}

// A topic that is read again needs the partitions that it has in a live run.
Status Replay::create_outputs(Backend& stored) {
  for (const auto& [name, topic] : trial_.topics.outputs) {
    std::int32_t partitions = 1;
    if (trial_.topics.inputs.contains(name)) {
      const Result<TopicDescription> found = stored.admin().describe_topic(name);
      WEIR_TRY(found.ok() || found.error().code() == Errc::kUnknownTopic ? Status()
                                                                         : found.status());
      partitions = found.ok() ? found->partitions : partitions;
    }
    own_.admin().add(name, partitions);
  }
  return {};
}

void Replay::report_progress(const App& app) {
  const MonotonicTime now = system_clock().monotonic();
  if (!request_.on_progress || now < next_progress_) {
    return;
  }
  next_progress_ = now + std::chrono::milliseconds(200);
  const std::map<TopicPartition, Offset> committed = app.committed_offsets();
  const std::shared_ptr<const OffsetRanges> ranges = history_->admin().ranges();
  std::int64_t done = 0;
  std::int64_t total = 0;
  for (const auto& [partition, range] : *ranges) {
    if (!trial_.topics.inputs.at(partition.topic).is_global) {
      const auto found = committed.find(partition);
      done += found == committed.end() ? 0 : found->second.value() - range.start.value();
      total += range.end.value() - range.start.value();
    }
  }
  request_.on_progress(done, total);
}

Result<OrderedRun> Replay::show_selection(const cli::Notices& notices) {
  return run_selection(*run_, request_.selection, history_.get(), notices);
}

}  // namespace main_program

Result<FileRun> run_replay(const Topology& topology, Backend& log, AppOptions options,
                           const ReplayOptions& replay) {
  const MemoryBudget::Limit memory_limit(options.memory_max_bytes);
  const cli::Notices notices([](const std::string& text) { WEIR_WARN("{}", text); });
  const main_program::TimeRange times{replay.from_time.value_or(INT64_MIN),
                                      replay.to_time.value_or(INT64_MAX)};
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-replay"));
  WEIR_TRY_ASSIGN(const auto job, main_program::Replay::prepare(path, topology, std::move(options),
                                                                {{times}, replay.runs_lanes}));
  WEIR_TRY(job->open(log, notices));
  WEIR_TRY_ASSIGN(main_program::OrderedRun run, job->show_selection(notices));
  return main_program::collect_run(std::move(run));
}

}  // namespace weir
