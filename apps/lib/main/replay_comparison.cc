#include "apps/lib/main/replay_comparison.h"

#include "apps/cli/topic_reader.h"
#include "apps/lib/main/live_application.h"
#include "apps/lib/main/plain_records.h"
#include "apps/lib/main/time_cut.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace weir::main_program {
namespace {

// Returns what the topic lacks, or an empty text.
Result<std::string> read_stored_output(Backend& log, const std::string& name,
                                       const SerdeEnvironment& serdes, bool awaits_transactions,
                                       OutputComparison& comparison) {
  const Result<TopicDescription> topic = log.admin().describe_topic(name);
  if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
    return fmt::format("topic {} does not exist", name);
  }
  WEIR_TRY(topic.status());
  PlainRecords plain(name, comparison.topic(), serdes);
  WEIR_TRY_ASSIGN(const auto reader, cli::TopicReader::open(log, name));
  WEIR_TRY(reader->update_to_end(
      [&](const RecordView& stored) -> Status {
        WEIR_TRY_ASSIGN(const RecordView record, plain.convert(stored));
        return comparison.add(record, OutputComparison::Side::kStored);
      },
      awaits_transactions ? &PartitionOffsets::high_watermark : &PartitionOffsets::last_stable));
  for (std::int32_t i = 0; i < topic->partitions; ++i) {
    const TopicPartition partition{name, PartitionId(i)};
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
    if (offsets.log_start > Offset(0)) {
      return fmt::format(
          "the results before offset {} of {} have been removed; leave them out with --from-time",
          offsets.log_start.value(), partition.to_string());
    }
    if (!awaits_transactions && offsets.last_stable < offsets.high_watermark) {
      return fmt::format("an open transaction hides the results from offset {} of {} on",
                         offsets.last_stable.value(), partition.to_string());
    }
  }
  return std::string();
}

bool have_same_ends(const OffsetRanges& a, const OffsetRanges& b) {
  return std::ranges::equal(
      a, b, [](const auto& one, const auto& other) { return one.second.end == other.second.end; });
}

// The stored results are read between two readings of the committed offsets. They then include all
// results of the first, and only results of the second.
class Comparer {
 public:
  Comparer(Replay& replay, Backend& log, LiveApplication live)
      : replay_(replay), log_(log), live_(std::move(live)) {}

  Result<ReplayComparison> run(const cli::Notices& notices) {
    if (replay_.trial().topics.chosen_outputs.has_value()) {
      notices.warn("the topics that the program chooses by record are not compared");
    }
    WEIR_TRY_ASSIGN(const HistoryLog::EndOf committed, live_.committed_ends());
    WEIR_TRY(await_later_stages(notices));
    WEIR_TRY(read_stored(notices));
    WEIR_TRY_ASSIGN(const HistoryLog::EndOf begun,
                    live_.begun_ends(replay_.plan().may_repeat_output));
    WEIR_TRY(replay_.open(log_, notices));
    const HistoryLog::EndOf last = [&](const TopicPartition& partition) {
      return std::max(committed(partition), begun(partition));
    };
    for (const TopicPartition& partition : replay_.history().limit(last)) {
      result_.other_causes.push_back(fmt::format(
          "the application has not passed the growth that added {}", partition.to_string()));
    }
    const std::shared_ptr<const OffsetRanges> all = replay_.history().admin().ranges();
    WEIR_TRY(limit_to(committed));
    TransientRun& run = replay_.run();
    WEIR_TRY(run.start());
    WEIR_TRY(run.drain());
    set_rules(run.app(), !have_same_ends(*all, *replay_.history().admin().ranges()));
    replay_.history().limit(last);
    WEIR_TRY(run.finish());
    WEIR_TRY_ASSIGN(result_.losses, run.stop());
    WEIR_TRY(read_replayed(run));
    add_timing_causes();
    std::ranges::copy_if(live_.outputs(), std::back_inserter(result_.dropped_outputs),
                         [this](const std::string& name) {
                           return !result_.outputs.contains(name) &&
                                  !replay_.trial().topics.chosen_outputs.has_value();
                         });
    result_.is_application_running = live_.is_running();
    return std::move(result_);
  }

 private:
  // Until then, the stored results are not those of any offsets.
  Status await_later_stages(const cli::Notices& notices) const {
    WEIR_TRY_ASSIGN(std::string behind, live_.await_later_stages(std::chrono::seconds(3)));
    if (!behind.empty() && live_.is_running()) {
      notices.warn(fmt::format("waiting up to a minute for the application to process {}", behind));
      WEIR_TRY_ASSIGN(behind, live_.await_later_stages(std::chrono::minutes(1)));
    }
    return behind.empty()
               ? Status()
               : Error(
                     Errc::kUnavailable,
                     fmt::format("the application has not processed all of {}, so its results are "
                                 "incomplete; let it run until it has caught up, and compare again",
                                 behind));
  }

  Status read_stored(const cli::Notices& notices) {
    const Trial& trial = replay_.trial();
    for (const auto& [name, topic] : internal::user_topics(trial.topology).outputs) {
      if (!live_.writes(name)) {
        notices.warn(fmt::format(
            "application {} does not write topic {}; check --application-id and --topic",
            trial.options.application_id, name));
      }
      if (is_shown_as_of_end(topic) && replay_.selection().times.has_end()) {
        notices.warn(fmt::format(
            "topic {} is a table, so its last rows are compared, whatever --to-time says", name));
      }
      OutputComparison& records =
          result_.outputs.try_emplace(name, OutputComparison(topic)).first->second.records;
      WEIR_TRY_ASSIGN(std::string gap,
                      read_stored_output(log_, name, trial.serdes(), live_.is_running(), records));
      if (!gap.empty()) {
        result_.other_causes.push_back(std::move(gap));
      }
    }
    return {};
  }

  // Tasks commit independently, so their offsets can be far apart in time.
  Status limit_to(const HistoryLog::EndOf& ends) {
    if (replay_.plan().merges_by_time) {
      return cut_merge_before(replay_.history(), ends, replay_.trial().topics,
                              replay_.trial().serdes());
    }
    replay_.history().limit(ends);
    return {};
  }

  void set_rules(const App& app, bool has_input_in_progress) {
    Timestamp time = kNoTimestamp;
    for (const TaskTime& task : app.task_times()) {
      time = std::max(time, task.event_time);
    }
    const internal::ReplayPlan& plan = replay_.plan();
    for (auto& [name, output] : result_.outputs) {
      const TimeRange times = replay_.selection().times;
      output.rules = {is_shown_as_of_end(output.records.topic()) ? TimeRange{times.from} : times,
                      live_.has_lanes() || plan.may_repeat_output, has_input_in_progress};
      if (const auto closing = plan.closing_times.find(name); closing != plan.closing_times.end()) {
        output.rules.is_open = [closes_at = closing->second, time](ByteView key) {
          return closes_at(key) > time;
        };
      }
    }
  }

  Status read_replayed(TransientRun& run) {
    for (auto& [name, output] : result_.outputs) {
      OutputComparison& records = output.records;
      WEIR_TRY(run.read_output(
          name, records.topic(), [&records](const RecordView& record, bool is_late) {
            return records.add(record, is_late ? OutputComparison::Side::kPending
                                               : OutputComparison::Side::kReplayed);
          }));
    }
    return {};
  }

  void add_timing_causes() {
    std::vector<std::string> causes = replay_.plan().timing_causes;
    if (replay_.plan().merges_by_time && replay_.history().stored_offsets().size() > 1) {
      causes.emplace_back(
          "a live run cannot wait for an older record that is written later to another partition");
    }
    for (const std::string& cause : causes) {
      result_.other_causes.push_back("results can depend on timing, because " + cause);
    }
  }

  Replay& replay_;
  Backend& log_;
  const LiveApplication live_;
  ReplayComparison result_;
};

}  // namespace

Result<ComparisonCounts> ReplayComparison::drain(const Visitor& visit) {
  ComparisonCounts counts;
  for (auto& [name, output] : outputs) {
    WEIR_TRY(output.records.drain(output.rules, std::bind_front(visit, name), counts));
  }
  return counts;
}

Result<ReplayComparison> compare_with_live(Replay& replay, Backend& log,
                                           const ApplicationFolder& application,
                                           const cli::Notices& notices) {
  if (internal::user_topics(replay.trial().topology).outputs.empty()) {
    return Error(Errc::kInvalidArgument,
                 "the program names no output topic that could be compared; show its state with "
                 "--print-store");
  }
  WEIR_TRY_ASSIGN(LiveApplication live, LiveApplication::find(log, application));
  return Comparer(replay, log, std::move(live)).run(notices);
}

}  // namespace weir::main_program
