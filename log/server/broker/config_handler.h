#pragma once

#include "log/server/broker/async_reply.h"

namespace weir::log::broker {

// Kafka's ConfigSource of a topic setting.
std::int8_t config_source_of(const TopicSetting& setting);
// As list_topic_settings(), with the default of min.insync.replicas for this replication factor.
std::vector<TopicSetting> effective_settings(const TopicConfig& config,
                                             std::int32_t replication_factor);
// Whether it is a Kafka topic setting that throttles replication. It is accepted and dropped.
bool is_throttle_setting(std::string_view name);

// Describes the settings of topics and of the broker, and changes those of topics.
class ConfigHandler {
 public:
  ConfigHandler(const BrokerOptions& options, Mode& mode) : options_(options), mode_(mode) {}

  protocol::DescribeConfigsResponse describe(const protocol::DescribeConfigsRequest& request,
                                             Call& call) const;
  void replace(const protocol::AlterConfigsRequest& request, Call& call) const;
  void alter(const protocol::IncrementalAlterConfigsRequest& request, Call& call) const;

 private:
  using Configs = std::vector<protocol::DescribeConfigsResponse::Config>;

  Outcome describe_topic(const std::string& name, Call& call, Configs& configs) const;
  Outcome describe_broker(const std::string& name, Call& call, Configs& configs) const;
  template <class Response, class Request>
  void change_all(const Request& request, Call& call) const;
  template <class Resource>
  Outcome plan(const Resource& resource, Call& call, ConfigChanges& changes) const;

  const BrokerOptions& options_;
  Mode& mode_;
};

}  // namespace weir::log::broker
