#include "apps/lib/main/replay_comparison.h"

#include "apps/lib/cli/topic_reader.h"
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

// Offsets or records of a topic.
struct TopicExtent {
  std::int64_t all = 0;
  std::int64_t at_zero = 0;
};

Result<TopicExtent> count_offsets(Backend& log, const TopicDescription& topic) {
  TopicExtent extent;
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets,
                    log.admin().offsets({topic.name, PartitionId(i)}));
    extent.all += offsets.last_stable.value() - offsets.log_start.value();
    extent.at_zero += offsets.last_stable > Offset(0) ? 1 : 0;
  }
  return extent;
}

// Returns what the topic lacks, or an empty text.
Result<std::string> find_gap(Backend& log, const TopicDescription& topic,
                             bool awaits_transactions) {
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    const TopicPartition partition{topic.name, PartitionId(i)};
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

bool is_compacted(const TopicDescription& topic) {
  const auto policy = topic.config.find("cleanup.policy");
  return policy != topic.config.end() && policy->second.find("compact") != std::string::npos;
}

bool have_same_ends(const OffsetRanges& a, const OffsetRanges& b) {
  return std::ranges::equal(
      a, b, [](const auto& one, const auto& other) { return one.second.end == other.second.end; });
}

// The stored results are read between two readings of the committed offsets. They then include all
// results of the first, and only results of the second.
class Comparer {
 public:
  Comparer(Replay& replay, Backend& log, LiveApplication live, const ComparisonTap& tap)
      : replay_(replay), log_(log), live_(std::move(live)), tap_(tap) {}

  Result<ReplayComparison> run(const cli::Notices& notices) {
    if (replay_.trial().topics.chosen_outputs.has_value()) {
      notices.warn("the topics that the program chooses by record are not compared");
    }
    WEIR_TRY_ASSIGN(const HistoryLog::EndOf committed, live_.committed_ends());
    WEIR_TRY_ASSIGN(const bool has_finished, live_.has_finished());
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
    WEIR_TRY_ASSIGN(result_.losses,
                    replay(replay_, {committed, last, has_finished}, Side::kReplayed));
    if (needs_uncached_rows()) {
      const std::unique_ptr<Replay> uncached = replay_.without_cache();
      WEIR_TRY(uncached->open(log_, cli::Notices([](const std::string& /*repeated*/) {})));
      WEIR_TRY(replay(*uncached, {committed, last, has_finished}, Side::kUncached).status());
    }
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
  using Side = OutputComparison::Side;
  // How far the live application has come.
  struct Progress {
    const HistoryLog::EndOf& committed;
    const HistoryLog::EndOf& begun;
    bool has_finished = false;
  };

  Status add(const std::string& topic, ReplayComparison::Output& output, const RecordView& record,
             Side side) const {
    WEIR_TRY(tap_ ? tap_(topic, output, record, side) : Status());
    return output.records.add(record, side);
  }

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
      WEIR_TRY(read_stored_topic(name, topic));
    }
    return {};
  }

  Status read_stored_topic(const std::string& name, const internal::UserTopic& output) {
    const Result<TopicDescription> topic = log_.admin().describe_topic(name);
    const bool compacts = topic.ok() && is_compacted(*topic);
    ReplayComparison::Output& compared =
        result_.outputs.try_emplace(name, OutputComparison(output, compacts)).first->second;
    const TimeRange times = replay_.selection().times;
    compared.rules.times = is_shown_as_of_end(output) ? TimeRange{times.from} : times;
    if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
      result_.other_causes.push_back(fmt::format("topic {} does not exist", name));
      return {};
    }
    WEIR_TRY(topic.status());
    const SerdeEnvironment serdes = replay_.trial().serdes();
    PlainRecords plain(name, output, serdes);
    WEIR_TRY_ASSIGN(const TopicExtent before, count_offsets(log_, *topic));
    TopicExtent records;
    WEIR_TRY_ASSIGN(const auto reader, cli::TopicReader::open(log_, name));
    WEIR_TRY(reader->update_to_end(
        [&](const RecordView& stored) -> Status {
          ++records.all;
          records.at_zero += stored.offset == Offset(0) ? 1 : 0;
          WEIR_TRY_ASSIGN(const RecordView record, plain.convert(stored));
          return add(name, compared, record, Side::kStored);
        },
        live_.is_running() ? &PartitionOffsets::high_watermark : &PartitionOffsets::last_stable));
    WEIR_TRY_ASSIGN(const TopicExtent after, count_offsets(log_, *topic));
    if (compacts && !output.is_table && after.all > records.all) {
      // A transaction marker also takes an offset, but only one, and after a record.
      if (records.at_zero < before.at_zero || before.all > 2 * records.all ||
          replay_.plan().may_repeat_output) {
        compared.rules.compacted_max = static_cast<std::uint64_t>(after.all - records.all);
      }
      result_.other_causes.push_back(
          fmt::format("topic {} is compacted, so it may lack the older results of a key", name));
    }
    // Without compaction, only transactions leave offsets that have no committed record.
    const bool is_transactional = (!compacts && before.all > records.all) ||
                                  replay_.trial().options.processing_guarantee == "exactly_once_v2";
    compared.rules.ignores_repeats =
        !is_transactional && (live_.has_lanes() || replay_.plan().may_repeat_output);
    WEIR_TRY_ASSIGN(std::string gap, find_gap(log_, *topic, live_.is_running()));
    if (!gap.empty()) {
      result_.other_causes.push_back(std::move(gap));
    }
    return {};
  }

  // A live run lies between one that merges all updates of a table and one that merges none.
  bool needs_uncached_rows() const {
    return (replay_.plan().regroups_tables || replay_.plan().uses_cached_updates) &&
           std::ranges::any_of(result_.outputs, [](const auto& output) {
             return output.second.records.topic().is_table;
           });
  }

  Result<RunLosses> replay(Replay& job, const Progress& live, Side side) {
    HistoryLog& history = job.history();
    history.limit(live.begun);
    const std::shared_ptr<const OffsetRanges> all = history.admin().ranges();
    if (job.plan()
            .merges_by_time) {  // tasks commit independently, so they can be far apart in time
      WEIR_TRY(cut_merge_before(history, live.committed, job.trial().topics, job.trial().serdes()));
    } else {
      history.limit(live.committed);
    }
    const bool has_input_in_progress = !have_same_ends(*all, *history.admin().ranges());
    TransientRun& run = job.run();
    WEIR_TRY(run.start());
    if (has_input_in_progress || !live.has_finished) {
      WEIR_TRY(run.drain());
      WEIR_TRY(run.mark_outputs());
    }
    history.limit(live.begun);
    WEIR_TRY(run.finish());
    WEIR_TRY_ASSIGN(RunLosses losses, run.stop());
    for (auto& [name, output] : result_.outputs) {
      output.rules.has_input_in_progress = has_input_in_progress;
      output.rules.has_uncached_rows = side == Side::kUncached;
      const OutputComparison& records = output.records;
      if (side == Side::kReplayed || records.topic().is_table) {
        WEIR_TRY(
            run.read_output(name, records.topic(), [&](const RecordView& record, bool is_late) {
              return add(name, output, record, is_late ? Side::kPending : side);
            }));
      }
    }
    return losses;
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
  const ComparisonTap& tap_;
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
                                           const cli::Notices& notices, const ComparisonTap& tap) {
  if (internal::user_topics(replay.trial().topology).outputs.empty()) {
    return Error(Errc::kInvalidArgument,
                 "the program names no output topic that could be compared; show its state with "
                 "--print-store");
  }
  WEIR_TRY_ASSIGN(LiveApplication live, LiveApplication::find(log, application));
  return Comparer(replay, log, std::move(live), tap).run(notices);
}

}  // namespace weir::main_program
