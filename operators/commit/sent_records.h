#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/memory_budget.h>

#include <cstddef>
#include <span>
#include <vector>

namespace weir::internal {

// Copies of the records in an open transaction, so that they can be sent again after its abort.
//
// Bounds: beyond `bytes_max`, all copies are dropped until clear().
class SentRecords {
 public:
  struct Batch {
    SinkTopic topic = 0;
    PartitionId partition;
    std::vector<RecordRef> records = {};  // borrow from `bytes`
    std::vector<char> bytes = {};
  };

  explicit SentRecords(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void add(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records);
  void clear();
  // Whether batches() has every record that was added.
  bool is_complete() const { return is_complete_; }
  // A commit adds the changes of stores, which should still fit.
  bool is_half_full() const { return charge_.bytes() > bytes_max_ / 2; }
  std::span<const Batch> batches() const { return batches_; }

 private:
  const std::size_t bytes_max_;
  std::vector<Batch> batches_;
  MemoryCharge charge_{MemoryUse::kProduce};
  bool is_complete_ = true;
};

}  // namespace weir::internal
