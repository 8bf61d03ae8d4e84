#pragma once

#include "log/client/kafka/client.h"

namespace weir::log::kafka {

struct TopicInfo {
  TopicDescription description;
  // Sorted by name. An error if this client may use the topic but not read its configuration.
  Result<std::vector<TopicSetting>> settings = std::vector<TopicSetting>();
};

// Partition counts and settings of the cluster's topics.
// Threading: thread-safe. Bounds: one cache entry for each existing topic that was looked up.
class TopicCatalog {
 public:
  explicit TopicCatalog(Client& client) : client_(client) {}

  // At most a second old, unless the cluster does not respond. Errors: kUnknownTopic.
  Result<TopicInfo> find(const std::string& name);
  // The same, but it asks again each time while the cluster does not respond.
  Result<TopicInfo> find_current(const std::string& name);
  // Like find(), but never cached for a topic with weir.key.hash, which can grow within a second.
  Result<TopicInfo> find_growable(const std::string& name);
  Result<TopicInfo> refresh(const std::string& name) {
    return refresh(name, client_.config().api_timeout);
  }
  Result<std::vector<TopicDescription>> list();
  // Asks the cluster only about a partition that was not seen before. Errors: kUnknownTopic.
  Status check_exists(const TopicPartition& partition);
  // Rejects a commit that the broker would apply only in part.
  Status check_commit(std::span<const PartitionOffset> offsets);
  // Brokers learn of a change after the controller has confirmed it. Waits until `is_visible`
  // accepts the topic, or null if it does not exist.
  Status await_change(const std::string& name,
                      const std::function<bool(const TopicInfo*)>& is_visible);
  // librdkafka sends admin requests to the last controller that it heard of, even if that one is
  // down. Waits until it knows one that responds to a harmless request about the topic.
  Status await_controller(const std::string& name);

 private:
  struct Entry {
    TopicInfo info;
    Deadline fresh;
    bool is_outdated = false;  // a refresh has failed
  };

  Result<TopicInfo> refresh(const std::string& name, Duration limit);
  Result<EventPtr> request_settings(const std::vector<std::string>& names, std::string_view action,
                                    Duration timeout);
  // False if that is not known.
  bool is_missing(const std::string& name, Duration timeout);
  Status load_settings(std::span<TopicInfo> topics, Duration timeout);

  Client& client_;
  Mutex mutex_;
  std::map<std::string, Entry> cache_ WEIR_GUARDED_BY(mutex_);
};

using ConfigResourcePtr = Owned<rd_kafka_ConfigResource_t, rd_kafka_ConfigResource_destroy>;

}  // namespace weir::log::kafka
