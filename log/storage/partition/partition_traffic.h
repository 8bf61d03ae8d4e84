#pragma once

#include "log/format/record/batch_header.h"

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace weir::log {

// The records and bytes of some batches. A transaction marker has bytes, but counts as no record.
struct BatchTotals {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;

  static BatchTotals of(const BatchHeader& batch) {
    return {batch.is_control() ? 0 : static_cast<std::uint64_t>(std::max(batch.records_count, 0)),
            batch.size_bytes()};
  }
  void add(const BatchHeader& batch) {
    const BatchTotals more = of(batch);
    records += more.records;
    bytes += more.bytes;
  }
};

// What clients have written to and read from an open replica. Replication does not count.
// Threading: thread-safe.
class PartitionTraffic {
 public:
  void count_in(const BatchTotals& totals) { in_.add(totals); }
  void count_out(const BatchTotals& totals) { out_.add(totals); }
  BatchTotals in() const { return in_.load(); }
  BatchTotals out() const { return out_.load(); }
  // The appended batches with a key that an announced growth moves to another partition.
  void count_misplaced_batch() { ++misplaced_batches_; }
  std::uint64_t misplaced_batches() const { return misplaced_batches_; }
  // The appended records that have missed the cut of a growth.
  void count_misplaced_records(std::uint64_t records) { misplaced_records_ += records; }
  std::uint64_t misplaced_records() const { return misplaced_records_; }

 private:
  struct Direction {
    void add(const BatchTotals& totals) {
      records.fetch_add(totals.records, std::memory_order_relaxed);
      bytes.fetch_add(totals.bytes, std::memory_order_relaxed);
    }
    BatchTotals load() const {
      return {records.load(std::memory_order_relaxed), bytes.load(std::memory_order_relaxed)};
    }
    std::atomic<std::uint64_t> records = 0;
    std::atomic<std::uint64_t> bytes = 0;
  };

  Direction in_;
  Direction out_;
  std::atomic<std::uint64_t> misplaced_batches_ = 0;
  std::atomic<std::uint64_t> misplaced_records_ = 0;
};

}  // namespace weir::log
