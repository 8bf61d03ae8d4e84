#pragma once

#include "operators/commit/store_lifecycle.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace weir::internal {

// Applies the committed records of changelog tails to their stores.
//
// Threading: confined to the stores' thread.
class Restorer {
 public:
  enum class Mode { kToEnd, kFollow };  // kFollow also applies records that are written later
  Restorer() = default;
  explicit Restorer(Mode mode) : mode_(mode) {}

  // The stores outlive it. Errors: those of the log and the stores.
  Status begin(Backend& backend, std::span<StoreLifecycle* const> stores);
  // Polls once. Returns true when every store is restored.
  Result<bool> step(Duration timeout);
  std::uint64_t restored_records() const { return restored_; }
  // What the store at this index of begin() still lacks.
  const StoreLifecycle::Tail& tail(std::size_t index) const { return parts_[index].tail; }

 private:
  struct Part {
    StoreLifecycle* store = nullptr;
    StoreLifecycle::Tail tail;

    bool is_done() const { return tail.start.next_offset >= tail.end; }
  };
  Status apply(const RecordBlock& block);
  Status finish_if_done(std::uint32_t index);

  Mode mode_ = Mode::kToEnd;
  std::unique_ptr<RecordSource> source_;
  std::vector<Part> parts_;  // by assignment index
  std::uint64_t restored_ = 0;
};

}  // namespace weir::internal
