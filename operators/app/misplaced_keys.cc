#include "operators/app/misplaced_keys.h"

#include <weir/runtime/internal/partition_scanner.h>
#include <weir/runtime/logger.h>

#include <chrono>
#include <vector>

namespace weir::internal {

Status MisplacedKeys::update(const TopicPartition& partition, const InputGrowth::Topic& topic,
                             std::optional<Check>& check) const {
  const std::int32_t number = partition.partition.value();
  const std::int32_t parents = topic.step ? topic.step->from : topic.partitions / 2;
  if ((topic.partitions <= topic.families && !topic.step) || number >= parents) {
    check.reset();
  } else if (topic.step.has_value()) {
    const std::vector<Offset>& cuts = topic.step->cuts;
    check = {topic, cuts.empty() ? Offset(INT64_MAX) : cuts[static_cast<std::size_t>(number)]};
  } else if (!check || check->topic.partitions != topic.partitions) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, core_.backend().admin().offsets(partition));
    check = {topic, log.high_watermark};
  }
  return {};
}

Timestamp MisplacedKeys::first_time(const TopicPartition& child, Check& check) const {
  const auto [entry, is_new] = check.first_times.try_emplace(child.partition, INT64_MAX);
  Timestamp& time = entry->second;
  if (!is_new) {
    return time;
  }
  if (Result<PartitionOffsets> log = core_.backend().admin().offsets(child); log.ok()) {
    PartitionScanner(core_.backend(), PartitionScanner::Isolation::kUncommitted)
        .scan(child, log->log_start, log->high_watermark,
              [&time](const RecordView& record) {
                time = record.timestamp;
                return false;
              })
        .ignore("the task's own source meets the error");
  }
  return time;
}

// A growth by other tools has no offset, so only its timestamp shows that a record of the backlog
// was written after it.
std::uint64_t MisplacedKeys::count(const TopicPartition& partition,
                                   std::span<const RecordView> records, Check& check) {
  constexpr Duration kWarningInterval = std::chrono::minutes(1);
  std::uint64_t misplaced = 0;
  for (const RecordView& record : records) {
    const bool is_below_cut = record.offset < check.cut;
    if ((is_below_cut && check.topic.step.has_value()) || record.key.view_or_empty().empty()) {
      continue;
    }
    const auto home = check.topic.missed_home(record.key.view(), partition.partition);
    if (!home.has_value() ||
        (is_below_cut && record.timestamp <= first_time({partition.topic, *home}, check))) {
      continue;
    }
    ++misplaced;
    if (core_.now() >= next_warning_) {
      next_warning_ = core_.now() + kWarningInterval;
      const std::int32_t tasks = check.topic.families;
      WEIR_WARN(
          "{} an earlier partition count; its records {}. Restart it or lower its "
          "metadata.max.age.ms application={} partition={} offset={}",
          is_below_cut ? "unless its timestamps are out of order, a producer has kept using"
                       : "a producer still uses",
          home->value() % tasks == partition.partition.value() % tasks
              ? "reach their key's state, but may be out of order"
              : "reach another task than the other records of their key, and not its state",
          core_.options().application_id, partition.to_string(), record.offset.value());
    }
  }
  return misplaced;
}

}  // namespace weir::internal
