#pragma once

#include "log/cluster/node/shard_context.h"
#include "log/coordinator/transaction/transaction_messages.h"
#include "log/format/protocol/shard_messages.h"

#include <map>
#include <memory>

namespace weir::log {

// Delivers the markers of this node's transaction coordinators to the partition leaders.
//
// The next transaction of a producer may have the same epoch, so a delayed copy of a marker must
// never be appended once the marker is acknowledged. Each marker therefore has a sequence number that is
// valid for one leader epoch of its partition, and only the acknowledgment of its latest number
// counts. See MarkerWriter for the other half.
class MarkerSender {
 public:
  explicit MarkerSender(const ShardContext& context);

  // `done` gets NONE when each partition has committed its marker or no longer exists, or
  // TRANSACTION_COORDINATOR_FENCED. It never runs inline.
  void send(PartitionId coordinator, LeaderEpoch epoch, const WriteTransactionMarkers& markers,
            Done<> done);
  // Drops the coordinator's markers without calling back.
  void cancel(PartitionId coordinator);
  // Follows changes of leaders, and repeats what has not been acknowledged.
  void retry();

 private:
  struct Transaction {
    std::size_t missing = 0;
    Done<> done;
  };
  struct Delivery {
    protocol::WriteMarkers::NumberedMarker marker;
    std::shared_ptr<Transaction> transaction;
    ShardContext::Leader leader = {};
    MonotonicTime numbered_at = {};
    MonotonicTime sent_at = {};
  };
  void enqueue(Delivery delivery);
  void schedule(std::int64_t sequence);
  void flush();
  void finish(std::int64_t sequence, ErrorCode code);
  void on_reply(const protocol::MarkersWritten& reply);

  const ShardContext& context_;
  std::map<std::int64_t, Delivery> deliveries_;  // by sequence
  std::vector<std::int64_t> unsent_;
  std::int64_t next_sequence_ = 0;
};

}  // namespace weir::log
