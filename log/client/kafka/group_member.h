#pragma once

#include "log/client/kafka/client.h"
#include "log/client/kafka/subscription.h"

namespace weir::log::kafka {

struct Rebalance {
  enum class Kind { kAssigned, kRevoked, kLost };
  Kind kind = Kind::kAssigned;
  std::vector<TopicPartition> partitions;
};

// One membership of a consumer group; the destructor leaves the group. It never fetches records.
// Threading: confined to one thread at a time.
class GroupMember {
 public:
  // `waker` may be null. Errors: kInvalidConfig.
  static Result<std::unique_ptr<GroupMember>> create(std::shared_ptr<ClientContext> context,
                                                     const std::string& group,
                                                     const GroupOptions& options,
                                                     std::function<void()> waker);
  ~GroupMember();

  // Makes the destructor leave the group even if the member is static.
  void give_up_instance() { keeps_instance_ = false; }
  Subscription& subscription() { return *subscription_; }
  // Completes the rebalance step that the previous call returned, and returns the next one.
  Result<std::optional<Rebalance>> next_rebalance(Duration timeout = Duration::zero());
  Status commit(std::span<const PartitionOffset> offsets);
  // Outside a generation, the generation is -1 and the member id is still not empty, which
  // distinguishes it from a client that never joined.
  GroupMetadata metadata() const;
  bool has_id() const { return !library_metadata().member_id.empty(); }
  bool is_cooperative() const { return is_cooperative_; }
  // Whether the last error of next_rebalance() says that the other members use another assignor.
  bool has_wrong_assignor() const { return has_wrong_assignor_; }
  // True while librdkafka waits for a rebalance step to be completed, and so does not rejoin.
  bool is_in_step() const { return unacknowledged_.has_value(); }
  // For how long the member keeps its partitions after the coordinator was seen to list it.
  Duration listed_term() const { return listed_term_; }
  // The time until librdkafka leaves the group for lack of polls; zero once it knows of a loss.
  Duration time_without_poll() const;

 private:
  GroupMember() = default;
  GroupMetadata library_metadata() const;
  void acknowledge();
  Status check_event(rd_kafka_event_t* event);
  bool destroy_may_crash() const;
  void await_coordinator();

  std::string group_;
  std::string instance_id_;
  std::function<void()> waker_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<Subscription> subscription_;
  QueuePtr queue_;
  std::optional<Rebalance::Kind> unacknowledged_;
  Duration listed_term_{};
  Duration max_poll_interval_{};
  Deadline poll_due_{Duration::zero()};
  bool is_cooperative_ = false;
  bool keeps_instance_ = false;
  bool was_assigned_ = false;
  bool has_wrong_assignor_ = false;
};

}  // namespace weir::log::kafka
