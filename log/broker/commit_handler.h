#pragma once

#include "log/broker/call.h"

namespace weir::log::broker {

// Committed offsets outside transactions.
class CommitHandler {
 public:
  explicit CommitHandler(LogDirectory& directory) : directory_(directory) {}

  protocol::OffsetCommitResponse commit(const protocol::OffsetCommitRequest& request,
                                        Call& call) const;
  protocol::OffsetFetchResponse fetch(const protocol::OffsetFetchRequest& request,
                                      Call& call) const;
  protocol::OffsetDeleteResponse remove(const protocol::OffsetDeleteRequest& request,
                                        Call& call) const;

 private:
  // Fills `result.topics` and `result.error_code`. Their types depend on the version.
  template <class Topics, class Group>
  void fetch_group(const std::string& group, const std::optional<Topics>& topics,
                   bool require_stable, Call& call, Group& result) const;

  LogDirectory& directory_;
};

}  // namespace weir::log::broker
