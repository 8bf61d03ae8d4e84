#include "operators/plan/record_path.h"
#include "operators/task/key_samples.h"

#include <weir/operators/internal/partition_claim.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <functional>

namespace weir::internal {

PartitionClaim::PartitionClaim(const NodeSlot& slot, TaskContext& task)
    : site_{task, slot.name},
      id_(slot.id),
      needs_default_partitioner_(meets_other_input(*slot.plan, slot.id)) {}

void PartitionClaim::check(ByteView key) {
  const TaskPlace& place = site_.task.place();
  if (place.partitions <= 1 || place.keys == nullptr) {
    return;
  }
  std::string finding;
  if (needs_default_partitioner_) {
    const PartitionId expected = partition_for_key(key, place.partitions);
    if (expected == place.partition) {
      return;
    }
    finding = fmt::format(
        "but it is joined or merged with other records, which the default partitioner puts in "
        "partition {}",
        expected.value());
  } else {
    // Each operator has its own keys, and they may move when partitions are added.
    const std::uint64_t salt =
        ((std::uint64_t{id_} << 32U) | static_cast<std::uint32_t>(place.partitions)) *
        0x9e3779b97f4a7c15U;
    const auto other = place.keys->note(std::hash<ByteView>()(key) ^ salt, place.partition);
    if (!other.has_value()) {
      return;
    }
    finding = fmt::format("and also in partition {}", other->value());
  }
  site_.task.fail(Error(
      Errc::kInvalidConfig,
      fmt::format("operator '{}': key {} is in partition {}, {}; remove assume_partitioned() and "
                  "reset the application, whose results may be incomplete",
                  site_.name, json_bytes(key), place.partition.value(), finding)));
}

}  // namespace weir::internal
