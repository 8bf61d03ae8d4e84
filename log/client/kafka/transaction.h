#pragma once

#include "log/client/kafka/client.h"

namespace weir::log::kafka {

// The transactions of one producer, with librdkafka's three error classes mapped to RecordSink's
// outcomes: retriable (repeat the call), abortable (end(false)) and fatal (kFenced).
// Threading: confined to its sink.
class Transaction {
 public:
  Transaction(Client& client, std::string id, Duration timeout)
      : client_(client), id_(std::move(id)), timeout_(timeout) {}
  // Tries briefly to abort an open transaction, which would block read_committed readers.
  ~Transaction();
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // Fences earlier producers with the same id.
  Status init();
  // Waits until the brokers have probably completed the last commit, if its transaction was brief.
  void await_markers() const;
  Status begin();
  // Outlasts the timeout for as long as the group has no reachable coordinator.
  Status send_offsets(std::span<const PartitionOffset> offsets, const GroupMetadata& group);
  Result<TransactionOutcome> end(bool commit);

  // The coordinator has forgotten the id, and only a new client gets another. The group fences a
  // member that has a successor, so its sink may create one.
  bool needs_new_client() const { return needs_new_client_ && state_ == State::kIdle; }
  Status check_open() const;
  // Whether librdkafka has given up the open transaction. It waits for librdkafka's main thread.
  bool requires_abort() const;
  // Records that the open transaction is incomplete and can only be aborted. Returns the root
  // cause, of which `error` may be only a consequence.
  Error fail(Error error);

 private:
  enum class State { kIdle, kOpen, kCommitting, kAborting };

  Status check(const ErrorPtr& error, std::string_view verb);
  Status check_alive();
  void note_expiry(const ErrorPtr& error, const GroupMetadata& group);
  Status check_can_end(bool commit) const;

  Client& client_;
  const std::string id_;
  const Duration timeout_;
  State state_ = State::kIdle;
  MonotonicTime began_at_{};
  Deadline completion_{Duration::zero()};  // of the last commit, estimated
  Status failure_;
  Status unsent_offsets_;         // until send_offsets() is repeated successfully
  int expiries_ = 0;              // consecutive answers that the id is unknown
  bool needs_new_client_ = true;  // until init() succeeds
};

}  // namespace weir::log::kafka
