#include "log/format/record/key_check.h"

#include <weir/runtime/internal/topic_growth.h>

#include <fmt/format.h>

namespace weir::log {

void KeyCheck::add(const NullableBytes& key) {
  // librdkafka's default partitioner treats an empty key like a missing one.
  if (key.is_null() || (key.size() == 0 && placement_.hash == weir::internal::KeyHash::kCrc32)) {
    return;
  }
  const PartitionId home =
      weir::internal::place_key(placement_.hash, key.view(), placement_.partitions);
  if (home == name_.partition) [[likely]] {
    return;
  }
  has_misplaced_key_ = true;
  if (placement_.sealed > 0 && home.value() % placement_.sealed != name_.partition.value()) {
    ++keys_past_cut_;
    missed_home_ = home;
  }
}

Status KeyCheck::verdict() const {
  if (keys_past_cut_ == 0) {
    return {};
  }
  return Error(Errc::kInvalidRecord,
               fmt::format("{} refused a batch with a key that belongs in partition {}: topic {} "
                           "has grown to {} partitions with weir.key.hash={}; refresh the metadata "
                           "and send the records again, or remove weir.ordered to accept them "
                           "out of order",
                           name_.to_string(), missed_home_.value(), name_.topic,
                           placement_.partitions, weir::internal::name_of(placement_.hash)));
}

Error not_open_yet(const TopicPartition& name) {
  return Error(Errc::kUnavailable,
               fmt::format("{} is not open yet, because topic {} is still growing; retry",
                           name.to_string(), name.topic));
}

}  // namespace weir::log
