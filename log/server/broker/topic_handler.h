#pragma once

#include "log/server/broker/async_reply.h"

namespace weir::log::broker {

// Creates, grows and deletes topics.
class TopicHandler {
 public:
  TopicHandler(const BrokerOptions& options, Mode& mode) : options_(options), mode_(mode) {}

  void create(const protocol::CreateTopicsRequest& request, Call& call) const;
  void remove(const protocol::DeleteTopicsRequest& request, Call& call) const;
  void create_partitions(const protocol::CreatePartitionsRequest& request, Call& call) const;

 private:
  void describe_created(const TopicSpec& spec, const Authorizer& access,
                        protocol::CreateTopicsResponse::Topic& result) const;
  Outcome check_deletion(protocol::DeleteTopicsResponse::Entry& entry,
                         const Authorizer& access) const;
  Outcome check_new_partitions(const protocol::CreatePartitionsRequest::Topic& topic) const;
  // With `hash`, it first sets weir.key.hash and gives applications time to see it.
  void grow(const protocol::CreatePartitionsRequest::Topic& topic,
            std::optional<weir::internal::KeyHash> hash, Mode::Options options, WaitList& waits,
            AsyncReply<protocol::CreatePartitionsResponse>& reply,
            const OutcomeCallback& done) const;

  const BrokerOptions& options_;
  Mode& mode_;
};

}  // namespace weir::log::broker
