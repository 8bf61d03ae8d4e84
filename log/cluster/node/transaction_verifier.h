#pragma once

#include "log/cluster/node/shard_context.h"
#include "log/coordinator/api/transaction_api.h"
#include "log/format/protocol/shard_messages.h"

#include <map>

namespace weir::log {

// Asks transaction coordinators whether partitions are in an open transaction, or to add them
// (KIP-890). A reply counts only for the request that caused it, and not if its coordinator is known
// to be deposed.
class TransactionVerifier {
 public:
  explicit TransactionVerifier(const ShardContext& context);

  // The code is a TransactionCode, or COORDINATOR_NOT_AVAILABLE after three seconds.
  void verify(const std::string& transactional_id, ProducerIdAndEpoch producer,
              const std::vector<TopicPartition>& partitions, bool adds, Done<> done);
  void tick();

 private:
  struct Question {
    protocol::VerifyTransaction message;
    TopicPartition coordinator;
    MonotonicTime asked_at{};
    Done<> done;
  };
  void send(const Question& question) const;
  void on_reply(const protocol::TransactionVerified& reply);

  const ShardContext& context_;
  std::map<std::int64_t, Question> questions_;
  std::int64_t next_id_ = 0;
};

}  // namespace weir::log
