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

  // Adds stores, which live until remove() or the end of the restorer. After an error, which is one
  // of the log or the stores, it cannot continue.
  Status begin(Backend& backend, std::span<StoreLifecycle* const> stores);
  void remove(const StoreLifecycle& store);
  // Polls once. Returns true when every store is restored.
  Result<bool> step(Duration timeout);
  std::uint64_t restored_records() const { return restored_; }
  // What a store still lacks.
  const StoreLifecycle::Tail& tail(const StoreLifecycle& store) const;
  bool is_done(const StoreLifecycle& store) const { return parts_[index_of(store)].is_done(); }

 private:
  struct Part {
    StoreLifecycle* store = nullptr;  // null once it is removed
    StoreLifecycle::Tail tail;

    bool is_done() const { return store == nullptr || tail.start.next_offset >= tail.end; }
  };
  std::uint32_t index_of(const StoreLifecycle& store) const;
  Status apply(const RecordBlock& block);
  Status finish_if_done(std::uint32_t index);

  Mode mode_ = Mode::kToEnd;
  std::unique_ptr<RecordSource> source_;
  std::vector<Part> parts_;  // by assignment index
  std::uint64_t restored_ = 0;
};

}  // namespace weir::internal
