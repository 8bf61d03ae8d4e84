#pragma once

#include "log/client/kafka/client.h"

#include <future>
#include <map>

namespace weir::log::kafka {

// The topics of a group member, which rejoins when their partition counts change.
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
  Subscription(Client& client, std::string group);

  // Waits up to a second for the partition counts. Errors: kInvalidArgument.
  Status set(const std::vector<std::string>& topics);
  // Requires: the member is not in a rebalance.
  Status poll();

 private:
  // Zero for a topic that does not exist.
  using Counts = std::map<std::string, std::int32_t>;

  Counts counts_after(const Result<MetadataPtr>& listing) const;
  Status subscribe();
  Status report_deletion();

  Client& client_;
  const std::string group_;
  const Duration interval_;
  std::vector<TopicPtr> opened_;  // so that a listing includes them
  Counts counts_;                 // no newer than those that librdkafka has joined with
  Deadline next_listing_{Duration::zero()};
  std::future<Result<MetadataPtr>> listing_;
};

}  // namespace weir::log::kafka
