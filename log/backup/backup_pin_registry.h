#pragma once

#include <weir/runtime/rng.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>

namespace weir::log {
class Segment;
}

namespace weir::log::backup {

// What the cuts of one process share: ids for segments, and a limit on the files that they keep open.
//
// Threading: thread-safe.
class PinRegistry {
 public:
  // `seed` differs at every start. `files_max` 0: a quarter of the process's limit.
  explicit PinRegistry(std::uint64_t seed, std::size_t files_max = 0);

  // Never zero. A segment that compaction or a repair writes gets a new id, as does every segment
  // after a restart.
  Uuid id_of(const std::shared_ptr<Segment>& segment);
  // Drops the ids of the segments that no longer exist.
  void forget_removed();

  // Returns how many of `count` files may be kept open.
  std::size_t reserve_files(std::size_t count);
  void release_files(std::size_t count);

 private:
  Mutex mutex_;
  Rng rng_ WEIR_GUARDED_BY(mutex_);
  std::map<std::weak_ptr<Segment>, Uuid, std::owner_less<>> ids_ WEIR_GUARDED_BY(mutex_);
  std::size_t files_left_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::backup
