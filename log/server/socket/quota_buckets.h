#pragma once

#include "log/format/metadata/client_quotas.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/metrics.h>

#include <atomic>
#include <cstddef>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::log {

// One token bucket for each group of clients that share a quota on this server. Pure: bytes and time
// in, delays out.
// Threading: confined to its owner, except for collect().
// Bounds: with kGroupsMax busy groups, further ones share one bucket for each stored quota.
class QuotaBuckets {
 public:
  static constexpr std::size_t kGroupsMax = 10'000;

  // A bucket holds the bytes that its quota allows in `burst`.
  explicit QuotaBuckets(Duration burst) : burst_(burst) {}

  double capacity(const ClientQuota& quota) const;
  // Takes the bytes, even if the bucket lacks them. Returns the time until it is no longer in debt.
  std::chrono::milliseconds charge(const ClientQuota& quota, std::size_t bytes, MonotonicTime now);

  std::size_t size() const { return buckets_.size(); }
  void collect(std::vector<MetricSample>& samples) const;

 private:
  struct Bucket {
    double used = 0;  // as of `updated`
    double rate = 0;
    MonotonicTime updated = {};

    double used_at(MonotonicTime now) const;
  };

  Bucket& bucket_of(const ClientQuota& quota, MonotonicTime now);

  const Duration burst_;
  std::unordered_map<std::string, Bucket> buckets_;
  MonotonicTime next_sweep_ = {};
  std::atomic<std::int64_t> throttled_requests_ = 0;
  std::atomic<std::int64_t> throttled_ms_ = 0;
};

}  // namespace weir::log
