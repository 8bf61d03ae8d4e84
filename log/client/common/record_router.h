#pragma once

#include "log/client/common/producer_core.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <unordered_map>

namespace weir::log {

// Chooses the partition of a record and checks that its topic will accept it.
// Threading: thread-safe. Holds its lock while it looks up a topic, because the sink is not.
class RecordRouter {
 public:
  struct Route {
    const std::string* topic = nullptr;  // lives as long as the router
    PartitionId partition;
    bool is_by_key = false;       // the writer may replace `partition` if the topic has grown
    std::int32_t partitions = 0;  // of the topic, as far as the router knows
    friend auto operator<=>(const Route&, const Route&) = default;
  };
  // How long each partition of a write took to acknowledge.
  using Delays = std::map<Route, Duration>;

  // Nothing is sent to `checker`. `options` outlives the router.
  RecordRouter(std::unique_ptr<RecordSink> checker, const ProducerOptions& options)
      : options_(options), checker_(std::move(checker)), rng_(entropy_seed()) {}

  Result<Route> route(const ProducerRecord& record);
  void observe(const Delays& delays);
  // Looks for new partitions and changed settings, at most every five seconds.
  void refresh();

 private:
  struct Topic {
    SinkTopicInfo info;
    TopicPartitioner partitioner;
  };
  using Topics = std::unordered_map<std::string, Topic>;

  Result<Topics::iterator> find(const std::string& name) WEIR_REQUIRES(mutex_);
  Result<std::int32_t> partition_count(const std::string& name) WEIR_EXCLUDES(mutex_);

  const ProducerOptions& options_;
  Mutex mutex_;
  const std::unique_ptr<RecordSink> checker_ WEIR_PT_GUARDED_BY(mutex_);
  Rng rng_ WEIR_GUARDED_BY(mutex_);
  Topics topics_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime refreshed_at_ WEIR_GUARDED_BY(mutex_) = system_clock().monotonic();
};

}  // namespace weir::log
