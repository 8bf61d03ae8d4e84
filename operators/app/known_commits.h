#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace weir::internal {

// The committed input offsets of an application, as far as one instance knows them. Each reader of
// a topic has a slot: 0 for all tasks, or that of its lanes.
//
// Threading: thread-safe.
class KnownCommits {
 public:
  using Readers = std::map<std::string, std::set<std::size_t>>;  // slots by topic on the log
  using Offsets = std::map<TopicPartition, Offset>;

  // Borrows `readers`.
  explicit KnownCommits(const Readers& readers) : readers_(readers) {}

  // What a thread of this instance has committed.
  void publish(std::span<const std::pair<TopicPartition, Offset>> offsets, std::size_t slot);
  // Offsets that were read from the log, and may be outdated. Returns whether any is news.
  bool advance(std::span<const PartitionOffset> offsets, std::size_t slot);
  void forget(const std::function<bool(const std::string& topic)>& is_gone);

  // What all readers of a partition have committed.
  Offsets all() const;
  // The same, up to what this instance has committed itself.
  Offsets own() const;

 private:
  struct Partition {
    std::map<std::size_t, Offset> by_slot;
    Offset own = kNoOffset;
  };
  std::optional<Offset> least(const TopicPartition& name, const Partition& partition) const;

  const Readers& readers_;
  mutable Mutex mutex_;
  std::map<TopicPartition, Partition> partitions_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
