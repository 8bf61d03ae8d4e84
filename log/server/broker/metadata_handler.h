#pragma once

#include "log/server/broker/async_reply.h"

namespace weir::log::broker {

// The requests that describe topics and their partitions.
class MetadataHandler {
 public:
  MetadataHandler(const BrokerOptions& options, Mode& mode) : options_(options), mode_(mode) {}

  void metadata(const protocol::MetadataRequest& request, Call& call) const;
  protocol::DescribeTopicPartitionsResponse describe_partitions(
      const protocol::DescribeTopicPartitionsRequest& request, Call& call) const;

 private:
  const BrokerOptions& options_;
  Mode& mode_;
};

}  // namespace weir::log::broker
