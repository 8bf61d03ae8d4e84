#pragma once

#include "log/format/metadata/metadata_image.h"
#include "log/storage/partition/notifier.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

namespace weir::log {

// The current metadata image, and notification of topic changes.
//
// Threading: thread-safe. The lock is never held across a write, so lookups do not wait for changes.
class MetadataCache {
 public:
  // Calls `reader(image, extra...)` under the lock and returns a copy of its result.
  template <typename Reader, typename... Extra>
  auto read(const Reader& reader, const Extra&... extra) const {
    const MutexLock lock(mutex_);
    return reader(image_, extra...);
  }
  // Errors: kUnknownTopic.
  Result<TopicImage> topic(const std::string& name) const;
  Result<TopicImage> topic_of(const TopicPartition& name) const;
  std::vector<TopicDescription> list_topics() const;
  // See MetadataImage::removed_id.
  std::optional<Uuid> removed_id(const std::string& name) const;
  std::shared_ptr<const std::vector<Acl>> acls() const;
  TopicConfig topic_defaults() const {
    return read([](const MetadataImage& image) { return image.topic_defaults(); });
  }
  Features features() const {
    return read([](const MetadataImage& image) { return image.features(); });
  }
  // Empty if the group has no settings of its own.
  GroupOverrides group_config(const std::string& group) const;
  // Changes when the client quotas may have changed.
  std::uint64_t quota_generation() const {
    return quota_generation_.load(std::memory_order_acquire);
  }

  // See MetadataImage::set_standalone. It also applies to the images of later replace() calls.
  void set_standalone(bool is_standalone);
  Status apply(const std::vector<MetadataRecord>& records);
  void replace(MetadataImage image);
  void forget_removed();

  // Increments the generation and notifies the waiters.
  void topics_changed();
  std::uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  void add_waiter(std::shared_ptr<Notifier> waiter);
  void remove_waiter(const std::shared_ptr<Notifier>& waiter);

 private:
  mutable Mutex mutex_;
  MetadataImage image_ WEIR_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<Notifier>> waiters_ WEIR_GUARDED_BY(mutex_);
  std::atomic<std::uint64_t> generation_{1};
  std::atomic<std::uint64_t> quota_generation_{1};
};

}  // namespace weir::log
