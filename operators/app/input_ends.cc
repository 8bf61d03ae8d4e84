#include "operators/app/input_ends.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kEndsWantedFor = std::chrono::minutes(5);
constexpr Duration kSampleOverdueAfter = std::chrono::seconds(2);
// With many partitions or a slow log, the pause is this many times as long as the reading took.
constexpr int kEndsPauseFactor = 100;
constexpr Duration kEndsPauseMax = std::chrono::seconds(30);

}  // namespace

std::shared_ptr<const InputEnds::Reading> InputEnds::reading_for(MonotonicTime sampled) {
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  wanted_until_ = now + kEndsWantedFor;
  return latest_->at <= sampled || now - sampled >= kSampleOverdueAfter ? latest_ : previous_;
}

bool InputEnds::is_due() const {
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  return now >= next_refresh_ && now < wanted_until_;
}

void InputEnds::refresh(Admin& admin, const std::vector<TopicPartition>& partitions) {
  auto reading = std::make_shared<Reading>(Reading{.at = clock_.monotonic()});
  const Result<std::vector<PartitionOffsets>> found = admin.list_partition_offsets(partitions);
  for (std::size_t i = 0; found.ok() && i < partitions.size(); ++i) {
    reading->offsets.emplace(partitions[i], (*found)[i]);
  }
  const MonotonicTime now = clock_.monotonic();
  const Duration pause = std::min<Duration>(kEndsPauseFactor * (now - reading->at), kEndsPauseMax);
  std::shared_ptr<const Reading> oldest;  // freed outside the lock
  const MutexLock lock(mutex_);
  next_refresh_ = now + std::max(interval_, pause);
  if (found.ok()) {
    oldest = std::exchange(previous_, std::exchange(latest_, std::move(reading)));
  }
}

}  // namespace weir::internal
