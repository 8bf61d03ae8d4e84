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

bool has_same_ends(const InputEnds::Reading& one, const InputEnds::Reading& other) {
  return !one.offsets.empty() &&
         std::ranges::equal(one.offsets, other.offsets, [](const auto& left, const auto& right) {
           return left.first == right.first &&
                  left.second.high_watermark == right.second.high_watermark &&
                  left.second.last_stable == right.second.last_stable;
         });
}

}  // namespace

std::shared_ptr<const InputEnds::Reading> InputEnds::reading_for(MonotonicTime sampled) {
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  wanted_until_ = now + kEndsWantedFor;
  const bool is_overdue = now - sampled >= kSampleOverdueAfter;
  if (is_overdue && has_same_ends(*latest_, *previous_)) {
    next_refresh_ = std::min(next_refresh_, latest_->at + interval_);
  }
  return latest_->at <= sampled || is_overdue ? latest_ : previous_;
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
  if (interval_ > Duration::zero() && has_same_ends(*reading, *latest_)) {
    // The input is idle. A thread that is not blocked learns of new records from its fetches.
    next_refresh_ =
        std::max(next_refresh_, now + std::min((reading->at - latest_->at) * 3 / 2, kEndsPauseMax));
  }
  if (found.ok()) {
    oldest = std::exchange(previous_, std::exchange(latest_, std::move(reading)));
  }
}

}  // namespace weir::internal
