#include "apps/lib/main/history_gaps.h"

#include <weir/operators/internal/gaps.h>

#include <fmt/format.h>

#include <string>

namespace weir::main_program {
namespace {

// Empty if no partition of the topic lacks its first records.
std::string deleted_records_of(HistoryLog& history, const std::string& name) {
  const std::shared_ptr<const OffsetRanges> ranges = history.admin().ranges();
  std::string text;
  std::int64_t others = 0;
  for (const auto& [partition, range] : *ranges) {
    const Offset log_start = history.stored_offsets().at(partition).log_start;
    if (partition.topic != name || log_start <= Offset(0) || range.start != log_start) {
      continue;
    }
    if (text.empty()) {
      text = fmt::format("retention or a deletion has removed the records of {} before offset {}",
                         partition.to_string(), log_start.value());
    } else {
      others += log_start.value();
    }
  }
  return others == 0 ? text
                     : fmt::format("{}, and {} offsets of its other partitions", text, others);
}

// Empty if compaction has removed none.
Result<std::string> compacted_records_of(HistoryLog& history, const std::string& name) {
  WEIR_TRY_ASSIGN(TopicDescription topic, history.admin().describe_topic(name));
  if (topic.config["cleanup.policy"].find("compact") == std::string::npos) {
    return std::string();
  }
  std::int64_t missing = 0;
  const std::shared_ptr<const OffsetRanges> ranges = history.admin().ranges();
  for (const auto& [partition, range] : *ranges) {
    if (partition.topic == name) {
      missing += range.end.value() - range.start.value();
      WEIR_TRY(scan_partition(history, partition, [&missing](const RecordView& /*record*/) {
        --missing;
        return Status();
      }));
    }
  }
  // Transaction markers take offsets too.
  return missing == 0
             ? ""
             : fmt::format("compaction may have removed up to {} of the records of topic {}",
                           missing, name);
}

}  // namespace

Status check_history(HistoryLog& history, const Topology& topology, const AppOptions& options) {
  const internal::UserTopics topics = internal::user_topics(topology);
  for (const auto& [name, is_table] : internal::inputs_with_state(topology)) {
    const auto input = topics.inputs.find(name);
    const std::string deleted = deleted_records_of(history, name);
    if (deleted.empty() || input == topics.inputs.end() || input->second.is_global ||
        internal::accepts_loss(options.accepted_changes, name)) {
      continue;
    }
    WEIR_TRY_ASSIGN(TopicDescription topic, history.admin().describe_topic(name));
    // Without retention, the rows of a table are removed only on purpose.
    if (!is_table || topic.config["cleanup.policy"] != "compact") {
      return Error(Errc::kOffsetOutOfRange,
                   fmt::format("{}, and later results depend on them; replay without them with "
                               "--accept-loss, or with weir.upgrade.accept=loss:{}",
                               deleted, name));
    }
  }
  return {};
}

void limit_history(HistoryLog& history, const cli::Notices& notices) {
  for (const TopicPartition& partition : history.limit()) {
    notices.warn(
        fmt::format("{} is left out, because earlier records of its keys are behind an open "
                    "transaction or have not been uploaded; replay again later",
                    partition.to_string()));
  }
}

Status warn_of_gaps(HistoryLog& history, const internal::UserTopics& topics,
                    const cli::Notices& notices) {
  for (const auto& [partition, offsets] : history.stored_offsets()) {
    if (offsets.last_stable < offsets.high_watermark) {
      notices.warn(fmt::format(
          "an open transaction hides offsets {} to {} of {}, which the replay leaves out",
          offsets.last_stable.value(), offsets.high_watermark.value() - 1, partition.to_string()));
    }
  }
  for (const auto& [name, topic] : topics.inputs) {
    if (topics.outputs.contains(name)) {
      notices.warn(
          fmt::format("the program writes its input {} itself, so the replay leaves out what other "
                      "producers have written there",
                      name));
    } else if (!topic.is_global) {  // which has only the last row of each key in a live run too
      WEIR_TRY_ASSIGN(const std::string compacted, compacted_records_of(history, name));
      for (const std::string& gap : {deleted_records_of(history, name), compacted}) {
        if (!gap.empty()) {
          notices.warn(gap + ", so the results that depend on them are missing or incomplete");
        }
      }
    }
  }
  return {};
}

}  // namespace weir::main_program
