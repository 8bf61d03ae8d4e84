#include "apps/lib/main/ordered_run.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/main/row_fields.h"
#include "apps/lib/main/time_cut.h"

#include <weir/operators/internal/replay_plan.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

// The time of a window, session or version becomes a part of its key, as in an output topic.
Result<OrderedOutput> read_store(const TransientRun& run, const std::string& name) {
  const internal::ReplayPlan::Store store =
      internal::plan_replay(run.trial().topology, run.trial().options).stores.at(name);
  const ReadOnlyByteStore rows = run.app().store_bytes(name, std::chrono::seconds(60));
  const bool is_timed = state::StoreSchema{.kind = store.kind}.is_timed();
  const bool has_sessions = store.kind == state::StoreKind::kSession;
  OrderedOutput output(
      {.key_layout = is_timed ? fmt::format("{}windowed<{}>", has_sessions ? "session_" : "",
                                            store.key_layout)
                              : store.key_layout,
       .value_layout = store.value_layout,
       .is_table = store.kind != state::StoreKind::kWindowWithDuplicates});
  Status added;
  const auto add = [&](ByteView key, ByteView value, Timestamp timestamp) {
    added = output.add({key, value, kNoOffset, timestamp, {}});
    return added.ok();
  };
  const auto add_timed = [&](const ReadOnlyByteStore::TimedRow& row, ByteView /*cursor*/) {
    std::string key = row.key;
    if (has_sessions) {
      append_unsigned(key, static_cast<std::uint64_t>(row.end.value_or(row.start)));
    }
    append_unsigned(key, static_cast<std::uint64_t>(row.start));
    return add(key, row.value, row.timestamp);
  };
  WEIR_TRY(is_timed ? rows.scan_timed({}, add_timed)
                    : rows.scan_bytes({}, [&](const ReadOnlyByteStore::Row& row) {
                        return add(row.key, row.value, row.timestamp);
                      }));
  WEIR_TRY(std::move(added));
  return output;
}

Status read_outputs(TransientRun& run, const TimeRange& times, OrderedRun& results) {
  for (const auto& [name, topic] : run.outputs()) {
    const bool is_as_of_end = is_shown_as_of_end(topic);
    OrderedOutput& output =
        results.outputs.try_emplace(name, topic, is_as_of_end ? TimeRange{times.from} : times)
            .first->second;
    if (std::optional<std::vector<Spool>> partitions = run.plain_output(name, topic);
        partitions.has_value() && output.adopt(*std::move(partitions))) {
      continue;
    }
    WEIR_TRY(run.read_output(name, topic, [&](const RecordView& record, bool is_late) {
      return is_as_of_end && is_late ? Status() : output.add(record);
    }));
  }
  return {};
}

// Any earlier record can matter, and a late one can follow, so the range shortens nothing.
Result<OrderedRun> run_traced(TransientRun& run, const Selection& selection) {
  OrderedRun results{.selection = selection, .history = run.trial().history};
  WEIR_TRY(run.start());
  results.failure = run.finish();
  if (results.failure.ok()) {
    WEIR_TRY_ASSIGN(results.losses, run.stop());
  }
  if (Status closed = run.close_history(); !closed.ok()) {
    return results.failure.ok() ? std::move(closed).error() : std::move(results.failure).error();
  }
  return results;
}

// Feeds a run in stages: to the start of the range, to its end, and as far as its results need.
class SelectedRun {
 public:
  SelectedRun(TransientRun& run, const Selection& selection, HistoryLog* inputs,
              const cli::Notices& notices)
      : run_(run), selection_(selection), inputs_(inputs), notices_(notices) {}

  Result<OrderedRun> run() {
    OrderedRun results{.selection = selection_};
    WEIR_TRY(find_stages());
    warn_of_lanes();
    WEIR_TRY(run_to_end_of_range());
    if (shows_store()) {
      WEIR_TRY_ASSIGN(OrderedOutput rows, read_store(run_, selection_.store));
      results.outputs.emplace(selection_.store, std::move(rows));
    }
    if (Status rest = needs_rest() ? run_rest() : Status(); !rest.ok()) {
      WEIR_TRY(end_.has_value() && end_->omits_records() ? Status() : Status(rest));
      results.failure = std::move(rest).error().with_context(
          "the results may be incomplete, because the run failed after the end of the range");
    } else {
      WEIR_TRY_ASSIGN(results.losses, run_.stop());
    }
    WEIR_TRY(shows_store() ? Status() : read_outputs(run_, times_, results));
    return results;
  }

 private:
  bool shows_store() const { return !selection_.store.empty(); }
  bool shows_state() const {
    return shows_store() ||
           std::ranges::any_of(std::views::values(trial_.topics.outputs), is_shown_as_of_end);
  }
  // Whether input beyond the range can add to what is shown.
  bool needs_rest() const {
    return !shows_store() &&
           (!times_.has_end() || !shows_state() || trial_.topics.chosen_outputs.has_value() ||
            !std::ranges::all_of(std::views::values(trial_.topics.outputs), is_shown_as_of_end));
  }

  Status find_stages() {
    const bool flushes_at_start = times_.has_start() && plan_.uses_cached_updates;
    if (!times_.has_end() && !flushes_at_start) {
      return {};
    }
    const std::int64_t lookahead_ms = needs_rest() ? plan_.lookahead_ms.value_or(INT64_MAX) : 0;
    horizon_time_ = times_.to > INT64_MAX - lookahead_ms ? INT64_MAX : times_.to + lookahead_ms;
    const Timestamp start = flushes_at_start ? times_.from : times_.to;
    WEIR_TRY_ASSIGN(const auto cuts, find({start, times_.to, horizon_time_}));
    start_ = flushes_at_start ? std::optional(cuts.at(start)) : std::nullopt;
    if (!times_.has_end()) {
      return {};
    }
    end_ = cuts.at(times_.to);
    horizon_ = cuts.at(horizon_time_);
    if (needs_rest() && horizon_.complete_after >= horizon_time_) {
      horizon_time_ = horizon_.complete_after + 1;
      WEIR_TRY_ASSIGN(const auto later, find({horizon_time_}));
      horizon_ = later.begin()->second;
    }
    // Event time does not advance beyond the clock, and a growth can hold an earlier record back
    // behind the later ones of another partition.
    horizon_.apply(*inputs_);
    if (needs_rest() && (horizon_time_ > system_clock().now() || !has_all_before(horizon_))) {
      horizon_ = {};
      inputs_->limit();
    }
    return trial_.options.deserialization_exception_handler == "fail"
               ? hide_unreadable_from(*inputs_, times_.to, *end_, trial_.topics, trial_.serdes(),
                                      notices_)
               : Status();
  }

  Result<std::map<Timestamp, TimeCut>> find(const std::set<Timestamp>& times) const {
    return find_cuts(*inputs_, times, trial_.topics, trial_.serdes());
  }

  bool has_all_before(const TimeCut& cut) const {
    const std::shared_ptr<const OffsetRanges> ranges = inputs_->admin().ranges();
    return std::ranges::all_of(cut.partitions, [&ranges](const auto& one) {
      return ranges->at(one.first).end >= one.second.after_earlier;
    });
  }

  void warn_of_lanes() const {
    const bool passes_end = needs_rest() && end_.has_value() && end_->omits_records();
    if (trial_.topics.has_lanes && (times_.has_start() || passes_end)) {
      notices_.warn(
          "the handlers of lanes are also called for the records outside the range, on which its "
          "results can depend; to avoid their effects, remove those records from the input");
    }
  }

  // Each stage ends with a commit, so no cache merges an update of the range with another.
  Status run_to_end_of_range() {
    if (start_.has_value()) {
      start_->apply(*inputs_);
      WEIR_TRY(run_.start());
      WEIR_TRY(run_.drain());
    }
    const std::uint64_t omitted = end_.has_value() ? end_->apply(*inputs_) : 0;
    if (omitted > 0 && shows_state()) {
      notices_.warn(
          fmt::format("tables and stores as of {} lack {} with an earlier time that arrived after "
                      "later ones, as they did in a live run at that time",
                      event_time_text(times_.to), cli::count_with_noun(omitted, "record")));
    }
    WEIR_TRY(start_.has_value() ? Status() : run_.start());
    if (!end_.has_value()) {
      return shows_store() ? run_.drain() : Status();
    }
    WEIR_TRY(shows_state() || plan_.uses_cached_updates ? run_.advance(times_.to) : run_.drain());
    return run_.mark_outputs();
  }

  // Closing all windows at the horizon would pass incomplete ones to the program's functions.
  Status run_rest() {
    if (horizon_.omits_records()) {
      horizon_.apply(*inputs_);
      return run_.advance(horizon_time_);
    }
    if (inputs_ != nullptr) {
      inputs_->limit();
    }
    return run_.finish();
  }

  TransientRun& run_;
  const Selection& selection_;
  HistoryLog* const inputs_;
  const cli::Notices& notices_;
  const Trial& trial_ = run_.trial();
  const TimeRange times_ = selection_.times;
  const internal::ReplayPlan plan_ = internal::plan_replay(trial_.topology, trial_.options);
  std::optional<TimeCut> start_;
  std::optional<TimeCut> end_;
  TimeCut horizon_;  // no later input adds to the range
  Timestamp horizon_time_ = INT64_MAX;
};

}  // namespace

bool is_shown_as_of_end(const internal::UserTopic& output) {
  return output.is_table && !output.key_layout.starts_with("windowed<") &&
         !output.key_layout.starts_with("session_windowed<");
}

Status check_selection(const Trial& trial, const Selection& selection) {
  if (selection.times.from >= selection.times.to) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("the range from {} to {} is empty; give an end after its start",
                    event_time_text(selection.times.from), event_time_text(selection.times.to)));
  }
  if (selection.store.empty()) {
    return {};
  }
  const internal::ReplayPlan plan = internal::plan_replay(trial.topology, trial.options);
  if (plan.stores.contains(selection.store)) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("the program has no store '{}'; {}{}", selection.store,
                           plan.stores.empty() ? "it has no state" : "it has ",
                           fmt::join(std::views::keys(plan.stores), ", ")));
}

bool needs_time_cut(const Selection& selection) {
  return !selection.why.has_value() && (selection.times.has_start() || selection.times.has_end());
}

Result<OrderedRun> run_selection(TransientRun& run, const Selection& selection, HistoryLog* inputs,
                                 const cli::Notices& notices) {
  return selection.why.has_value() ? run_traced(run, selection)
                                   : SelectedRun(run, selection, inputs, notices).run();
}

Result<FileRun> collect_run(OrderedRun run) {
  WEIR_TRY(std::move(run.failure));
  FileRun results;
  results.dropped = std::move(run.losses.dropped);
  results.unfired_timers = std::move(run.losses.unfired_timers);
  WEIR_TRY(run.losses.dead_letters.drain([&results](FileRun::DeadLetter letter) {
    WEIR_WARN("{}", dead_letter_line(letter));
    results.dead_letters.push_back(std::move(letter));
  }));
  for (auto& [name, output] : run.outputs) {
    std::vector<FileRun::Output>& records = results.outputs[name];
    WEIR_TRY(output.drain([&records](const RecordView& record) {
      records.push_back(owned_result(record));
      return true;
    }));
  }
  return results;
}

}  // namespace weir::main_program
