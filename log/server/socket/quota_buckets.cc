#include "log/server/socket/quota_buckets.h"

#include <algorithm>
#include <cmath>

namespace weir::log {

double QuotaBuckets::Bucket::used_at(MonotonicTime now) const {
  return std::max(0.0, used - (rate * std::chrono::duration<double>(now - updated).count()));
}

double QuotaBuckets::capacity(const ClientQuota& quota) const {
  return quota.bytes_per_second * std::chrono::duration<double>(burst_).count();
}

QuotaBuckets::Bucket& QuotaBuckets::bucket_of(const ClientQuota& quota, MonotonicTime now) {
  if (const auto found = buckets_.find(quota.group); found != buckets_.end()) {
    return found->second;
  }
  // A bucket that has refilled is the same as a new one.
  if (buckets_.size() >= kGroupsMax && now >= next_sweep_) {
    std::erase_if(buckets_, [now](const auto& entry) { return entry.second.used_at(now) <= 0; });
    next_sweep_ = now + std::chrono::seconds(1);
  }
  return buckets_[buckets_.size() < kGroupsMax ? quota.group : quota.origin];
}

std::chrono::milliseconds QuotaBuckets::charge(const ClientQuota& quota, std::size_t bytes,
                                               MonotonicTime now) {
  Bucket& bucket = bucket_of(quota, now);
  bucket = {.used = bucket.used_at(now) + static_cast<double>(bytes),
            .rate = quota.bytes_per_second,
            .updated = now};
  const double debt_ms = std::ceil((bucket.used - capacity(quota)) * 1000 / bucket.rate);
  const auto delay_ms = static_cast<std::int64_t>(std::clamp<double>(debt_ms, 0, INT32_MAX));
  if (delay_ms > 0) {
    ++throttled_requests_;
    throttled_ms_ += delay_ms;
  }
  return std::chrono::milliseconds(delay_ms);
}

void QuotaBuckets::collect(std::vector<MetricSample>& samples) const {
  samples.push_back({"weir_server_throttled_requests_total", "",
                     static_cast<double>(throttled_requests_), MetricKind::kCounter,
                     "Requests after which a client had to wait because of a quota."});
  samples.push_back({"weir_server_throttled_seconds_total", "",
                     static_cast<double>(throttled_ms_) / 1000, MetricKind::kCounter,
                     "Time that clients were told to wait because of a quota."});
}

}  // namespace weir::log
