#pragma once

#include "operators/join/grace_buffer.h"
#include "operators/join/join_operator.h"
#include "operators/task/release_pauses.h"

#include <cstdint>
#include <memory>
#include <string_view>

namespace weir::internal {

// Base of the operators that hold records for a grace period, and release them in the order of their
// exact times. The records are in the node's first store.
class HoldingOperator : public JoinOperator {
 public:
  void advance_time(Timestamp time, Flow& flow) override;
  Timestamp closing_time() override;
  Timestamp next_release_time() override;
  OperatorClock clock() override;

 protected:
  struct Holding {
    std::string_view kind;  // of its OperatorClock
    std::int64_t grace_ms = 0;
    GraceBuffer::Rank rank = GraceBuffer::Rank::kFraction;
    InputTypes types;
    std::int64_t lag_ms = 0;  // how far operators upstream can delay one input behind another
  };
  HoldingOperator(const Holding& holding, const NodeSlot& slot, Wiring& wiring);

  // Receives each held record in its turn. The flow has the bytes of its key.
  virtual Status on_release(const ErasedRecord& record, Flow& flow) = 0;

  // Call first for each record. Returns whether its turn has passed.
  bool is_late(const Flow& flow);
  // Call before a result that is neither held nor late.
  void finish_release() { release_.finish(); }
  void report_late(LateKind kind, const Flow& flow, std::int64_t limit_ms);
  // Requires: the record has a key and is not late.
  Status hold(const ErasedRecord& record, const Flow& flow);
  // Advances to the time of a record, and releases what is due.
  Status pass(const Flow& flow);
  // Earlier records are late.
  Timestamp released() const { return released_; }
  // No held record is older.
  Timestamp oldest_held() const { return buffer_.earliest_due() - 1; }

  std::string_view store_name_;
  StoreBounds& bounds_;

 private:
  Timestamp due_time(const Result<Timestamp>& held);
  Status release(const Flow& cause);
  Status decode_held(Flow& flow);

  Holding holding_;
  Release& release_;
  // Unlike the operator's time, it stays valid if the grace period changes.
  Timestamp& released_;
  GraceBuffer buffer_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;
};

}  // namespace weir::internal
