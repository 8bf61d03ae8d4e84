#include "apps/lib/export/core/position_check.h"

#include <weir/runtime/internal/history.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::exporting {
namespace {

ExportPosition fitted_to_topic(ExportPosition position, const TopicDescription& topic) {
  const auto partitions = static_cast<std::size_t>(topic.partitions);
  position.topic_id = topic.id.is_zero() ? position.topic_id : topic.id;
  if (position.grown_from == 0 && position.partitions.size() < partitions) {
    position.grown_from = static_cast<std::int32_t>(position.partitions.size());
  }
  position.partitions.resize(partitions);
  return position;
}

}  // namespace

Result<ExportPosition> PositionCheck::resolve(const std::optional<ExportPosition>& position) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin_.describe_topic(options_.topic));
  config_ = topic.config;
  if (!is_trusted_ || topic.partitions != growth_.partitions || topic.id != growth_.id) {
    WEIR_TRY_ASSIGN(growth_, internal::describe_growth(log_, topic.name));
    growth_.partitions = topic.partitions;
  }
  partitions_.clear();
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    partitions_.push_back({topic.name, PartitionId(i)});
  }
  WEIR_TRY_ASSIGN(offsets_, admin_.list_partition_offsets(partitions_));

  WEIR_TRY_ASSIGN(const auto history, internal::history_of(admin_, topic.name));
  std::string differs = position ? difference(*position, topic) : std::string();
  if (position && differs.empty() && (!is_trusted_ || (history && history != position->history))) {
    WEIR_TRY_ASSIGN(differs, divergence(*position, history));
  }
  is_trusted_ = true;
  if (position && differs.empty()) {
    ExportPosition next = fitted_to_topic(*position, topic);
    next.history = history ? history : position->history;
    for (std::size_t i = 0; i < partitions_.size(); ++i) {
      WEIR_TRY(check_partition(i, next));
    }
    return next;
  }
  if (position) {
    const std::string problem = fmt::format(
        "topic {} was recreated, truncated or restored, or {} was filled from another log: {}",
        topic.name, destination_.name(), differs);
    if (!options_.accept_new_topic) {
      return Error(Errc::kOffsetOutOfRange,
                   problem +
                       "; export to a new destination, or add all of this topic to the existing "
                       "data with --accept-new-topic, which keeps the rows that the topic lacks");
    }
    WEIR_WARN("{}; exporting the topic from its start", problem);
  }
  ExportPosition first{topic.id, {}, history, position && position->has_legacy_forms};
  first.types = position ? position->types : std::string();
  first.redriven = position.value_or(ExportPosition()).redriven;
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    WEIR_TRY_ASSIGN(const Offset horizon, tombstone_horizon(i));
    first.partitions.push_back({offsets_[i].log_start, horizon});
  }
  return first;
}

Result<bool> PositionCheck::has_new_history(const ExportPosition& position) {
  WEIR_TRY_ASSIGN(const auto history, internal::history_of(admin_, options_.topic));
  return history && history != position.history;
}

Result<bool> PositionCheck::may_lack_tombstones(const ExportPosition& position,
                                                std::span<const RecordBlock> blocks) {
  std::optional<std::uint32_t> checked;
  for (const RecordBlock& block : blocks) {
    if (std::exchange(checked, block.assignment) != block.assignment) {
      const ExportPosition::Partition& at = position.partitions[block.assignment];
      WEIR_TRY_ASSIGN(const Offset horizon, tombstone_horizon(block.assignment));
      if (horizon > std::max(at.next, at.tombstone_horizon)) {
        return true;
      }
    }
  }
  return false;
}

// A tombstone stays for at least delete.retention.ms.
Status PositionCheck::warn_of_old_tombstones(const ExportPosition& position) {
  if (!destination_.applies_tombstones() ||
      config_["cleanup.policy"].find("compact") == std::string::npos) {
    return {};
  }
  std::int64_t retention_ms = 86'400'000;
  const std::string& configured = config_["delete.retention.ms"];
  std::from_chars(configured.data(), configured.data() + configured.size(), retention_ms);
  const Timestamp cutoff = std::max<Timestamp>(system_clock().now() - retention_ms, 0);
  for (std::size_t i = 0; i < partitions_.size(); ++i) {
    const Offset next = position.partitions[i].next;
    WEIR_TRY_ASSIGN(const std::optional<Offset> horizon, admin_.tombstone_horizon(partitions_[i]));
    if (horizon || next == Offset(0) || next >= offsets_[i].last_stable) {
      continue;
    }
    WEIR_TRY_ASSIGN(const std::optional<Offset> recent,
                    admin_.offset_for_time(partitions_[i], cutoff));
    if (!recent || *recent > next) {
      WEIR_WARN(
          "{} continues at offset {}, which is older than delete.retention.ms; if compaction "
          "removed tombstones, {} keeps deleted keys. To be sure, export to a new destination",
          partitions_[i].to_string(), next.value(), destination_.name());
    }
  }
  return {};
}

std::string PositionCheck::difference(const ExportPosition& position,
                                      const TopicDescription& topic) const {
  if (!topic.id.is_zero() && !position.topic_id.is_zero() && topic.id != position.topic_id) {
    return fmt::format("its id is {}, not {}", topic.id.to_string(), position.topic_id.to_string());
  }
  if (position.partitions.size() > offsets_.size()) {
    return fmt::format("it has {} partitions, not {}", offsets_.size(), position.partitions.size());
  }
  for (std::size_t i = 0; i < position.partitions.size(); ++i) {
    const Offset end = std::max(offsets_[i].log_end, offsets_[i].high_watermark);
    if (position.partitions[i].next > end) {
      return fmt::format("partition {} ends at offset {}, but was exported up to {}", i,
                         end.value(), position.partitions[i].next.value());
    }
  }
  return {};
}

Result<std::string> PositionCheck::divergence(const ExportPosition& position,
                                              std::optional<std::int64_t> history) {
  using internal::Continuity;
  std::vector<internal::ReadPosition> read;
  read.reserve(position.partitions.size());
  for (const ExportPosition::Partition& at : position.partitions) {
    read.push_back({at.next, at.last, at.last_checksum});
  }
  WEIR_TRY_ASSIGN(const auto found, internal::compare_with_log(log_, options_.topic, read));
  const auto first = [&found](Continuity kind) {
    return static_cast<std::size_t>(std::ranges::find(found, kind) - found.begin());
  };
  if (const std::size_t i = first(Continuity::kDiverged); i < found.size()) {
    return fmt::format("the records of partition {} before offset {} differ from the exported ones",
                       i, read[i].next.value());
  }
  const std::size_t i = first(Continuity::kUnknown);
  if (i == found.size() || !history ||
      *history == position.history.value_or(internal::kFirstHistory)) {
    return std::string();
  }
  const std::string doubt = fmt::format(
      "{} may have used offsets below {} again after a restore or an unclean election, and the "
      "last record that was exported to {} is not available for comparison",
      partitions_[i].to_string(), read[i].next.value(), destination_.name());
  // Without a stored history, the position may well be newer than the restore.
  if (!position.history || options_.accept_loss) {
    WEIR_WARN("{}; continuing there", doubt);
    return std::string();
  }
  if (options_.accept_new_topic) {
    return doubt;
  }
  return Error(Errc::kOffsetOutOfRange,
               doubt + "; continue there with --accept-loss, or export to a new destination");
}

Result<Offset> PositionCheck::tombstone_horizon(std::size_t index) {
  if (!destination_.applies_tombstones()) {
    return Offset(0);
  }
  WEIR_TRY_ASSIGN(const std::optional<Offset> horizon,
                  admin_.tombstone_horizon(partitions_[index]));
  return horizon.value_or(Offset(0));
}

Status PositionCheck::check_partition(std::size_t index, ExportPosition& all) {
  ExportPosition::Partition& position = all.partitions[index];
  const Offset start = offsets_[index].log_start;
  if (position.next < start) {
    WEIR_TRY(report_loss(fmt::format("offsets {} to {} of {} were deleted", position.next.value(),
                                     start.value() - 1, partitions_[index].to_string())));
    position.next = start;
    position.last = kNoOffset;
  }
  WEIR_TRY_ASSIGN(const Offset horizon, tombstone_horizon(index));
  if (horizon > std::max(position.next, position.tombstone_horizon)) {
    // At offset 0, a tombstone can only delete a row that came from an older partition.
    const auto is_added_to = [&](std::int32_t count) {
      const auto older = static_cast<std::size_t>(count);
      return count > 0 && index >= older && all.partitions[index % older].next > Offset(0);
    };
    if (position.next > Offset(0) || is_added_to(all.grown_from) ||
        std::ranges::any_of(growth_.growth.steps, is_added_to, &internal::GrowthStep::from)) {
      WEIR_TRY(report_loss(
          fmt::format("compaction removed tombstones between offsets {} and {} of {}",
                      position.next.value(), horizon.value() - 1, partitions_[index].to_string())));
    }
    position.tombstone_horizon = horizon;
  }
  return {};
}

Status PositionCheck::report_loss(const std::string& loss) const {
  const std::string problem =
      fmt::format("{} before they were exported to {}", loss, destination_.name());
  if (!options_.accept_loss) {
    return Error(Errc::kOffsetOutOfRange,
                 problem +
                     "; continue without them with --accept-loss, or export to a new destination, "
                     "and raise the topic's retention");
  }
  WEIR_WARN("{}; continuing without them", problem);
  return {};
}

}  // namespace weir::exporting
