#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// Kafka's ConfigSource of a topic setting.
std::int8_t config_source_of(const TopicSetting& setting);
// Whether it is a Kafka topic setting that only concerns replication. It is accepted and dropped.
bool is_replication_setting(std::string_view name);

// Describes the settings of topics and of the broker, and changes those of topics.
class ConfigHandler {
 public:
  ConfigHandler(LogDirectory& directory, const BrokerOptions& options)
      : directory_(directory), options_(options) {}

  protocol::DescribeConfigsResponse describe(const protocol::DescribeConfigsRequest& request,
                                             Call& call) const;
  protocol::AlterConfigsResponse replace(const protocol::AlterConfigsRequest& request,
                                         Call& call) const;
  protocol::IncrementalAlterConfigsResponse alter(
      const protocol::IncrementalAlterConfigsRequest& request, Call& call) const;

 private:
  using Configs = std::vector<protocol::DescribeConfigsResponse::Config>;

  Outcome describe_topic(const std::string& name, Call& call, Configs& configs) const;
  Outcome describe_broker(const std::string& name, Call& call, Configs& configs) const;
  template <class Response, class Request>
  Response change_all(const Request& request, Call& call) const;
  template <class Resource>
  Outcome change(const Resource& resource, bool validate_only, Call& call) const;

  LogDirectory& directory_;
  const BrokerOptions& options_;
};

}  // namespace weir::log::broker
