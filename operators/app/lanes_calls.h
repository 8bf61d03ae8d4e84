#pragma once

#include "operators/app/app_core.h"
#include "operators/session/session_calls.h"

#include <weir/runtime/internal/keyed_sink.h>

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace weir::internal {

// Admits the calls to an application's lanes: it finds the lanes, and the owner of the key.
//
// Threading: thread-safe. It borrows the core.
class LanesCalls {
 public:
  explicit LanesCalls(AppCore& core);

  // Null unless the lanes of this group read and write topics of the user directly.
  SessionCalls* of_group(const std::string& group);
  // As SessionCall::begin().
  Result<std::shared_ptr<SessionCall>> begin(const CallRequest& request);

 private:
  struct Callee {
    std::string topic;
    std::string reply_topic;
    std::unique_ptr<SessionCalls> calls;
    std::optional<KeyLayout> layout = {};  // of `topic`; guarded by mutex_
  };
  enum class Lookup { kCached, kFresh };

  Result<PartitionId> place(Callee& callee, ByteView key, Lookup lookup);
  // Why a call must not wait for the partition any longer.
  Status check_wait(const std::string& group, const TopicPartition& partition);

  AppCore& core_;
  Mutex mutex_;
  std::map<std::string, Callee> callees_;  // by group; its keys never change
};

}  // namespace weir::internal
