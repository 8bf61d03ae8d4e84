#pragma once

#include "apps/lib/main/spool.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace weir::main_program {

// Sorts records without headers stably by event time. A few sorted runs are only merged.
//
// Bounds, errors and threading: those of Spool and cli::SortedRows.
class SortingSpool {
 public:
  // A record's offset is the one that it was appended at.
  using Visitor = std::function<Status(const RecordView&, internal::ExactTime)>;

  explicit SortingSpool(std::shared_ptr<SpoolSpace> space) : records_(std::move(space)) {}

  Offset end() const { return records_.end(); }
  Status append(const RecordRef& record, internal::ExactTime time) {
    if (time < std::exchange(last_time_, time) && !is_scattered_) {
      note_break();
    }
    return records_.append(record, time);
  }

  bool is_sorted() const { return breaks_.empty(); }
  // The records in the order in which they came.
  Spool take() && { return std::move(records_); }
  Status drain(const Visitor& visit) &&;

 private:
  void note_break();

  Spool records_;
  internal::ExactTime last_time_;
  std::vector<Offset> breaks_;  // where the time has fallen
  bool is_scattered_ = false;   // there were too many of them for a merge
};

}  // namespace weir::main_program
