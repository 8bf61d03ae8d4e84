#pragma once

#include "log/server/broker/async_reply.h"
#include "log/server/broker/config_description.h"

namespace weir::log::broker {

// Whether it is a Kafka topic setting that throttles replication. It is accepted and dropped.
bool is_throttle_setting(std::string_view name);

// Describes the settings of topics, groups and the broker, and changes those of topics and groups.
class ConfigHandler {
 public:
  ConfigHandler(const BrokerOptions& options, Mode& mode) : options_(options), mode_(mode) {}

  protocol::DescribeConfigsResponse describe(const protocol::DescribeConfigsRequest& request,
                                             Call& call) const;
  protocol::ListConfigResourcesResponse list(const protocol::ListConfigResourcesRequest& request,
                                             Call& call) const;
  void replace(const protocol::AlterConfigsRequest& request, Call& call) const;
  void alter(const protocol::IncrementalAlterConfigsRequest& request, Call& call) const;

 private:
  using Configs = ConfigDescription::Configs;

  Outcome describe_topic(const std::string& name, const ConfigDescription& description, Call& call,
                         Configs& configs) const;
  Outcome describe_group(const std::string& name, const ConfigDescription& description, Call& call,
                         Configs& configs) const;
  Outcome describe_broker(const std::string& name, const ConfigDescription& description, Call& call,
                          Configs& configs) const;
  template <class Response, class Request>
  void change_all(const Request& request, Call& call) const;
  template <class Resource>
  Outcome plan(const Resource& resource, Call& call, ConfigChanges& changes) const;
  template <class Resource>
  Outcome plan_group(const Resource& resource, Call& call,
                     std::vector<MetadataRecord>& records) const;

  const BrokerOptions& options_;
  Mode& mode_;
};

}  // namespace weir::log::broker
