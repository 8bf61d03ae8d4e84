#pragma once

#include "apps/lib/report/cluster_findings.h"
#include "apps/lib/report/group_progress.h"

#include <weir/runtime/thread_annotations.h>

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::report {

// One reading of the topics and groups that a reader may see.
struct Activity {
  struct Topic {
    TopicPartitions partitions;
    std::span<const Result<Offset>> ends;  // of each partition
  };
  MonotonicTime time = {};
  std::vector<Topic> topics = {};
  std::span<const GroupProgress> groups = {};
  // By group, as its coordinator counts them. Kafka does not.
  std::map<std::string, std::int64_t> rebalances = {};
};

// Compares successive readings to find hot partitions, lagging groups and rebalance storms.
//
// Threading: thread-safe.
// Bounds:    5 samples for each topic, and 151 for each group.
class ActivityWatch {
 public:
  void observe(const Activity& activity, std::vector<Finding>& findings);
  // For groups whose trouble has a known cause, so that their restarts are no storm after the repair.
  void forget_groups(const std::set<std::string>& groups);

 private:
  struct TopicSample {
    MonotonicTime time;
    Uuid id;
    std::vector<Offset> ends;  // kNoOffset where unknown
  };
  struct GroupSample {
    MonotonicTime time;
    std::optional<std::int64_t> rebalances;
    std::size_t members = 0;
    std::size_t members_hash = 0;
    std::optional<std::int64_t> committed;  // the sum of its offsets
  };

  static GroupSample sample_of(const GroupProgress& progress, const Activity& activity);
  static std::int64_t count_rebalances(const std::deque<GroupSample>& earlier,
                                       const GroupSample& current);
  void forget_before(MonotonicTime now) WEIR_REQUIRES(mutex_);
  // Where the partition ended in the oldest sample, if there is one.
  std::optional<Offset> earlier_end(const log::PartitionState& partition) const
      WEIR_REQUIRES(mutex_);
  std::optional<Finding> hot_partition(const Activity::Topic& topic, MonotonicTime now) const
      WEIR_REQUIRES(mutex_);
  std::optional<Finding> lagging_group(const GroupProgress& progress) const WEIR_REQUIRES(mutex_);
  void observe_group(const GroupProgress& progress, const Activity& activity,
                     std::vector<Finding>& findings) WEIR_REQUIRES(mutex_);

  Mutex mutex_;
  std::map<std::string, std::deque<TopicSample>> topics_ WEIR_GUARDED_BY(mutex_);
  std::map<std::string, std::deque<GroupSample>> groups_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::report
