#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// Creates, grows and deletes topics.
class TopicHandler {
 public:
  TopicHandler(LogDirectory& directory, const BrokerOptions& options)
      : directory_(directory), options_(options) {}

  protocol::CreateTopicsResponse create(const protocol::CreateTopicsRequest& request,
                                        Call& call) const;
  protocol::DeleteTopicsResponse remove(const protocol::DeleteTopicsRequest& request,
                                        Call& call) const;
  protocol::CreatePartitionsResponse create_partitions(
      const protocol::CreatePartitionsRequest& request, Call& call) const;

 private:
  Outcome create_topic(const protocol::CreateTopicsRequest::Topic& topic, bool validate_only,
                       Call& call, protocol::CreateTopicsResponse::Topic& result) const;
  Outcome delete_topic(protocol::DeleteTopicsResponse::Entry& topic, Call& call) const;
  Outcome grow_topic(const protocol::CreatePartitionsRequest::Topic& topic,
                     bool validate_only) const;

  LogDirectory& directory_;
  const BrokerOptions& options_;
};

}  // namespace weir::log::broker
