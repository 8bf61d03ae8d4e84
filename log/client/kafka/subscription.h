#pragma once

#include "log/client/kafka/client.h"

#include <future>
#include <map>

namespace weir::log::kafka {

// The topics of a group member, and the changes of their partition counts.
//
// It replaces librdkafka's periodic refresh, which rejoins even while a revocation is being handled.
// That gives the partitions to their next owner too early, and a cooperative member then ignores all
// later rebalances while its heartbeats continue.
//
// Threading: confined to one thread at a time. A periodic request has a thread of its own, for which
//            set() and the destructor wait up to three seconds.
class Subscription {
 public:
  // The client property that must be -1. The user's value is the interval of poll()'s requests.
  static constexpr const char* kRefreshProperty = "topic.metadata.refresh.interval.ms";

  // `client` outlives it.
  Subscription(Client& client, std::string group, Duration heartbeat_interval);

  // Waits up to a second for the partition counts. Errors: kInvalidArgument.
  Status set(const std::vector<std::string>& topics);
  // Whether a listing has just arrived, and differs from that of the last set() or renew().
  // Requires: no step of a rebalance is waiting to be completed.
  bool poll();
  // Whether that difference includes the loss of this topic, or of the right to describe it.
  bool was_deleted(const std::string& topic) const;
  // Makes the member rejoin with the listed counts, once a rebalance in progress has ended.
  Status renew();

 private:
  // Zero for a topic that does not exist or may not be described.
  using Counts = std::map<std::string, std::int32_t>;

  void start_listing();
  void take(const Result<MetadataPtr>& listing);

  Client& client_;
  const std::string group_;
  const Duration interval_;
  const Duration silence_max_;
  std::vector<TopicPtr> opened_;  // so that a listing includes them
  Counts listed_;
  Counts subscribed_;  // what had been listed at the last renew()
  Deadline next_listing_{Duration::zero()};
  std::future<Result<MetadataPtr>> listing_;
};

}  // namespace weir::log::kafka
