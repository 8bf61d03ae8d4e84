#pragma once

#include "log/client/kafka/client.h"

#include <map>
#include <thread>

namespace weir::log::kafka {

// Keeps the partition counts of the topics that are being written up to date, so that writers do not
// wait for requests.
//
// Threading: thread-safe. Its own thread starts at the first call.
// Bounds:    four Metadata requests a second for each topic, and 100 in all. A topic is dropped after
//            30 seconds without a call.
class PartitionWatcher {
 public:
  enum class Age { kRecent, kCurrent };

  explicit PartitionWatcher(Client& client) : client_(client) {}
  ~PartitionWatcher();
  PartitionWatcher(const PartitionWatcher&) = delete;
  PartitionWatcher& operator=(const PartitionWatcher&) = delete;

  // Returns 0 if the count is unknown. It waits up to half a second for a request if `age` is
  // kCurrent or the last answer is old, unless the cluster has stopped responding.
  std::int32_t count(const std::string& topic, Age age);

 private:
  struct Entry {
    std::int32_t count = 0;
    std::optional<MonotonicTime> requested_at;  // of the last answer
    MonotonicTime used_at{};
  };

  Duration round_time() const WEIR_REQUIRES(mutex_);
  std::int32_t look_up(const std::string& topic) WEIR_EXCLUDES(mutex_);
  // Waits for the turn of the topic after `topic`. False once the watcher is stopping.
  bool advance(std::string& topic) WEIR_EXCLUDES(mutex_);

  Client& client_;
  Mutex mutex_;
  CondVar changed_;
  std::map<std::string, Entry> topics_ WEIR_GUARDED_BY(mutex_);
  bool is_failing_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_stopping_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;  // started under mutex_
};

}  // namespace weir::log::kafka
