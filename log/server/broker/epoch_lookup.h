#pragma once

#include "log/storage/partition/partition.h"

#include <optional>

namespace weir::log::broker {

// The first leader epoch that ends after `offset`, or the current one.
inline LeaderEpoch epoch_at(const PartitionView& partition, Offset offset, LeaderEpoch current) {
  std::int32_t low = 0;
  std::int32_t high = current.value();
  while (low < high) {
    const std::int32_t middle = low + (high - low) / 2;
    const std::optional<Offset> end = partition.epoch_end_offset(LeaderEpoch(middle));
    if (!end || *end > offset) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return LeaderEpoch(high);
}

struct EpochEnd {
  LeaderEpoch epoch;
  Offset end;
};

// The largest epoch of the log up to `epoch`, and its end. nullopt if the log does not know `epoch`.
inline std::optional<EpochEnd> find_epoch_end(const PartitionView& partition, LeaderEpoch epoch) {
  const PartitionOffsets offsets = partition.offsets();
  const std::optional<Offset> end = partition.epoch_end_offset(epoch);
  if (!end) {
    return std::nullopt;
  }
  const bool is_itself = epoch == offsets.leader_epoch || *end <= offsets.log_start;
  return EpochEnd{is_itself ? epoch : epoch_at(partition, end->plus(-1), epoch), *end};
}

}  // namespace weir::log::broker
