#include "apps/lib/main/ordered_run.h"

#include "apps/lib/main/row_fields.h"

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

bool needs_whole_run(const Trial& trial, const Selection& selection) {
  const auto outputs = std::views::values(trial.topics.outputs);
  return selection.store.empty() &&
         (!needs_time_cut(trial, selection) || trial.topics.chosen_outputs.has_value() ||
          !std::ranges::all_of(outputs, is_shown_as_of_end));
}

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
    WEIR_TRY(run.read_output(name, topic, [&](const RecordView& record, bool is_late) {
      return is_as_of_end && is_late ? Status() : output.add(record);
    }));
  }
  return {};
}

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

bool needs_time_cut(const Trial& trial, const Selection& selection) {
  return selection.times.has_end() &&
         (!selection.store.empty() ||
          std::ranges::any_of(std::views::values(trial.topics.outputs), is_shown_as_of_end));
}

Result<OrderedRun> run_selection(TransientRun& run, const Selection& selection,
                                 const std::function<void()>& add_rest) {
  const bool has_cut = needs_time_cut(run.trial(), selection);
  const bool shows_store = !selection.store.empty();
  OrderedRun results{.selection = selection};
  WEIR_TRY(run.start());
  WEIR_TRY(has_cut || shows_store ? run.drain() : Status());
  if (shows_store) {
    WEIR_TRY_ASSIGN(OrderedOutput rows, read_store(run, selection.store));
    results.outputs.emplace(selection.store, std::move(rows));
  }
  if (needs_whole_run(run.trial(), selection)) {
    if (has_cut) {
      add_rest();
    }
    WEIR_TRY(run.finish());
  }
  WEIR_TRY_ASSIGN(results.losses, run.stop());
  WEIR_TRY(shows_store ? Status() : read_outputs(run, selection.times, results));
  return results;
}

Result<FileRun> collect_run(OrderedRun run) {
  FileRun results;
  results.dropped = std::move(run.losses.dropped);
  results.unfired_timers = std::move(run.losses.unfired_timers);
  WEIR_TRY(run.losses.dead_letters.drain([&results](FileRun::DeadLetter letter) {
    WEIR_WARN("{}", dead_letter_line(letter));
    results.dead_letters.push_back(std::move(letter));
  }));
  for (auto& [name, output] : run.outputs) {
    std::vector<FileRun::Output>& records = results.outputs[name];
    WEIR_TRY(output.drain([&records](FileRun::Output record) {
      records.push_back(std::move(record));
      return true;
    }));
  }
  return results;
}

}  // namespace weir::main_program
