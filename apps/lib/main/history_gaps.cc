#include "apps/lib/main/history_gaps.h"

#include <fmt/format.h>

#include <set>
#include <string>

namespace weir::main_program {
namespace {

// Empty if the range lacks no record.
Result<std::string> gap_in(HistoryLog& history, const TopicPartition& partition,
                           const OffsetRange& range) {
  const Offset log_start = history.stored_offsets().at(partition).log_start;
  if (log_start > Offset(0) && range.start == log_start) {
    return fmt::format("retention or a deletion has removed the records of {} before offset {}",
                       partition.to_string(), log_start.value());
  }
  WEIR_TRY_ASSIGN(TopicDescription topic, history.admin().describe_topic(partition.topic));
  if (topic.config["cleanup.policy"].find("compact") == std::string::npos) {
    return std::string();
  }
  std::int64_t missing = range.end.value() - range.start.value();
  WEIR_TRY(scan_partition(history, partition, [&missing](const RecordView& /*record*/) {
    --missing;
    return Status();
  }));
  // Transaction markers take offsets too.
  return missing == 0 ? ""
                      : fmt::format("compaction may have removed up to {} of the records of {}",
                                    missing, partition.to_string());
}

}  // namespace

Status warn_of_gaps(HistoryLog& history, const internal::UserTopics& topics,
                    const cli::Notices& notices) {
  for (const TopicPartition& partition : history.limit()) {
    notices.warn(
        fmt::format("{} is left out, because earlier records of its keys are behind an open "
                    "transaction or have not been uploaded; replay again later",
                    partition.to_string()));
  }
  const std::shared_ptr<const OffsetRanges> ranges = history.admin().ranges();
  std::set<std::string> incomplete;
  for (const auto& [partition, offsets] : history.stored_offsets()) {
    if (offsets.last_stable < offsets.high_watermark) {
      notices.warn(fmt::format(
          "an open transaction hides offsets {} to {} of {}, which the replay leaves out",
          offsets.last_stable.value(), offsets.high_watermark.value() - 1, partition.to_string()));
    }
    // A global table has only the last row of each key in a live run too.
    if (incomplete.contains(partition.topic) || topics.inputs.at(partition.topic).is_global) {
      continue;
    }
    WEIR_TRY_ASSIGN(const std::string gap, gap_in(history, partition, ranges->at(partition)));
    if (!gap.empty()) {
      incomplete.insert(partition.topic);
      notices.warn(gap + ", so the results that depend on them are missing or incomplete");
    }
  }
  for (const auto& [name, topic] : topics.inputs) {
    if (topics.outputs.contains(name)) {
      notices.warn(
          fmt::format("the program writes its input {} itself, so the replay leaves out what other "
                      "producers have written there",
                      name));
    }
  }
  return {};
}

}  // namespace weir::main_program
