#pragma once

#include "log/storage/remote/manifest.h"
#include "log/storage/remote/remote_reader.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>

namespace weir::log {

// The manifests of the partitions that are being read from the bucket.
//
// Threading: thread-safe. No call blocks.
// Bounds:    one manifest and one request for each partition. drop_unused() frees the others.
class ManifestCache : public std::enable_shared_from_this<ManifestCache> {
 public:
  using Key = std::pair<Uuid, PartitionId>;
  struct Loaded {
    Manifest manifest;  // without segments if the object does not exist
    // The value of `local_start` in the call that requested it.
    Offset local_start;
    std::uint64_t request = 0;  // differs for each download
  };

  ManifestCache(std::shared_ptr<ObjectStore> store, Executor& downloads, const Clock& clock)
      : store_(std::move(store)), downloads_(downloads), clock_(clock) {}

  // Null while the download runs; `waiter` is called when it ends. Errors: those of
  // read_manifest(), each returned once.
  Result<std::shared_ptr<const Loaded>> get(const TopicPartition& name, const Uuid& topic_id,
                                            Offset local_start, const RemoteWaiter& waiter);
  // The next get() returns a manifest that is requested after this call.
  void invalidate(const Key& key);
  void drop_unused();

 private:
  struct Entry {
    std::uint64_t request = 0;  // the running one; 0: none
    std::shared_ptr<const Loaded> loaded;
    std::optional<Error> failure;
    std::vector<RemoteWaiter::weak_type> waiters;
    MonotonicTime used{};
  };

  void download(const TopicPartition& name, const Uuid& topic_id, Offset local_start,
                std::uint64_t request);

  const std::shared_ptr<ObjectStore> store_;  // shared, because a download may outlive the owner
  Executor& downloads_;
  const Clock& clock_;
  Mutex mutex_;
  std::map<Key, Entry> entries_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t requests_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::log
