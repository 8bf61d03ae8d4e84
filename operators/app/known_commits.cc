#include "operators/app/known_commits.h"

#include <algorithm>

namespace weir::internal {

void KnownCommits::publish(std::span<const std::pair<TopicPartition, Offset>> offsets,
                           std::size_t slot) {
  const MutexLock lock(mutex_);
  for (const auto& [name, offset] : offsets) {
    Partition& partition = partitions_[name];
    partition.by_slot[slot] = offset;
    partition.own = std::max(partition.own, offset);
  }
}

bool KnownCommits::advance(std::span<const PartitionOffset> offsets, std::size_t slot) {
  bool has_news = false;
  const MutexLock lock(mutex_);
  for (const auto& [name, committed] : offsets) {
    if (const auto found = readers_.find(name.topic);
        found != readers_.end() && found->second.contains(slot)) {
      Offset& known = partitions_[name].by_slot[slot];
      has_news = has_news || committed.offset > known;
      known = std::max(known, committed.offset);
    }
  }
  return has_news;
}

void KnownCommits::forget(const std::function<bool(const std::string& topic)>& is_gone) {
  const MutexLock lock(mutex_);
  std::erase_if(partitions_, [&](const auto& entry) { return is_gone(entry.first.topic); });
}

std::optional<Offset> KnownCommits::least(const TopicPartition& name,
                                          const Partition& partition) const {
  const auto readers = readers_.find(name.topic);
  if (readers == readers_.end() || partition.by_slot.size() < readers->second.size()) {
    return std::nullopt;
  }
  return std::ranges::min_element(partition.by_slot, {},
                                  [](const auto& entry) { return entry.second; })
      ->second;
}

KnownCommits::Offsets KnownCommits::all() const {
  Offsets offsets;
  const MutexLock lock(mutex_);
  for (const auto& [name, partition] : partitions_) {
    if (const std::optional<Offset> offset = least(name, partition)) {
      offsets.emplace(name, *offset);
    }
  }
  return offsets;
}

KnownCommits::Offsets KnownCommits::own() const {
  Offsets offsets;
  const MutexLock lock(mutex_);
  for (const auto& [name, partition] : partitions_) {
    if (const std::optional<Offset> offset = least(name, partition);
        offset.has_value() && partition.own != kNoOffset) {
      offsets.emplace(name, std::min(*offset, partition.own));
    }
  }
  return offsets;
}

}  // namespace weir::internal
