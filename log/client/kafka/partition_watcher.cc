#include "log/client/kafka/partition_watcher.h"

namespace weir::log::kafka {
namespace {

constexpr Duration kCountInterval = std::chrono::milliseconds(250);
constexpr Duration kCountRequestGapMin = std::chrono::milliseconds(10);
constexpr Duration kCountTimeout = std::chrono::milliseconds(500);
constexpr Duration kCountUnusedMax = std::chrono::seconds(30);

}  // namespace

PartitionWatcher::~PartitionWatcher() {
  {
    const MutexLock lock(mutex_);
    is_stopping_ = true;
    changed_.notify_one();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

Duration PartitionWatcher::round_time() const {
  return std::max<Duration>(kCountInterval, kCountRequestGapMin * std::ssize(topics_));
}

std::int32_t PartitionWatcher::count(const std::string& topic, Age age) {
  {
    const MonotonicTime now = system_clock().monotonic();
    const MutexLock lock(mutex_);
    if (!thread_.joinable()) {
      thread_ = std::thread([this] {
        for (std::string next; advance(next);) {
          look_up(next);
        }
      });
    }
    if (topics_.empty()) {
      is_failing_ = false;
      changed_.notify_one();
    }
    Entry& entry = topics_[topic];
    entry.used_at = now;
    // The thread gets the time to notice an outage, so that the caller does not wait for one.
    const Duration age_max = round_time() + kCountTimeout + kCountInterval / 2;
    const bool is_recent = entry.requested_at && now - *entry.requested_at <= age_max;
    if (is_failing_ || (age == Age::kRecent && is_recent)) {
      return entry.count;
    }
  }
  return look_up(topic);
}

std::int32_t PartitionWatcher::look_up(const std::string& topic) {
  const MonotonicTime began = system_clock().monotonic();
  const Result<MetadataPtr> metadata = client_.fetch_metadata(topic, kCountTimeout);
  const MutexLock lock(mutex_);
  is_failing_ = !metadata.ok() && is_retriable(metadata.error().code());
  Entry& entry = topics_[topic];
  if (!is_failing_ && entry.requested_at < began) {
    entry.count = metadata.ok() ? (*metadata)->topics->partition_cnt : 0;
    entry.requested_at = began;
  }
  return entry.count;
}

bool PartitionWatcher::advance(std::string& topic) {
  const MutexLock lock(mutex_);
  while (!is_stopping_) {
    if (topics_.empty()) {
      changed_.wait(mutex_);
      continue;
    }
    changed_.wait_for(mutex_, round_time() / std::ssize(topics_));
    auto next = topics_.upper_bound(topic);
    next = next == topics_.end() ? topics_.begin() : next;
    topic = next->first;
    if (system_clock().monotonic() - next->second.used_at < kCountUnusedMax) {
      break;
    }
    topics_.erase(next);
  }
  return !is_stopping_;
}

}  // namespace weir::log::kafka
