#pragma once

#include "log/coordinator/api/group_api.h"
#include "log/server/broker/call.h"

namespace weir::log::broker {

// Committed offsets outside transactions.
class CommitHandler {
 public:
  CommitHandler(LogDirectory& directory, const BrokerOptions& options);

  void commit(const protocol::OffsetCommitRequest& request, Call& call) const;
  void fetch(const protocol::OffsetFetchRequest& request, Call& call) const;
  void remove(const protocol::OffsetDeleteRequest& request, Call& call) const;

 private:
  const std::shared_ptr<GroupApi> groups_;
};

}  // namespace weir::log::broker
