#pragma once

#include "log/client/kafka/client.h"

namespace weir::log::kafka {

enum class PendingOffsets { kIgnore, kFail };

struct RequestLimits {
  std::optional<Duration> timeout = {};       // of all attempts; none: the API timeout
  const std::atomic<bool>* cancel = nullptr;  // once it is true, the request ends with an error
};

// Requests to group coordinators from outside the group.
//
// Each group gets its own client, which is discarded after a failed attempt. librdkafka never
// forgets a coordinator that has moved, and 2.0.2 crashes if a coordinator returns after a request
// has timed out, or responds with NOT_COORDINATOR to a client without a group.id.
//
// Threading: thread-safe. Bounds: keeps up to 8 idle clients.
class Coordinators {
 public:
  explicit Coordinators(std::shared_ptr<ClientContext> context) : context_(std::move(context)) {}

  // An empty `partitions` selects all. Errors: kUnstableOffset with PendingOffsets::kFail.
  Result<std::map<TopicPartition, CommittedOffset>> offsets(
      const std::string& group, std::span<const TopicPartition> partitions, PendingOffsets pending);
  // Errors: kFenced if the group has members.
  Status commit(const std::string& group, std::span<const PartitionOffset> offsets);
  Status delete_offsets(const std::string& group, std::span<const TopicPartition> partitions);
  Result<GroupDescription> describe(const std::string& group, const RequestLimits& limits = {});
  Status delete_group(const std::string& group);

 private:
  using Send = std::function<void(rd_kafka_t*, rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>;
  using Read = std::function<Status(Client&, const rd_kafka_event_t*)>;

  Status request(const std::string& group, const std::string& action, const Send& send,
                 const Read& read, const RequestLimits& limits = {});
  Result<std::unique_ptr<Client>> acquire(const std::string& group, Duration timeout);
  void release(const std::string& group, std::unique_ptr<Client> client);

  const std::shared_ptr<ClientContext> context_;
  Mutex mutex_;
  using Idle = std::pair<std::string, std::unique_ptr<Client>>;
  std::vector<Idle> idle_ WEIR_GUARDED_BY(mutex_);  // least recently used first
};

}  // namespace weir::log::kafka
