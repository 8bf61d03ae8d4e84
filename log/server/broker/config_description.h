#pragma once

#include "log/format/protocol/requests.h"
#include "log/server/broker/broker.h"
#include "log/server/broker/mode.h"

#include <weir/runtime/backend.h>

#include <string>
#include <vector>

namespace weir::log::broker {

// The settings in effect with their sources and synonyms, as DescribeConfigs reports them. It holds
// the stored topic defaults as they were at its construction.
class ConfigDescription {
 public:
  using Config = protocol::DescribeConfigsResponse::Config;
  using Configs = std::vector<Config>;

  // Both outlive the description.
  ConfigDescription(const BrokerOptions& options, const Topology& topology);

  Configs of_topic(const std::string& name, const TopicConfig& own,
                   std::int32_t replication_factor) const;
  Configs of_group(const std::string& group) const;
  Configs of_broker() const;
  // The stored topic defaults.
  Configs of_cluster() const;

 private:
  using Synonyms = std::vector<protocol::DescribeConfigsResponse::Synonym>;

  // The values that apply if a topic has none, the one in effect first.
  Synonyms fallbacks(const TopicSetting& built_in, const TopicConfig& inherited) const;

  const BrokerOptions& options_;
  const Topology& topology_;
  const TopicConfig stored_;
  TopicConfig given_;  // the defaults in this server's settings
};

}  // namespace weir::log::broker
