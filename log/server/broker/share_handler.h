#pragma once

#include "log/server/broker/call.h"
#include "log/server/broker/fetch_memory.h"
#include "log/server/broker/share_sessions.h"

namespace weir::log::broker {

// ShareFetch and ShareAcknowledge (KIP-932). Like Kafka, it does not check group membership.
class ShareHandler {
 public:
  // All outlive the handler.
  ShareHandler(LogDirectory& directory, const BrokerOptions& options, const Topology& topology);

  void fetch(const protocol::ShareFetchRequest& request, Call& call) const;
  void acknowledge(const protocol::ShareAcknowledgeRequest& request, Call& call) const;
  // Releases the records of the sessions that the connection has opened.
  void end_session(const Session& connection) const { sessions_.close_all_of(connection); }

 private:
  template <class Request>
  void serve(const Request& request, Call& call) const;

  const LogDirectory& directory_;
  const Topology& topology_;
  const std::size_t bytes_max_;
  mutable FetchMemory memory_;
  mutable ShareSessions sessions_;
  mutable ShareLeaders leaders_;
};

}  // namespace weir::log::broker
