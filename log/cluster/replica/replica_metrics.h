#pragma once

#include "log/cluster/replica/replica.h"

#include <weir/runtime/metrics.h>

#include <utility>
#include <vector>

namespace weir::log {

// The replication metrics of one node at one time.
class ReplicaMetrics {
 public:
  struct Totals {
    std::uint64_t isr_shrinks = 0;
    std::uint64_t isr_expands = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t repaired_ranges = 0;
    std::uint64_t recopies = 0;
  };

  void count(Replica& replica);
  void set_totals(const Totals& totals) { totals_ = totals; }
  void set_disk_full(bool is_full) { is_disk_full_ = is_full; }
  void collect(std::vector<MetricSample>& samples) const;

 private:
  struct Followed {
    TopicPartition name;
    std::uint64_t lag = 0;
    std::uint64_t bytes_in = 0;
  };

  Totals totals_;
  bool is_disk_full_ = false;
  std::uint64_t partitions_ = 0;
  std::uint64_t offline_ = 0;
  std::uint64_t leaders_ = 0;
  std::uint64_t under_replicated_ = 0;
  std::uint64_t under_min_isr_ = 0;
  std::uint64_t at_min_isr_ = 0;
  std::uint64_t lag_max_ = 0;
  std::vector<Followed> followed_;  // without those whose values are zero
  std::vector<std::pair<TopicPartition, std::uint64_t>> led_bytes_in_;  // likewise
};

}  // namespace weir::log
