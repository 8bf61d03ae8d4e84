#pragma once

#include "log/coordinator/runtime/shard_host.h"
#include "log/coordinator/share/share_state_table.h"

#include <map>

namespace weir::log {

namespace protocol {
struct ShareStateResult;
}

// Sends each request to the node that can answer it, and repeats it until one does.
//
// Threading: confined to the host's queue.
// Bounds:    a call fails with COORDINATOR_NOT_AVAILABLE at its timeout, or at once if kCallsMax are
//            waiting.
class ShareStateClient {
 public:
  static constexpr std::size_t kCallsMax = 100'000;

  struct Answer {
    ErrorCode code = protocol::error::kNone;
    ShareState state = {};              // of kLogOffsets: the log start is the start offset
    Offset high_watermark = kNoOffset;  // of kLogOffsets
  };
  using Callback = std::function<void(Answer)>;

  explicit ShareStateClient(const ShardHost& host);

  // The caller need not know the generation for kReset and kRemove. `done` can run inline.
  void call(ShareRequest request, Callback done);
  // Sends the requests whose leader has changed.
  void follow_leaders();

 private:
  struct Pending {
    ShareRequest request = {};
    Callback done = {};
    MonotonicTime deadline = {};
    MonotonicTime repeats_at = {};
    ShardHost::Leader sent_to = {};
    int unanswered = 0;
    bool knows_generation = false;
  };

  std::optional<TopicPartition> target_of(const ShareRequest& request) const;
  ShardHost::Leader leader_for(const ShareRequest& request) const;
  void start(Pending pending);
  void send(std::int64_t id, Pending& pending, const ShardHost::Leader& leader);
  void on_result(const protocol::ShareStateResult& result);
  void on_other_generation(Pending pending, const ShareGeneration& current);
  void arm_timer();
  void on_timer();

  const ShardHost& host_;
  const Uuid incarnation_;
  std::map<std::int64_t, Pending> pending_;
  std::int64_t next_id_ = 0;
  bool is_timer_armed_ = false;
};

// nullopt if the host does not know the topic.
std::optional<TopicPartition> partition_named(const ShardHost& host, const TopicIdPartition& id);

}  // namespace weir::log
