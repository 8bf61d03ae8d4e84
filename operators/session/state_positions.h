#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>

#include <map>
#include <optional>
#include <string>

namespace weir::internal {

// The headers of the last changelog record that a transaction writes for an input partition. They
// hold a copy of its commit (docs/internals/formats/session_state.md). `lane_map`: the map that
// was taken out of the commit, if any.
Headers state_position_headers(const Uuid& topic_id, PartitionId partition,
                               const CommittedOffset& commit, ByteView lane_map);

// Finds out from those headers which input the state of sessions already includes, after another
// tool has replaced or deleted the group's offsets.
//
// Bounds:    reads a changelog partition whole, but only if the group's own commit is missing.
// Threading: confined to the polling thread.
class StatePositions {
 public:
  // `log` and `clock` outlive it.
  StatePositions(Backend& log, const Clock& clock, std::string group)
      : log_(log), clock_(clock), group_(std::move(group)) {}

  // If `committed` is absent or has no metadata, corrects it so that no record is applied twice, or
  // warns that it cannot. Returns whether it was changed.
  Result<bool> correct(const TopicPartition& input, const std::string& changelog,
                       std::optional<CommittedOffset>& committed);

 private:
  // Returns whether the partition has state.
  Result<bool> read(const TopicDescription& input, const TopicPartition& changelog);
  Result<CommittedOffset> resume(const TopicPartition& input, CommittedOffset position);

  Backend& log_;
  const Clock& clock_;
  std::string group_;
  // Found by read() and not asked for yet: several input partitions may share a changelog partition.
  std::map<TopicPartition, CommittedOffset> positions_;
};

}  // namespace weir::internal
